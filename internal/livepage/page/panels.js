// The parts of the page. Each is made once, and shows one state after another.

import { explain } from './causes.js';
import { each, el, say } from './draw.js';
import { bytes, clock, number, percent, period, spoken, time, word } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Partition} Partition
 * @typedef {{element: Element, show: (s: State) => void}} Panel
 */

/** @typedef {{filling: number, ready: number, retries?: number, on_the_way: number}} Times of a batch, in milliseconds */

/**
 * Makes a panel with a heading.
 * @param {string} name
 * @param {...Element} parts
 */
function section(name, ...parts) {
  const heading = el('h2', { id: `${name}-title` }, word(name));
  return el(`section.${name}`, { 'aria-labelledby': `${name}-title` }, heading, ...parts);
}

/**
 * Makes a table that scrolls by itself where it is too wide, also by keyboard.
 * @param {string} name
 * @param {string[]} columns, those of numbers with a # before them
 */
function table(name, columns) {
  const body = el('tbody');
  const head = el('tr', null, ...columns.map((c) => el(c[0] === '#' ? 'th.number' : 'th', { scope: 'col' }, word(c.replace('#', '')))));
  const scrolls = el('div.scrolls', { tabindex: 0, role: 'group', 'aria-label': word(name) }, el('table', null, el('thead', null, head), body));
  return { body, scrolls };
}

/** An error. In Chinese it is explained, and its English text is folded away. */
export function errorNote() {
  const [why, text] = [el('span.why'), el('code')];
  const original = spoken() === 'zh' ? el('details', null, el('summary', null, word('original')), text) : text;
  const element = el('div.error', null, why, original);
  /** @param {{cause?: string, error?: string}} of */
  const show = ({ cause, error }) => {
    element.hidden = !error;
    say(why, explain(cause) ?? '');
    say(text, error ?? '');
    text.title = error ?? '';
  };
  return { element, show };
}

/** A bar of the times that a batch takes, one after another. */
function timeBar() {
  const parts = ['filling', 'ready', 'retries', 'on_the_way'].map((name) => /** @type {const} */ ([name, el(`i.${name}`)]));
  const element = el('div.times', { role: 'img' }, ...parts.map(([, part]) => part));
  /** @param {Times} times */
  const show = (times) => {
    const told = [];
    for (const [name, part] of parts) {
      const ms = times[/** @type {keyof Times} */ (name)] ?? 0;
      part.style.flexGrow = String(ms);
      part.hidden = ms <= 0;
      if (ms > 0) told.push(`${word(name)}: ${time(ms)}`);
    }
    element.setAttribute('aria-label', told.join(', '));
    element.title = told.join('\n');
  };
  return { element, show };
}

/**
 * How long records are in a stage; where some are stuck, how long these are.
 * @param {import('./state').Stage} s
 */
const stay = (s) => (s.held ? word('since', { n: time(s.oldest_ms ?? 0) }) : time(s.ms));

/**
 * How long the callers that wait for memory have waited; if none does, how long a call waits on average.
 * @param {import('./state').Stage} s
 */
function blocked(s) {
  if (s.held) return s.oldest_ms ? word('longest', { n: time(s.oldest_ms) }) : '';
  return s.ms > 0 ? time(s.ms) : '';
}

/** @param {number | undefined} n */
const records = (n) => word(n === 1 ? 'record' : 'records');

/**
 * The size of a journal and its limit. An outbox has neither.
 * @param {State['stages']['journal']} journal
 */
const onDisk = (journal) => (journal?.bytes_max ? word('onDisk', { n: bytes(journal.bytes), max: bytes(journal.bytes_max) }) : '');

