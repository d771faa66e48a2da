// Shows messages while they pass, like `mqtt-bridge tap`.

import { Problem, get, lines, query } from './api.js';
import { field, h, pill, say, submitted, table } from './dom.js';
import { atReplica, bytes, clock, many, number, visible, words } from './format.js';

/** The number of rows that are kept. */
const KEPT = 200;
/** The number of characters that are shown of a payload. */
const PAYLOAD = 300;
/** @type {Record<string, string>} */
const KINDS = {
	delivered: 'good',
	merged: 'good',
	before_steps: 'busy',
	sent: 'good',
	queued: 'busy',
	deferred: 'warn',
	dead_letter: 'bad',
	dropped: 'bad',
};
const COLUMNS = [['Time'], ['Topic'], ['Binding'], ['Outcome'], ['Size', 'num']];

/** @param {string} hash */
export function tail(hash) {
	const wanted = Object.fromEntries(new URLSearchParams(hash));
	const payloads = h('input', { type: 'checkbox', id: 'f-payloads', change: () => tap && start() });
	const state = h('p', { class: 'found', role: 'status' });
	const counts = h('p', { class: 'muted' });
	const toggle = h('button', { type: 'button', click: () => (isWanted ? stop() : start()) }, 'Stop');
	const body = h('tbody', {});
	const list = table('Messages, the newest first', COLUMNS, body);
	const empty = h(
		'p',
		{ class: 'empty' },
		h('b', {}, 'No message yet.'),
		' Messages appear here when a binding delivers, queues, refuses or drops them.',
	);
	list.classList.add('rows', 'tail');
	list.hidden = true;
	const root = h(
		'section',
		{ left: stop },
		h('h1', {}, 'Tap'),
		form(wanted),
		h(
			'div',
			{ class: 'list-head' },
			state,
			counts,
			h(
				'div',
				{ class: 'tools' },
				h('p', { class: 'check needs-reader' }, payloads, h('label', { for: 'f-payloads' }, 'Show payloads')),
				toggle,
			),
		),
		list,
		empty,
	);
	/** Ends the running request; undefined if there is none. @type {AbortController | undefined} */
	let tap;
	let isWanted = true;
	let hasGap = false;
	let [seen, leftOut] = [0, 0];

	async function start() {
		interrupt();
		const own = new AbortController();
		[tap, isWanted] = [own, true];
		say(toggle, 'Stop');
		const search = wanted.topic ?? '';
		const [topic, contains] = /[+#]/.test(search) ? [search, undefined] : [undefined, search];
		try {
			await lines(
				'/api/v1/tap',
				{ query: { route: wanted.route, topic, contains, payload: payloads.checked || undefined } },
				own.signal,
				(replica) => say(state, `Listening${atReplica({ only_replica: replica })}`),
				add,
			);
		} catch (error) {
			const problem = Problem.from(error);
			if (own.signal.aborted) return;
			// The same request would be refused again.
			if ([403, 404, 422].includes(problem.status ?? 0)) stop();
			say(state, problem.field ? `${problem.field}: ${problem.detail}` : problem.message);
		}
		// The bridge ends a response after five minutes. The next refresh sends a new request.
		if (tap === own) interrupt();
	}

	function stop() {
		isWanted = false;
		interrupt();
		say(toggle, 'Continue');
		say(state, 'Stopped');
	}

	function interrupt() {
		tap?.abort();
		tap = undefined;
		hasGap = seen > 0;
	}

	/** @param {TapEvent[]} records */
	function add(records) {
		const messages = records.filter((record) => record.id);
		seen += messages.length;
		for (const record of records) leftOut += record.left_out;
		say(
			counts,
			`${many(seen, 'message')}${leftOut > 0 ? `; ${number(leftOut)} more left out, because they came too fast` : ''}`,
		);
		if (messages.length === 0) return;
		if (hasGap)
			body.prepend(
				h(
					'tr',
					{ class: 'gap' },
					h('td', { colspan: COLUMNS.length }, 'The tap was interrupted here. Messages may be missing.'),
				),
			);
		hasGap = false;
		body.prepend(...messages.slice(-KEPT).reverse().map(row));
		while (body.childElementCount > KEPT) body.lastChild?.remove();
		[list.hidden, empty.hidden] = [false, true];
	}

	function refresh() {
		if (isWanted && !tap) start();
	}
	return { root, title: 'Tap', refresh };
}

/** @param {TapEvent} message */
function row(message) {
	const [outcome, reason] = message.outcome.split(':');
	const text = message.payload_text;
	const payload =
		message.payload != null &&
		(text == null ? 'not UTF-8' : `${visible(text.slice(0, PAYLOAD))}${text.length > PAYLOAD ? '…' : ''}`);
	return h(
		'tr',
		{},
		h('td', { class: 'when' }, h('time', { datetime: message.at, title: `${message.at} (UTC)` }, clock(message.at))),
		h(
			'th',
			{ scope: 'row', class: 'topic' },
			h('a', { href: `#/messages${query({ search: message.id })}` }, visible(message.topic)),
			message.destination_topic !== message.topic && [
				' ',
				h('span', { class: 'muted' }, `→ ${visible(message.destination_topic)}`),
			],
			payload !== false && h('code', { class: 'block' }, payload),
		),
		h('td', {}, `${message.route}/${message.binding}`),
		h(
			'td',
			{ class: 'state' },
			pill(KINDS[outcome] ?? 'calm', words(outcome)),
			reason && [' ', h('code', {}, visible(reason))],
		),
		h('td', { class: 'num' }, bytes(message.payload_bytes)),
	);
}

/** @param {Wanted} wanted */
function form(wanted) {
	const routes = h('datalist', { id: 'routes' });
	// The field also works without suggestions, and the banner says if the bridge does not answer.
	get('/api/v1/routes').then(
		({ items }) => routes.replaceChildren(...items.map((route) => h('option', { value: route.name }))),
		() => {},
	);
	/** @param {Event} event */
	const submit = (event) => {
		event.preventDefault();
		const next = `#/tail${query(submitted(event))}`;
		if (next === location.hash) dispatchEvent(new Event('hashchange'));
		else location.hash = next;
	};
	return h(
		'form',
		{ class: 'filters two', role: 'search', 'aria-label': 'Tap', submit },
		h(
			'div',
			{ class: 'wide' },
			field(
				'Topic, or a part of it',
				h('input', {
					type: 'search',
					name: 'topic',
					value: wanted.topic ?? '',
					placeholder: 'boiler, or sensors/+/temperature',
					autocapitalize: 'none',
					spellcheck: 'false',
				}),
			),
		),
		field(
			'Route',
			h('input', {
				name: 'route',
				list: 'routes',
				value: wanted.route ?? '',
				placeholder: 'all routes',
				autocapitalize: 'none',
			}),
		),
		h('div', { class: 'go' }, h('button', { class: 'main' }, 'Apply')),
		routes,
	);
}
