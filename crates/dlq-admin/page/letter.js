// Shows one dead letter with its payload. The audit log of the bridge records each read.

import { ask, sendAgain } from './act.js';
import { Problem, get } from './api.js';
import { announce, h, pill, say } from './dom.js';
import { ago, bytes, fromBase64, hex, local, many, number, visible, visibleLines } from './format.js';
import { latestList, listedLetter } from './letters.js';

/** A payload may have megabytes. Only this many bytes are shown at first. */
const SHOWN = 16 * 1024;

/** @param {string} escaped */
export function letter(escaped) {
	const id = decodeURIComponent(escaped);
	const body = h('div', { class: 'loading', 'aria-busy': 'true' }, 'Asking the bridge …');
	const title = h('h1', { class: 'topic' }, 'Dead letter');
	const root = h(
		'section',
		{ class: 'letter' },
		h('p', { class: 'back' }, h('a', { href: latestList() }, '← Dead letters')),
		title,
		body,
	);
	let asked = false;

	async function refresh() {
		// Load it only once, because the audit log records every read.
		if (asked) return;
		try {
			const row = document.body.dataset.role === 'viewer' ? listedLetter(id) : undefined;
			const whole = row ?? (await get('/api/v1/dead-letters/{id}', { path: { id } }));
			asked = true;
			say(title, visible(whole.topic));
			body.replaceChildren(...parts(whole));
		} catch (error) {
			const problem = Problem.from(error);
			if (problem.status === 401 || problem.status === 0) throw problem;
			asked = true;
			body.replaceChildren(h('p', { class: 'notice bad', role: 'alert' }, problem.detail ?? problem.message));
		}
		body.className = 'whole';
		body.removeAttribute('aria-busy');
	}
	return { root, title: 'Dead letter', refresh };
}

/** @param {ShownLetter} whole */
function parts(whole) {
	/** @param {LetterAction} what */
	const act = async (what) => {
		const meant = { ids: [whole.id], letters: [whole] };
		if (
			(await (what === 'redrive' ? sendAgain(meant) : ask(what, meant))) &&
			location.hash.endsWith(encodeURIComponent(whole.id))
		)
			location.hash = latestList();
	};
	const redrive = h(
		'button',
		{ type: 'button', class: 'main needs-operator', disabled: !whole.configured, click: () => act('redrive') },
		'Send again',
	);
	const remove = h('button', { type: 'button', class: 'danger needs-admin', click: () => act('delete') }, 'Delete');
	return [
		h(
			'div',
			{ class: 'verdict' },
			h(
				'p',
				{},
				pill(whole.code == null ? 'calm' : 'bad', whole.reason),
				' at ',
				h('b', {}, `${whole.route}/${whole.binding}`),
				whole.code != null && h('span', { class: 'muted' }, ` · code 0x${whole.code.toString(16).padStart(2, '0')}`),
			),
			whole.reason_string &&
				h('blockquote', {}, h('span', { class: 'muted' }, 'Details: '), visible(whole.reason_string)),
			!whole.configured &&
				h(
					'p',
					{ class: 'notice bad' },
					'The configuration no longer has this binding. You can export or delete this dead letter, but not send it again.',
				),
			h('div', { class: 'buttons' }, redrive, remove),
		),
		h(
			'div',
			{ class: 'split' },
			whole.payload === undefined
				? h('p', { class: 'empty' }, `Your role does not show payloads. This one has ${bytes(whole.payload_bytes)}.`)
				: payload(whole.payload, whole.payload_text ?? undefined),
			facts(whole),
		),
	];
}

/**
 * @param {string} base64
 * @param {string | undefined} utf8
 */
