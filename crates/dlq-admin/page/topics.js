// The topics of a search, with the one that has been silent for the longest time first.

import { get, query } from './api.js';
import { cell, h, table } from './dom.js';
import { ago, local, localTimes, many, number, visible } from './format.js';

/**
 * Returns the table, a sentence about it, and why topics may be missing.
 * @param {MessageQuery} selection
 */
export async function topics(selection) {
	const { items, total, gaps } = await get('/api/v1/topics', { query: selection, within: 300 });
	const rows = items.map(({ topic, count, last_received: last, last_id: id }) =>
		h(
			'tr',
			{},
			h('th', { scope: 'row', class: 'topic' }, visible(topic)),
			cell(
				'Last received',
				'when',
				h('a', { href: `#/messages${query({ search: id })}` }, `${local(last)}, ${ago(last)}`),
			),
			cell('Messages', 'num', number(count)),
		),
	);
	const more = total > items.length ? `; these ${items.length} have been silent for the longest time` : '';
	return {
		element: table('Topics', [['Topic'], ['Last received'], ['Messages', 'num']], h('tbody', {}, rows)),
		text: many(total, 'topic') + more,
		gaps: gaps.map(localTimes),
	};
}
