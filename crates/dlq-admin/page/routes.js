// The list of routes. Routes with a condition come first, and the healthy ones are folded. Only the
// rows that are shown exist as elements.

import { Problem, changed, get, post, query } from './api.js';
import { announce, cell, find, h, keyed, say, showPill, table } from './dom.js';
import { STATES, ago, bytes, duration, local, many, number, rate, visible, words } from './format.js';
import { groups, kindOf, nameOf, rank, sums, worse, worstFirst } from './model.js';

/** A bridge with no more routes than this shows all of them, with their bindings. */
const FEW = 3;
/** The number of rows that a part of the list has at first, and that a click adds. */
const [FIRST, MORE] = [5, 25];
/** The title of each column with numbers, and the word that follows the number on a phone. */
const NUMBERS = [
	['Received/s', 'received/s'],
	['Delivered/s', 'delivered/s'],
	['Queued', 'queued'],
	['Oldest', 'oldest'],
	['Deferred', 'deferred'],
	['Dead letters', 'dead'],
];
const COLUMNS = [['Route'], ['State'], ...NUMBERS.map(([title]) => [title, 'num']), ['Last received', 'num']];

/**
 * `filter` is the text in the filter field at first.
 * @param {string} filter
 */
export function routes(filter) {
	const input = h('input', {
		type: 'search',
		name: 'filter',
		value: filter,
		'aria-label': 'Filter the routes by name, topic, session or state',
		placeholder: 'Filter by name, topic or session',
		autocapitalize: 'none',
		autocomplete: 'off',
		spellcheck: 'false',
		input: filtered,
	});
	const heading = h('h2', { tabindex: '-1' }, 'Routes and their bindings');
	const count = h('p', { class: 'muted', role: 'status' });
	const chip = h('button', { type: 'button', class: 'chip', hidden: true, click: () => select() }, h('span', {}));
	const said = h('p', { class: 'notice bad', role: 'alert', hidden: true });
	const list = table('Routes', COLUMNS);
	list.classList.add('rows', 'routes');
	const root = h('div', { class: 'part' }, h('div', { class: 'part-head' }, heading, count, chip, input), said, list);
	/** The routes that the user has opened (true) or closed (false). @type {Map<string, boolean>} */
	const opened = new Map();
	/** @type {{ marked: number, healthy?: number }} */
	const limits = { marked: FIRST, healthy: undefined };
	/** @type {Model} */
	let model;
	/**
	 * The names of the routes that a click on a condition or on a box has selected.
	 * @type {Set<string> | undefined}
	 */
	let selected;

	/** @param {Route} route */
	const isOpen = (route) => opened.get(route.name) ?? model.routes.length <= FEW;

	function filtered() {
		history.replaceState(null, '', `#/${query({ filter: input.value.trim() })}`);
		Object.assign(limits, { marked: FIRST, healthy: undefined });
		if (model) display();
	}

	/**
	 * Shows only these routes. Without arguments, it shows all again.
	 * @param {string} [label]
	 * @param {string[]} [names]
	 */
	function select(label, names) {
		selected = names && new Set(names);
		chip.hidden = !selected;
		say(chip.children[0], label ?? '');
		chip.setAttribute('aria-label', `Remove the filter: ${label}`);
		if (names) input.value = '';
		if (names?.length === 1) opened.set(names[0], true);
		filtered();
		heading.focus({ preventScroll: true });
		if (names) root.scrollIntoView();
	}

	function display() {
		const wanted = input.value.toLowerCase().split(/\s+/).filter(Boolean);
		const isNarrowed = wanted.length > 0 || selected !== undefined;
		const found = model.routes.filter((route) => (!selected || selected.has(route.name)) && matches(route, wanted));
		say(count, isNarrowed ? `${number(found.length)} of ${number(model.routes.length)}` : number(found.length));
		const marked = worstFirst(found.filter((route) => route.condition));
		const healthy = found.filter((route) => !route.condition);
		const limit = limits.healthy ?? (model.routes.length <= FEW || isNarrowed ? 2 * FIRST : 0);
		// A route that is open or has the focus stays, also when its condition ends.
		const focused = document.activeElement?.closest('tbody')?.dataset.key;
		// The routes of one cause must not hide those of another.
		const examples = new Set(
			[...groups(marked, (route) => route.condition?.type ?? '').values()].map(([route]) => route),
		);
		// A step that drops too much is no condition, so the route that drops the most is never folded.
		const [dropping] = healthy.filter(dropped).sort((one, other) => dropped(other) - dropped(one));
		if (dropping) examples.add(dropping);
		/** @type {(all: Route[], most: number) => Route[]} */
		const part = (all, most) =>
			all.filter(
				(route, place) => place < most || opened.get(route.name) || route.name === focused || examples.has(route),
			);
		const [first, second] = [part(marked, limits.marked), part(healthy, limit)];
		/** @type {(name: keyof typeof limits, left: number, what: string, from: number) => RouteListButton | false} */
		const more = (name, left, what, from) =>
			left > 0 && {
				name: ` more ${name}`,
				text: `Show ${left > MORE ? `${MORE} more of ${number(left)}` : `${left} more`} ${what}`,
				click: () => {
					limits[name] = from + MORE;
				},
			};
		// While the whole bridge has a critical condition, no route is known to be healthy.
		const noun = rank(model.condition) === 0 ? 'route without a condition of its own' : 'healthy route';
		const fold = healthy.length > 0 &&
			model.routes.length > FEW && {
				name: ' fold',
				text: many(healthy.length, noun, noun.replace('route', 'routes').replace('its', 'their')),
				expanded: limit > 0,
				sums: sums(healthy.flatMap((route) => route.bindings)),
				click: () => {
					limits.healthy = limit > 0 ? 0 : MORE;
					for (const route of healthy) opened.delete(route.name);
				},
			};
		/** @type {(Route | RouteListButton | false)[]} */
		const rows = [
			...first,
			more('marked', marked.length - first.length, 'with a condition', limits.marked),
			fold,
			...second,
			limit > 0 && more('healthy', healthy.length - second.length, 'without a condition', limit),
			found.length === 0 && {
				name: ' none',
				text: 'No route matches. Show all routes',
				click: () => {
					input.value = '';
					select();
				},
			},
		];
		keyed(
			find(list, 'table'),
			rows.filter((row) => row !== false),
			(row) => row.name,
			(row) => ('click' in row ? makeControl(row) : makeRoute(row)),
			(body, row) => ('click' in row ? showControl(body, row) : showRoute(body, row)),
		);
	}

	/** @param {RouteListButton} row */
	function makeControl(row) {
		const button = h('button', { type: 'button', class: row.sums ? 'toggle' : 'link' });
		const cells = row.sums
			? [h('th', { scope: 'row', colspan: 2 }, button), numberCells(), h('td', { class: 'wide-cell' })]
			: h('td', { colspan: COLUMNS.length }, button);
		return h('tbody', { class: row.sums ? 'fold' : 'more' }, h('tr', {}, cells));
	}

	/**
	 * @param {HTMLElement} body
	 * @param {RouteListButton} row
	 */
	function showControl(body, row) {
		const button = find(body, 'button');
		say(button, row.text);
		button.onclick = () => {
			row.click();
			display();
		};
		if (!row.sums) return;
		button.setAttribute('aria-expanded', String(row.expanded));
		showNumbers(find(body, 'tr'), row.sums);
	}

	/** @param {Route} route */
	function makeRoute(route) {
		const toggle = h(
			'button',
			{
				type: 'button',
				class: 'toggle',
				click: () => {
					opened.set(route.name, !isOpen(route));
					display();
				},
			},
			route.name,
		);
		return h(
			'tbody',
			{ class: 'route' },
			h(
				'tr',
				{},
				h('th', { scope: 'row' }, toggle, ' ', h('span', { class: 'ends' })),
				h('td', { class: 'state' }),
				numberCells(),
				cell('Last received', 'num last', h('time', {})),
			),
		);
	}

	/**
	 * @param {HTMLElement} body
	 * @param {Route} route
	 */
	function showRoute(body, route) {
		const row = find(body, 'tr');
		find(row, '.toggle').setAttribute('aria-expanded', String(isOpen(route)));
		const to =
			route.destinations.length > 3 ? many(route.destinations.length, 'destination') : route.destinations.join(', ');
		say(find(row, '.ends'), `${route.session} → ${to}`);
		const state = route.bindings.find((binding) => binding.state !== 'live')?.state ?? 'live';
		showState(row, route.condition, route.condition?.type ?? state, model);
		showNumbers(row, route.sums);
		const drops = row.querySelector('.drops') ?? find(row, 'th').appendChild(h('span', { class: 'sub drops' }));
		drops.textContent = dropped(route) ? `a step has dropped ${Math.ceil(100 * dropped(route))} % of its messages` : '';
		const time = find(row, 'time');
		say(time, route.last_received ? ago(route.last_received) : 'nothing yet');
		time.title = route.last_received ? local(route.last_received) : 'nothing since the start of the bridge';
		time.className = route.last_received ? '' : 'nothing';
		// The key of the facts changes with them, so that a reload renews the row.
		const facts = { key: ` ${JSON.stringify([route.topics, route.delivery, route.expect_every_seconds])}` };
		keyed(
			body,
			isOpen(route) ? [facts, ...route.bindings] : [],
			(item) => ('key' in item ? item.key : `${item.binding} ${item.session} ${item.topic} ${item.arrives}`),
			(item) => ('key' in item ? makeFacts(route) : makeBinding(item, said)),
			(element, item) => !('key' in item) && showBinding(element, item, route, model),
		);
	}

	/** @param {Model} latest */
	function show(latest) {
		model = latest;
		display();
	}
	return { root, show, select };
}