/** The stages that a record goes through. @returns {Panel} */
export function way() {
  const stages = ['journal', 'memory', 'filling', 'ready', 'on_the_way', 'acked'].map((name) => {
    const [count, unit, note] = [el('b'), el('span'), el('small')];
    return { name, count, unit, note, element: el(`li.${name}`, null, el('h3', null, word(name)), el('p', null, count, ' ', unit), note) };
  });
  const average = el('p');
  const bar = timeBar();
  const sum = el('div.average', null, average, bar.element);
  const charts = [chart('records', (h) => h.records_per_s, number), chart('p99', (h) => h.p99_ms, time)];
  const element = section('way', el('ol', null, ...stages.map((s) => s.element)), sum, el('div.charts', null, ...charts.map((c) => c.element)));
  /** @param {State} s */
  const show = (s) => {
    const { journal, memory, filling, ready, on_the_way: sent } = s.stages;
    const full = word('free', { n: percent(s.memory.used_bytes / Math.max(s.memory.bytes, 1)) });
    /** @type {Record<string, [string, string, string]>} */
    const figures = {
      journal: [number(journal?.records ?? 0), records(journal?.records), onDisk(journal)],
      memory: [number(memory.records), word(memory.records === 1 ? 'caller' : 'callers'), [blocked(memory), full].filter(Boolean).join(' · ')],
      filling: [number(filling.records), records(filling.records), time(filling.ms)],
      ready: [number(ready.records), records(ready.records), stay(ready)],
      on_the_way: [number(sent.records), records(sent.records), stay(sent)],
      acked: [word('perSecond', { n: number(s.flow.records_per_s) }), '', `${word('perSecond', { n: bytes(s.flow.bytes_per_s) })}`],
    };
    for (const { name, count, unit, note, element } of stages) {
      const [n, of, more] = figures[name];
      element.hidden = name === (journal ? 'memory' : 'journal'); // callers wait for one of the two
      say(count, n);
      say(unit, of);
      say(note, more);
      element.classList.toggle('flows', s.flow.records_per_s > 0);
      element.classList.toggle('held', s.stages[/** @type {keyof State['stages']} */ (name)]?.held ?? false);
    }
    const total = filling.ms + ready.ms + sent.ms;
    sum.hidden = total === 0;
    say(average, word('average', { n: time(total) }));
    bar.show({ filling: filling.ms, ready: ready.ms, on_the_way: sent.ms });
    for (const c of charts) c.show(s);
  };
  return { element, show };
}

/**
 * Draws a figure over the last minute.
 * @param {string} name
 * @param {(h: State['history'][0]) => number} of
 * @param {(n: number) => string} write
 * @returns {Panel}
 */
function chart(name, of, write) {
  const line = el('path');
  const label = el('figcaption');
  const element = el('figure', null, el('svg', { viewBox: '0 0 60 20', preserveAspectRatio: 'none', 'aria-hidden': 'true' }, line), label);
  /** @param {State} s */
  const show = (s) => {
    const values = s.history.map(of);
    const most = Math.max(...values, 1e-9);
    const ends = s.history.map((h) => Date.parse(h.at) / 1000);
    const xs = ends.map((end) => (60 + end - ends[ends.length - 1]).toFixed(2));
    const points = values.map((n, i) => `${xs[i]},${(20 - (19 * n) / most).toFixed(2)}`);
    line.setAttribute('d', points.length > 1 ? `M${xs[0]},20L${points.join('L')}L60,20Z` : '');
    say(label, word(`history ${name}`, { when: period(s, 60), n: write(Math.max(...values, 0)) }));
    element.hidden = values.length < 2;
  };
  return { element, show };
}

const brokersMax = 12;

