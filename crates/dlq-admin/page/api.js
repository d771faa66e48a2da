// Calls the admin API. The page session is a cookie that no script can read. The page stores
// nothing.

/** Why a call failed. `status` is 0 if the bridge did not answer at all. */
export class Problem extends Error {
	/**
	 * @param {number | undefined} status
	 * @param {string} title
	 * @param {string} [detail]
	 * @param {string | null} [field]
	 */
	constructor(status, title, detail, field) {
		super(detail ? `${title}: ${detail}` : title);
		this.status = status;
		this.title = title;
		this.detail = detail;
		this.field = field;
	}

	/**
	 * What a `catch` has caught. An error of the page itself has no status.
	 * @param {unknown} error
	 */
	static from(error) {
		return error instanceof Problem
			? error
			: new Problem(undefined, error instanceof Error ? error.message : String(error));
	}
}

/** How often a dialog asks for its job, in milliseconds. */
const JOB_INTERVAL = 300;

const events = new EventTarget();

/**
 * Calls `listener` whenever the bridge says that the page session has ended.
 * @param {() => void} listener
 */
export function whenEnded(listener) {
	events.addEventListener('ended', listener);
}

/** Asks the page to load its data now, because the user has changed something. */
export const changed = () => events.dispatchEvent(new Event('changed'));
/** @param {() => void} listener */
export const whenChanged = (listener) => events.addEventListener('changed', listener);

export const get = /** @type {Call<'get'>} */ (call.bind(null, 'GET'));
export const post = /** @type {Call<'post'>} */ (call.bind(null, 'POST'));
export const remove = /** @type {Call<'delete'>} */ (call.bind(null, 'DELETE'));

/**
 * Asks for a job until it has ended, or `dialog` is closed. Returns its last state.
 * @param {JobView} job
 * @param {Node} dialog
 * @param {(job: JobView) => void} show
 */
export async function follow(job, dialog, show) {
	let now = job;
	while (now.state === 'running' && dialog.isConnected) {
		show(now);
		await new Promise((wake) => {
			setTimeout(wake, JOB_INTERVAL);
		});
		now = await get('/api/v1/jobs/{id}', { path: { id: now.id } });
	}
	return now;
}

/** @type {RequestInit} */
const OPTIONS = { credentials: 'same-origin', cache: 'no-store', redirect: 'error', referrerPolicy: 'no-referrer' };

/**
 * @param {string} path
 * @param {CallOptions} options
 */
function urlOf(path, options) {
	return (
		path.replace(/\{(\w+)\}/g, (_, name) => encodeURIComponent(options.path?.[name] ?? '')) + query(options.query ?? {})
	);
}

/**
 * @param {string} method
 * @param {string} path
 * @param {CallOptions} options
 */
async function call(method, path, options = {}) {
	const { body, within = 15, login = false } = options;
	/** @type {Record<string, string>} */
	const headers = { Accept: 'application/json' };
	if (method !== 'GET') headers['X-Bridge-Page'] = '1';
	if (body !== undefined) headers['Content-Type'] = 'application/json';
	let response;
	let text;
	try {
		response = await fetch(urlOf(path, options), {
			method,
			headers,
			body: body === undefined ? undefined : JSON.stringify(body),
			...OPTIONS,
			signal: AbortSignal.timeout(within * 1000),
		});
		text = await response.text();
	} catch (failure) {
		const late = failure instanceof DOMException && failure.name === 'TimeoutError';
		throw new Problem(0, 'The bridge does not answer', late ? `not within ${within} s` : '');
	}
	return decode(response, text, login);
}

/**
 * Reads a response that has one line of JSON for each record, until it ends or `signal` aborts it.
 * Calls `opened` when the bridge has accepted the request, and `each` with the records that have
 * arrived together.
 */
export const lines = /** @type {StreamingCall} */ (readLines);

/**
 * @param {string} path
 * @param {CallOptions} options
 * @param {AbortSignal} signal
 * @param {(replica: string | null) => void} opened
 * @param {(records: unknown[]) => void} each
 */
async function readLines(path, options, signal, opened, each) {
	try {
		const response = await fetch(urlOf(path, options), { ...OPTIONS, signal });
		if (!response.ok) decode(response, await response.text(), false);
		opened(response.headers.get('Bridge-Replica'));
		if (!response.body) return;
		const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
		let rest = '';
		for (let part = await reader.read(); !part.done && !signal.aborted; part = await reader.read()) {
			const whole = part.value.split('\n');
			whole[0] = rest + whole[0];
			rest = whole.pop() ?? '';
			each(whole.filter(Boolean).map((line) => JSON.parse(line)));
		}
	} catch (failure) {
		throw failure instanceof Problem
			? failure
			: new Problem(0, 'The connection to the bridge has ended', Problem.from(failure).message);
	}
}

/**
 * @param {Response} response
 * @param {string} text
 * @param {boolean} login
 * @returns {unknown}
 */
function decode(response, text, login) {
	let answer;
	try {
		answer = text === '' ? undefined : JSON.parse(text);
	} catch {
		throw new Problem(response.status, 'The answer is not from a bridge', `status ${response.status}`);
	}
	if (response.ok) return answer;
	if (response.status === 401 && !login) events.dispatchEvent(new Event('ended'));
	/** @type {Partial<ProblemDetails>} */
	const { title = `Status ${response.status}`, detail, field } = answer ?? {};
	throw new Problem(response.status, title, detail, field);
}

/**
 * A query string of the parameters that are set.
 * @param {QueryValues} parameters
 */
export function query(parameters) {
	const set = Object.entries(parameters).filter(([, value]) => value != null && value !== '');
	return set.length === 0 ? '' : `?${new URLSearchParams(set.map(([name, value]) => [name, String(value)]))}`;
}
