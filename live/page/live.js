// Asks for the state some times a second, and shows it.

import { each, el, say } from './draw.js';
import * as panels from './panels.js';
import { sentence, tell } from './sentence.js';
import { clock, speak, spoken, word } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Finding} Finding
 */

/** @param {string} id */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

const main = byId('main');
const calm = matchMedia('(prefers-reduced-motion: reduce)');

/** @type {State | undefined} */
let state;
/** @type {import('./state').Advice[] | null} */
let advised = null;
/** @type {panels.Panel[]} */
let shown = [];
let adviser = panels.advice();
let paused = false;
/** @type {'lost' | 'nobody' | 'unseen' | undefined} why the state is not current, other than a pause */
let missing;
/** @type {number | undefined} */
let expiry;
let announced = '';

/** How long an answer may be late until the figures count as old, in milliseconds. */
const patience = 3000;
/** The pause after a request without an answer. */
const retry = 2000;
/** The pause between requests whose answers nobody sees. */
const unseenInterval = 1000;

// It outlives the panels, so that a search survives a change of the language.
const search = /** @type {HTMLInputElement} */ (el('input', { type: 'search', id: 'find', spellcheck: 'false' }));

/** Makes all panels anew, in the language of the moment. */
function build() {
  document.documentElement.lang = spoken() === 'zh' ? 'zh-CN' : 'en';
  for (const old of main.querySelectorAll(':scope > section, :scope > details')) old.remove();
  adviser = panels.advice();
  const [way, brokers, reasons, partitions, slowest, events, settings] = [
    panels.way(), panels.brokers(), panels.reasons(), panels.partitions(search), panels.slowest(), panels.events(), panels.settings(),
  ];
  shown = [way, brokers, reasons, partitions, slowest, events, settings];
  main.append(way.element, brokers.element, reasons.element, partitions.element, adviser.element, events.element, slowest.element, settings.element);
  const language = byId('language');
  say(language, word('other'));
  language.lang = spoken() === 'zh' ? 'en' : 'zh-CN';
  adviser.show(advised);
  show();
}

/** Shows the last state, and whether it is still current. Nothing else changes the heading. */
function show() {
  const stale = paused || missing !== undefined;
  const gone = !paused && (missing === 'lost' || missing === 'nobody') ? missing : undefined;
  const findings = gone ? [] : (state?.findings ?? []);
  const says = gone ? word(gone) : state ? sentence(state) : '…';
  const troubled = findings.some((f) => f.kind !== 'slow'); // slow batches are over
  const mood = gone ? 'held' : stale || !state ? 'still' : troubled ? 'held' : 'well';
  const client = state?.settings.find((p) => p.name === 'client.id')?.value ?? 'omnibus';
  const name = client === 'omnibus' ? client : `omnibus · ${client}`;
  document.body.className = stale ? `${mood} stale` : mood;
  document.title = `${{ held: '✕', still: '‖', well: '✓' }[mood]} ${name}`;
  say(byId('name'), name);
  say(byId('sentence'), says);
  say(byId('pause'), word(paused ? 'resume' : 'pause'));
  byId('stale').hidden = !stale || !state;
  if (state) say(byId('stale'), word(paused ? 'paused' : 'stale', { n: clock(state.at, true) }));
  if (state) showFindings(findings, state);
  if (state) for (const panel of shown) panel.show(state);
  // Who listens instead of looking hears what is new, not each figure.
  const kinds = [spoken(), gone, !state, ...findings.map(kind)].join();
  if (kinds !== announced) say(byId('spoken'), says);
  announced = kinds;
}

/** @param {Finding} f */
const kind = (f) => `${spoken()} ${f.kind} ${f.broker} ${f.reason}`;

/**
 * Lists the findings. Each error is shown once.
 * @param {Finding[]} findings
 * @param {State} s
 */
function showFindings(findings, s) {
  const cause = findings.find((f) => f.error);
  const items = findings.map((f) => {
    const own = f === cause || (!effects.has(f.kind) && f.error !== cause?.error);
    const error = own ? f.error : undefined;
    return { f, told: tell({ ...f, error }, s), error };
  });
  each(byId('findings'), items, ({ f }) => kind(f), () => {
    const [what, means, note] = [el('b'), el('span'), panels.errorNote()];
    /** @param {typeof items[0]} item */
    const update = ({ told, error }) => {
      say(what, told.says);
      say(means, told.means ?? '');
      note.show(error);
    };
    return { element: el('li', null, what, means, note.element), show: update };
  });
}

/** These findings repeat the error of an earlier one in other words. */
const effects = new Set(['no cluster', 'journal']);

/** Asks for the state, and for the partitions that are searched for. */
async function getState() {
  const text = search.value.trim();
  const [answer, found] = await Promise.all([get('state'), text && get(`partitions?find=${encodeURIComponent(text)}`)]);
  return answer && { ...answer, found: found || undefined };
}

/**
 * Shows an answer until the next one is overdue.
 * @param {State | null | undefined} answer
 */
function takeState(answer) {
  clearTimeout(expiry);
  state = answer ?? state;
  missing = answer ? undefined : answer === null ? 'nobody' : 'lost';
  show();
  if (!answer) return retry;
  const next = Math.max(answer.next_ms, calm.matches ? 1000 : 0);
  expiry = setTimeout(() => {
    missing = paused || document.hidden ? 'unseen' : 'lost';
    show();
  }, next + patience);
  return next;
}

/**
 * @param {string} path
 * @returns {Promise<any>} undefined where no answer came, null where there is no producer now, as in a relay that stands by
 */
async function get(path) {
  try {
    const response = await fetch(path, { signal: AbortSignal.timeout(20_000) });
    if (response.status === 503) return null;
    return response.ok ? await response.json() : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Asks for something, again and again, while somebody can see the answers.
 * @param {() => Promise<any>} request
 * @param {(answer: any) => number} take shows the answer, and says in how many milliseconds to ask again
 */
function ask(request, take) {
  /** @type {number | undefined} */
  let timer;
  let busy = false;
  const look = async () => {
    clearTimeout(timer);
    if (busy || paused || document.hidden) return;
    busy = true;
    const answer = await request();
    busy = false;
    if (!paused) timer = setTimeout(look, take(answer));
  };
  document.addEventListener('visibilitychange', look);
  byId('pause').addEventListener('click', look);
  look();
}

/** Asks for the state also while nobody sees it, or the application would forget the events and the history. */
async function keepWatched() {
  if (paused || document.hidden) await get('state');
  setTimeout(keepWatched, unseenInterval);
}

/**
 * Stores the chosen language, if there is one, and returns the stored one.
 * @param {string} [chosen]
 */
function storedLanguage(chosen) {
  try {
    if (chosen) localStorage.setItem('omnibus.language', chosen);
    return localStorage.getItem('omnibus.language');
  } catch {
    return null; // the browser forbids storage
  }
}

byId('language').addEventListener('click', () => {
  speak(spoken() === 'zh' ? 'en' : 'zh');
  storedLanguage(spoken());
  build();
});
byId('pause').addEventListener('click', () => {
  paused = !paused;
  missing ??= 'unseen'; // until the first answer after the pause
  show();
});
search.addEventListener('input', () => {
  if (paused) byId('pause').click(); // only the application knows all partitions
});

speak((storedLanguage() ?? navigator.language).toLowerCase().startsWith('zh') ? 'zh' : 'en');
build();
ask(getState, takeState);
keepWatched();
ask(() => get('advice'), (answer) => {
  advised = answer ?? null;
  adviser.show(advised);
  return answer ? 10_000 : retry;
});
