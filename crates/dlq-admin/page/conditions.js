// The conditions of the bridge, as the bridge reports them: one entry for one cause.

import { query } from './api.js';
import { find, h, keyed, mark, say } from './dom.js';
import { clock, duration, local, many, number, secondsSince, secondsUntil, visible, words, zone } from './format.js';
import { groups, isTrouble, kindOf, rank } from './model.js';
import { reconnectButton } from './sessions.js';
import { unboundButtons } from './unbound.js';

/** A list that is older than this says nothing about the present, in milliseconds. */
const FRESH = 8000;
/** The number of conditions of one type that are shown at first, so that they hide no other type. */
const OF_ONE_TYPE = 3;
const MORE = 20;
const DAY = 86_400;
const CAN_RECONNECT = ['source_down', 'destination_down'];
/** The bindings that the condition of an entry names now. @type {WeakMap<Element, string[]>} */
const bindingsOf = new WeakMap();

/** @param {SelectRoutes} select */
export function conditions(select) {
	const [sign, title, note] = [
		h('span', { class: 'sign', 'aria-hidden': 'true' }),
		h('h2', { id: 'health' }, 'Asking the bridge …'),
		h('p', {}),
	];
	const head = h('div', { class: 'health calm' }, sign, h('div', { role: 'status' }, title, note));
	const list = h('ul', { class: 'conditions', 'aria-label': 'Conditions' });
	const root = h('div', { class: 'card' }, head, list);
	/** @type {Map<string, number>} */
	const limits = new Map();
	/** @type {ConditionView[]} */
	let items = [];
	let loaded = 0;

	/**
	 * @param {string} kind
	 * @param {string} text
	 * @param {string} more
	 */
	function headline(kind, text, more) {
		head.className = `health ${kind}`;
		say(title, text);
		say(note, more);
	}

	/**
	 * `asked` is the time at which the page has sent its request.
	 * @param {ConditionView[]} latest
	 * @param {BridgeView} bridge
	 * @param {number} asked
	 */
	function show(latest, bridge, asked) {
		[items, loaded] = [latest, asked];
		display();
		if (Date.now() - loaded > FRESH) return outdated();
		const trouble = items.filter(isTrouble);
		const critical = trouble.filter((condition) => rank(condition) === 0).length;
		const warnings = trouble.length - critical;
		const counts = [critical > 0 && many(critical, 'critical condition'), warnings > 0 && many(warnings, 'warning')]
			.filter(Boolean)
			.join(', ');
		const standby =
			bridge.role === 'standby'
				? 'This replica is on standby: another replica holds the lease and connects the exclusive sessions.'
				: '';
		if (trouble.length > 0) return headline(kindOf(trouble[0]), counts, standby);
		headline(
			'good',
			'All is well.',
			standby || `${bridge.replica ? 'This replica' : 'The bridge'} reports no problem.`,
		);
	}

	function outdated() {
		headline(
			'calm',
			'The state is unknown.',
			loaded === 0 ? 'The bridge has not answered yet.' : `This page shows the state of ${local(loaded)}.`,
		);
	}

	function display() {
		// An entry keeps its element while its summary, its severity and its time change.
		const alike = groups(items, (condition) => `${condition.type} ${condition.sessions}`);
		const keys = new Map(
			[...alike].flatMap(([key, some]) => some.map((condition, place) => [condition, `${key} ${place}`])),
		);
		/** @type {({ key: string, condition: ConditionView } | { key: string, type: string, left: number })[]} */
		const rows = [...groups(items, (condition) => `${condition.severity} ${condition.type}`)].flatMap(
			([group, all]) => {
				const limit = limits.get(group) ?? OF_ONE_TYPE;
				const shown = all.length > limit + 1 ? all.slice(0, limit) : all;
				const entries = shown.map((condition) => ({ key: keys.get(condition) ?? '', condition }));
				return shown === all ? entries : [...entries, { key: group, type: all[0].type, left: all.length - limit }];
			},
		);
		keyed(
			list,
			rows,
			(row) => row.key,
			(row) => ('condition' in row ? make(row.condition, rows.indexOf(row)) : makeMore(row.key)),
			(element, row) => {
				if ('condition' in row) update(element, row.condition, select);
				else say(element.children[0], `${number(row.left)} more of the type “${words(row.type)}”`);
			},
		);
	}

	/** @param {string} group */
	function makeMore(group) {
		return h(
			'li',
			{ class: 'more' },
			h('button', {
				type: 'button',
				class: 'link',
				click: () => {
					limits.set(group, (limits.get(group) ?? OF_ONE_TYPE) + MORE);
					display();
				},
			}),
		);
	}

	// A request that hangs fails only after a long time, and a hidden page sends none.
	const check = () => loaded > 0 && Date.now() - loaded > FRESH && outdated();
	return { root, show, outdated, check };
}

