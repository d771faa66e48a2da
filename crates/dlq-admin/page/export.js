// The dialog that exports the messages of a search. The browser saves the stream as a file, and the dialog follows its job.

import { Problem, follow, get, query } from './api.js';
import { announce, field, h, select } from './dom.js';
import { localTimes, many, visible } from './format.js';

const PATH = '/api/v1/messages/export';
const FORMATS = [
	['csv', 'CSV, for a spreadsheet'],
	['jsonl', 'JSON Lines'],
];
/** How often the dialog looks for the job that the download starts, and the pause between two looks in milliseconds. */
const [LOOKS, PAUSE] = [50, 200];

/** @param {MessageQuery} selection */
export function askExport(selection) {
	const format = select('format', FORMATS, 'csv');
	const columns = h('input', { name: 'columns', placeholder: '{temp: .temperature, unit}', spellcheck: 'false' });
	const said = h('div', { class: 'notice', role: 'status', hidden: true });
	const start = h('button', { class: 'main' }, 'Export');

	/** @type {(kind: string, ...lines: string[]) => void} */
	const tell = (kind, ...lines) => {
		Object.assign(said, { className: `notice ${kind}`, hidden: false });
		said.replaceChildren(...lines.map((line) => h('p', {}, visible(localTimes(line)))));
	};
	const exports = async () => (await get('/api/v1/jobs')).items.filter((job) => job.kind === 'export');

	async function download() {
		const asked = { ...selection, format: format.value, columns: columns.value, allow_incomplete: true };
		// A download does not show the text of an error.
		await get(PATH, { query: { ...asked, dry_run: true } });
		const known = new Set((await exports()).map((job) => job.id));
		Object.assign(h('a', { download: '' }), { href: PATH + query(asked) }).click();
		for (let look = 0; look < LOOKS; look++) {
			const job = (await exports()).find(({ id }) => !known.has(id));
			if (job) return job;
			await new Promise((wake) => {
				setTimeout(wake, PAUSE);
			});
		}
		throw new Problem(undefined, 'The export has not begun', 'four jobs may be running already; see the view Jobs');
	}

	/** @param {Event} event */
	async function submit(event) {
		event.preventDefault();
		start.disabled = true;
		try {
			const job = await follow(await download(), dialog, (now) =>
				tell('', `${Math.floor((100 * now.looked_at) / Math.max(1, now.among))} %, ${many(now.done, 'row')} so far`),
			);
			const rows = many(job.done, 'row');
			const result = job.state === 'done' ? `The file has ${rows}.` : `The export is ${job.state}, with ${rows}.`;
			tell(job.state === 'done' ? '' : 'bad', result, ...(job.notes ?? []));
			if (dialog.isConnected) announce(result);
		} catch (error) {
			tell('bad', Problem.from(error).message);
		}
		start.disabled = false;
	}

	/** @type {HTMLDialogElement} */
	const dialog = h(
		'dialog',
		{ 'aria-labelledby': 'ask-title', class: 'ask', close: () => dialog.remove() },
		h(
			'form',
			{ method: 'dialog', submit },
			h('h2', { id: 'ask-title' }, 'Export all that match'),
			h(
				'p',
				{},
				'Each row has the message id, the time and the topic of a message, and its payload or the columns below.',
			),
			field('Format', format),
			field('Columns, as a jq object (optional)', columns),
			said,
			h('div', { class: 'buttons' }, h('button', { type: 'button', click: () => dialog.close() }, 'Close'), start),
		),
	);
	document.body.append(dialog);
	dialog.showModal();
}
