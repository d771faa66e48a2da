// "Send again" for dead letters, which chooses between a redrive and a resend, and the dialog that redrives
// or deletes them. It asks for confirmation, and then shows the result for each of them.

import { Problem, follow, get, post } from './api.js';
import { announce, field, find, h, nodes, pill, say, select, table } from './dom.js';
import { local, localTimes, many, number, visible, words } from './format.js';
import { groups, nameOf } from './model.js';
import { askResend, resultOf } from './resend.js';

/** Only this many results are listed one by one. */
const LISTED = 200;
const WAITS = [
	['0', 'do not wait'],
	['5', '5 s'],
	['10', '10 s'],
	['30', '30 s'],
	['60', '60 s'],
];

/** The colour, the name and the meaning of each outcome. @type {Record<string, string[]>} */
const OUTCOMES = {
	delivered: ['good', 'delivered', 'the broker has accepted it'],
	refused: ['bad', 'refused', 'it is a dead letter again'],
	deferred: ['warn', 'deferred', 'refused as not authorized; the bridge retries it for some minutes'],
	dropped: ['bad', 'dropped', 'a step or a policy of the configuration has dropped it'],
	queued: ['busy', 'queued', 'at the end of its queue; it is sent in its turn'],
	moved: ['busy', 'moved', 'at the end of its queue; it is sent in its turn'],
	not_found: ['warn', 'not found', 'it has already been redriven or deleted'],
	already_redriven: ['warn', 'already redriven', 'another redrive has already moved it'],
	binding_not_found: ['bad', 'binding not found', 'the configuration has no such binding; the dead letter stays'],
	expired: ['bad', 'expired', 'its publisher has set an expiry, which is over; the dead letter stays'],
	queue_full: ['bad', 'queue full', 'its queue has no room; the dead letter stays'],
	store_failed: ['bad', 'store failed', 'the dead letter stays; the log of the bridge says why'],
	stopping: ['bad', 'bridge stopping', 'the dead letter stays'],
	unanswered: [
		'bad',
		'no answer',
		'the bridge stopped before the change was confirmed: check again when it has started',
	],
};

/** Of this many groups of dead letters, the newest one is compared with the present steps. */
const SAMPLES = 5;
const NOT_KEPT =
	'A step has made some of them, and the archive does not have their originals. So a corrected step cannot change them.';
let isChoosing = false;

/**
 * Sends dead letters again. A redrive would repeat the result of an old step, so this is a resend of the
 * originals if the present steps give another result. `meant` and the result are as in `ask`.
 * @param {LetterSelection} given
 */
export async function sendAgain(given) {
	if (isChoosing) return false;
	isChoosing = true;
	const meant = { ...given };
	const letters = meant.letters ?? [];
	const archived = letters.filter((letter) => letter.original === 'archived');
	/** @type {LetterSummary | undefined} */
	let changed;
	let why = letters.some((letter) => letter.original === 'not_kept') ? NOT_KEPT : '';
	try {
		for (const [letter] of [...groups(archived, (one) => `${nameOf(one)} ${one.reason}`).values()].slice(0, SAMPLES)) {
			if (!changed && (await stepsHaveChanged(letter))) changed = letter;
		}
		if (meant.exact === false) {
			const { total, total_is_exact: exact } = await get('/api/v1/dead-letters/total', {
				query: meant.filter,
				within: 30,
			});
			[meant.total, meant.exact] = [total, exact];
		}
	} catch (error) {
		why = `The page could not check them first. ${Problem.from(error).message}`;
	}
	isChoosing = false;
	/** @type {(letter: LetterSummary, because: string) => Promise<boolean>} */
	const resend = (letter, because) => {
		const { route, binding, reason } = letter;
		// The change of the steps may have nothing to do with dead letters that have another reason.
		const own = letters.filter((one) => nameOf(one) === nameOf(letter) && one.reason === reason);
		/** @type {ResendRequest} */
		const request = meant.filter
			? { dead_letters: { ...meant.filter, route, binding, reason } }
			: { dead_letter_ids: own.map((one) => one.id) };
		const others =
			own.length < countOf(meant)
				? ` Only the dead letters of ${nameOf(letter)} with the reason ${reason} are sent: select any others separately.`
				: '';
		return askResend([nameOf(letter)], request, { why: because + others, instead: redrive });
	};
	const redrive = () =>
		ask('redrive', meant, { why, instead: archived.length > 0 && (() => resend(changed ?? archived[0], '')) });
	return changed
		? resend(changed, 'The steps have changed since, and a redrive would send their old result again.')
		: redrive();
}

/** @param {LetterSummary} letter */
async function stepsHaveChanged({ id, route, binding, original_id: originalId }) {
	let original;
	/** @type {MessagePage['next']} */
	let cursor;
	do {
		/** @type {MessagePage} */
		const page = await get('/api/v1/messages', {
			query: { id: originalId, route, binding, state: 'dead_letter', where: 'true', steps: true, cursor },
			within: 60,
		});
		original ??= page.originals?.[0];
		const message = page.items.find((item) => item.entry === id);
		if (message) return Boolean(original && resultOf(original, message)?.hasChanged);
		cursor = page.next;
	} while (cursor);
	return false;
}