/** Who owes answers. @returns {Panel} */
export function brokers() {
  const { body, scrolls } = table('brokers', ['broker', 'state', 'inFlight', '#partitionsWait']);
  const empty = el('p', null, word('noBroker'));
  /** @param {State['brokers'][0]} b */
  const stateOf = (b) => {
    if (b.throttled_ms) return word('throttled', { n: time(b.throttled_ms) });
    if (b.held && b.state === 'connected') return word('silent', { n: time(b.silent_ms) });
    if (b.retry_ms) return word('again', { n: time(b.retry_ms) });
    return word(b.state);
  };
  const make = () => {
    const [name, state, slots, requests, partitions] = [el('th', { scope: 'row' }), el('td'), el('span.slots', { 'aria-hidden': 'true' }), el('span'), el('td.number')];
    const element = el('tr', null, name, state, el('td', null, slots, requests), partitions);
    /** @param {State['brokers'][0]} b */
    const show = (b) => {
      const count = b.requests_ms.length;
      say(name, `${b.id} · ${b.address}`);
      say(state, stateOf(b));
      state.title = explain(b.cause) ?? b.error ?? '';
      state.classList.toggle('trouble', b.held);
      say(slots, '▮'.repeat(Math.min(count, 5)) + '▯'.repeat(Math.max(5 - count, 0)));
      say(requests, count === 0 ? word('none') : word('oldest', { count, n: time(b.requests_ms[0]) }));
      say(partitions, number(b.partitions));
      element.classList.toggle('held', b.held);
    };
    return { element, show };
  };
  const more = el('p.quiet');
  const element = section('brokers', empty, scrolls, more);
  /** @param {State} s */
  const show = (s) => {
    empty.hidden = s.brokers.length > 0;
    scrolls.hidden = s.brokers.length === 0;
    const first = s.brokers.toSorted((a, b) => Number(b.held) - Number(a.held)).slice(0, brokersMax); // stable: the others by id
    each(body, first, (b) => String(b.id), make);
    more.hidden = s.brokers.length <= brokersMax;
    say(more, word('more', { n: number(s.brokers.length - first.length) }));
  };
  return { element, show };
}

/** Why batches leave, and how large they are. @returns {Panel} */
export function reasons() {
  const summary = el('p');
  const list = el('ul.shares');
  const why = el('p.quiet');
  const element = section('reasons', summary, list, why);
  const make = () => {
    const [name, bar, share] = [el('span'), el('i'), el('b')];
    const element = el('li', null, name, el('span.bar', { 'aria-hidden': 'true' }, bar), share);
    /** @param {[string, number]} entry */
    const show = ([reason, part]) => {
      say(name, word(`reason ${reason}`));
      say(share, percent(part));
      bar.style.width = `${100 * part}%`;
    };
    return { element, show };
  };
  /** @param {State} s */
  const show = (s) => {
    const { per_s: rate, records, reasons } = s.batches;
    const some = { 0: 'batchesSentAgain', 1: 'batchesOfOne' }[number(records)] ?? 'batches'; // only first attempts have a size
    say(summary, word(rate === 0 ? 'noBatches' : some, { count: number(rate), n: number(records), when: period(s, 10) }));
    const entries = Object.entries(reasons).sort((a, b) => a[0].localeCompare(b[0]));
    each(list, entries, ([reason]) => reason, make);
    const [most] = entries.toSorted((a, b) => b[1] - a[1]);
    say(why, most ? word(`why ${most[0]}`) : '');
  };
  return { element, show };
}

/**
 * Partitions by name, and all in a strip.
 * @param {HTMLInputElement} search
 * @returns {Panel}
 */
