// The replicas that share their store: one row for each, with its role and the sums of its bindings.

import { cell, h, keyed, say, showPill, table } from './dom.js';
import { STATES, ago, number, rate, visible, words } from './format.js';
import { groups, nameOf, sums } from './model.js';

const NUMBERS = ['Received/s', 'Delivered/s', 'Queued', 'Deferred', 'Dead letters', 'Seen'];
/** The number of bindings that are named for each state other than `live`. */
const NAMED = 3;

/** The section. It is hidden unless replicas share their store. */
export function replicas() {
	const body = h('tbody', {});
	const root = h(
		'div',
		{ class: 'part replicas', hidden: true },
		h('div', { class: 'part-head' }, h('h2', {}, 'Replicas')),
		table(
			'Bindings of all replicas',
			[['Replica'], ['Role'], ['Bindings'], ...NUMBERS.map((title) => [title, 'num'])],
			body,
		),
	);
	/** @param {ReplicaView[]} items */
	const show = (items) => {
		root.hidden = items.length === 0;
		keyed(
			body,
			items.map((item, place) => ({ ...item, place })),
			(replica) => `${replica.place} ${replica.name} ${replica.is_self}`,
			make,
			update,
		);
	};
	return { root, show };
}

/** @param {ReplicaView} replica */
function make(replica) {
	return h(
		'tr',
		{},
		h(
			'th',
			{ scope: 'row' },
			h('b', {}, visible(replica.name)),
			replica.is_self && h('span', { class: 'muted' }, ' (this one)'),
		),
		cell('Role', ''),
		cell('Bindings', ''),
		NUMBERS.map((label) => cell(label, 'num')),
	);
}

/**
 * @param {HTMLElement} row
 * @param {ReplicaView} replica
 */
function update(row, replica) {
	const [, role, states, ...rest] = row.children;
	say(role, visible(replica.role));
	keyed(
		states,
		[...groups(replica.bindings, (binding) => binding.state)],
		([state]) => state,
		() => h('div', {}, h('span', {}), ' ', h('span', { class: 'muted' })),
		(element, [state, bindings]) => {
			// Any other state is the type of a critical condition.
			showPill(element.children[0], STATES[state] ?? 'bad', `${number(bindings.length)} ${words(state)}`);
			say(
				element.children[1],
				state === 'live'
					? ''
					: `${bindings.slice(0, NAMED).map(nameOf).join(', ')}${bindings.length > NAMED ? ', …' : ''}`,
			);
		},
	);
	const { received, delivered, queued, deferred, dead } = sums(replica.bindings);
	[rate(received), rate(delivered), number(queued), number(deferred), number(dead), ago(replica.seen)].forEach(
		(text, place) => {
			say(rest[place], text);
			rest[place].classList.toggle('nothing', text === '0' || text === '–');
		},
	);
}
