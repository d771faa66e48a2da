// The sums over all bindings, each with its curve of the last hours.

import { get } from './api.js';
import { find, h, say, svg } from './dom.js';
import { atReplica, bytes, clock, duration, number, rate, secondsSince, zone } from './format.js';
import { sums } from './model.js';

/** How often the points are loaded, in milliseconds. */
const PACE = 30_000;
const [WIDTH, HEIGHT] = [300, 40];
/**
 * The title of each tile, its field in the sums, its value in the point of a minute, and its format.
 * @type {[string, keyof Sums, (point: PointView) => number, (value: number) => string][]}
 */
const TILES = [
	['Received / s', 'received', (point) => point.received / 60, rate],
	['Delivered / s', 'delivered', (point) => point.delivered / 60, rate],
	['Queued', 'queued', (point) => point.queued, number],
	['Dead letters', 'dead', (point) => point.dead_letters, number],
];

export function totals() {
	const tiles = TILES.map(([title]) =>
		h(
			'div',
			{},
			h('dt', {}, title),
			h(
				'dd',
				{},
				h('b', {}),
				h('span', {}),
				h(
					'div',
					{ class: 'graph' },
					['most', 'zero', 'first', 'last'].map((label) => h('small', { class: label, 'aria-hidden': 'true' })),
					svg(
						'svg',
						{
							class: 'spark',
							viewBox: `0 0 ${WIDTH} ${HEIGHT}`,
							preserveAspectRatio: 'none',
							role: 'img',
							'aria-label': `${title}: no curve yet`,
						},
						svg('title'),
						svg('path', { class: 'area' }),
						svg('path', { class: 'line' }),
					),
				),
			),
		),
	);
	const note = h('p', {});
	const root = h('div', { class: 'card totals' }, h('dl', {}, tiles), note);
	let asked = 0;

	/** @param {BindingView[]} bindings */
	function show(bindings) {
		const all = sums(bindings);
		TILES.forEach(([, name, , text], place) => {
			const value = all[name];
			say(find(tiles[place], 'b'), value === undefined ? '–' : text(value));
		});
		const more = [all.queued > 0 && bytes(all.bytes), all.deferred > 0 && `+ ${number(all.deferred)} deferred`];
		say(find(tiles[2], 'span'), more.filter(Boolean).join(' '));
	}

	async function refresh() {
		if (Date.now() - asked < PACE) return;
		const history = await get('/api/v1/history');
		const { points } = history;
		asked = Date.now();
		root.classList.toggle('has-curves', points.length > 1);
		if (points.length < 2) return;
		say(note, `Curves${atReplica(history)}: the last ${duration(secondsSince(points[0].at))}, times in ${zone()}`);
		tiles.forEach((tile, place) => draw(find(tile, '.graph'), points, TILES[place]));
	}
	return { root, show, refresh };
}

/**
 * The upper end of the vertical axis is the largest value.
 * @param {HTMLElement} graph
 * @param {PointView[]} points
 * @param {(typeof TILES)[number]} tile
 */
function draw(graph, points, [name, , pick, text]) {
	const values = points.map(pick);
	const most = Math.max(...values);
	const step = WIDTH / (points.length - 1);
	const places = values.map(
		(value, place) => `${(place * step).toFixed(1)} ${(HEIGHT * (1 - value / (most || 1))).toFixed(1)}`,
	);
	const line = `M${places.join('L')}`;
	const [top, zero, first, last, element] = graph.children;
	say(top, text(most || 1));
	say(zero, 0);
	say(first, clock(points[0].at).slice(0, 5));
	say(last, clock(points[points.length - 1].at).slice(0, 5));
	const [title, area, stroke] = element.children;
	stroke.setAttribute('d', line);
	area.setAttribute('d', `${line}L${WIDTH} ${HEIGHT}L0 ${HEIGHT}Z`);
	say(title, `at most ${text(most)}`);
	element.setAttribute('aria-label', `${name}: at most ${text(most)}`);
}
