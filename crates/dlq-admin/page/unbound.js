// The dialog that gives an orphaned queue to a binding, or deletes it.

import { changed, get, post } from './api.js';
import { announce, field, h, say, select } from './dom.js';

/** The buttons for a condition. `queues()` returns the names of its orphaned queues. */
export const unboundButtons = (queues) =>
	[
		['Reassign', false],
		['Delete', true],
	].map(([title, deletes]) =>
		h('button', { type: 'button', class: 'small needs-admin', click: () => ask(queues(), deletes) }, title),
	);

async function ask(queues, deletes) {
	const queue = select(
		'queue',
		queues.map((name) => [name, name]),
	);
	const to = h('select', { name: 'to', required: true }, h('option', { value: '' }, 'Choose a binding'));
	const said = h('p', { class: 'notice bad', role: 'alert', hidden: true });
	const act = h(
		'button',
		{ class: deletes ? 'danger' : 'main' },
		deletes ? 'Delete for good' : 'Give the messages to it',
	);
	const fail = (problem) => {
		say(said, problem.detail || problem.message);
		[said.hidden, act.disabled] = [false, false];
	};
	const submit = async (event) => {
		event.preventDefault();
		act.disabled = true;
		try {
			const [route, binding] = queue.value.split('/');
			if (deletes) await post('/api/v1/messages/delete', { filter: { route, binding }, keep_archive: true });
			else await post(`/api/v1/queues/${queue.value}/reassign`, { to: to.value });
			announce(deletes ? 'The delete has begun.' : `${to.value} has the messages now.`);
			dialog.close();
			changed();
			if (deletes) location.hash = '#/jobs';
		} catch (problem) {
			fail(problem);
		}
	};
	const dialog = h(
		'dialog',
		{ 'aria-labelledby': 'ask-title', class: 'ask', close: () => dialog.remove() },
		h(
			'form',
			{ submit },
			h('h2', { id: 'ask-title' }, deletes ? 'Delete a queue?' : 'Reassign a queue?'),
			h(
				'p',
				{},
				deletes
					? 'Its waiting messages and its dead letters are deleted, and cannot be restored. The archive stays as it is.'
					: 'The other binding gets its waiting messages and its dead letters, and sends the waiting ones to its own destination.',
			),
			field('Orphaned queue', queue),
			deletes
				? h(
						'p',
						{ class: 'check' },
						h('input', { type: 'checkbox', id: 'ask-sure', required: true }),
						h('label', { for: 'ask-sure' }, 'Yes, delete all its messages for good'),
					)
				: field('New binding', to),
			said,
			h('div', { class: 'buttons' }, h('button', { type: 'button', click: () => dialog.close() }, 'Cancel'), act),
		),
	);
	document.body.append(dialog);
	dialog.showModal();
	if (deletes) return;
	try {
		const names = (await get('/api/v1/bindings')).items.map(({ route, binding }) => `${route}/${binding}`);
		to.append(...names.map((name) => h('option', { value: name }, name)));
	} catch (problem) {
		fail(problem);
	}
}
