// Finds messages and shows where they are, like `mqtt-bridge find`.

import { sendAgain } from './act.js';
import { Problem, get, post, query } from './api.js';
import { announce, cell, field, find, h, pill, say, select, submitted, table } from './dom.js';
import { askExport } from './export.js';
import { bytes, fromBase64, hex, local, localTimes, many, number, visible, visibleLines, words } from './format.js';
import { nameOf } from './model.js';
import { period, periodFields } from './period.js';
import { askResend, resultOf } from './resend.js';
import { topics } from './topics.js';

const PAGE = 50;
/** How many characters of a payload are shown. */
const SHOWN = 2000;
const MESSAGE_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const DIGEST = /^[0-9a-f]{64}$/i;
const STATES = ['queued', 'deferred', 'dead_letter', 'delivered', 'merged', 'dropped', 'in_progress'];
/** @type {Record<string, string>} */
const KINDS = {
	delivered: 'good',
	merged: 'good',
	queued: 'busy',
	in_progress: 'busy',
	deferred: 'warn',
	dead_letter: 'bad',
	dropped: 'bad',
};
const VIEWS = [
	['', 'each message'],
	['topics', 'by topic'],
];
const COLUMNS = [['Topic'], ['Where it is'], ['Binding'], ['Received'], ['Actions', 'unseen']];

/**
 * What a search field means: an id, a topic with wildcards, or a part of a topic.
 * @param {string} text
 * @returns {MessageQuery}
 */
