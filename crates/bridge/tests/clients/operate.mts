// Operates a bridge with openapi-fetch, and the types that openapi-typescript has generated.

import createClient from 'openapi-fetch';
import type { components, paths } from './api.js';

declare const process: { env: Record<string, string> };
type Job = components['schemas']['JobView'];

const client = createClient<paths>({
	baseUrl: process.env.API.replace('/api/v1', ''),
	headers: { Authorization: `Bearer ${process.env.TOKEN}` },
});

async function answer<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
	const { data, error } = await call;
	if (data === undefined) throw new Error(JSON.stringify(error));
	return data;
}

async function finished(begun: Job): Promise<Job> {
	let job = begun;
	while (job.state === 'running') {
		await new Promise((wake) => setTimeout(wake, 50));
		job = await answer(client.GET('/api/v1/jobs/{id}', { params: { path: { id: job.id } } }));
	}
	if (job.state !== 'done') throw new Error(JSON.stringify(job));
	return job;
}

async function exportAll() {
	const query = { topic: 'sensors/#', columns: '{customer}' };
	const text = await answer(client.GET('/api/v1/messages/export', { params: { query }, parseAs: 'text' }));
	const rows = text.trimEnd().split('\n');
	console.log('exported', rows.map((row) => JSON.parse(row).customer).join(' '));
}

const { items } = await answer(client.GET('/api/v1/dead-letters', { params: { query: { reason: 'not_authorized' } } }));
console.log(`listed ${items.length}`);
const { route, binding } = items[0];

const redriven = await answer(
	client.POST('/api/v1/dead-letters/redrive', {
		params: { query: { wait: '10s' } },
		body: { filter: { binding: `${route}/${binding}` } },
	}),
);
if ('results' in redriven) console.log(`redriven ${redriven.results.filter((it) => it.verdict === 'delivered').length}`);

await exportAll();

const resend = client.POST('/api/v1/bindings/{route}/{binding}/resend', {
	params: { path: { route, binding } },
	body: { filter: { where: '.customer == 2' } },
});
console.log(`resent ${(await finished(await answer(resend))).outcomes?.delivered}`);

const erase = client.POST('/api/v1/messages/delete', { body: { filter: { where: '.customer == 1' } } });
console.log(`erased ${(await finished(await answer(erase))).deleted?.archived}`);

await exportAll();
