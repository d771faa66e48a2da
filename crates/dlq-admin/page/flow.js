// The picture of the flow: sources, routes with their steps, and destinations, with their rates. Its size does not
// depend on the number of routes, because similar routes are one box, and each column has a limit.

import { find, h, keyed, mark, say, svg } from './dom.js';
import { many, number, rate, words } from './format.js';
import { groups, isTrouble, kindOf, rank, sessionWords, sums, total, worse, worstFirst } from './model.js';

/** The largest number of boxes in a column. */
const BOXES = 5;
/** The largest number of steps in a box. */
const STEPS = 5;
const TITLES = ['Sources', 'Routes', 'Destinations'];

/** @param {SelectRoutes} select */
export function flow(select) {
	const columns = TITLES.map((title) => h('ul', { 'aria-label': `${title} in the flow` }));
	const wires = [0, 1].map(() => svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' }));
	const titles = TITLES.map((title) => h('h3', {}, title, ' ', h('span', {})));
	const [left, right] = wires.map((wire) => h('div', { class: 'wires', 'aria-hidden': 'true' }, wire));
	const whole = h('p', { class: 'whole-bridge' });
	const root = h(
		'div',
		{ class: 'card flow', role: 'group', 'aria-label': 'Flow of messages' },
		h('h2', { class: 'unseen' }, 'Flow of messages'),
		titles[0],
		columns[0],
		left,
		titles[1],
		columns[1],
		right,
		titles[2],
		columns[2],
		whole,
	);

	/** @param {Model} model */
	function show(model) {
		const { boxes, counts, intake, output } = layout(model);
		boxes.forEach((column, place) => {
			say(titles[place].children[0], number(counts[place]));
			keyed(
				columns[place],
				column,
				(box) => box.key,
				makeBox,
				(element, box) => showBox(element, box, select),
			);
		});
		const most = Math.max(1, ...[...intake, ...output].map((line) => line.rate));
		draw(wires[0], intake, most, boxes[0], boxes[1]);
		draw(wires[1], output, most, boxes[1], boxes[2]);
		const { condition } = model;
		whole.hidden = !isTrouble(condition);
		columns[1].className = !condition || whole.hidden ? '' : `in-${kindOf(condition)}`;
		if (condition && !whole.hidden)
			whole.replaceChildren(mark(kindOf(condition), condition.severity), `The whole bridge: ${words(condition.type)}`);
	}
	return { root, show };
}

/**
 * The boxes of the three columns, and the lines between them.
 * @param {Model} model
 */
function layout({ routes, bindings, ofSource, ofDestination }) {
	const bySource = groups(routes, (route) => route.session);
	const byDestination = groups(bindings, (binding) => binding.session);
	const sources = limited(bySource, BOXES, ([route]) => ofSource.get(route.session)).map((box) => ({
		...box,
		title: box.others ? `${number(box.others)} others` : box.key,
		isSession: true,
		routes: box.members.map((route) => route.name),
		rate: sums(box.members.flatMap((route) => route.bindings)).received,
	}));
	const destinations = limited(byDestination, BOXES, ([binding]) => ofDestination.get(binding.session)).map((box) => ({
		...box,
		title: box.others ? `${number(box.others)} others` : box.key,
		isSession: true,
		routes: [...new Set(box.members.map((binding) => binding.route))],
		rate: sums(box.members).delivered,
	}));
	const [source, destination] = [sources, destinations].map(
		(boxes) => new Map(boxes.flatMap((box, place) => box.members.map((member) => [member.session, place]))),
	);
	/** @param {Route} route */
	const from = (route) => source.get(route.session) ?? 0;
	/** @param {Route} route */
	const to = (route) => [...new Set(route.destinations.map((name) => destination.get(name) ?? 0))].sort();
	// Few lines cross if a box is at the height of its sources and its destinations.
	/** @param {Route} route */
	const height = (route) =>
		(from(route) + 0.5) / sources.length + mean(to(route), (place) => place + 0.5) / destinations.length;
	const middle = routeBoxes(routes, from, to)
		.map((box) => {
			const { received, queued } = sums(box.members.flatMap((route) => route.bindings));
			const names = box.members.map((route) => route.name);
			return {
				...box,
				title: names.length === 1 ? names[0] : many(names.length, 'route'),
				routes: names,
				rate: received,
				queued,
				steps: stepsOf(box.members),
				isStack: names.length > 1,
				height: mean(box.members, height),
			};
		})
		.sort((one, other) => one.height - other.height);

	const placed = middle.flatMap((box, place) => box.members.map((route) => ({ route, place })));
	return {
		/** @type {FlowBox[][]} */
		boxes: [sources, middle, destinations],
		counts: [bySource.size, routes.length, byDestination.size],
		intake: lines(
			placed.map(({ route, place }) => ({
				from: from(route),
				to: place,
				rate: route.sums.received,
				condition: route.sourceCondition,
			})),
		),
		output: lines(
			placed.flatMap(({ route, place }) =>
				route.bindings.map((binding) => ({
					from: place,
					to: destination.get(binding.session) ?? 0,
					rate: binding.rates?.delivered,
					condition: binding.condition,
				})),
			),
		),
	};
}

/**
 * The steps of one route in their order, and then those of its bindings. A box with several routes only
 * says how many of them have steps.
 * @param {Route[]} routes
 */
function stepsOf(routes) {
	/** @param {Route} route */
	const names = ({ bindings }) => {
		const steps = bindings.flatMap(({ binding, steps: own = [] }) =>
			own.map(({ step }) => {
				const [owner, , kind] = step.split('.');
				return /** @type {[string, string]} */ (
					owner === 'route' ? [step, kind] : [`${binding} ${step}`, `${binding}: ${kind}`]
				);
			}),
		);
		return [...new Map(steps).values()];
	};
	const all = routes.map(names).filter((steps) => steps.length > 0);
	if (all.length === 0) return [];
	if (routes.length > 1) return [`${number(all.length)} with steps`];
	const [steps] = all;
	return steps.length > STEPS ? [...steps.slice(0, STEPS - 1), `${steps.length - STEPS + 1} more`] : steps;
}

/** @type {<T>(items: T[], pick: (item: T) => number) => number} */
const mean = (items, pick) => total(items, pick) / Math.max(1, items.length);

/**
 * Routes with the same type of condition share a box. The healthy routes get the remaining boxes,
 * in the finest grouping that fits.
 * @param {Route[]} routes
 * @param {(route: Route) => number} from
 * @param {(route: Route) => number[]} to
 */
function routeBoxes(routes, from, to) {
	/** @param {Route[]} members */
	const conditionOf = ([route]) => route.condition;
	if (routes.length <= BOXES)
		return limited(
			groups(routes, (route) => route.name),
			BOXES,
			conditionOf,
		);
	const marked = limited(
		groups(
			routes.filter((route) => route.condition),
			({ condition }) => `${condition?.severity} ${condition?.type}`,
		),
		BOXES - 1,
		conditionOf,
	);
	const healthy = routes.filter((route) => !route.condition);
	const room = BOXES - marked.length;
	const groupings = [
		groups(healthy, (route) => `${from(route)} to ${to(route)}`),
		groups(healthy, (route) => `from ${from(route)}`),
	];
	// With many sources and destinations, one box for each source would draw a line between all of them.
	/** @param {Map<string, Route[]>} grouping */
	const isClear = (grouping) => total([...grouping.values()], (own) => new Set(own.flatMap(to)).size) <= 2 * BOXES;
	const finest = groupings.find((grouping) => grouping.size <= room && isClear(grouping));
	return [...marked, ...limited(finest ?? groups(healthy, () => 'all healthy'), room, conditionOf)];
}

/**
 * One box for each group, and `most` boxes at most. Groups with a condition and large groups keep
 * their box, and the others share the last one. Rates are not compared, so that boxes do not jump.
 * @template T
 * @param {Map<string, T[]>} grouped
 * @param {number} most
 * @param {(members: T[]) => Worst} conditionOf
 * @returns {FlowGroup<T>[]}
 */
function limited(grouped, most, conditionOf) {
	const boxes = [...grouped].map(([key, members]) => ({ key, members, condition: conditionOf(members) }));
	if (boxes.length <= most) return boxes;
	const ordered = boxes.toSorted(
		(one, other) => rank(one.condition) - rank(other.condition) || other.members.length - one.members.length,
	);
	const rest = ordered.slice(most - 1);
	const { condition } = rest[0];
	return [
		...boxes.filter((box) => !rest.includes(box)),
		{
			key: ' others',
			others: rest.length,
			isStack: true,
			members: rest.flatMap((box) => box.members),
			condition,
			isMixed: rest.some((box) => box.condition?.type !== condition?.type),
		},
	];
}

/**
 * One line for each pair of boxes. A line with a condition comes last, so that it is on top.
 * @param {FlowLine[]} parts
 */
function lines(parts) {
	const merged = [...groups(parts, (part) => `${part.from} ${part.to}`)].map(([key, same]) => ({
		...same[0],
		key,
		rate: total(same, (part) => part.rate),
		condition: same.map((part) => part.condition).reduce(worse),
	}));
	return worstFirst(merged).reverse();
}

function makeBox() {
	return h(
		'li',
		{},
		h(
			'button',
			{ type: 'button' },
			h('b', {}),
			h('span', { class: 'rate' }),
			h('span', { class: 'about' }),
			h('span', { class: 'queued' }),
			h('span', { class: 'chain' }),
		),
	);
}

/**
 * @param {HTMLElement} item
 * @param {FlowBox} box
 * @param {SelectRoutes} select
 */
function showBox(item, box, select) {
	const button = find(item, 'button');
	const [title, speed, about, queued, chain] = button.children;
	const { condition } = box;
	button.className = ['node', condition && `is-${kindOf(condition)}`, box.isStack && 'stack'].filter(Boolean).join(' ');
	button.title = box.title;
	button.onclick = () => select(box.title, box.routes);
	say(title, box.title);
	say(speed, box.rate === undefined ? '–' : `${rate(box.rate)}/s`);
	say(
		about,
		condition ? `${box.isMixed ? 'some: ' : ''}${box.isSession ? sessionWords(condition) : words(condition.type)}` : '',
	);
	say(queued, box.queued ? `${number(box.queued)} queued` : '');
	keyed(
		chain,
		[...(box.steps ?? []).entries()],
		([place]) => `step ${place}`,
		() => h('i', {}),
		(element, [place, name]) => {
			say(element, name);
			// The steps of two bindings do not follow each other.
			const [owner, before] = [name, box.steps?.[place - 1]].map((step) => step?.match(/^(.*):/)?.[1]);
			element.classList.toggle('beside', Boolean(before) && before !== owner);
		},
	);
}

/**
 * The width of a line shows its rate, compared with the `most` of all lines.
 * @param {SVGElement} element
 * @param {ReturnType<typeof lines>} all
 * @param {number} most
 * @param {FlowBox[]} left
 * @param {FlowBox[]} right
 */
function draw(element, all, most, left, right) {
	// The boxes of a column have rows of equal height, so nothing has to be measured.
	/** @type {(place: number, boxes: FlowBox[]) => string} */
	const middle = (place, boxes) => (((place + 0.5) * 100) / boxes.length).toFixed(2);
	keyed(
		element,
		all,
		(line) => line.key,
		() => svg('path'),
		(path, line) => {
			const [from, to] = [middle(line.from, left), middle(line.to, right)];
			path.setAttribute('d', `M0 ${from}C55 ${from} 45 ${to} 100 ${to}`);
			path.setAttribute('stroke-width', (2 + 5 * Math.sqrt(line.rate / most)).toFixed(1));
			path.setAttribute(
				'class',
				[line.condition && isTrouble(line.condition) && `is-${kindOf(line.condition)}`, line.rate === 0 && 'idle']
					.filter(Boolean)
					.join(' '),
			);
		},
	);
}
