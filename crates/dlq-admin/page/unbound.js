// The dialog that gives an orphaned queue to a binding, or deletes it.

import { Problem, changed, get, post } from './api.js';
import { announce, field, h, say, select } from './dom.js';
import { bindingOf } from './model.js';

/**
 * The buttons for a condition. `queues()` returns the names of its orphaned queues.
 * @param {() => string[]} queues
 */
export const unboundButtons = (queues) =>
	['Reassign', 'Delete'].map((title) =>
		h('button', { type: 'button', class: 'small needs-admin', click: () => ask(queues(), title === 'Delete') }, title),
	);

/**
 * @param {string[]} queues
 * @param {boolean} deletes
 */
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
	/** @param {Problem} problem */
	const fail = (problem) => {
		say(said, problem.detail || problem.message);
		[said.hidden, act.disabled] = [false, false];
	};
	/** @param {Event} event */
	const submit = async (event) => {
		event.preventDefault();
		act.disabled = true;
		try {
			const orphan = bindingOf(queue.value);
			if (deletes) await post('/api/v1/messages/delete', { body: { filter: orphan, keep_archive: true } });
			else await post('/api/v1/queues/{route}/{binding}/reassign', { path: orphan, body: { to: to.value } });
			announce(deletes ? 'The delete has begun.' : `${to.value} has the messages now.`);
			dialog.close();
			changed();
			if (deletes) location.hash = '#/jobs';
		} catch (error) {
			fail(Problem.from(error));
		}
	};
	/** @type {HTMLDialogElement} */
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
	} catch (error) {
		fail(Problem.from(error));
	}
}