/**
 * The largest share of its messages that a step of the route has dropped, from 0 to 1.
 * @param {Route} route
 */
const dropped = (route) =>
	Math.max(0, ...route.bindings.flatMap(({ steps = [] }) => steps.map((step) => step.dropped / (step.in || 1))));

/**
 * Whether each of the words is a part of a name, a topic or a state of the route.
 * @param {Route} route
 * @param {string[]} wanted
 */
function matches(route, wanted) {
	if (wanted.length === 0) return true;
	const bindings = route.bindings.flatMap((binding) => [
		nameOf(binding),
		binding.session,
		binding.topic,
		words(binding.state),
	]);
	const text = [route.name, route.session, ...route.topics, words(route.condition?.type ?? ''), ...bindings]
		.join('\n')
		.toLowerCase();
	return wanted.every((word) => text.includes(word));
}

/** @param {Route} route */
function makeFacts(route) {
	const topics = route.topics.flatMap((topic, place) => [place > 0 && ', ', h('code', {}, visible(topic))]);
	const expected = route.expect_every_seconds && ` · expects a message every ${duration(route.expect_every_seconds)}`;
	return h(
		'tr',
		{ class: 'inner facts-row' },
		h(
			'td',
			{ colspan: COLUMNS.length },
			h(
				'div',
				{},
				h('span', { class: 'muted' }, 'takes ', topics, ` · ${words(route.delivery)}`, expected),
				h('a', { href: `#/tail${query({ route: route.name })}`, 'aria-label': `Tap ${route.name}` }, 'Tap'),
			),
		),
	);
}