function payload(base64, utf8) {
	const data = fromBase64(base64);
	/** @type {Map<string, (most: number) => string>} */
	const views = new Map();
	const pretty = asJson(utf8);
	if (pretty !== undefined) views.set('JSON', () => pretty);
	if (utf8 !== undefined) views.set('Text', () => utf8);
	views.set('Hex', (most) => hex(data.subarray(0, most / 4)));
	const area = h('pre', { class: 'payload', tabindex: 0, role: 'region', 'aria-label': 'Payload' });
	const more = h('button', { type: 'button', class: 'small', hidden: true }, 'Show all of it');
	let now = [...views.keys()][0];
	const display = (most = SHOWN) => {
		const text = views.get(now)?.(most) ?? '';
		const cut = text.length > most || (now === 'Hex' && data.length > most / 4);
		say(area, now === 'Hex' ? text : visibleLines(text.slice(0, most)));
		if (data.length === 0) area.replaceChildren(h('span', { class: 'muted' }, 'empty'));
		more.hidden = !cut;
	};
	more.addEventListener('click', () => display(Number.MAX_SAFE_INTEGER));
	const choices = [...views.keys()].map((name) =>
		h(
			'label',
			{},
			h('input', {
				type: 'radio',
				name: 'payload-as',
				value: name,
				checked: name === now,
				change: () => {
					now = name;
					display();
				},
			}),
			h('span', {}, name),
		),
	);
	const copy = h(
		'button',
		{
			type: 'button',
			class: 'small',
			hidden: utf8 === undefined || !navigator.clipboard,
			click: async () => {
				try {
					await navigator.clipboard.writeText(utf8 ?? '');
					announce('The payload is copied.');
					say(copy, 'Copied');
				} catch {
					say(copy, 'The browser does not allow it');
				}
			},
		},
		'Copy',
	);
	display();
	return h(
		'section',
		{ class: 'card' },
		h(
			'div',
			{ class: 'card-head' },
			h('h2', {}, 'Payload'),
			h('span', { class: 'muted' }, bytes(data.length), utf8 === undefined ? ' · not UTF-8' : ''),
			h('fieldset', { class: 'choice' }, h('legend', { class: 'unseen' }, 'Show the payload as'), choices),
			copy,
		),
		area,
		more,
	);
}

/**
 * The text with indentation, if it is JSON. Only spaces change: numbers stay as they are written.
 * @param {string | undefined} text
 */
function asJson(text) {
	if (text === undefined || !/^\s*[[{]/.test(text)) return undefined;
	try {
		JSON.parse(text);
	} catch {
		return undefined;
	}
	return indented(text);
}

/** Without a limit, the indented text of a deeply nested payload freezes the browser. */
const MAX_INDENT = 32;

/** @param {string} text */
function indented(text) {
	let depth = 0;
	const line = () => `\n${'  '.repeat(Math.min(depth, MAX_INDENT))}`;
	const tokens = text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];
	return tokens
		.map((token, place) => {
			const next = tokens[place + 1];
			if (token === '{' || token === '[') {
				depth += 1;
				return next === '}' || next === ']' ? token : token + line();
			}
			if (token === '}' || token === ']') {
				depth -= 1;
				const before = tokens[place - 1];
				return before === '{' || before === '[' ? token : line() + token;
			}
			if (token === ',') return token + line();
			return token === ':' ? ': ' : token;
		})
		.join('');
}

/** @param {ShownLetter} whole */
function facts(whole) {
	/** @param {string} text */
	const when = (text) => [
		h('time', { datetime: text, title: `${text} (UTC)` }, local(text)),
		h('span', { class: 'muted' }, ` ${ago(text)}`),
	];
	/** @param {string} text */
	const code = (text) => h('code', {}, visible(text));
	const { properties = { user_properties: [] } } = whole;
	/** @param {Child[][]} pairs */
	const list = (pairs) =>
		h(
			'dl',
			{ class: 'facts' },
			pairs
				.filter(([, value]) => value != null && value !== false)
				.flatMap(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]),
		);
	return h(
		'section',
		{ class: 'card' },
		h('div', { class: 'card-head' }, h('h2', {}, 'Details')),
		list([
			['First refusal', whole.reason !== 'step_failed' && when(whole.first_refusal)],
			[whole.reason === 'step_failed' ? 'Step failed' : 'Last refusal', when(whole.last_refusal)],
			['Attempts', number(whole.attempts)],
			['Received', when(whole.received)],
			['Replica', whole.replica && visible(whole.replica)],
			['From session', whole.session],
			['Destination topic', whole.destination_topic && code(whole.destination_topic)],
			['QoS, retain', `${whole.qos}, ${whole.retain ? 'retained' : 'not retained'}`],
			['Message id', code(whole.message_id)],
			['Dead letter', code(whole.id)],
			[
				'Original',
				whole.original_id &&
					h('a', { href: `#/messages?search=${encodeURIComponent(whole.original_id)}` }, code(whole.original_id)),
			],
			[
				'Redriven from',
				whole.cause &&
					whole.cause.redrives > 0 && [
						code(whole.cause.message_id),
						h('span', { class: 'sub' }, `redriven ${many(whole.cause.redrives, 'time')}`),
					],
			],
			['Payload format', properties.payload_format == null ? undefined : ['bytes', 'UTF-8'][properties.payload_format]],
			['Content type', properties.content_type && code(properties.content_type)],
			[
				'Message expiry',
				properties.message_expiry != null && `${number(properties.message_expiry)} s when it was received`,
			],
			['Response topic', properties.response_topic && code(properties.response_topic)],
			['Correlation data', properties.correlation_data && code(hex(fromBase64(properties.correlation_data)).trim())],
			...properties.user_properties.map(([name, value]) => [h('code', {}, visible(name)), visible(value)]),
		]),
	);
}
