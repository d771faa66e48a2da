// Joins the lists of the API for the overview: each route with its bindings and sums, and each part
// with the conditions that name it. Only the bridge decides what is wrong.

import { words } from './format.js';

/** The colour of each severity. @type {Record<string, string>} */
const SEVERITIES = { critical: 'bad', warning: 'warn', info: 'calm' };
/** @type {Record<string, number>} */
const RANKS = { critical: 0, warning: 1, info: 2 };

/**
 * A number to sort by: the most severe condition first, no condition last.
 * @param {Worst} condition
 */
export const rank = (condition) => (condition ? (RANKS[condition.severity] ?? RANKS.warning) : 3);
/** @param {ConditionView} condition */
export const kindOf = (condition) => SEVERITIES[condition.severity] ?? 'warn';
/** @param {Worst} condition */
export const isTrouble = (condition) => rank(condition) < RANKS.info;
/** @type {(one: Worst, other: Worst) => Worst} */
export const worse = (one, other) => (rank(other) < rank(one) ? other : one);
/** @type {<T extends { condition: Worst }>(items: T[]) => T[]} */
export const worstFirst = (items) => items.toSorted((one, other) => rank(one.condition) - rank(other.condition));
/**
 * The type of a condition as it is shown at its session: `destination_down` is "down".
 * @param {ConditionView} condition
 */
export const sessionWords = (condition) => words(condition.type.replace(/^(source|destination)_/, ''));
/** @param {Pick<MessageView, 'route' | 'binding'>} binding */
export const nameOf = (binding) => `${binding.route}/${binding.binding}`;
/**
 * The opposite of `nameOf`.
 * @param {string} name
 */
export function bindingOf(name) {
	const [route, binding] = name.split('/');
	return { route, binding };
}
/** @type {<T>(items: T[], pick: (item: T) => number | undefined) => number} */
export const total = (items, pick) => items.reduce((sum, item) => sum + (pick(item) ?? 0), 0);

/**
 * Groups `items` by a key, in the order of their first appearance.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => string} key
 */
export function groups(items, key) {
	/** @type {Map<string, T[]>} */
	const found = new Map();
	for (const item of items) {
		const name = key(item);
		if (!found.has(name)) found.set(name, []);
		found.get(name)?.push(item);
	}
	return found;
}

/**
 * The sums of some bindings. The rates are undefined in the first seconds of a bridge.
 * @param {BindingView[]} bindings
 */
export function sums(bindings) {
	const hasRates = bindings.some((binding) => binding.rates);
	// The bindings of a route receive the same messages, so these count once.
	const routes = [...groups(bindings, (binding) => binding.route).values()];
	return {
		received: hasRates
			? total(routes, (own) => Math.max(...own.map((binding) => binding.rates?.incoming ?? 0)))
			: undefined,
		delivered: hasRates ? total(bindings, (binding) => binding.rates?.delivered) : undefined,
		queued: total(bindings, (binding) => binding.queue.entries),
		bytes: total(bindings, (binding) => binding.queue.bytes),
		oldest: bindings.reduce((most, binding) => Math.max(most, binding.oldest_seconds), 0),
		deferred: total(bindings, (binding) => binding.deferred.entries),
		dead: total(bindings, (binding) => binding.dead_letters.entries),
	};
}

/**
 * A session can be a source and a destination. A condition that names bindings is about one of these
 * sides, and its type says which.
 * @param {ConditionView} condition
 */
const isAtSource = (condition) => /^(source|filter|route)_/.test(condition.type);
/** @param {ConditionView} condition */
const isAtDestination = (condition) => !isAtSource(condition) && condition.bindings.length > 0;

/**
 * For each name that `names` returns for a condition, the most severe of these conditions.
 * @param {ConditionView[]} conditions
 * @param {(condition: ConditionView) => string[]} names
 */
function worstByName(conditions, names) {
	/** @type {Map<string, Worst>} */
	const worst = new Map();
	for (const condition of conditions) {
		for (const name of names(condition)) worst.set(name, worse(worst.get(name), condition));
	}
	return worst;
}

/**
 * `condition` is always the most severe condition of a part, if it has one.
 * @param {ConditionView[]} conditions
 * @param {RouteView[]} routes
 * @param {BindingView[]} bindings
 * @param {SessionView[]} sessions
 */
export function join(conditions, routes, bindings, sessions) {
	const ofRoute = worstByName(conditions, (one) => one.routes);
	const ofIntake = worstByName(conditions.filter(isAtSource), (one) => one.routes);
	const ofBinding = worstByName(
		conditions.filter((one) => !isAtSource(one)),
		(one) => one.bindings,
	);
	const ofSource = worstByName(
		conditions.filter((one) => !isAtDestination(one) && one.type !== 'route_silent'),
		(one) => one.sessions,
	);
	const ofDestination = worstByName(
		conditions.filter((one) => !isAtSource(one)),
		(one) => one.sessions,
	);
	const marked = bindings.map((binding) => ({ ...binding, condition: ofBinding.get(nameOf(binding)) }));
	const byRoute = groups(marked, (binding) => binding.route);
	return {
		/** The condition of the whole bridge. */
		condition: conditions.find((one) => one.sessions.length + one.routes.length + one.bindings.length === 0),
		ofSource,
		ofDestination,
		bindings: marked,
		routes: routes.map((route) => {
			const own = byRoute.get(route.name) ?? [];
			return {
				...route,
				bindings: own,
				destinations: [...new Set(own.map((binding) => binding.session))],
				sums: sums(own),
				sourceCondition: ofIntake.get(route.name),
				condition: own.map((binding) => binding.condition).reduce(worse, ofRoute.get(route.name)),
			};
		}),
		sessions: sessions.map((session) => ({
			...session,
			condition: worse(ofSource.get(session.name), ofDestination.get(session.name)),
		})),
	};
}
