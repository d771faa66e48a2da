// Formats numbers, times, and texts from outside for people.

const NUMBER = new Intl.NumberFormat('en-GB');
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
// Characters that are invisible, or that change the direction of the text around them.
const UNSEEN =
	/[\u0000-\u001f\u007f-\u009f\u00ad\u061c\u180e\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb]/gu;

/** How the page marks each state of a binding. @type {Record<string, string>} */
export const STATES = {
	live: 'good',
	replaying: 'busy',
	recalling: 'busy',
	blocked: 'bad',
	link_down: 'bad',
	overloaded: 'warn',
	paused: 'warn',
};

/** @param {number} value */
export const number = (value) => NUMBER.format(value);

/** @param {number} value */
export function bytes(value) {
	let unit = 0;
	let left = value;
	while (left >= 1024 && unit < UNITS.length - 1) {
		left /= 1024;
		unit += 1;
	}
	return `${unit === 0 || left >= 100 ? Math.round(left) : left.toFixed(1)} ${UNITS[unit]}`;
}

/**
 * Messages per second.
 * @param {number | undefined} value
 */
export function rate(value) {
	if (value === undefined) return '–';
	if (value === 0) return '0';
	return value < 10 ? value.toFixed(1) : number(Math.round(value));
}

/** @param {number} seconds */
export function duration(seconds) {
	if (seconds < 60) return `${Math.floor(seconds)} s`;
	if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
	if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
	return `${Math.floor(seconds / 86_400)} d ${Math.floor((seconds % 86_400) / 3600)} h`;
}

/** @param {number} value */
const pad = (value) => String(value).padStart(2, '0');

const ZONE = new Intl.DateTimeFormat('en-GB', { timeZoneName: 'short' });

/** The name of the local zone at a time, as `CET` or `GMT-5`. */
export const zone = (at = new Date()) => ZONE.formatToParts(at).find((part) => part.type === 'timeZoneName')?.value;

/**
 * Local time, as `30 Nov 14:03:07 CET`; with the year if it is not the current one.
 * @param {string | number} text
 */
export function local(text) {
	const at = new Date(text);
	const month = at.toLocaleString('en-GB', { month: 'short' });
	const year = at.getFullYear() === new Date().getFullYear() ? '' : ` ${at.getFullYear()}`;
	return `${at.getDate()} ${month}${year} ${pad(at.getHours())}:${pad(at.getMinutes())}:${pad(at.getSeconds())} ${Number.isNaN(at.getTime()) ? '' : zone(at)}`;
}

/**
 * The local time of day, as `14:03:07.120`.
 * @param {string} text
 */
export function clock(text) {
	const at = new Date(text);
	return `${pad(at.getHours())}:${pad(at.getMinutes())}:${pad(at.getSeconds())}.${String(at.getMilliseconds()).padStart(3, '0')}`;
}

/**
 * A text of the bridge, with its times converted to local time.
 * @param {string} text
 */
export const localTimes = (text) => text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g, local);

/** The difference between the clock of the bridge and the clock of this machine. */
let skew = 0;
/** @param {string} now */
export function setClock(now) {
	skew = new Date(now).getTime() - Date.now();
}

/**
 * The seconds since the time `text`, by the clock of the bridge.
 * @param {string} text
 */
export const secondsSince = (text) => Math.max(0, (Date.now() + skew - new Date(text).getTime()) / 1000);

/**
 * The seconds until the time `text`, by the clock of the bridge.
 * @param {string} text
 */
export const secondsUntil = (text) => Math.max(0, (new Date(text).getTime() - Date.now() - skew) / 1000);

/**
 * How long ago the time `text` was.
 * @param {string} text
 */
export function ago(text) {
	const seconds = secondsSince(text);
	return seconds < 2 ? 'just now' : `${duration(seconds)} ago`;
}

/**
 * A number with its noun, as `1 message` or `2 messages`.
 * @type {(count: number, one: string, more?: string) => string}
 */
export const many = (count, one, more = `${one}s`) => `${number(count)} ${count === 1 ? one : more}`;

/**
 * Makes a name such as `link_down` readable.
 * @param {string} name
 */
export const words = (name) => name.replaceAll('_', ' ');

/**
 * A text from outside on one line. Invisible characters are written as codes.
 * @param {string} text
 */
export function visible(text) {
	return text.replace(UNSEEN, escaped);
}

/**
 * Like `visible`, for a payload: its lines and tabs stay.
 * @param {string} text
 */
export function visibleLines(text) {
	return text.replace(UNSEEN, (char) => (char === '\n' || char === '\t' ? char : escaped(char)));
}

/** @param {string} char */
function escaped(char) {
	return `\\u{${char.charCodeAt(0).toString(16)}}`;
}

/**
 * A hex dump with sixteen bytes on each line.
 * @param {Uint8Array} data
 */
export function hex(data) {
	const lines = [];
	for (let from = 0; from < data.length; from += 16) {
		const part = [...data.slice(from, from + 16)];
		const codes = part.map((byte) => byte.toString(16).padStart(2, '0'));
		const left = codes.slice(0, 8).join(' ').padEnd(23);
		const right = codes.slice(8).join(' ').padEnd(23);
		const text = part.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '.')).join('');
		lines.push(`${from.toString(16).padStart(8, '0')}  ${left}  ${right}  ${text}`);
	}
	return lines.join('\n');
}

/** @param {string} text */
export function fromBase64(text) {
	return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
}

/**
 * Words that name the replica, if an answer covers only one.
 * @param {{ only_replica?: string | null }} answer
 */
export const atReplica = ({ only_replica: name }) => (name ? ` at replica ${visible(name)}` : '');