/**
 * @param {Binding} binding
 * @param {HTMLElement} said
 */
function makeBinding(binding, said) {
	const name = nameOf(binding);
	const button = h('button', {
		type: 'button',
		class: 'small needs-operator',
		click: async () => {
			const verb = button.dataset.verb === 'pause' ? 'pause' : 'resume';
			try {
				const { unconfirmed } = await post(`/api/v1/bindings/{route}/{binding}/${verb}`, {
					path: { route: binding.route, binding: binding.binding },
				});
				if (unconfirmed) say(said, `${name}: not confirmed by replica ${visible(unconfirmed.join(', '))}`);
				said.hidden = !unconfirmed;
				announce(
					verb === 'pause' ? `${name} is paused: its messages wait in the queue.` : `${name} sends messages again.`,
				);
				changed();
			} catch (error) {
				say(said, `${name}: ${Problem.from(error).message}`);
				said.hidden = false;
			}
		},
	});
	const cells = numberCells();
	cells.at(-1)?.append(h('a', { href: `#/dead-letters${query({ route: binding.route, binding: binding.binding })}` }));
	return h(
		'tr',
		{ class: 'inner' },
		h(
			'th',
			{ scope: 'row' },
			binding.binding,
			' ',
			h('span', { class: 'ends' }, `→ ${binding.session} `, h('code', {}, visible(binding.topic))),
			binding.arrives && h('span', { class: 'muted' }, ` · ${binding.arrives}`),
			h('span', { class: 'steps muted' }),
		),
		h('td', { class: 'state' }),
		cells,
		h('td', { class: 'acts' }, button),
	);
}