/**
 * Asks for confirmation, makes the change and shows the results. Returns true if something was done.
 * @param {LetterAction} what
 * @param {LetterSelection} meant
 * @param {Choice} choice
 * @returns {Promise<boolean>}
 */
export function ask(what, meant, { why, instead } = {}) {
	return new Promise((resolve) => {
		let done = false;
		const close = () => dialog.close();
		const dialog = h('dialog', {
			'aria-labelledby': 'ask-title',
			class: 'ask',
			close: () => {
				dialog.remove();
				resolve(done);
			},
		});
		const { form, wait, sure, said, buttons } = question(what, meant, close, {
			why,
			instead:
				instead &&
				(() => {
					close();
					resolve(instead());
				}),
		});
		form.addEventListener('submit', async (event) => {
			event.preventDefault();
			if (sure && !sure.checked) return sure.focus();
			for (const button of buttons) button.disabled = true;
			const seconds = wait ? Number(wait.value) : 0;
			said.className = 'notice';
			said.hidden = false;
			say(said, seconds > 0 ? `Started. Waiting up to ${seconds} s for the results …` : 'Started …');
			try {
				const node = await (what === 'redrive' ? redriveNow(meant, seconds, close) : deleteNow(meant, dialog, said));
				done = true;
				if (!dialog.isConnected) return;
				dialog.replaceChildren(...node);
				dialog.classList.add('wide');
				find(dialog, 'h2').focus();
			} catch (error) {
				const problem = Problem.from(error);
				said.className = 'notice bad';
				say(
					said,
					problem.status === 0
						? `${problem.message}. The change may have been made anyway: check again.`
						: problem.message,
				);
				done = problem.status === 0;
				for (const button of buttons) button.disabled = false;
				// After a reload, a redrive may no longer be the right choice.
				buttons[0].disabled = problem.status === 409;
			}
		});
		dialog.append(form);
		document.body.append(dialog);
		dialog.showModal();
	});
}

/**
 * @param {LetterAction} what
 * @param {LetterSelection} meant
 * @param {() => void} close
 * @param {Choice<void>} choice
 */
function question(what, meant, close, { why, instead }) {
	const redrives = what === 'redrive';
	const count = countOf(meant);
	const text = `${meant.exact === false ? 'at least ' : ''}${many(count, 'dead letter')}`;
	const title = h('h2', { id: 'ask-title' }, `${redrives ? 'Redrive' : 'Delete'} ${text}?`);
	const wait = redrives && select('wait', WAITS, '10');
	const sure = !redrives && h('input', { type: 'checkbox', id: 'ask-sure', required: true });
	const said = h('p', { class: 'notice', role: 'status', hidden: true });
	const act = h('button', { class: redrives ? 'main' : 'danger' }, redrives ? 'Redrive' : 'Delete for good');
	const cancel = h('button', { type: 'button', click: close }, 'Cancel');
	const form = h(
		'form',
		{ method: 'dialog' },
		title,
		h(
			'p',
			{},
			redrives
				? `Each dead letter goes back to the end of the queue of its binding, as it is. Other bindings do not get it again. ${why ?? ''}`
				: 'Deleted dead letters cannot be restored. Their originals stay in the archive; mqtt-bridge delete erases those too. To keep a copy, export them first: mqtt-bridge dead-letters export.',
		),
		which(meant),
		instead &&
			h(
				'p',
				{},
				h(
					'button',
					{ type: 'button', class: 'link', click: instead },
					'Resend the originals through the steps instead',
				),
			),
		wait && field('Wait for the results', wait),
		sure && h('p', { class: 'check' }, sure, h('label', { for: 'ask-sure' }, `Yes, delete ${text} for good`)),
		said,
		h('div', { class: 'buttons' }, cancel, act),
	);
	return { form, wait, sure, said, buttons: [act, cancel] };
}

/** @param {LetterSelection} meant */
const countOf = (meant) => meant.ids?.length ?? meant.total ?? 0;

/**
 * Shows which dead letters are meant: the topics of a selection, or the conditions of a filter.
 * @param {LetterSelection} meant
 */
function which(meant) {
	if (meant.filter) {
		const parts = Object.entries(meant.filter).flatMap(([name, value]) =>
			value == null
				? []
				: [
						h('dt', {}, words(name)),
						h(
							'dd',
							{},
							name === 'since' || name === 'until'
								? h('time', { title: `${value} (UTC)` }, local(value))
								: h('code', {}, visible(value)),
						),
					],
		);
		return h('dl', { class: 'facts small-print' }, parts);
	}
	const letters = meant.letters ?? [];
	const topics = letters
		.slice(0, 5)
		.map((letter) =>
			h(
				'li',
				{},
				h('code', {}, visible(letter.topic)),
				h('span', { class: 'muted' }, ` at ${letter.route}/${letter.binding}`),
			),
		);
	if (topics.length === 0) return h('p', {}, h('code', {}, meant.ids?.join(', ')));
	const more = letters.length - topics.length;
	return h('ul', { class: 'which' }, topics, more > 0 && h('li', { class: 'muted' }, `and ${number(more)} more`));
}

