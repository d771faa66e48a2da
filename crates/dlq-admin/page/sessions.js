// The sessions with their connections, and the button "Reconnect now".

import { Problem, changed, post } from './api.js';
import { find, h, keyed, say, showPill, table } from './dom.js';
import { atReplica, number, visible } from './format.js';
import { isTrouble, kindOf, sessionWords, worstFirst } from './model.js';

/** The number of sessions that are shown at first, and that a click adds. */
const [FIRST, MORE] = [5, 25];
/** How long the response to "Reconnect now" stays visible, in milliseconds. */
const SAID = 10_000;

/**
 * The button, and the element that shows the response of the bridge.
 * @param {string} session
 */
export function reconnectButton(session) {
	const said = h('p', { class: 'said', role: 'status' });
	/** @type {number | undefined} */
	let timer;
	const button = h(
		'button',
		{
			type: 'button',
			class: 'small needs-operator',
			'aria-label': `Reconnect now: ${session}`,
			click: async () => {
				clearTimeout(timer);
				try {
					const answer = await post('/api/v1/sessions/{session}/reconnect', { path: { session } });
					say(said, answer.summary + atReplica(answer));
					timer = setTimeout(() => say(said, ''), SAID);
					changed();
				} catch (error) {
					const problem = Problem.from(error);
					say(said, problem.detail || problem.message);
				}
			},
		},
		'Reconnect now',
	);
	return { button, said };
}

export function sessions() {
	const body = h('tbody', {});
	const count = h('p', { class: 'muted' });
	const more = h('button', {
		type: 'button',
		class: 'link',
		click: () => {
			limit += MORE;
			show(model);
		},
	});
	const foot = h('tbody', { class: 'more' }, h('tr', {}, h('td', { colspan: 5 }, more)));
	const list = table('Sessions', [['Session'], ['Broker'], ['Reads'], ['Writes'], ['Actions', 'unseen']], body, foot);
	list.classList.add('rows', 'sessions');
	const root = h('div', { class: 'part' }, h('div', { class: 'part-head' }, h('h2', {}, 'Sessions'), count), list);
	let limit = FIRST;
	/** @type {Model} */
	let model;

	/**
	 * @param {Model} latest
	 * @param {string} [where] Words that name the replica.
	 */
	function show(latest, where) {
		model = latest;
		if (where) say(find(root, 'h2'), `Sessions${where}`);
		const focused = document.activeElement?.closest('tr')?.dataset.key;
		const shown = worstFirst(model.sessions).filter((session, place) => place < limit || keyOf(session) === focused);
		const left = model.sessions.length - shown.length;
		say(count, number(model.sessions.length));
		say(more, `Show ${left > MORE ? `${MORE} more of ${number(left)}` : `${left} more`}`);
		foot.hidden = left === 0;
		keyed(body, shown, keyOf, make, (row, session) => update(row, session, model));
	}
	return { root, show };
}

/**
 * The key changes with the settings, so that a reload renews the row.
 * @param {SessionView} session
 */
const keyOf = (session) => [session.name, session.brokers, session.protocol, session.mode].join(' ');

/** @param {SessionView} session */
function make(session) {
	const { button, said } = reconnectButton(session.name);
	/** @param {string} label */
	const link = (label) => h('td', { class: 'link-state', 'data-side': label }, h('span', {}), ' ', h('code', {}));
	return h(
		'tr',
		{},
		h(
			'th',
			{ scope: 'row' },
			h('b', {}, session.name),
			' ',
			h(
				'span',
				{ class: 'ends' },
				[`${session.transport} ${session.protocol}`.trim(), session.mode].filter(Boolean).join(' · '),
			),
		),
		h(
			'td',
			{ class: 'address' },
			session.brokers.map((url) => h('code', { class: 'block' }, visible(url))),
		),
		link('reads'),
		link('writes'),
		h('td', { class: 'acts' }, button, said),
	);
}

/**
 * @param {HTMLElement} row
 * @param {SessionView} session
 * @param {Model} model
 */
function update(row, session, { ofSource, ofDestination }) {
	const cells = row.querySelectorAll('.link-state');
	const isOneConnection =
		Boolean(session.source?.client_id) && session.source?.client_id === session.destination?.client_id;
	[session.source, session.destination].forEach((link, place) => {
		const [state, id] = cells[place].children;
		// The outage of a connection for both directions is one condition, that of the source.
		const condition = (
			place === 0 || (isOneConnection && session.source?.state === 'down') ? ofSource : ofDestination
		).get(session.name);
		cells[place].classList.toggle('nothing', !link);
		say(id, isOneConnection && place === 1 ? '(same connection)' : visible(link?.client_id ?? ''));
		if (!link) return say(state, '–');
		const isUp = link.state === 'connected' || link.state === 'subscribed';
		if (condition && isTrouble(condition)) showPill(state, kindOf(condition), sessionWords(condition));
		else showPill(state, isUp ? 'good' : 'calm', link.state);
	});
	const isDown = session.source?.state === 'down' || session.destination?.state === 'down';
	find(row, 'button').hidden = !isDown;
	if (!isDown) say(find(row, '.said'), '');
}
