// The list of dead letters: search, selection, and the buttons to send again and to delete.

import { Problem, get, query } from './api.js';
import { ask, sendAgain } from './act.js';
import { announce, cell, field, find, h, pill, say, submitted, table } from './dom.js';
import { ago, bytes, local, many, number, visible } from './format.js';
import { searched } from './messages.js';
import { earlier, period, periodFields } from './period.js';

const PAGE = 50;
/** How many of the largest groups are shown. */
const GROUPS = 5;
/**
 * The reasons of the bridge itself, and the most frequent ones of brokers. Any other reason can be
 * typed.
 */
const REASONS = [
	'not_authorized',
	'payload_format_invalid',
	'topic_name_invalid',
	'quota_exceeded',
	'packet_too_large',
	'implementation_specific_error',
	'unspecified_error',
	'topic_invalid',
	'retain_unavailable',
	'qos_unavailable',
	'suspected_refusal',
	'suspected_too_large',
	'expired',
	'step_failed',
	'retries_exhausted',
	'binding_removed',
	'too_many_hops',
	'invalid_bundle',
	'unrouted',
	'clock_corrected',
	'forbidden',
	'not_found',
	'too_large',
	'rejected',
	'given_up_by_operator',
];
const COLUMNS = [
	['Select', 'unseen'],
	['Topic'],
	['Reason'],
	['Binding'],
	['Given up'],
	['Attempts', 'num'],
	['Payload', 'num'],
];

/** The address of the latest list, for the link back from a single dead letter. */
let latest = '#/dead-letters';
export const latestList = () => latest;
/**
 * The rows of the latest list. A role that may not read payloads gets a dead letter only in a list.
 * @type {DeadLetterView[]}
 */
let listed = [];
/** @param {string} id */
export const listedLetter = (id) => listed.find((letter) => letter.id === id);
export const forgetLetters = () => {
	listed = [];
};