/**
 * @param {LetterSelection} meant
 * @param {number} seconds
 * @param {() => void} close
 */
async function redriveNow(meant, seconds, close) {
	const answer = await post('/api/v1/dead-letters/redrive', {
		query: { wait: seconds > 0 ? String(seconds) : undefined },
		body: meant.ids ? { ids: meant.ids } : { filter: meant.filter },
		within: seconds + 60,
	});
	return 'results' in answer ? results(answer.results, meant, close) : jobStarted(close);
}

/**
 * @param {LetterSelection} meant
 * @param {HTMLDialogElement} dialog
 * @param {HTMLElement} said
 */
async function deleteNow({ ids, filter }, dialog, said) {
	const begun = await post('/api/v1/messages/delete', {
		body: { filter: { ...filter, entry: ids?.join(','), state: 'dead_letter' }, keep_archive: true },
	});
	const job = await follow(begun, dialog, (now) => say(said, `${number(now.done)} deleted so far …`));
	const summary = `${number(job.done)} deleted${job.state === 'done' ? '' : `; the job is ${job.state}`}`;
	announce(summary);
	return [
		h('h2', { id: 'ask-title', tabindex: '-1' }, summary),
		h('ul', {}, ...(job.notes ?? []).map((note) => h('li', {}, visible(localTimes(note))))),
		h(
			'div',
			{ class: 'buttons' },
			h('button', { type: 'button', class: 'main', click: () => dialog.close() }, 'Close'),
		),
	];
}

/** @param {() => void} close */
function jobStarted(close) {
	return [
		h('h2', { id: 'ask-title', tabindex: '-1' }, 'The job has started'),
		h('p', {}, 'The view Jobs shows its progress. You can cancel it there.'),
		h(
			'div',
			{ class: 'buttons' },
			h('a', { class: 'button', href: '#/jobs', click: close }, 'Show the jobs'),
			h('button', { type: 'button', class: 'main', click: close }, 'Close'),
		),
	];
}

/**
 * One row for each dead letter, and a summary.
 * @param {RedriveResult[]} all
 * @param {LetterSelection} meant
 * @param {() => void} close
 */
function results(all, meant, close) {
	const topics = new Map((meant.letters ?? []).map((letter) => [letter.id, letter.topic]));
	/** @type {Map<string, number>} */
	const sums = new Map();
	const rows = all.map((result) => {
		const outcome = result.outcome === 'moved' ? (result.verdict ?? 'moved') : result.outcome;
		const [kind, title, usual] = OUTCOMES[outcome] ?? ['calm', words(outcome), ''];
		const meaning = result.whereabouts ? visible(localTimes(result.whereabouts)) : usual;
		sums.set(title, (sums.get(title) ?? 0) + 1);
		return { result, kind, title, meaning };
	});
	const summary = [...sums].map(([title, count]) => `${number(count)} ${title}`).join(', ');
	const body = h(
		'tbody',
		{},
		rows
			.slice(0, LISTED)
			.map(({ result, kind, title, meaning }) =>
				h(
					'tr',
					{},
					h(
						'th',
						{ scope: 'row', class: 'topic' },
						visible(topics.get(result.id) ?? ''),
						h('span', { class: 'sub' }, result.id),
					),
					h('td', {}, pill(kind, title)),
					h(
						'td',
						{},
						result.reason ? h('span', {}, h('code', {}, result.reason), '; ', meaning) : meaning,
						result.reason_string && h('span', { class: 'sub words' }, `“${visible(result.reason_string)}”`),
						result.dead_letter && [
							' ',
							h('a', { href: `#/dead-letters/${encodeURIComponent(result.dead_letter)}`, click: close }, 'Look at it'),
						],
					),
				),
			),
	);
	announce(summary === '' ? 'There was nothing to do.' : summary);
	const left = rows.length - LISTED;
	return nodes([
		h(
			'h2',
			{ id: 'ask-title', tabindex: '-1' },
			summary === '' ? 'There was nothing to do' : `${summary[0].toUpperCase()}${summary.slice(1)}`,
		),
		rows.length > 0 && table('Result for each dead letter', [['Dead letter'], ['Outcome'], ['Meaning']], body),
		left > 0 && h('p', { class: 'muted' }, `and ${number(left)} more, which are counted above.`),
		h('div', { class: 'buttons' }, h('button', { type: 'button', class: 'main', click: close }, 'Close')),
	]);
}
