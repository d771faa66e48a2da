// Sends a test message to all bindings of a route, or to one of them.

import { Problem, get, post } from './api.js';
import { announce, field, h, pill, select, table } from './dom.js';
import { many, visible, words } from './format.js';

/** @type {Record<string, string>} */
const VERDICTS = { delivered: 'good', refused: 'bad', deferred: 'warn', dropped: 'bad', queued: 'busy' };

export function inject() {
	const route = select('route', []);
	const to = select('to', []);
	const topic = h('input', {
		name: 'topic',
		required: true,
		spellcheck: 'false',
		autocapitalize: 'none',
		maxlength: 65535,
	});
	const payload = h('textarea', { name: 'payload', rows: 6, spellcheck: 'false' });
	const qos = select(
		'qos',
		[
			['0', '0'],
			['1', '1'],
			['2', '2'],
		],
		'1',
	);
	const retain = h('input', { type: 'checkbox', name: 'retain', id: 'f-retain' });
	const send = h('button', { class: 'main needs-admin', disabled: true }, 'Send');
	const trial = h('button', { class: 'needs-admin', disabled: true }, 'Explain without sending');
	const said = h('div', { class: 'result' });
	/** @type {RouteView[]} */
	let known = [];

	const targets = () => {
		const chosen = known.find((one) => one.name === route.value);
		const bindings = (chosen?.bindings ?? []).map((name) => [name, `only the binding ${name}`]);
		to.replaceChildren(
			...[['', 'all its bindings, like a message from the source'], ...bindings].map(([value, title]) =>
				h('option', { value }, title),
			),
		);
		topic.placeholder = chosen?.topics.map(visible).join(', ') ?? '';
	};
	route.addEventListener('change', targets);

	/** @param {Event} event */
	const submit = async (event) => {
		event.preventDefault();
		if (send.disabled) return;
		send.disabled = true;
		const request = {
			path: { route: route.value },
			body: {
				topic: topic.value,
				payload: payload.value,
				qos: Number(qos.value),
				retain: retain.checked,
				binding: to.value || undefined,
			},
			within: 60,
		};
		try {
			if (event instanceof SubmitEvent && event.submitter === trial) {
				said.replaceChildren(...explanation((await post('/api/v1/routes/{route}/explain', request)).items));
			} else {
				said.replaceChildren(h('p', { class: 'notice' }, 'Sent. Waiting up to 10 s for the results …'));
				const answer = await post('/api/v1/routes/{route}/inject', { ...request, query: { wait: '10' } });
				said.replaceChildren(...outcome(route.value, answer));
			}
		} catch (error) {
			const problem = Problem.from(error);
			said.replaceChildren(
				h(
					'p',
					{ class: 'notice bad', role: 'alert' },
					problem.field ? `${problem.field}: ${problem.detail}` : problem.message,
				),
			);
		}
		send.disabled = false;
	};

	const root = h(
		'section',
		{ class: 'narrow' },
		h('h1', {}, 'Inject'),
		h(
			'p',
			{ class: 'muted' },
			'Puts one test message into the queues of the route, as if its source had sent it. The destinations receive it like any other message.',
		),
		h(
			'form',
			{ class: 'card form', submit },
			h('div', { class: 'pair' }, field('Route', route), field('To', to)),
			field('Topic', topic, 'The topic that the message has at the source, without wildcards.'),
			field('Payload', payload),
			h(
				'div',
				{ class: 'pair' },
				field('QoS', qos),
				h('p', { class: 'check' }, retain, h('label', { for: 'f-retain' }, 'Retain')),
			),
			h('div', { class: 'buttons' }, send, trial),
		),
		said,
	);

	const refresh = async () => {
		if (known.length > 0) return;
		known = (await get('/api/v1/routes')).items;
		route.replaceChildren(...known.map((one) => h('option', { value: one.name }, one.name)));
		targets();
		send.disabled = trial.disabled = known.length === 0;
	};
	return { root, title: 'Inject', refresh };
}

/** @param {ExplainedBinding[]} bindings */
function explanation(bindings) {
	/** @type {(name: string, kind: string, outcome: string, text: string | null | undefined) => HTMLElement} */
	const row = (name, kind, outcome, text) =>
		h(
			'tr',
			{},
			h('th', { scope: 'row' }, name),
			h('td', {}, pill(kind, outcome)),
			h('td', {}, text && h('code', {}, visible(text))),
		);
	const rows = bindings.flatMap(({ binding, steps, count, destination_topic: topic, error }) => [
		...steps.map((it) => {
			const results = it.results.map((result) => result.payload_text ?? `base64 ${result.payload}`).join(' ');
			const kind = it.count > 0 ? 'calm' : 'bad';
			return row(`${binding}: ${it.step}`, kind, it.outcome, it.error ?? results.slice(0, 2000));
		}),
		error
			? row(binding, 'bad', 'would refuse it', error)
			: row(binding, count > 0 ? 'good' : 'calm', `would send ${many(count, 'message')}`, topic),
	]);
	announce('The steps are explained. Nothing was sent.');
	return [
		h('p', { class: 'notice' }, 'Nothing was sent.'),
		table('Results of the steps', [['Step'], ['Outcome'], ['Result']], h('tbody', {}, rows)),
	];
}

/**
 * @param {string} route
 * @param {InjectResponse} answer
 */
function outcome(route, answer) {
	const rows = answer.bindings.map((one) =>
		h(
			'tr',
			{},
			h('th', { scope: 'row' }, `${route}/${one.binding}`),
			h('td', {}, pill(VERDICTS[one.verdict ?? ''] ?? 'calm', one.verdict ? words(one.verdict) : 'queued')),
			h(
				'td',
				{},
				one.reason && h('code', {}, one.reason),
				one.reason_string && h('span', { class: 'sub words' }, `“${visible(one.reason_string)}”`),
				one.dead_letter && [
					' ',
					h('a', { href: `#/dead-letters/${encodeURIComponent(one.dead_letter)}` }, 'Look at it'),
				],
			),
		),
	);
	announce(answer.bindings.map((one) => `${one.binding}: ${one.verdict ?? 'queued'}`).join(', '));
	return [
		h(
			'p',
			{ class: 'notice' },
			answer.stored
				? 'It is stored. Its message id is '
				: 'It is not stored yet, because the disk is slow or fails. Its message id is ',
			h('code', {}, answer.message_id),
		),
		table('Results of the test message', [['Binding'], ['Verdict'], ['Reason']], h('tbody', {}, rows)),
	];
}