/**
 * @param {HTMLElement} row
 * @param {Binding} binding
 * @param {Route} route
 * @param {Model} model
 */
function showBinding(row, binding, route, model) {
	const name = nameOf(binding);
	const condition = worse(binding.condition, route.sourceCondition);
	showState(row, condition, condition?.type ?? binding.state, model);
	showNumbers(row, sums([binding]));
	say(find(row, '.steps'), (binding.steps ?? []).map((step) => stepText(step, binding, route)).join('\n'));
	find(row, 'a').setAttribute('aria-label', `${many(binding.dead_letters.entries, 'dead letter')} of ${name}`);
	const button = find(row, 'button');
	button.dataset.verb = binding.paused ? 'resume' : 'pause';
	say(button, binding.paused ? 'Resume' : 'Pause');
	button.setAttribute('aria-label', `${button.textContent} ${name}`);
}

/**
 * What a step has done since the start, with its expression.
 * @param {StepView} counts
 * @param {Binding} binding
 * @param {Route} route
 */
function stepText(counts, binding, route) {
	const { step, merged, added, failed } = counts;
	const others = Object.entries({ merged, added, failed }).filter(([, count]) => count > 0);
	const numbers = [['in', counts.in ?? 0], ['dropped', counts.dropped], ...others, ['out', counts.out ?? 0]];
	const written = route.steps?.find((it) => it.step === step && (it.binding ?? binding.binding) === binding.binding);
	const text = numbers.map(([name, count]) => `${number(Number(count))} ${name}`).join(', ');
	const error = failed > 0 ? latestError(binding, counts) : '';
	return `${step}${written && written.expression !== 'null' ? ` (${visible(written.expression)})` : ''}: ${text}${error}`;
}

/** The latest error of each step that has failed, with the number of failures at that time. */
const errors = new Map();

/**
 * Why a step has failed last. The text comes from its dead letter, so it is there with the next refresh.
 * @param {Binding} binding
 * @param {StepView} counts
 */
function latestError(binding, { step, failed }) {
	const name = `${nameOf(binding)} ${step}`;
	const known = errors.get(name) ?? { text: '' };
	if (known.failed !== failed) {
		errors.set(name, Object.assign(known, { failed }));
		get('/api/v1/dead-letters', { query: { binding: nameOf(binding), reason: 'step_failed', limit: 20 } }).then(
			({ items }) => {
				const why = items.find((letter) => letter.reason_string?.startsWith(`${step}: `))?.reason_string;
				if (why) known.text = `; latest error: ${visible(why.slice(step.length + 2))}`;
			},
			() => errors.delete(name),
		);
	}
	return known.text;
}

/**
 * Only a condition gives a row the colour of a problem.
 * @param {HTMLElement} row
 * @param {Worst} condition
 * @param {string} state
 * @param {Model} model
 */
function showState(row, condition, state, model) {
	const calm = rank(model.condition) > 0 && ['good', 'busy'].includes(STATES[state]) ? STATES[state] : 'calm';
	showPill(find(row, '.state'), condition ? kindOf(condition) : calm, words(state));
}

const numberCells = () => NUMBERS.map(([, unit]) => h('td', { class: 'num', 'data-unit': unit }));

/**
 * @param {HTMLElement} row
 * @param {Sums} sums
 */
function showNumbers(row, { received, delivered, queued, bytes: size, oldest, deferred, dead }) {
	const cells = row.querySelectorAll('[data-unit]');
	[
		rate(received),
		rate(delivered),
		number(queued),
		queued > 0 ? duration(oldest) : '–',
		number(deferred),
		number(dead),
	].forEach((text, place) => {
		say(cells[place].firstElementChild ?? cells[place], text);
		cells[place].classList.toggle('nothing', text === '0' || text === '–');
	});
	cells[2].setAttribute('title', bytes(size));
}
