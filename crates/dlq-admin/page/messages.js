// Finds messages and shows where they are, like `mqtt-bridge find`.

import { get, post, query } from './api.js';
import { announce, cell, field, h, pill, say, select, table } from './dom.js';
import { local, localTimes, many, visible, words } from './format.js';

const PAGE = 50;
/** A search through a long queue needs several requests. This many are sent before the results are
    shown. */
const ANSWERS = 20;
const MESSAGE_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
const DIGEST = /^[0-9a-f]{64}$/i;
const TIMES = [['', 'any time'], ['10m', 'the last 10 min'], ['1h', 'the last hour'], ['24h', 'the last 24 hours'], ['7d', 'the last 7 days']];
const STATES = ['queued', 'deferred', 'dead_letter', 'delivered', 'dropped', 'in_progress'];
const KINDS = { delivered: 'good', queued: 'busy', in_progress: 'busy', deferred: 'warn', dead_letter: 'bad', dropped: 'bad' };
const COLUMNS = [['Topic'], ['Where it is'], ['Binding'], ['Received'], ['Actions', 'unseen']];

/** What a search field means: an id, a topic with wildcards, or a part of a topic. */
export function searched(text) {
  const search = text.trim();
  if (MESSAGE_ID.test(search)) return { id: search.toLowerCase() };
  return /[+#]/.test(search) ? { topic: search } : { contains: search };
}

export function messages(hash) {
  const wanted = Object.fromEntries(new URLSearchParams(hash ?? ''));
  const said = h('p', { class: 'found', role: 'status' });
  const unsearched = h('div', { class: 'notice warn', role: 'status', hidden: true }, h('b', {}, 'This result may be incomplete:'), h('ul', {}));
  const list = h('div', {});
  const more = h('button', { type: 'button', hidden: true, click: () => find(cursor) }, 'Continue the search');
  const root = h('section', {}, h('h1', {}, 'Messages'), form(wanted), h('div', { class: 'list-head' }, said), unsearched, list, h('p', { class: 'paging' }, more));
  const text = (wanted.search ?? '').trim();
  const subject = DIGEST.test(text) ? { digest: text.toLowerCase() } : searched(text);
  const gaps = new Set();
  let body;
  let cursor;
  let count = 0;
  let asked = false;

  async function find(from) {
    more.disabled = true;
    say(said, 'Searching …');
    try {
      const items = [];
      let page;
      const notes = { gaps, hints: new Set() };
      for (let answers = 0; answers < ANSWERS; answers += 1) {
        page = await get(`/api/v1/messages${query({ ...subject, key: wanted.key, since: wanted.since, state: wanted.state, limit: PAGE - items.length, cursor: from })}`, { within: 60 });
        items.push(...page.items);
        for (const kind of ['gaps', 'hints']) page[kind].forEach((note) => notes[kind].add(note));
        from = page.next;
        if (items.length >= PAGE || !from) break;
      }
      show({ ...page, items }, notes);
    } catch (problem) {
      if (problem.status === 401) return;
      say(said, problem.message);
    } finally {
      more.disabled = false;
    }
  }

  function show(page, { hints }) {
    count += page.items.length;
    cursor = page.next;
    more.hidden = !cursor;
    say(said, `${many(count, 'message')}${cursor ? ' so far' : ''}`);
    unsearched.hidden = gaps.size === 0;
    unsearched.lastChild.replaceChildren(...[...gaps].map((gap) => h('li', {}, visible(localTimes(gap)))));
    if (page.items.length > 0) {
      if (!body) {
        body = h('tbody', {});
        list.replaceChildren(table('Messages', COLUMNS, body));
      }
      body.append(...page.items.map(row));
    } else if (count === 0 && !cursor) {
      list.replaceChildren(h('div', { class: 'empty' }, h('b', {}, 'no such message was found'), ...[...hints].map((hint) => h('p', {}, visible(localTimes(hint)))),
        Boolean(subject.contains) && !wanted.key && h('p', { class: 'needs-reader' }, h('a', { href: `#/messages${query({ ...wanted, search: '', key: text })}` }, `Search for the key ${visible(text)}`))));
    }
  }

  function row(message) {
    // The coloured label already shows the state, so it is left out here.
    const state = words(message.state);
    const where = message.whereabouts.startsWith(`${state} `) ? message.whereabouts.slice(state.length + 1) : message.whereabouts;
    const place = h('span', {}, visible(localTimes(where)));
    const other = message.destination_topic && message.destination_topic !== message.topic;
    const element = h('tr', {},
      h('th', { scope: 'row', class: 'topic' }, visible(message.topic), other && h('span', { class: 'sub' }, `→ ${visible(message.destination_topic)}`),
        message.key !== undefined && h('span', { class: 'sub' }, 'key ', h('code', {}, visible(message.key)))),
      cell('Where it is', 'place', pill(KINDS[message.state] ?? 'calm', state), ' ', place),
      cell('Binding', '', message.binding ? `${message.route}/${message.binding}` : h('span', { class: 'nothing' }, 'none'),
        message.replica && h('span', { class: 'sub' }, `at replica ${visible(message.replica)}`)),
      cell('Received', 'when', h('time', { datetime: message.received, title: `${message.received} (UTC), message ${message.id}` }, local(message.received))),
      cell('Actions', 'acts', actions(message, place)));
    return element;
  }

  function actions(message, place) {
    if (message.state === 'dead_letter' && message.entry) return h('a', { href: `#/dead-letters/${encodeURIComponent(message.entry)}` }, 'Look at it');
    if (!message.entry) return '';
    const act = (verb, label, told) => h('button', { type: 'button', class: 'small needs-operator', click: async ({ target }) => {
      target.disabled = true;
      try {
        const answer = await post(`/api/v1/messages/${encodeURIComponent(message.entry)}/${verb}`, undefined, { within: 30 });
        say(place, visible(localTimes(told(answer))));
        announce(place.textContent);
      } catch (problem) {
        say(place, problem.detail ?? problem.message);
      }
      target.disabled = false;
    } }, label);
    return [
      act('try', 'Try now', (answer) => answer.whereabouts ?? [words(answer.verdict), answer.reason].filter(Boolean).join(': ')), ' ',
      act('give-up', 'Give up', () => 'is a dead letter now, and can be redriven'),
    ];
  }

  async function refresh() {
    // Load only once, so that the list does not move while somebody reads it.
    if (asked) return;
    asked = true;
    await find();
  }
  return { root, title: 'Messages', refresh };
}

function form(wanted) {
  const states = [['', 'any'], ...STATES.map((state) => [state, words(state)])];
  const submit = (event) => {
    event.preventDefault();
    search(Object.fromEntries(new FormData(event.target)));
  };
  return h('form', { class: 'filters', role: 'search', 'aria-label': 'Messages', submit },
    h('div', { class: 'wide' }, field('Topic, a part of it, or message id', h('input', { type: 'search', name: 'search', value: wanted.search ?? '', placeholder: 'boiler, sensors/+/temperature, or the id of a message', autocapitalize: 'none', spellcheck: 'false' }))),
    h('div', { class: 'needs-reader' }, field('Key', h('input', { name: 'key', value: wanted.key ?? '', placeholder: 'ORDER-4711', autocapitalize: 'none', spellcheck: 'false' }))),
    field('Received', select('since', TIMES, wanted.since ?? '')),
    field('State', select('state', states, wanted.state ?? '')),
    h('div', { class: 'go' }, h('button', { class: 'main' }, 'Search')));
}

/** Shows the results. A search that has not changed runs again. */
export function search(wanted) {
  const set = Object.entries(wanted).map(([name, value]) => [name, value.trim()]).filter(([, value]) => value !== '');
  const next = `#/messages?${new URLSearchParams(set)}`;
  if (next === location.hash) dispatchEvent(new Event('hashchange'));
  else location.hash = next;
}