/** @param {string} hash */
export function letters(hash) {
	latest = location.hash;
	const wanted = Object.fromEntries(new URLSearchParams(hash));
	const form = filterForm(wanted);
	const list = h('div', { class: 'loading', 'aria-busy': 'true' }, 'Asking the bridge …');
	const count = h('p', { class: 'found', 'aria-live': 'polite' });
	const whole = h('button', { type: 'button', class: 'link', hidden: true, click: () => countAll() }, 'Count all');
	const newer = h(
		'button',
		{ type: 'button', class: 'link', hidden: true, click: () => again() },
		'The list has changed: load it again',
	);
	const summary = h('ul', { class: 'which groups', 'aria-label': 'By reason', hidden: true });
	/** @type {Map<string, DeadLetterView>} */
	const chosen = new Map();
	const tools = toolbar();
	/** @type {LetterList} */
	const here = { before: [] };
	const root = h(
		'section',
		{},
		h('h1', {}, 'Dead letters'),
		form,
		summary,
		h('div', { class: 'list-head' }, count, whole, newer, tools.root),
		list,
		tools.paging,
	);

	/**
	 * The filter changes only together with the list, because "Delete all" uses it.
	 * @param {DeadLetterPage['next']} [cursor]
	 * @param {MessageQuery | null} [kept]
	 */
	async function load(cursor, kept = here.asked) {
		list.setAttribute('aria-busy', 'true');
		try {
			// Use the clock of the bridge, because the clock of this machine may be wrong.
			const { now, dead_letters: known } = await get('/api/v1/bridge');
			const asked = kept ?? filterOf(wanted, now);
			const page = await get('/api/v1/dead-letters', { query: { ...asked, limit: PAGE, cursor } });
			Object.assign(here, { cursor, page, asked, known, until: earlier(asked.until, now) });
			listed = page.items;
			newer.hidden = true;
			chosen.clear();
			display(page);
			if (!cursor) loadGroups(asked);
		} catch (error) {
			const problem = Problem.from(error);
			if (problem.status === 401) return;
			here.refused = problem.status === 422;
			list.className = '';
			list.replaceChildren(
				h(
					'p',
					{ class: 'notice bad', role: 'alert' },
					problem.field ? `${problem.field}: ${problem.detail}` : problem.message,
				),
			);
			say(count, '');
			whole.hidden = true;
			summary.hidden = true;
			tools.root.hidden = true;
		} finally {
			list.removeAttribute('aria-busy');
		}
	}

	/** A request for a page searches topics only for a moment. This request counts all of them. */
	async function countAll() {
		const { page } = here;
		if (!page) return;
		whole.disabled = true;
		say(count, 'Counting …');
		try {
			const total = await get('/api/v1/dead-letters/total', { query: here.asked, within: 30 });
			if (here.page !== page) return;
			Object.assign(page, total);
			tools.show(page);
		} catch (error) {
			const problem = Problem.from(error);
			if (problem.status !== 401) announce(problem.message);
		} finally {
			whole.disabled = false;
			if (here.page === page) sayTotal(page);
		}
	}

	/** @param {DeadLetterPage} page */
	function sayTotal(page) {
		const narrowed = Object.keys(here.asked ?? {}).length > 0;
		whole.hidden = page.total_is_exact;
		say(
			count,
			`${page.total_is_exact ? '' : 'at least '}${many(page.total, 'dead letter')}${narrowed ? ' found' : ''}`,
		);
	}

	/** @param {DeadLetterPage} page */
	function display(page) {
		const narrowed = Object.keys(here.asked ?? {}).length > 0;
		list.className = '';
		sayTotal(page);
		list.replaceChildren(...(page.items.length > 0 ? [rows(page)] : [nothing(page, narrowed)]));
		if (page.unreadable.length > 0) {
			list.prepend(
				h(
					'p',
					{ class: 'notice bad' },
					`${many(page.unreadable.length, 'entry', 'entries')} cannot be read, because the disk lost them: ${page.unreadable.join(', ')}. They can be deleted.`,
				),
			);
			for (const id of page.unreadable)
				list.children[0].append(
					' ',
					h(
						'button',
						{ type: 'button', class: 'small needs-admin', click: () => act('delete', { ids: [id] }) },
						`Delete ${id}`,
					),
				);
		}
		tools.show(page);
	}

	/**
	 * Counting may take a second, so the list does not wait for it.
	 * @param {MessageQuery} asked
	 */
	async function loadGroups(asked) {
		try {
			const { items } = await get('/api/v1/dead-letters/groups', { query: asked });
			if (here.asked !== asked) return;
			summary.replaceChildren(...items.slice(0, GROUPS).map(group));
		} catch (error) {
			summary.replaceChildren(h('li', { class: 'muted' }, `Cannot count by reason. ${Problem.from(error).message}`));
		}
		summary.hidden = !summary.firstChild;
	}

	/** @param {DeadLetterGroupView} found */
	function group(found) {
		const narrowed = `#/dead-letters${query({ ...wanted, route: found.route, binding: found.binding, reason: found.reason })}`;
		const topics = found.topics.map(({ topic, count }) => `${visible(topic)} (${number(count)})`).join(', ');
		return h(
			'li',
			{},
			h('a', { href: narrowed }, `${number(found.count)} × ${found.reason}`),
			` at ${found.route}/${found.binding}`,
			h('span', { class: 'sub' }, found.read < found.count ? `of the newest ${number(found.read)}: ` : '', topics),
		);
	}

	/** @param {DeadLetterPage} page */
	function rows(page) {
		const all = h('input', {
			type: 'checkbox',
			class: 'needs-operator',
			'aria-label': 'Select all on this page',
			change: () => {
				for (const box of body.querySelectorAll('input')) if (box.checked !== all.checked) box.click();
			},
		});
		const body = h(
			'tbody',
			{},
			page.items.map((letter) => row(letter)),
		);
		const element = table('Dead letters, the newest first', COLUMNS, body);
		find(element, 'th').replaceChildren(all);
		here.all = all;
		return element;
	}

	/** @param {DeadLetterView} letter */
	function row(letter) {
		const box = h('input', {
			type: 'checkbox',
			class: 'needs-operator',
			'aria-label': `Select ${letter.id}`,
			change: () => {
				if (box.checked) chosen.set(letter.id, letter);
				else chosen.delete(letter.id);
				box.closest('tr')?.classList.toggle('chosen', box.checked);
				if (here.page) tools.show(here.page);
			},
		});
		const again =
			letter.cause &&
			letter.cause.redrives > 0 &&
			h('span', { class: 'sub' }, `redriven ${many(letter.cause.redrives, 'time')} before`);
		return h(
			'tr',
			{ 'data-id': letter.id },
			h('td', { class: 'box' }, box),
			h(
				'th',
				{ scope: 'row', class: 'topic' },
				h('a', { href: `#/dead-letters/${encodeURIComponent(letter.id)}` }, visible(letter.topic)),
				letter.destination_topic &&
					letter.destination_topic !== letter.topic &&
					h('span', { class: 'sub' }, `→ ${visible(letter.destination_topic)}`),
				again,
			),
			cell(
				'Reason',
				'',
				pill(letter.code == null ? 'calm' : 'bad', letter.reason),
				letter.reason_string && h('span', { class: 'sub words' }, `“${visible(letter.reason_string)}”`),
			),
			cell(
				'Binding',
				'',
				`${letter.route}/${letter.binding}`,
				!letter.configured && h('span', { class: 'sub warn' }, 'no longer configured'),
			),
			cell(
				'Given up',
				'when',
				h('time', { datetime: letter.last_refusal, title: `${letter.last_refusal} (UTC)` }, local(letter.last_refusal)),
				' ',
				h('span', { class: 'muted' }, ago(letter.last_refusal)),
			),
			cell('Attempts', 'num', number(letter.attempts)),
			cell('Payload', 'num', bytes(letter.payload_bytes)),
		);
	}

	/**
	 * @param {DeadLetterPage} page
	 * @param {boolean} narrowed
	 */
	function nothing(page, narrowed) {
		if (page.next)
			return h(
				'p',
				{ class: 'empty' },
				'Nothing found so far, but the search is not finished. ',
				h('button', { type: 'button', click: () => step(1) }, 'Continue the search'),
			);
		if (!narrowed)
			return h(
				'p',
				{ class: 'empty' },
				h('b', {}, 'There are no dead letters.'),
				' Every received message was delivered, still waits, or was dropped by a step or a policy of the configuration.',
			);
		return h(
			'p',
			{ class: 'empty' },
			h('b', {}, 'No dead letter matches.'),
			' ',
			h('a', { href: '#/dead-letters' }, 'Show all of them'),
		);
	}

	function toolbar() {
		const about = h('span', { class: 'muted' });
		const redrive = h('button', { type: 'button', click: () => act('redrive') });
		const remove = h('button', { type: 'button', class: 'danger needs-admin', click: () => act('delete') });
		const older = h('button', { type: 'button', click: () => step(1) }, 'Older →');
		const younger = h('button', { type: 'button', click: () => step(-1) }, '← Newer');
		const place = h('span', { class: 'muted' });
		/** @param {DeadLetterPage} page */
		const show = (page) => {
			const some = chosen.size;
			tools.root.hidden = page.total === 0 && page.items.length === 0;
			say(about, some > 0 ? `${number(some)} selected` : '');
			const which = some > 0 ? ' selected' : page.total_is_exact ? ` all ${number(page.total)}` : ' all that match';
			say(redrive, `Send${which} again`);
			say(remove, `Delete${which}`);
			// The button is highlighted only for a selection, not for all dead letters.
			redrive.classList.toggle('main', some > 0);
			if (here.all) {
				here.all.checked = some > 0 && some === page.items.length;
				here.all.indeterminate = some > 0 && some < page.items.length;
			}
			tools.paging.hidden = here.before.length === 0 && !page.next;
			younger.disabled = here.before.length === 0;
			older.disabled = !page.next;
			say(place, `page ${here.before.length + 1}`);
		};
		return {
			root: h('div', { class: 'tools needs-operator', hidden: true }, about, redrive, remove),
			paging: h('nav', { class: 'paging', 'aria-label': 'Pages', hidden: true }, younger, place, older),
			show,
		};
	}

	/** Loads the newest page. Ages in the filter count from now. */
	function again() {
		here.before = [];
		return load(undefined, null);
	}

	/** @param {number} by */
	async function step(by) {
		let cursor = here.page?.next;
		if (by > 0) here.before.push(here.cursor);
		else cursor = here.before.pop();
		await load(cursor);
		announce(`Page ${here.before.length + 1}`);
		find(root, 'h1').focus();
	}

	/**
	 * Redrives or deletes the selection. Without a selection, this means everything that the filter
	 * matched when the list was loaded, and nothing newer.
	 * @param {LetterAction} what
	 * @param {LetterSelection} [selection]
	 */
	async function act(what, selection) {
		const meant =
			selection ??
			(chosen.size > 0
				? { ids: [...chosen.keys()], letters: [...chosen.values()] }
				: {
						filter: { ...here.asked, until: here.until },
						total: here.page?.total,
						exact: here.page?.total_is_exact,
						letters: here.page?.items,
					});
		if (await (what === 'redrive' ? sendAgain(meant) : ask(what, meant))) await again();
	}

	/**
	 * Does not change the list while somebody selects entries. It only shows that there is a change.
	 * @param {BridgeView} bridge
	 */
	async function refresh(bridge) {
		if (here.refused) return;
		if (!here.page) return load();
		if (bridge.dead_letters === here.known) return;
		here.known = bridge.dead_letters;
		const { total } = await get('/api/v1/dead-letters', { query: { ...here.asked, limit: 1 } });
		if (total !== here.page.total) newer.hidden = false;
	}
	return { root, title: 'Dead letters', refresh };
}

