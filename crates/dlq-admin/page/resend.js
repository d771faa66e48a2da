// The dialog that sends messages of the archive to one binding again. It counts them first, and sends only
// those that it has counted.

import { Problem, follow, get, post } from './api.js';
import { announce, field, h, say, select } from './dom.js';
import { localTimes, many, number, visible, words } from './format.js';
import { outcomes } from './jobs.js';
import { bindingOf, nameOf } from './model.js';

const SPLIT =
	'If a step splits a message, the parts that were delivered come again. The dead letters stay: delete them afterwards, or they can be sent once more.';

/**
 * What the steps have made of an original for one of its messages; undefined if the message has no result.
 * `result` is set only if its digest is that of the message. `hasChanged` says that the present steps give
 * something else, and `preview` is what they give.
 * @param {OriginalView} original
 * @param {MessageView} message
 */
export function resultOf(original, message) {
	const digest = message.payload_b3sum_start;
	if (!digest || ['dropped', 'merged'].includes(message.state) || message.reason === 'step_failed') return undefined;
	const preview = original.bindings?.find((one) => nameOf(one) === nameOf(message));
	const same = preview?.results.find((one) => one.payload_b3sum_start === digest);
	return {
		preview,
		result: digest === original.payload_b3sum_start ? original : same,
		hasChanged: Boolean(preview?.is_exact && !same),
	};
}

/**
 * Counts, asks for confirmation, starts the job and follows it. Returns false when it is closed, because a
 * resend removes no dead letter. `bindings` has the names from which the user chooses; without it, these
 * are all bindings. `request` selects the messages.
 * @param {string[] | undefined} bindings
 * @param {ResendRequest} request
 * @param {Choice} choice
 * @returns {Promise<boolean>}
 */
