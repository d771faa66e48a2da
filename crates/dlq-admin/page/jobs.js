// The jobs that redrive, resend, delete or export messages: their progress, and how to cancel them.

import { Problem, get, post } from './api.js';
import { announce, cell, childrenOf, find, h, keyed, pill, say, table } from './dom.js';
import { local, localTimes, many, number, visible, words } from './format.js';

/** @type {Record<string, string>} */
const STATES = { running: 'busy', done: 'good', failed: 'bad' };

/**
 * What became of the messages that a job has queued, in words.
 * @param {JobView} job
 */
export function outcomes(job) {
	const { queued = 0, delivered = 0, refused = 0, deferred = 0, dropped = 0 } = job.outcomes ?? {};
	if (job.deleted)
		return `${job.dry_run ? 'dry run: ' : ''}${number(job.deleted.waiting)} waiting, ${many(job.deleted.dead_letters, 'dead letter')}, ${number(job.deleted.archived)} archived`;
	if (job.dry_run && job.kind === 'resend') return `dry run: ${number(queued)} would be resent`;
	const counts = {
		delivered,
		[job.of_dead_letters ? 'refused again' : 'refused']: refused,
		deferred,
		dropped,
		'still queued': queued - delivered - refused - deferred - dropped,
	};
	return Object.entries(counts)
		.filter(([, count]) => count > 0)
		.map(([name, count]) => `${number(count)} ${name}`)
		.join(', ');
}

export function jobs() {
	const said = h('p', { class: 'notice bad', role: 'alert', hidden: true });
	const missing = h('p', { class: 'notice', hidden: true });
	const list = h('div', { class: 'loading', 'aria-busy': 'true' }, 'Asking the bridge …');
	const root = h(
		'section',
		{},
		h('h1', {}, 'Jobs'),
		h(
			'p',
			{ class: 'muted' },
			'A job redrives, resends, deletes or exports messages. It continues when you close this page. Only a resend continues after a restart of the bridge.',
		),
		said,
		missing,
		list,
	);

	/** @param {JobView} job */
	const cancel = async (job) => {
		try {
			await post('/api/v1/jobs/{id}/cancel', { path: { id: job.id } });
			said.hidden = true;
			announce('The job is cancelled. What it has already done is not undone.');
			await refresh();
		} catch (error) {
			say(said, Problem.from(error).message);
			said.hidden = false;
		}
	};

	async function refresh() {
		const { items, gaps = [] } = await get('/api/v1/jobs');
		say(missing, visible(gaps.join('; ')));
		missing.hidden = gaps.length === 0;
		list.removeAttribute('aria-busy');
		list.className = '';
		if (items.length === 0) {
			list.replaceChildren(
				h(
					'p',
					{ class: 'empty' },
					h('b', {}, 'There are no jobs.'),
					' This page starts a job when you resend, delete or export messages, or when a redrive takes long.',
				),
			);
			return;
		}
		if (!list.querySelector('table')) {
			list.replaceChildren(
				table(
					'Jobs, the newest first',
					[
						['Job'],
						['State'],
						['Progress'],
						['Done', 'num'],
						['Failed'],
						['Result'],
						['Started'],
						['Actions', 'unseen'],
					],
					h('tbody', {}),
				),
			);
		}
		keyed(
			find(list, 'tbody'),
			items,
			(job) => job.id,
			(job) => make(job, cancel),
			display,
		);
	}
	return { root, title: 'Jobs', refresh };
}

/**
 * @param {JobView} job
 * @param {(job: JobView) => void} cancel
 */
function make(job, cancel) {
	return h(
		'tr',
		{},
		h(
			'th',
			{ scope: 'row' },
			h('span', { class: 'strong' }, job.kind),
			h('span', { class: 'sub' }, visible(job.about)),
		),
		cell('State', ''),
		cell('Progress', '', h('progress', { 'aria-label': `Progress of the ${job.kind}` }), h('span', { class: 'sub' })),
		cell('Done', 'num'),
		cell('Failed', ''),
		cell('Result', '', h('span', {}), h('span', { class: 'sub' })),
		cell('Started', 'when', h('time', { datetime: job.started, title: `${job.started} (UTC)` }, local(job.started))),
		cell(
			'Actions',
			'acts',
			h('button', { type: 'button', class: 'small needs-operator', click: () => cancel(job) }, 'Cancel'),
		),
	);
}

/**
 * @param {HTMLElement} row
 * @param {JobView} job
 */
function display(row, job) {
	const [, state, progress, done, failed, result, , acts] = childrenOf(row);
	if (state.dataset.is !== job.state) {
		state.dataset.is = job.state;
		state.replaceChildren(pill(STATES[job.state] ?? 'warn', job.state));
		// Announces a job that has ended since it was first shown.
		if (state.dataset.seen) announce(`The ${job.kind} is ${job.state}: ${number(job.done)} done.`);
		state.dataset.seen = '1';
	}
	const [bar, text] = [find(progress, 'progress'), find(progress, 'span')];
	bar.max = Math.max(1, job.among);
	bar.value = job.state === 'done' ? bar.max : job.looked_at;
	const held = job.held_up.map(({ route, binding, by }) => ` · held up at ${route}/${binding}: ${words(by)}`);
	say(text, `looked at ${number(job.looked_at)} of ${number(job.among)}, ${number(job.matched)} match${held.join('')}`);
	say(done, number(job.done));
	const left = Object.entries(job.failed);
	say(failed, left.length === 0 ? '–' : left.map(([word, count]) => `${number(count)} ${words(word)}`).join(', '));
	failed.classList.toggle('nothing', left.length === 0);
	say(result.children[0], outcomes(job) || '–');
	say(result.children[1], visible(localTimes(job.notes?.join('; ') ?? '')));
	find(acts, 'button').hidden = job.state !== 'running';
	row.title = job.ended ? `ended ${local(job.ended)}, ${many(job.done, 'entry', 'entries')}` : '';
}