/**
 * The filter for the API.
 * @param {Wanted} wanted
 * @param {string} now
 * @returns {MessageQuery}
 */
function filterOf(wanted, now) {
	const { search = '', route, binding, reason } = wanted;
	/** @type {MessageQuery} */
	const filter = { route, binding, reason, ...searched(search), ...period(wanted, now) };
	return Object.fromEntries(Object.entries(filter).filter(([, value]) => value));
}

/** @param {Wanted} wanted */
function filterForm(wanted) {
	const route = h('input', { name: 'route', list: 'routes', value: wanted.route ?? '', size: 10 });
	const binding = h('input', { name: 'binding', list: 'bindings', value: wanted.binding ?? '', size: 10 });
	/** @param {Event} event */
	const submit = (event) => {
		event.preventDefault();
		const next = `#/dead-letters${query(submitted(event))}`;
		// A search that has not changed loads the list again.
		if (next === location.hash) dispatchEvent(new Event('hashchange'));
		else location.hash = next;
	};
	const form = h(
		'form',
		{ class: 'filters', role: 'search', 'aria-label': 'Dead letters', submit },
		h(
			'div',
			{ class: 'wide' },
			field(
				'Topic, a part of it, or message id',
				h('input', {
					type: 'search',
					name: 'search',
					value: wanted.search ?? '',
					placeholder: 'sensors/+/temperature, or a message id',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
			),
		),
		field('Route', route),
		field('Binding', binding),
		field('Reason', h('input', { name: 'reason', list: 'reasons', value: wanted.reason ?? '', size: 16 })),
		periodFields('Given up', wanted),
		h(
			'div',
			{ class: 'go' },
			h('button', { class: 'main' }, 'Search'),
			Object.keys(wanted).length > 0 && h('a', { href: '#/dead-letters' }, 'Clear'),
		),
		h(
			'datalist',
			{ id: 'reasons' },
			REASONS.map((reason) => h('option', { value: reason })),
		),
		h('datalist', { id: 'routes' }),
		h('datalist', { id: 'bindings' }),
	);
	suggest(form);
	return form;
}

/**
 * Suggests the configured routes and bindings. Others can be typed.
 * @param {HTMLFormElement} form
 */
async function suggest(form) {
	try {
		const { items } = await get('/api/v1/routes');
		/** @param {string[]} names */
		const options = (names) => [...new Set(names)].map((name) => h('option', { value: name }));
		find(form, '#routes').replaceChildren(...options(items.map((route) => route.name)));
		find(form, '#bindings').replaceChildren(...options(items.flatMap((route) => route.bindings)));
	} catch {
		// The view itself shows that the bridge does not answer. The fields also work without
		// suggestions.
	}
}
