// The fields that choose a period of time, for the searches of messages and of dead letters.

import { field, h, select } from './dom.js';

/** The zone of the browser, such as Europe/Berlin. An abbreviation would be wrong for half of the year. */
const ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;
const TIMES = [
	['', 'any time'],
	['15m', 'the last 15 min'],
	['1h', 'the last hour'],
	['24h', 'the last 24 hours'],
	['7d', 'the last 7 days'],
	['between', 'between …'],
];
/** In milliseconds. @type {Record<string, number>} */
const UNITS = { m: 60_000, h: 3_600_000, d: 86_400_000 };

/**
 * The fields `when`, `since` and `until`. A form sends the last two only while they are shown.
 * @param {string} label
 * @param {Wanted} wanted
 */
export function periodFields(label, wanted) {
	const inputs = ['since', 'until'].map((name) =>
		h('input', { type: 'datetime-local', name, step: 1, value: wanted[name] ?? '' }),
	);
	const between = h(
		'div',
		{ class: 'between' },
		field(`From (${ZONE})`, inputs[0]),
		field(`Until (${ZONE})`, inputs[1]),
	);
	const show = () => {
		between.hidden = when.value !== 'between';
		for (const input of inputs) input.disabled = between.hidden;
	};
	const when = select('when', TIMES, wanted.when ?? '', { change: show });
	show();
	return [field(label, when), between];
}

/**
 * `since` and `until` for the API. An age becomes a fixed time once, so that it means the same in later
 * calls. `now` is the time of the bridge, because the clock of this machine may be wrong.
 * @param {Wanted} wanted
 * @param {string} now
 * @returns {MessageQuery}
 */
export function period({ when = '', since, until }, now) {
	// The bridge explains a time that is not valid.
	/** @param {string | Date | undefined} time */
	const utc = (time) => time && (new Date(time).toJSON() ?? 'invalid');
	if (when === 'between') return { since: utc(since), until: utc(until) };
	const age = Number.parseInt(when, 10) * UNITS[when.slice(-1)];
	return when === '' ? {} : { since: utc(new Date(Date.parse(now) - age)) };
}

/**
 * The earlier one of two times in UTC. The first one may be missing.
 * @type {(one: MessageQuery['until'], other: string) => string}
 */
export const earlier = (one, other) => (one && one < other ? one : other);
