// The alarms of the step `alarm` that are raised now, the newest one first.

import { cell, h, keyed, say, table } from './dom.js';
import { ago, number, visible } from './format.js';

const COLUMNS = ['Route', 'Cause', 'Since'];
/** The number of rows. The API has more. */
const SHOWN = 50;

/** The section. It is hidden while no alarm is raised. */
export function alarms() {
	const [body, count] = [h('tbody', {}), h('span', { class: 'muted' })];
	const root = h(
		'div',
		{ class: 'part', hidden: true },
		h('div', { class: 'part-head' }, h('h2', {}, 'Raised alarms'), count),
		table('Raised alarms', [['Key'], ...COLUMNS.map((title) => [title])], body),
	);
	/** @param {BridgeView} bridge */
	const show = (bridge) => {
		const rows = (bridge.alarms ?? []).slice(0, SHOWN).map((alarm, place) => ({ ...alarm, place }));
		const raised = bridge.alarms_raised ?? 0;
		root.hidden = rows.length === 0;
		say(count, rows.length < raised ? `the newest ${rows.length} of ${number(raised)}` : '');
		keyed(body, rows, (alarm) => String(alarm.place), make, update);
	};
	return { root, show };
}

function make() {
	return h(
		'tr',
		{},
		h('th', { scope: 'row' }),
		COLUMNS.map((label) => cell(label, '')),
	);
}

/**
 * @param {HTMLElement} row
 * @param {AlarmView} alarm
 */
function update(row, alarm) {
	[visible(alarm.key), alarm.route, alarm.cause, alarm.since ? ago(alarm.since) : '–'].forEach((text, place) =>
		say(row.children[place], text),
	);
}