export function askResend(bindings, request, { why = '', instead } = {}) {
	/** @type {(result: boolean | Promise<boolean>) => void} */
	let resolve;
	const promise = new Promise((given) => {
		resolve = given;
	});
	const close = () => dialog.close();
	const dialog = h('dialog', {
		'aria-labelledby': 'ask-title',
		class: 'ask',
		close: () => {
			dialog.remove();
			resolve(false);
		},
	});
	const binding = select('resend-binding', bindings?.map((name) => [name, name]) ?? [['', 'choose one']], undefined, {
		change: count,
	});
	const rate = h('input', { type: 'number', name: 'resend-rate', min: 1, max: 1_000_000, placeholder: 'no limit' });
	const said = h('div', { class: 'notice', role: 'status', hidden: true });
	const again = h('button', { type: 'button', hidden: true, click: count }, 'Count again');
	const send = h('button', { class: 'main', disabled: true }, 'Resend');
	const other =
		instead &&
		h(
			'p',
			{},
			h(
				'button',
				{
					type: 'button',
					class: 'link',
					click: () => {
						close();
						resolve(instead());
					},
				},
				'Redrive them as they are instead',
			),
		);
	/** The request that selects the counted messages, and no later ones. @type {ResendRequest | undefined} */
	let counted;
	/** @type {(kind: string, ...lines: string[]) => void} */
	const tell = (kind, ...lines) => {
		Object.assign(said, { className: `notice ${kind}`, hidden: false });
		if (said.textContent !== lines.join(''))
			said.replaceChildren(...lines.map((line) => h('p', {}, visible(localTimes(line)))));
	};

	/**
	 * Starts a job, and returns it when it has ended or the dialog is closed.
	 * @param {ResendRequest} body
	 * @param {...string} hints
	 */
	async function run(body, ...hints) {
		[send.disabled, binding.disabled, again.hidden] = [true, true, true];
		const begun = await post('/api/v1/bindings/{route}/{binding}/resend', {
			path: bindingOf(binding.value),
			body: { ...body, confirm: true },
			within: 60,
		});
		const job = await follow(begun, dialog, (now) => tell('', progress(now), ...hints));
		const isBad = job.state !== 'done' || job.outcomes?.refused || Object.keys(job.failed).length > 0;
		tell(isBad ? 'bad' : '', progress(job), ...(job.notes ?? []));
		if (dialog.isConnected) announce(progress(job));
		return job;
	}

	async function count() {
		send.disabled = true;
		say(send, 'Resend');
		if (binding.value === '') return;
		try {
			const job = await run({ ...request, dry_run: true });
			if (job.state === 'running') await post('/api/v1/jobs/{id}/cancel', { path: { id: job.id } });
			if (job.state === 'done' && job.outcomes?.queued) {
				counted = { ...request, counted_at: job.started };
				say(send, `Resend ${many(job.outcomes.queued, 'message')}`);
				send.disabled = false;
			}
		} catch (error) {
			tell('bad', Problem.from(error).message);
		}
		[binding.disabled, again.hidden] = [false, !send.disabled];
	}

	/**
	 * The button stays disabled, so that a second click does not send the messages a second time.
	 * @param {Event} event
	 */
	async function submit(event) {
		event.preventDefault();
		if (other) other.hidden = true;
		try {
			await run(
				{ ...counted, rate: Number(rate.value) || undefined },
				'The job continues when you close this. The view Jobs can cancel it.',
			);
		} catch (error) {
			const problem = Problem.from(error);
			const isRefused = [409, 422, 429].includes(problem.status ?? 0);
			tell('bad', isRefused ? problem.message : `${problem.message}. The job may run anyway: see the view Jobs.`);
			again.hidden = !isRefused;
		}
	}

	async function offerBindings() {
		try {
			const { items } = await get('/api/v1/bindings');
			binding.append(
				...items.map(nameOf).map((name) => h('option', { value: name, selected: items.length === 1 }, name)),
			);
			await count();
		} catch (error) {
			tell('bad', Problem.from(error).message);
		}
	}

	const ofLetters = request.dead_letters || request.dead_letter_ids || request.filter?.state === 'dead_letter';
	dialog.append(
		h(
			'form',
			{ method: 'dialog', submit },
			h('h2', { id: 'ask-title' }, 'Resend from the archive?'),
			h(
				'p',
				{},
				`${why} The originals go through the present steps, and only to this binding. A newer retained message is not replaced.`,
			),
			which(request),
			ofLetters && h('p', { class: 'notice warn' }, SPLIT),
			field('Binding', binding),
			field('Messages per second', rate),
			said,
			other,
			h('div', { class: 'buttons' }, h('button', { type: 'button', click: close }, 'Close'), again, send),
		),
	);
	document.body.append(dialog);
	dialog.showModal();
	if (bindings) count();
	else offerBindings();
	return promise;
}

/** @param {ResendRequest} request */
function which({ filter, dead_letters: letters, dead_letter_ids: ids }) {
	const parts = Object.entries({ ...filter, ...letters, dead_letter: ids?.join(', ') }).filter(([, value]) => value);
	if (parts.length === 0)
		return h('p', { class: 'notice warn' }, 'This resends all archived messages that the route takes.');
	return h(
		'dl',
		{ class: 'facts small-print' },
		parts.map(([name, value]) => [
			h('dt', {}, words(name)),
			h('dd', {}, h('code', {}, visible(localTimes(value ?? '')))),
		]),
	);
}

/** @param {JobView} job */
function progress(job) {
	const { gaps, ...others } = job.failed;
	const failed = Object.entries(others)
		.map(([why, count]) => `, ${number(count)} ${words(why)}`)
		.join('');
	const state =
		{ running: job.dry_run ? 'Counting' : 'So far', done: job.dry_run ? 'Counted' : 'Done' }[job.state] ??
		`The job is ${job.state}`;
	const result = job.dry_run
		? `${many(job.outcomes?.queued ?? 0, 'message')} would be resent`
		: outcomes(job) || 'nothing was sent';
	return `${state}: ${many(job.matched, 'original')} found; ${result}${failed}.${gaps ? ` More may be missing in ${many(gaps, 'gap')}.` : ''}`;
}
