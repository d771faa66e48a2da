// The incidents of the last days, as bars on one axis and as a list.

import { get, query } from './api.js';
import { find, h, keyed, mark, say, svg } from './dom.js';
import { atReplica, duration, local, localTimes, many, visible, words } from './format.js';
import { groups } from './model.js';

/** @type {Record<string, string>} */
const KINDS = { critical: 'bad', warning: 'warn', info: 'calm' };
/** The number of incidents that the list has at first. */
const FIRST = 10;
/** How often the incidents are loaded while no condition changes, and the shortest axis, in milliseconds. */
const [PACE, SHORTEST] = [30_000, 600_000];
/** How long after a condition its incident begins or ends at the latest, in milliseconds. */
const SETTLING = 10_000;
const WIDTH = 1000;

export function timeline() {
	const [bars, axis] = [h('div', { class: 'bars', 'aria-hidden': 'true' }), h('p', { class: 'axis' })];
	const [list, note] = [h('ul', { class: 'incidents' }), h('p', { class: 'muted' })];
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
		'div',
		{ class: 'part' },
		h('div', { class: 'part-head' }, h('h2', {}, 'The last 3 days')),
		h('div', { class: 'card timeline' }, bars, axis, list, note),
		h('p', { class: 'paging' }, all),
	);
	/** @type {IncidentView[]} */
	let items = [];
	let [showsAll, asked, changed, known] = [false, 0, 0, ''];

	function display() {
		const joined = joinReplicas(items);
		all.hidden = joined.length === 0;
		// A phone shows the incidents only on request, so it needs the button also for a few.
		all.classList.toggle('only-narrow', joined.length <= FIRST);
		find(root, '.timeline').classList.toggle('only-wide', joined.length > 0 && !showsAll);
		say(all, showsAll ? 'Show fewer' : `Show ${many(joined.length, 'incident')}`);
		const shown = [...groups(showsAll ? joined : joined.slice(0, FIRST), (it) => it.text)];
		keyed(
			list,
			shown,
			([key]) => key,
			([, [incident]]) => entry(incident),
			() => {},
		);
	}

	/**
	 * `types` are those of the present conditions. When they change, the incidents follow within some seconds.
	 * @param {BridgeView} bridge
	 * @param {string} types
	 */
	async function refresh(bridge, types) {
		if (types !== known) [known, changed] = [types, Date.now()];
		if (asked - changed > SETTLING && Date.now() - asked < PACE) return;
		const answer = await get('/api/v1/incidents', { query: { since: '3d', limit: 500 } });
		[items, asked] = [answer.items, Date.now()];
		say(find(root, 'h2'), `The last 3 days${atReplica(answer)}`);
		const notes = [items.length === 0 && 'No incident.', answer.more && 'Earlier incidents are left out.'];
		say(note, localTimes([...notes, ...answer.gaps].filter(Boolean).join('\n')));
		draw(Date.parse(bridge.now));
		display();
	}

	/** @param {number} now */
	function draw(now) {
		const first = Math.max(now - 3 * 86_400_000, Math.min(now - SHORTEST, ...items.map((it) => Date.parse(it.since))));
		/** @param {string | null | undefined} time */
		const x = (time) => Math.max(0, (((time ? Date.parse(time) : now) - first) / (now - first)) * WIDTH);
		const bar = (/** @type {IncidentView} */ it) => {
			const [left, width] = [Math.min(x(it.since), WIDTH - 4), Math.max(4, x(it.until) - x(it.since))];
			const title = svg('title', {}, localTimes(it.text));
			return svg('rect', { class: KINDS[it.severity], x: left, width, height: 1 }, title);
		};
		bars.replaceChildren(
			...[...groups(items, (it) => it.type)].flatMap(([type, some]) => [
				h('span', {}, words(type)),
				svg('svg', { viewBox: `0 0 ${WIDTH} 1`, preserveAspectRatio: 'none' }, some.map(bar)),
			]),
		);
		bars.hidden = axis.hidden = items.length === 0;
		axis.replaceChildren(h('span', {}, local(first)), h('span', {}, 'now'));
	}
	return { root, refresh };
}

/**
 * Each replica records an incident of its own. Those that say the same at the same time are one entry.
 * @param {IncidentView[]} items The one that began last comes first.
 */
function joinReplicas(items) {
	/** @type {(IncidentView & { replicas: string[] })[]} */
	const joined = [];
	for (const it of items) {
		const { replica, summary, until } = it;
		const same = joined.findLast((other) => other.summary === summary && !(until && until < other.since));
		if (same && replica && !same.replicas.includes(replica)) {
			same.since = it.since;
			same.until = until && same.until && (until > same.until ? until : same.until);
			same.text += it.text;
			same.replicas.push(replica);
		} else joined.push({ ...it, replicas: replica ? [replica] : [] });
	}
	return joined;
}

/** @param {IncidentView & { replicas: string[] }} incident */
function entry({ severity, since, until, summary, cause, replicas }) {
	const lasted = until ? `for ${duration((Date.parse(until) - Date.parse(since)) / 1000)}` : 'until now';
	/** The value of a field for a local time, `shift` milliseconds later. @type {(time: string, shift: number) => string} */
	const field = (time, shift) =>
		new Date(Date.parse(time) + shift - new Date(time).getTimezoneOffset() * 60_000).toJSON().slice(0, 19);
	const period = { when: 'between', since: field(since, -60_000), until: until && field(until, 60_000) };
	return h(
		'li',
		{},
		mark(KINDS[severity], severity),
		h(
			'span',
			{},
			h('time', { datetime: since, title: `${since} (UTC)` }, `${local(since)}, ${lasted}`),
			`: ${visible(localTimes([summary, cause].filter(Boolean).join(': ')))} `,
			replicas.length > 0 &&
				`(at ${replicas.length > 1 ? `${replicas.length} replicas` : `replica ${visible(replicas[0] ?? '')}`}) `,
			h('a', { href: `#/messages${query(period)}` }, 'Messages of this time'),
		),
	);
}