export function searched(text) {
	const search = text.trim();
	if (MESSAGE_ID.test(search)) return { id: search.toLowerCase() };
	return /[+#]/.test(search) ? { topic: search } : { contains: search };
}

/**
 * The searches for what was typed, in the order in which they run. The archive does not know the
 * topics at the destination and may be off, so the search for a part of a topic follows that for a text.
 * @param {string} text
 * @returns {MessageQuery[]}
 */
function subjects(text) {
	if (DIGEST.test(text)) return [{ digest: text.toLowerCase() }];
	const subject = searched(text);
	if (text === '' || subject.id || document.body.dataset.role === 'viewer') return [subject];
	if (/^(\.|\$(topic|levels|headers|received)\b)/.test(text)) return [{ where: text }];
	return /(^|\/)[+#](\/|$)/.test(text) ? [subject] : [{ text }, { contains: text }];
}

/** @param {string} hash */
export function messages(hash) {
	const wanted = Object.fromEntries(new URLSearchParams(hash));
	const text = (wanted.search ?? '').trim();
	/** @type {MessageQuery} */
	const narrowed = { key: wanted.key, state: wanted.state };
	const said = h('p', { class: 'found', role: 'status' });
	const bar = h('progress', { 'aria-label': 'Progress of the search', max: 100, hidden: true });
	const cancel = h(
		'button',
		{
			type: 'button',
			class: 'small',
			hidden: true,
			click: () => {
				isCancelled = true;
			},
		},
		'Cancel',
	);
	const all = h(
		'button',
		{
			type: 'button',
			class: 'needs-operator',
			hidden: true,
			click: () => askResend(undefined, { filter: { ...subjects(text)[0], ...narrowed } }),
		},
		'Resend all that match',
	);
	const save = h(
		'button',
		{
			type: 'button',
			class: 'needs-reader',
			hidden: true,
			click: () => askExport({ ...subjects(text)[0], ...narrowed }),
		},
		'Export',
	);
	const unsearched = h(
		'div',
		{ class: 'notice warn', role: 'status', hidden: true },
		h('b', {}, 'This result may be incomplete:'),
		h('ul', {}),
	);
	const incidents = h(
		'div',
		{ class: 'notice warn', hidden: true },
		h('b', {}, 'Incidents in this time:'),
		h('ul', {}),
	);
	const list = h('div', {});
	const more = h('button', { type: 'button', hidden: true, click: () => load() }, 'Continue the search');
	const root = h(
		'section',
		{
			left: () => {
				isCancelled = true;
			},
		},
		h('h1', {}, 'Messages'),
		form(wanted),
		h('div', { class: 'list-head' }, said, bar, cancel, h('div', { class: 'tools' }, save, all)),
		unsearched,
		incidents,
		list,
		h('p', { class: 'paging' }, more),
	);
	/** @type {Set<string>[]} */
	const [gaps, hints, seen] = [new Set(), new Set(), new Set()];
	/**
	 * Each original with its part of the table, by its id.
	 * @type {Map<string, { original: OriginalView, body: HTMLElement }>}
	 */
	const originals = new Map();
	/** The searches that are not finished. `cursor` belongs to the first one. @type {MessageQuery[]} */
	let left = [];
	/** @type {MessagePage['next']} */
	let cursor;
	let [count, archived] = [0, 0];
	let isCancelled = false;
	let hasBegun = false;

	async function load() {
		const limit = count + PAGE;
		[isCancelled, more.hidden, cancel.hidden] = [false, true, false];
		say(said, 'Searching …');
		try {
			let isComplete = true;
			while (left.length > 0 && !isCancelled && (count < limit || !isComplete)) {
				const steps = Boolean(left[0].text || left[0].where);
				const page = await get('/api/v1/messages', {
					query: { ...left[0], ...narrowed, steps, limit: Math.max(0, limit - count) || PAGE, cursor },
					within: 60,
				});
				// These are more originals than were asked for, so the outcomes of the earlier ones are all there.
				if (page.progress && count >= limit) break;
				show(page);
				cursor = page.next;
				isComplete = !cursor || !steps || originals.size === 0;
				if (!cursor) left.shift();
			}
			finish();
		} catch (error) {
			const problem = Problem.from(error);
			if (problem.status !== 401) say(said, problem.message);
		} finally {
			[bar.hidden, cancel.hidden, more.hidden] = [true, true, left.length === 0];
		}
	}

	/** @param {MessagePage} page */
	function show(page) {
		page.gaps.forEach((gap) => gaps.add(gap));
		page.hints.forEach((hint) => hints.add(hint));
		unsearched.hidden = gaps.size === 0;
		find(unsearched, 'ul').replaceChildren(...[...gaps].map((gap) => h('li', {}, visible(localTimes(gap)))));
		for (const { text } of page.incidents ?? []) {
			if (!seen.has(text)) find(incidents, 'ul').append(h('li', {}, visible(localTimes(text))));
			seen.add(text);
			incidents.hidden = false;
		}
		if (page.progress) {
			archived += page.progress.searched;
			Object.assign(bar, { value: page.progress.percent, hidden: false });
			say(said, `Searching … ${many(archived, 'archived message')} so far`);
		}
		for (const original of page.originals ?? []) {
			const body = h('tbody', {}, originalRow(original));
			originals.set(original.id, { original, body });
			// With a state, an original is shown only when it has that state at a binding.
			if (!wanted.state) append(body);
		}
		for (const message of page.items) {
			const name = `${message.id} ${nameOf(message)}`;
			if (seen.has(name)) continue;
			seen.add(name);
			const { original, body = h('tbody', {}) } = originals.get(message.original_id ?? message.id) ?? {};
			body.append(row(message, original));
			if (!body.parentNode) append(body);
		}
	}

	/** @param {HTMLElement} body */
	function append(body) {
		if (count === 0) list.replaceChildren(table('Messages', COLUMNS));
		find(list, 'table').append(body);
		count += 1;
	}

	function finish() {
		save.hidden = count === 0;
		all.hidden = count === 0 || (originals.size === 0 && Boolean(subjects(text)[0].text));
		say(said, `${many(count, 'message')}${left.length > 0 ? ' so far' : ''}`);
		if (count > 0 || left.length > 0) return;
		const canBeKey = subjects(text).at(-1)?.contains && !wanted.key;
		list.replaceChildren(
			h(
				'div',
				{ class: 'empty' },
				h('b', {}, 'no such message was found'),
				archived > 0 && h('p', {}, `archived messages that were searched: ${number(archived)}`),
				...[...hints].map((hint) => h('p', {}, visible(localTimes(hint)))),
				text !== '' &&
					h('p', { class: 'viewer-only' }, 'payloads were not searched, because this needs the role reader'),
				Boolean(canBeKey) &&
					h(
						'p',
						{ class: 'needs-reader' },
						h(
							'a',
							{ href: `#/messages${query({ ...wanted, search: '', key: text })}` },
							`Search for the trail key ${visible(text)}`,
						),
					),
			),
		);
	}

	/** @param {OriginalView} original */
	function originalRow(original) {
		return h(
			'tr',
			{ class: 'original' },
			h(
				'th',
				{ scope: 'rowgroup', colspan: COLUMNS.length },
				h(
					'span',
					{ class: 'sub' },
					`Received on ${visible(original.topic)} at ${local(original.received)} · ${bytes(fromBase64(original.payload).length)}${original.replay ? ' · a retained message, for a subscription' : ''}`,
				),
				payload(original),
			),
		);
	}

	/**
	 * @param {MessageView} message
	 * @param {OriginalView} [original]
	 */
	function row(message, original) {
		// The coloured label already shows the state, so it is left out here.
		const state = words(message.state);
		const where = message.whereabouts.startsWith(`${state} `)
			? message.whereabouts.slice(state.length + 1)
			: message.whereabouts;
		const place = h('span', {}, visible(localTimes(where)));
		const other = message.destination_topic !== message.topic && message.destination_topic;
		const element = h(
			'tr',
			{},
			h(
				'th',
				{ scope: 'row', class: 'topic' },
				visible(message.topic),
				other && h('span', { class: 'sub' }, `→ ${visible(other)}`),
				message.key != null && h('span', { class: 'sub' }, 'trail key ', h('code', {}, visible(message.key))),
			),
			cell(
				'Where it is',
				'place',
				pill(KINDS[message.state] ?? 'calm', state),
				' ',
				place,
				message.resent && h('span', { class: 'sub' }, 'resent from the archive'),
				original && afterSteps(original, message),
			),
			cell(
				'Binding',
				'',
				message.binding ? `${message.route}/${message.binding}` : h('span', { class: 'nothing' }, 'none'),
			),
			cell(
				'Received',
				'when',
				h(
					'time',
					{ datetime: message.received, title: `${message.received} (UTC), message ${message.id}` },
					local(message.received),
				),
			),
			cell(
				'Actions',
				'acts',
				actions(message, place),
				' ',
				message.binding && (original ? againButton(message, original) : payloadLink(message)),
			),
		);
		return element;
	}

	/**
	 * @param {MessageView} message
	 * @param {OriginalView} original
	 */
	function againButton(message, { id }) {
		const { entry } = message;
		const original = message.reason === 'step_failed' ? undefined : 'archived';
		const isDeadLetter = message.state === 'dead_letter';
		const click = () =>
			isDeadLetter && entry
				? sendAgain({ ids: [entry], letters: [{ ...message, id: entry, original_id: id, original }] })
				: askResend([nameOf(message)], { filter: { id } });
		const label = isDeadLetter ? 'Send again' : 'Resend';
		return h('button', { type: 'button', class: 'small needs-operator', click }, label);
	}

	/** @param {MessageView} message */
	function payloadLink(message) {
		return (
			!wanted.payload &&
			h(
				'a',
				{
					class: 'needs-reader',
					href: `#/messages${query({ search: message.original_id ?? message.id, payload: 1 })}`,
				},
				'Payload',
			)
		);
	}

	/**
	 * @param {MessageView} message
	 * @param {HTMLElement} place
	 */
	function actions(message, place) {
		if (message.state === 'dead_letter' && message.entry)
			return h('a', { href: `#/dead-letters/${encodeURIComponent(message.entry)}` }, 'Look at it');
		if (!message.entry) return '';
		const options = { path: { entry: message.entry }, within: 30 };
		/** @type {(label: string, send: () => Promise<string>) => HTMLElement} */
		const act = (label, send) => {
			const button = h('button', { type: 'button', class: 'small needs-operator' }, label);
			button.addEventListener('click', async () => {
				button.disabled = true;
				try {
					say(place, visible(localTimes(await send())));
					announce(place.textContent);
				} catch (error) {
					const problem = Problem.from(error);
					say(place, problem.detail ?? problem.message);
				}
				button.disabled = false;
			});
			return button;
		};
		const tryNow = async () => {
			const answer = await post('/api/v1/messages/{entry}/try', options);
			return (
				answer.whereabouts ?? [words(answer.verdict), answer.reason, answer.reason_string].filter(Boolean).join(': ')
			);
		};
		const giveUp = async () => {
			await post('/api/v1/messages/{entry}/give-up', options);
			return 'is a dead letter now, and can be redriven';
		};
		return [act('Try now', tryNow), ' ', act('Give up', giveUp)];
	}

	/** @param {BridgeView} bridge */
	async function refresh(bridge) {
		// Load only once, so that the list does not move while somebody reads it.
		if (hasBegun) return;
		hasBegun = true;
		left = subjects(text);
		if (wanted.payload) left.unshift({ ...left[0], where: 'true' });
		Object.assign(narrowed, period(wanted, bridge.now));
		await (wanted.show === 'topics' ? loadTopics() : load());
	}

	async function loadTopics() {
		say(said, 'Counting …');
		try {
			const found = await topics({ ...searched(text), ...narrowed });
			show({ items: [], hints: [], gaps: found.gaps });
			say(said, found.text);
			list.replaceChildren(found.element);
		} catch (error) {
			say(said, Problem.from(error).message);
		}
	}
	return { root, title: 'Messages', refresh };
}

/**
 * The beginning of a payload, as text or as a hex dump.
 * @param {Pick<OriginalView, 'payload' | 'payload_text'>} source
 */
function payload({ payload: base64, payload_text: text }) {
	const data = fromBase64(base64);
	const isCut = text == null ? data.length > SHOWN / 4 : text.length > SHOWN;
	return h(
		'code',
		{},
		text == null ? hex(data.subarray(0, SHOWN / 4)) : visibleLines(text.slice(0, SHOWN)),
		isCut && ' …',
	);
}

/**
 * What the steps have made of the original for this message. Only a payload with its digest is shown as sent.
 * @param {OriginalView} original
 * @param {MessageView} message
 */
function afterSteps(original, message) {
	const found = resultOf(original, message);
	if (!found) return undefined;
	const { preview, result, hasChanged } = found;
	/** @type {(text: string, ...more: Child[]) => HTMLElement} */
	const block = (text, ...more) =>
		h(
			'div',
			{ class: 'sent' },
			h('span', { class: 'sub' }, `${message.state === 'delivered' ? 'Sent' : 'To send'}: ${text}`),
			more,
		);
	if (result === original) return block('the payload as it was received');
	if (result)
		return block(
			`changed by ${preview?.changed_by.join(', ')}; computed again, and confirmed by its digest`,
			payload(result),
		);
	if (!preview) return block('not known, because no such binding takes this message now');
	if (!hasChanged) return block('not known, because it depends on earlier messages, or is too much to compute again');
	const [first, ...rest] = preview.results;
	const changed = 'not known, because the steps or the clock have changed since. Now they';
	if (preview.error) return block(`${changed} fail: ${visible(preview.error)}`);
	return first
		? block(`${changed} give this${rest.length > 0 ? ` and ${number(rest.length)} more` : ''}:`, payload(first))
		: block(`${changed} drop the message.`);
}

/** @param {Wanted} wanted */
function form(wanted) {
	const states = [['', 'any'], ...STATES.map((state) => [state, words(state)])];
	/** @param {Event} event */
	const submit = (event) => {
		event.preventDefault();
		search(submitted(event));
	};
	return h(
		'form',
		{ class: 'filters', role: 'search', 'aria-label': 'Messages', submit },
		h(
			'div',
			{ class: 'wide' },
			field(
				'A text in the message, its topic, or its message id',
				h('input', {
					type: 'search',
					name: 'search',
					value: wanted.search ?? '',
					placeholder: '4711, sensors/+/temperature, or .order == 4711',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
			),
		),
		h(
			'div',
			{ class: 'needs-reader' },
			field(
				'Trail key',
				h('input', {
					name: 'key',
					value: wanted.key ?? '',
					placeholder: 'ORDER-4711',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
			),
		),
		periodFields('Received', wanted),
		field('State', select('state', states, wanted.state ?? '')),
		field('Show', select('show', VIEWS, wanted.show ?? '')),
		h('div', { class: 'go' }, h('button', { class: 'main' }, 'Search')),
	);
}

/**
 * Shows the results. A search that has not changed runs again.
 * @param {Record<string, string>} wanted
 */
export function search(wanted) {
	const set = Object.entries(wanted).filter(([, value]) => value !== '');
	const next = `#/messages?${new URLSearchParams(set)}`;
	if (next === location.hash) dispatchEvent(new Event('hashchange'));
	else location.hash = next;
}