export function partitions(search) {
  const { body, scrolls } = table('partitions', ['partition', 'fill', 'now', 'leaves', '#size', '#rate']);
  const summary = el('p');
  const drawing = el('svg', { preserveAspectRatio: 'none', 'aria-hidden': 'true' });
  const label = el('figcaption');
  const strip = el('figure.strip', null, drawing, label);
  const result = el('span.quiet');
  search.placeholder = word('findHint');
  const element = section('partitions', summary, strip, el('p.find', null, el('label', { for: search.id }, word('find')), search, result), scrolls);
  const make = () => {
    const [name, fill, bar, now, leaves, size, rate] = [el('th', { scope: 'row' }), el('i'), el('td'), el('td'), el('td'), el('td.number'), el('td.number')];
    bar.append(el('span.bar', { 'aria-hidden': 'true' }, fill));
    const element = el('tr', null, name, bar, now, leaves, size, rate);
    /** @param {Partition} p */
    const show = (p) => {
      say(name, `${p.topic}/${p.partition}`);
      fill.style.width = `${Math.min(100, 100 * p.fill)}%`;
      bar.title = percent(p.fill);
      const wait = p.wait === 'request' ? 'request of' : p.wait || (p.in_flight > 0 ? 'sent' : 'idle');
      say(now, word(`wait ${wait}`, { n: p.leader }) + (p.held ? ` · ${time(p.age_ms)}` : ''));
      now.classList.toggle('trouble', p.held);
      now.title = explain(p.cause) ?? p.error ?? '';
      say(leaves, p.reason ? word(`reason ${p.reason}`) : '–');
      say(size, p.batch_records > 0 ? number(p.batch_records) : '–');
      say(rate, number(p.records_per_s));
      element.classList.toggle('held', p.held);
    };
    return { element, show };
  };
  /** @param {State} s */
  const show = (s) => {
    const { total, waits, troubled, busiest, strip: groups } = s.partitions;
    const counted = Object.entries(waits).sort((a, b) => b[1] - a[1]);
    say(summary, total === 0 ? word('noPartitions') : counted.map(([wait, n]) => `${number(n)} ${word(`wait ${wait}`)}`).join(' · '));
    const listed = s.found?.partitions ?? [...troubled, ...busiest];
    const active = groups.reduce((sum, g) => sum + g.partitions, 0);
    const unlisted = (s.found?.total ?? active) - listed.length;
    say(result, s.found?.total === 0 ? word('notFound') : unlisted > 0 ? word('unlisted', { n: number(unlisted) }) : '');
    scrolls.hidden = listed.length === 0;
    each(body, listed, (p) => `${p.topic}/${p.partition}`, make);
    strip.hidden = active <= troubled.length + busiest.length;
    if (!strip.hidden) drawStrip(drawing, groups);
    const held = groups.reduce((sum, g) => sum + (g.troubled ?? 0), 0);
    say(label, word(active < total ? 'active' : 'all', { n: number(total), count: number(active) }) + (held > 0 ? ` · ✕ ${word('troubled', { n: number(held) })}` : ''));
  };
  return { element, show };
}

/**
 * Draws a bar for each group, and a cross below those with trouble.
 * @param {HTMLElement} drawing
 * @param {State['partitions']['strip']} groups
 */
function drawStrip(drawing, groups) {
  const most = Math.max(...groups.map((g) => g.records_per_s), 1e-9);
  drawing.setAttribute('viewBox', `0 0 ${groups.length * 10} 50`);
  drawing.style.maxWidth = `${groups.length * 1.5}rem`;
  const items = groups.map((group, at) => ({ group, at, most }));
  each(drawing, items, ({ at }) => String(at), ({ at }) => {
    const [title, bar, cross] = [el('title'), el('rect', { x: at * 10 + 1, width: 8 }), el('path', { d: `M${at * 10 + 2},43l6,6m0,-6l-6,6` })];
    const element = el('g', null, title, bar, cross);
    /** @param {typeof items[0]} item */
    const show = ({ group, most }) => {
      const height = Math.max(1, (38 * group.records_per_s) / most);
      bar.setAttribute('height', height.toFixed(1));
      bar.setAttribute('y', (40 - height).toFixed(1));
      cross.toggleAttribute('hidden', !group.troubled);
      element.classList.toggle('held', 2 * (group.troubled ?? 0) > group.partitions);
      say(title, `${group.from} – ${group.to}: ${word('perSecond', { n: number(group.records_per_s) })}`);
    };
    return { element, show };
  });
}

/** The slowest batches, with where their time went. @returns {Panel} */
export function slowest() {
  const { body, scrolls } = table('slowest', ['partition', '#time', 'where', '#recordsEach']);
  const empty = el('p');
  const legend = el('p.legend', { 'aria-hidden': 'true' }, ...['filling', 'ready', 'retries', 'on_the_way'].map((name) => el('span', null, el(`i.${name}`), word(name))));
  const element = section('slowest', empty, legend, scrolls);
  const [heading] = element.children;
  const make = () => {
    const [name, total, where, records, bar] = [el('th', { scope: 'row' }), el('td.number'), el('td'), el('td.number'), timeBar()];
    const [attempts, error] = [el('small'), errorNote()];
    where.append(bar.element, attempts, error.element);
    const element = el('tr', null, name, total, where, records);
    /** @param {State['slowest'][0]} b */
    const show = (b) => {
      say(name, `${b.topic}/${b.partition}`);
      say(total, time(b.ms));
      say(records, number(b.records));
      say(attempts, b.attempts > 1 ? word('attempts', { n: b.attempts }) : '');
      error.show(b);
      bar.show({ filling: b.filling_ms, ready: b.ready_ms, retries: b.retries_ms, on_the_way: b.on_the_way_ms });
    };
    return { element, show };
  };
  /** @param {State} s */
  const show = (s) => {
    const when = period(s, 60);
    say(heading, word('slowestWhen', { when }));
    say(empty, word('noSlowest', { when }));
    empty.hidden = s.slowest.length > 0;
    scrolls.hidden = legend.hidden = s.slowest.length === 0;
    each(body, s.slowest, (b) => `${b.topic}/${b.partition} ${b.at}`, make);
  };
  return { element, show };
}

