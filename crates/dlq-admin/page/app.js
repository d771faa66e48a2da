// Which view is shown, who is logged in, and whether the bridge answers.

import { Problem, get, post, remove, whenChanged, whenEnded } from './api.js';
import { announce, field, find, h, pill, say, submitted } from './dom.js';
import { atReplica, duration, number, setClock, visible } from './format.js';
import { inject } from './inject.js';
import { jobs } from './jobs.js';
import { letter } from './letter.js';
import { forgetLetters, letters } from './letters.js';
import { messages, search } from './messages.js';
import { overview } from './overview.js';
import { tail } from './tail.js';

/** How often the page loads new data while it is visible, in milliseconds. */
const PACE = 2000;

/** @type {[RegExp, string, (parameters: string) => View][]} */
const VIEWS = [
	[/^#\/?(?:\?(.*))?$/, 'overview', overview],
	[/^#\/tail(?:\?(.*))?$/, 'tail', tail],
	[/^#\/dead-letters(?:\?(.*))?$/, 'dead-letters', letters],
	[/^#\/dead-letters\/([^/?]+)$/, 'dead-letters', letter],
	[/^#\/messages(?:\?(.*))?$/, 'messages', messages],
	[/^#\/jobs$/, 'jobs', jobs],
	[/^#\/test-message(?:\?(.*))?$/, 'test-message', inject],
];

/** @param {string} id */
const at = (id) => find(document, `#${id}`);
const content = at('content');
const banner = at('banner');
/** The view that is shown. @type {View | undefined} */
let shown;
let loggedIn = false;
/** @type {number | undefined} */
let timer;
/** The number of refreshes so far. The page ignores the answer to an older refresh. */
let turns = 0;
let lastAnswer = 0;

async function show() {
	const hash = location.hash || '#/';
	const [pattern, name, make] = VIEWS.find(([pattern]) => pattern.test(hash)) ?? [undefined, 'nowhere', nowhere];
	for (const link of at('nav').querySelectorAll('a')) {
		if (link.dataset.view === name) link.setAttribute('aria-current', 'page');
		else link.removeAttribute('aria-current');
	}
	put(make(pattern?.exec(hash)?.[1] ?? ''));
	await refresh();
}

/** @param {View} view */
function put(view) {
	shown?.root.dispatchEvent(new Event('left'));
	shown = view;
	document.title = `${view.title} – ${at('bridge-id').textContent}`;
	content.replaceChildren(view.root);
	const heading = content.querySelector('h1');
	heading?.setAttribute('tabindex', '-1');
	heading?.focus({ preventScroll: true });
	scrollTo(0, 0);
}

function nowhere() {
	const root = h(
		'section',
		{ class: 'narrow' },
		h('h1', {}, 'This page does not exist'),
		h('p', {}, h('a', { href: '#/' }, 'Show the overview')),
	);
	return { root, title: 'Not found' };
}

/**
 * Loads new data, and does so again after a while as long as the page is visible. `hasChanged`
 * says that the user has just changed something.
 */
async function refresh(hasChanged = false) {
	if (!loggedIn) return;
	clearTimeout(timer);
	turns += 1;
	const turn = turns;
	const isOver = () => !loggedIn || turn !== turns;
	if (document.visibilityState === 'visible') {
		const view = shown;
		try {
			const bridge = await get('/api/v1/bridge');
			setClock(bridge.now);
			if (view === shown) await view?.refresh?.(bridge, hasChanged);
			if (isOver()) return;
			lastAnswer = Date.now();
			head(bridge);
			trouble('');
		} catch (error) {
			if (isOver()) return;
			failed(Problem.from(error));
		}
	}
	timer = setTimeout(refresh, PACE);
}

/** @param {Problem} problem */
function failed(problem) {
	document.body.classList.add('stale');
	shown?.outdated?.();
	if (problem.status === 0) {
		const since = lastAnswer === 0 ? '' : ` This data is ${duration((Date.now() - lastAnswer) / 1000)} old.`;
		trouble(`The bridge does not answer.${since} Retrying every 2 s.`);
	} else {
		trouble(problem.message);
	}
}

/** @param {string} text */
function trouble(text) {
	if (text === '') document.body.classList.remove('stale');
	at('pulse').classList.toggle('off', text !== '');
	say(at('pulse'), text === '' ? 'up to date' : 'no answer');
	say(banner, text);
	banner.hidden = text === '';
}

/** @param {BridgeView} bridge */
function head(bridge) {
	say(at('bridge-id'), bridge.id);
	say(at('bridge-version'), bridge.version);
	if (shown) document.title = `${shown.title} – ${bridge.id}`;
	const count = at('nav-dead');
	say(count, number(bridge.dead_letters));
	count.hidden = bridge.dead_letters === 0;
	say(at('scope'), `Everything here is only${atReplica(bridge)}. Each other replica has its own messages.`);
	at('scope').hidden = !bridge.only_replica;
	const role = bridge.role;
	if (role && at('bridge-role').textContent !== role) {
		at('bridge-role').replaceChildren(pill(role === 'active' ? 'good' : 'calm', role));
	}
}

/** @param {LoginResponse} who */
function enter(who) {
	loggedIn = true;
	document.body.dataset.role = who.role;
	at('who').replaceChildren(h('b', {}, visible(who.name)), who.name === who.role ? '' : ` ${who.role}`);
	at('who').title = `Logged in as ${visible(who.name)}, with the role ${who.role}`;
	at('nav').hidden = false;
	at('find').hidden = false;
	at('log-out').hidden = false;
	return show();
}

/**
 * Shows the login. `why` is a message for the user, if there is one.
 * @param {string} [why]
 */
function leave(why) {
	loggedIn = false;
	clearTimeout(timer);
	forgetLetters();
	for (const dialog of document.querySelectorAll('dialog')) dialog.remove();
	at('nav').hidden = true;
	at('find').hidden = true;
	at('log-out').hidden = true;
	trouble('');
	say(at('pulse'), '');
	say(at('who'), '');
	put(login(why));
	find(content, 'input').focus();
}

/** @param {string} [why] */
function login(why) {
	const token = h('input', {
		type: 'password',
		name: 'token',
		autocomplete: 'current-password',
		required: true,
		spellcheck: 'false',
		'aria-describedby': 'login-said',
	});
	const button = h('button', { class: 'main' }, 'Log in');
	const said = h('p', { class: 'notice', id: 'login-said', role: 'alert', hidden: !why }, why ?? '');
	/** @param {string} text */
	const tell = (text) => {
		said.className = 'notice bad';
		said.hidden = false;
		say(said, text);
	};
	/** @param {Event} event */
	const submit = async (event) => {
		event.preventDefault();
		if (button.disabled) return;
		button.disabled = true;
		try {
			const who = await post('/api/v1/session', { body: { token: token.value }, login: true });
			token.value = '';
			await enter(who);
		} catch (error) {
			const problem = Problem.from(error);
			token.select();
			token.focus();
			tell(problem.status === 401 ? 'That is not the token of this bridge.' : problem.message);
		}
		button.disabled = false;
	};
	const root = h(
		'section',
		{ class: 'login' },
		h('h1', {}, 'Log in'),
		h('p', { class: 'muted' }, 'with your token for the admin API of this bridge.'),
		said,
		h(
			'form',
			{ method: 'post', submit },
			field(
				'Admin token',
				token,
				'This page sends it once and does not keep it. The session ends after an hour without use.',
			),
			button,
		),
	);
	return { root, title: 'Log in' };
}

at('find').addEventListener('submit', (event) => {
	event.preventDefault();
	search({ search: submitted(event).message });
});
at('log-out').addEventListener('click', async () => {
	if (!loggedIn) return;
	// The answer waits for the other replicas. Until then, a refresh would find the session ended.
	loggedIn = false;
	let text = 'You have logged out.';
	try {
		if (await remove('/api/v1/session', { login: true }))
			text += ' Other replicas may accept a copy of this login until they reach the database again.';
	} catch (error) {
		const problem = Problem.from(error);
		// With 401, the session has already ended.
		if (problem.status !== 401) {
			loggedIn = true;
			clearTimeout(timer);
			timer = setTimeout(refresh, PACE);
			return failed(problem);
		}
	}
	leave(text);
	announce(text);
});
whenEnded(() => loggedIn && leave('Your session has ended. Log in again to continue where you were.'));
whenChanged(() => refresh(true));
addEventListener('hashchange', () => loggedIn && show());
document.addEventListener('visibilitychange', () => document.visibilityState === 'visible' && refresh());
find(document, '.skip').addEventListener('click', (event) => {
	event.preventDefault();
	content.focus();
});

async function begin() {
	let who;
	try {
		who = await get('/api/v1/session', { login: true });
	} catch (error) {
		const problem = Problem.from(error);
		if (problem.status === 401) return leave();
		failed(problem);
		timer = setTimeout(begin, PACE);
		return;
	}
	await enter(who);
}

begin();
