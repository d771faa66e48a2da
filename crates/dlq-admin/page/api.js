// Calls the admin API. The page session is a cookie that no script can read. The page stores
// nothing.

/** Why a call failed. `status` is 0 if the bridge did not answer at all. */
export class Problem extends Error {
	constructor(status, title, detail, field) {
		super(detail ? `${title}: ${detail}` : title);
		this.status = status;
		this.title = title;
		this.detail = detail;
		this.field = field;
	}
}

const events = new EventTarget();

/** Calls `listener` whenever the bridge says that the page session has ended. */
export function whenEnded(listener) {
	events.addEventListener('ended', listener);
}

/** Asks the page to load its data now, because the user has changed something. */
export const changed = () => events.dispatchEvent(new Event('changed'));
export const whenChanged = (listener) => events.addEventListener('changed', listener);

export const get = (path, options) => call('GET', path, undefined, options);
export const post = (path, body, options) => call('POST', path, body, options);
export const remove = (path, options) => call('DELETE', path, undefined, options);

const OPTIONS = { credentials: 'same-origin', cache: 'no-store', redirect: 'error', referrerPolicy: 'no-referrer' };

async function call(method, path, body, { within = 15, login = false } = {}) {
	const headers = { Accept: 'application/json' };
	if (method !== 'GET') headers['X-Bridge-Page'] = '1';
	if (body !== undefined) headers['Content-Type'] = 'application/json';
	let response;
	let text;
	try {
		response = await fetch(path, {
			method,
			headers,
			body: body === undefined ? undefined : JSON.stringify(body),
			...OPTIONS,
			signal: AbortSignal.timeout(within * 1000),
		});
		text = await response.text();
	} catch (failure) {
		const late = failure.name === 'TimeoutError';
		throw new Problem(0, 'The bridge does not answer', late ? `not within ${within} s` : '');
	}
	return decode(response, text, login);
}

/** Reads a response that has one line of JSON for each record, until it ends or `signal` aborts it.
    Calls `opened` when the bridge has accepted the request, and `each` with the records that have
    arrived together. */
export async function lines(path, signal, opened, each) {
	try {
		const response = await fetch(path, { ...OPTIONS, signal });
		if (!response.ok) decode(response, await response.text(), false);
		opened();
		const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
		let rest = '';
		for (let part = await reader.read(); !part.done && !signal.aborted; part = await reader.read()) {
			const whole = part.value.split('\n');
			whole[0] = rest + whole[0];
			rest = whole.pop();
			each(whole.filter(Boolean).map((line) => JSON.parse(line)));
		}
	} catch (failure) {
		throw failure instanceof Problem
			? failure
			: new Problem(0, 'The connection to the bridge has ended', failure.message);
	}
}

function decode(response, text, login) {
	let answer;
	try {
		answer = text === '' ? undefined : JSON.parse(text);
	} catch {
		throw new Problem(response.status, 'The answer is not from a bridge', `status ${response.status}`);
	}
	if (response.ok) return answer;
	if (response.status === 401 && !login) events.dispatchEvent(new Event('ended'));
	const { title = `Status ${response.status}`, detail, field } = answer ?? {};
	throw new Problem(response.status, title, detail, field);
}

/** A query string of the parameters that are set. */
export function query(parameters) {
	const set = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
	return set.length === 0 ? '' : `?${new URLSearchParams(set)}`;
}
