// The latest events of the log. They are loaded only while they are unfolded.

import { changed, get } from './api.js';
import { find, h, keyed, mark, say } from './dom.js';
import { atReplica, local, visible } from './format.js';
import { groups } from './model.js';

/** @type {Record<string, string>} */
const KINDS = { error: 'bad', warn: 'warn', info: 'calm' };
/** The number of events that are shown at first. */
const FIRST = 10;

export function events() {
	const list = h('ul', { class: 'card events' });
	const all = h('button', {
		type: 'button',
		class: 'link',
		hidden: true,
		click: () => {
			showsAll = !showsAll;
			display();
		},
	});
	const root = h(
		'details',
		{
			class: 'folded',
			toggle: () => {
				if (root.open) changed();
			},
		},
		h('summary', {}, h('h2', {}, 'Recent events')),
		list,
		h('p', { class: 'paging' }, all),
	);
	/** @type {[string, EventView[]][]} */
	let items = [];
	let showsAll = false;

	function display() {
		all.hidden = items.length <= FIRST;
		say(all, showsAll ? 'Show fewer' : `Show the latest ${items.length}`);
		keyed(
			list,
			showsAll ? items : items.slice(0, FIRST),
			([key]) => key,
			([, [event]]) =>
				h(
					'li',
					{},
					mark(KINDS[event.level], event.level),
					h(
						'span',
						{},
						h('time', { datetime: event.at, title: `${event.at} (UTC)` }, local(event.at)),
						' ',
						visible(event.text),
					),
				),
			() => {},
		);
	}

	async function refresh() {
		if (!root.open) return;
		const answer = await get('/api/v1/events');
		say(find(root, 'h2'), `Recent events${atReplica(answer)}`);
		items = [...groups(answer.items, (event) => `${event.at} ${event.event} ${event.text}`)];
		display();
	}
	return { root, refresh };
}