/**
 * @param {ConditionView} condition
 * @param {number} place
 */
function make(condition, place) {
	/** @type {(name: string, ...value: Child[]) => HTMLElement} */
	const fact = (name, ...value) => h('div', { class: name.toLowerCase() }, h('dt', {}, name), h('dd', {}, value));
	const reconnect =
		CAN_RECONNECT.includes(condition.type) && condition.sessions.length === 1
			? reconnectButton(condition.sessions[0])
			: undefined;
	/** @type {HTMLElement} */
	const element = h(
		'li',
		{ 'data-type': condition.type },
		h(
			'details',
			{ open: place === 0 || (rank(condition) === 0 && place < 3) },
			h('summary', {}, h('span', { class: 'severity' }), h('span', {}, h('b', {}), ' ', h('time', {}))),
			h(
				'dl',
				{},
				fact('Cause', h('span', {}), h('span', { class: 'muted' })),
				fact('Remedy', h('span', {}), ' ', h('span', { class: 'runbook' })),
			),
		),
		h(
			'div',
			{ class: 'condition-acts' },
			h('button', { type: 'button', class: 'link affects' }),
			condition.type === 'dead_letters' && h('a', { class: 'button small' }, 'Show dead letters'),
			condition.type === 'queue_orphaned' &&
				h(
					'span',
					{ class: 'unbound' },
					unboundButtons(() => bindingsOf.get(element) ?? []),
				),
			reconnect?.button,
		),
		reconnect?.said,
	);
	return element;
}

/**
 * @param {HTMLElement} element
 * @param {ConditionView} condition
 * @param {SelectRoutes} select
 */
function update(element, condition, select) {
	/** @param {string} selector */
	const at = (selector) => find(element, selector);
	const { summary, since, cause, next_attempt: next, remedy, runbook, routes, bindings } = condition;
	if (element.querySelector('.mark')?.getAttribute('title') !== condition.severity)
		at('.severity').replaceChildren(mark(kindOf(condition), condition.severity));
	const age = secondsSince(since);
	const began = age < DAY ? `${clock(since).slice(0, 5)} ${zone(new Date(since))}` : local(since);
	say(at('summary b'), visible(summary));
	say(at('time'), `since ${began} (${duration(age)})`);
	Object.assign(at('time'), { dateTime: since, title: `${since} (UTC)` });
	at('.cause').hidden = !cause && !next;
	say(at('.cause span'), visible(cause ?? ''));
	const wait = next ? Math.ceil(secondsUntil(next)) : 0;
	say(
		at('.cause .muted'),
		next ? `${cause ? ' · ' : ''}next attempt ${wait > 0 ? `in ${duration(wait)}` : 'now'}` : '',
	);
	const advice = at('.remedy span');
	// The bridge puts commands and settings between backticks.
	const parts = visible(remedy).split('`');
	if (advice.textContent !== parts.join(''))
		advice.replaceChildren(...parts.map((part, place) => (place % 2 === 1 ? h('code', {}, part) : part)));
	say(at('.runbook'), `· runbook ${runbook}`);
	bindingsOf.set(element, bindings);
	const affects = at('.affects');
	affects.hidden = routes.length === 0;
	say(affects, many(routes.length, 'route'));
	affects.setAttribute('aria-label', `Show ${affects.textContent}: ${visible(summary)}`);
	affects.onclick = () => select(visible(summary), routes);
	const [route, binding] = bindings.length === 1 ? bindings[0].split('/') : [];
	element.querySelector('a')?.setAttribute('href', `#/dead-letters${query({ route, binding })}`);
}
