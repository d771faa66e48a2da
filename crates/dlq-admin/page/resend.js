// The dialog that sends messages of the archive to one binding again, and the offer to do so for
// dead letters.

import { get, post } from './api.js';
import { announce, field, h, select } from './dom.js';
import { localTimes, many, number, visible, words } from './format.js';
import { outcomes } from './jobs.js';
import { nameOf } from './model.js';

/** How often the dialog asks for the progress of its job, in milliseconds. */
const PACE = 500;
const SAME_AGAIN = 'A redrive sends the same result again, also if the steps are corrected.';
const SPLIT = 'If a step splits a message, the parts that were delivered come again. The dead letters stay: delete them afterwards, or a redrive sends them again.';

/** The advice for dead letters that are results of steps. `originals` is `archived`,
    `partly_archived` or `not_kept`; the other arguments are those of `askResend`. */
export function offer(originals, binding, request, before = () => {}) {
  if (!originals) return undefined;
  if (originals === 'not_kept') return h('p', { class: 'hint' }, `${SAME_AGAIN} No original was kept, or the archive has deleted it; `, h('code', {}, 'archive: { keep: 24h }'), ' keeps originals for a day.');
  const click = () => {
    before();
    askResend([binding], request);
  };
  return h('p', { class: 'hint' }, `${SAME_AGAIN} ${originals === 'archived' ? '' : 'The archive has only the newer originals. '}`,
    h('button', { type: 'button', class: 'small needs-operator', click }, 'Resend the originals'));
}

/** Asks for confirmation, starts the job and follows it. `bindings` has the names from which the user
    chooses; without it, these are all bindings. `request` selects the messages. */
export async function askResend(bindings, request) {
  const close = () => dialog.close();
  const dialog = h('dialog', { 'aria-labelledby': 'ask-title', class: 'ask', close: () => dialog.remove() });
  const binding = select('resend-binding', bindings?.map((name) => [name, name]) ?? [['', 'choose one']]);
  binding.required = true;
  const rate = h('input', { type: 'number', name: 'resend-rate', min: 1, max: 1_000_000, placeholder: 'no limit' });
  const said = h('div', { class: 'notice', role: 'status', hidden: true });
  const buttons = [h('button', { value: 'dry' }, 'Dry run'), h('button', { class: 'main' }, 'Resend')];
  const tell = (kind, ...lines) => {
    Object.assign(said, { className: `notice ${kind}`, hidden: false });
    if (said.textContent !== lines.join('')) said.replaceChildren(...lines.map((line) => h('p', {}, visible(localTimes(line)))));
  };

  async function submit(event) {
    event.preventDefault();
    const isDry = event.submitter?.value === 'dry';
    for (const button of buttons) button.disabled = true;
    let job;
    let mayRun = false;
    try {
      const body = { ...request, rate: Number(rate.value) || undefined, dry_run: isDry, confirm: true };
      job = await post(`/api/v1/bindings/${binding.value}/resend`, body, { within: 60 });
      while (job.state === 'running' && dialog.isConnected) {
        tell('', progress(job), 'The job continues when you close this. The view Jobs can cancel it.');
        await new Promise((resolve) => { setTimeout(resolve, PACE); });
        job = await get(`/api/v1/jobs/${encodeURIComponent(job.id)}`);
      }
      const isBad = job.state !== 'done' || job.outcomes.refused > 0 || Object.keys(job.failed).length > 0;
      tell(isBad ? 'bad' : '', progress(job), ...job.notes);
      announce(progress(job));
    } catch (problem) {
      mayRun = problem.status === 0;
      tell('bad', mayRun ? `${problem.message}. The job may run anyway: see the view Jobs.` : problem.message);
    }
    // A second click must not send the messages a second time.
    if (isDry || !(job || mayRun)) for (const button of buttons) button.disabled = false;
  }

  const ofLetters = request.dead_letters || request.dead_letter_ids || request.filter?.state === 'dead_letter';
  dialog.append(h('form', { method: 'dialog', submit }, h('h2', { id: 'ask-title' }, 'Resend from the archive?'),
    h('p', {}, 'The originals go through the present steps, and only to this binding. A newer retained value is not replaced.'),
    which(request), ofLetters && h('p', { class: 'notice warn' }, SPLIT),
    field('Binding', binding), field('Messages per second', rate), said,
    h('div', { class: 'buttons' }, h('button', { type: 'button', click: close }, 'Close'), buttons)));
  document.body.append(dialog);
  dialog.showModal();
  if (bindings) return;
  try {
    const { items } = await get('/api/v1/bindings');
    binding.append(...items.map(nameOf).map((name) => h('option', { value: name }, name)));
  } catch (problem) {
    tell('bad', problem.message);
  }
}

function which({ filter, dead_letters: letters, dead_letter_ids: ids }) {
  const parts = Object.entries({ ...filter, ...letters, dead_letter: ids?.join(', ') }).filter(([, value]) => value);
  if (parts.length === 0) return h('p', { class: 'notice warn' }, 'This resends all archived messages that the route takes.');
  return h('dl', { class: 'facts small-print' }, parts.map(([name, value]) => [h('dt', {}, words(name)), h('dd', {}, h('code', {}, visible(localTimes(value))))]));
}

function progress(job) {
  const failed = Object.entries(job.failed).map(([why, count]) => `, ${number(count)} ${words(why)}`).join('');
  const state = { running: 'So far', done: 'Done' }[job.state] ?? `The job is ${job.state}`;
  const result = job.dry_run ? `${many(job.outcomes.queued, 'message')} would be sent` : outcomes(job) || 'nothing was sent';
  return `${state}: ${many(job.matched, 'original')} found; ${result}${failed}.`;
}
