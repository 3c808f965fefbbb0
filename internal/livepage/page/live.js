// Asks for the state some times a second, and shows it.

import { each, el, say } from './draw.js';
import * as panels from './panels.js';
import { flows, sentence, tell } from './sentence.js';
import { clock, speak, spoken, word } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Told} Told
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
/** @type {'lost' | 'unseen' | undefined} why the state is not current, other than a pause */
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

const hasProducer = () => state !== undefined && !state.no_producer;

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
  const gone = !paused && missing === 'lost';
  const told = state && !gone ? tell(state) : [];
  const says = gone ? word('lost') : state ? sentence(state) : '…';
  const mood = gone ? 'held' : stale || !state ? 'still' : moodOf(state);
  const client = state?.settings.find((p) => p.name === 'client.id')?.value ?? 'omnibus';
  const name = client === 'omnibus' ? client : `omnibus · ${client}`;
  document.body.className = [mood, stale && 'stale', state?.no_producer && 'bare'].filter(Boolean).join(' ');
  document.title = `${{ held: '✕', still: '‖', well: '✓' }[mood]} ${name}`;
  say(byId('name'), name);
  say(byId('sentence'), says);
  say(byId('pause'), word(paused ? 'resume' : 'pause'));
  byId('stale').hidden = !stale || !state;
  if (state) say(byId('stale'), word(paused ? 'paused' : 'stale', { n: clock(state.at, true) }));
  showTold(told);
  if (state && hasProducer()) for (const panel of shown) panel.show(state);
  // Who listens instead of looking hears what is new, not each figure.
  const news = [spoken(), gone, state && flows(state), state?.health.role, state?.no_producer, ...told.map(key)].join();
  if (news !== announced) say(byId('spoken'), says);
  announced = news;
}

/**
 * Green needs the status ok. While nothing gets through for a delay that is no trouble yet, the page promises nothing.
 * @param {State} s
 */
function moodOf(s) {
  if (s.health.status !== 'ok' || s.findings.some((f) => f.failure)) return 'held';
  const isStarting = s.no_producer && s.health.role !== 'standby';
  const isStalled = !flows(s) && s.findings.some((f) => f.kind !== 'slow'); // slow batches are over
  return isStarting || isStalled ? 'still' : 'well';
}

/** @param {Told} told */
const key = (told) => `${spoken()} ${told.kind} ${told.cause}`;

/**
 * Lists what is in the way.
 * @param {Told[]} all
 */
function showTold(all) {
  each(byId('findings'), all, key, ({ kind }) => {
    const [what, means, note] = [el('b'), el('span'), panels.errorNote()];
    /** @param {Told} told */
    const update = (told) => {
      say(what, told.says);
      say(means, told.means ?? '');
      note.show(told);
    };
    return { element: el('li', { 'data-kind': kind }, what, means, note.element), show: update };
  });
}

/** Asks for the state, and for the partitions that are searched for. */
async function getState() {
  const text = hasProducer() ? search.value.trim() : '';
  const [answer, found] = await Promise.all([get('state'), text && get(`partitions?find=${encodeURIComponent(text)}`)]);
  return answer && { ...answer, found: found || undefined };
}

/**
 * Shows an answer until the next one is overdue.
 * @param {State | undefined} answer
 */
function takeState(answer) {
  clearTimeout(expiry);
  state = answer ?? state;
  missing = answer ? undefined : 'lost';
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
 * @returns {Promise<any>} undefined where no answer came
 */
async function get(path) {
  try {
    const response = await fetch(path, { signal: AbortSignal.timeout(20_000) });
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
ask(async () => (hasProducer() ? get('advice') : undefined), (answer) => {
  advised = answer ?? null;
  adviser.show(advised);
  return answer ? 10_000 : unseenInterval;
});