/** What went wrong, and well again. @returns {Panel} */
export function events() {
  const watched = el('p');
  const list = el('ul');
  const element = section('events', watched, list);
  const make = () => {
    const [at, what, error] = [el('time'), el('span'), errorNote()];
    /** @param {State['events'][0]} e */
    const show = (e) => {
      say(at, clock(e.at));
      const where = e.broker >= 0 ? `${word('broker')} ${e.broker}` : '';
      const place = e.topic && e.partition >= 0 ? `${e.topic}/${e.partition}` : e.topic;
      say(what, [[where, place].filter(Boolean).join(', '), word(`event ${e.kind}`)].join(': ') + (e.times > 1 ? ` · ${word('times', { n: number(e.times) })}` : ''));
      error.show(e);
    };
    return { element: el('li', null, at, what, error.element), show };
  };
  /** @param {State} s */
  const show = (s) => {
    const latest = s.events.slice(-6).reverse();
    say(watched, word(latest.length > 0 ? 'eventsWhen' : 'noEvents', { when: period(s) }));
    watched.classList.toggle('quiet', latest.length > 0);
    each(list, latest, (e) => `${e.kind} ${e.broker} ${e.error}`, make);
  };
  return { element, show };
}

/** The settings that matter here. @returns {Panel} */
export function settings() {
  const list = el('dl');
  const element = el('details.settings', null, el('summary', null, word('settings')), list);
  const make = () => {
    const [name, value] = [el('dt'), el('dd')];
    /** @param {State['settings'][0]} p */
    const show = (p) => {
      say(name, p.name);
      say(value, p.value === p.default ? `${p.value} (${word('default')})` : p.value);
    };
    return { element: el('div', null, name, value), show };
  };
  /** @param {State} s */
  const show = (s) => each(list, s.settings, (p) => p.name, make);
  return { element, show };
}

/**
 * What a change would change, as far as it can be seen.
 * @param {import('./state').Advice} a
 */
function effects(a) {
  /** @type {['batch_records' | 'requests_per_s' | 'p50_ms' | 'p99_ms', (n: number) => string][]} */
  const figures = [['batch_records', number], ['requests_per_s', number], ['p50_ms', time], ['p99_ms', time]];
  return figures.filter(([name, write]) => write(a.now[name]) !== write(a.then[name]))
    .map(([name, write]) => `${word(name)} ${write(a.now[name])} → ${write(a.then[name])}`).join(' · ');
}

/** What would be better. It has a source of its own. */
export function advice() {
  const note = el('p', null, word('watching'));
  const list = el('ul');
  const element = section('advice', note, list);
  const make = () => {
    const [text, change, sure, effect] = [el('p'), el('code'), el('small'), el('p.quiet')];
    /** @param {import('./state').Advice} a */
    const show = (a) => {
      say(effect, effects(a));
      say(text, spoken() === 'zh' ? a.chinese : a.english);
      say(change, `${a.setting}=${a.to}`);
      say(sure, `${word('from', { n: a.from })} · ${word(`sure ${a.confidence}`)}`);
    };
    return { element: el('li', null, text, effect, change, ' ', sure), show };
  };
  /** @param {import('./state').Advice[] | null} all null while none is known */
  const show = (all) => {
    say(note, word(all ? 'fine' : 'watching'));
    note.hidden = Boolean(all?.length);
    each(list, all ?? [], (a) => a.setting, make);
  };
  return { element, show };
}
