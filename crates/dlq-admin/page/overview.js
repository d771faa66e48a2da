// The overview: the conditions, the flow of messages, the routes, and the sessions.

import { alarms } from './alarms.js';
import { get } from './api.js';
import { conditions } from './conditions.js';
import { h } from './dom.js';
import { flow } from './flow.js';
import { atReplica } from './format.js';
import { join } from './model.js';
import { replicas } from './replicas.js';
import { routes } from './routes.js';
import { sessions } from './sessions.js';
import { timeline } from './timeline.js';
import { totals } from './totals.js';

/**
 * Long lists are loaded less often than the conditions: every five seconds with 1,000 bindings. In
 * milliseconds.
 */
const PACE_PER_BINDING = 5;

const loadLists = () =>
	Promise.all([
		get('/api/v1/replicas', { query: { all: true } }),
		get('/api/v1/routes'),
		get('/api/v1/bindings'),
		get('/api/v1/sessions'),
	]);

/** @param {string} hash */
export function overview(hash) {
	const list = routes(new URLSearchParams(hash).get('filter') ?? '');
	const [health, picture, sums, links, others, happened] = [
		conditions(list.select),
		flow(list.select),
		totals(),
		sessions(),
		replicas(),
		timeline(),
	];
	const raised = alarms();
	const rest = h(
		'div',
		{ class: 'overview', hidden: true },
		raised.root,
		h('div', { class: 'picture' }, picture.root, sums.root),
		list.root,
		happened.root,
		others.root,
		links.root,
	);
	const watch = setInterval(health.check, 1000);
	const root = h(
		'section',
		{ left: () => clearInterval(watch) },
		h('h1', { class: 'unseen' }, 'Overview'),
		health.root,
		rest,
	);
	let turns = 0;
	/**
	 * The latest lists, when they were requested, and the types of the conditions then.
	 * @type {{ lists: Awaited<ReturnType<typeof loadLists>>, asked: number, types: string } | undefined}
	 */
	let known;

	/**
	 * @param {BridgeView} bridge
	 * @param {boolean} hasChanged
	 */
	async function refresh(bridge, hasChanged) {
		turns += 1;
		const [turn, asked] = [turns, Date.now()];
		const { items: reported } = await get('/api/v1/conditions');
		if (turn !== turns) return;
		health.show(reported, bridge, asked);
		const types = String([...new Set(reported.map((condition) => condition.type))].sort());
		if (hasChanged || known?.types !== types || asked - known.asked >= bridge.bindings * PACE_PER_BINDING) {
			const lists = await loadLists();
			if (turn !== turns) return;
			known = { lists, asked, types };
		}
		const [{ items: members }, allRoutes, allBindings, allSessions] = known.lists;
		const model = join(reported, allRoutes.items, allBindings.items, allSessions.items);
		for (const part of [picture, list]) part.show(model);
		links.show(model, atReplica(allSessions));
		raised.show(bridge);
		others.show(members);
		sums.show(model.bindings);
		rest.hidden = false;
		await Promise.all([sums.refresh(), happened.refresh(bridge, types)]);
	}
	return { root, title: 'Overview', refresh, outdated: health.outdated };
}
