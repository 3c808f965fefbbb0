// The page's words in English and Chinese, and how numbers are written.

/** @typedef {'en' | 'zh'} Language */

/** @type {Record<string, [string, string]>} each word in English and Chinese; {n} is a number */
const words = {
  other: ['中文', 'English'],
  pause: ['Pause', '暂停'],
  resume: ['Resume', '继续'],
  lost: ['The application does not answer; trying again.', '应用没有响应，正在重试。'],
  stale: ['The figures below are from {n}.', '下面是 {n} 的数据。'],
  paused: ['Paused. The figures are from {n}.', '已暂停。页面上是 {n} 的数据。'],
  original: ['Original error', '英文原文'],
  'last 10': ['in the last ten seconds', '最近十秒'],
  'last 60': ['in the last minute', '最近一分钟'],
  watched: ['since {n}', '自 {n} 以来'],

  way: ['The way of a record', '一条消息的旅程'],
  average: ['A batch takes {n} on average', '一个批次平均用时 {n}'],
  memory: ['Waiting for memory', '等待内存'],
  journal: ['In the journal', '在 journal 中'],
  onDisk: ['{n} of {max} on disk', '磁盘占用 {n}，上限 {max}'],
  filling: ['Filling a batch', '攒批'],
  ready: ['Ready to leave', '等待发出'],
  on_the_way: ['In flight', '在途'],
  retries: ['Sent again', '重试'],
  acked: ['Acknowledged', '已确认'],
  caller: ['caller', '个调用者'],
  callers: ['callers', '个调用者'],
  record: ['record', '条消息'],
  records: ['records', '条消息'],
  recordsEach: ['Records', '消息数'],
  since: ['oldest {n}', '最早 {n}'],
  longest: ['longest {n}', '最久 {n}'],
  free: ['buffer {n} full', '缓冲区已用 {n}'],
  perSecond: ['{n}/s', '{n}/秒'],
  'history records': ['Records a second {when}, {n} at most', '{when}每秒消息数，最高 {n}'],
  'history p99': ['p99 {when}, {n} at most', '{when}的 p99，最高 {n}'],

  brokers: ['Brokers', 'Broker'],
  more: ['and {n} more', '另有 {n} 个'],
  noBroker: ['No broker is known yet.', '还不知道任何 broker。'],
  broker: ['Broker', 'Broker'],
  inFlight: ['Waiting for answers', '等待响应的请求'],
  none: ['none', '无'],
  oldest: ['{count}, oldest {n}', '{count} 个，最早 {n}'],
  partitionsWait: ['Partitions', '分区'],
  state: ['State', '状态'],
  connected: ['connected', '已连接'],
  connecting: ['connecting', '正在连接'],
  disconnected: ['not connected', '未连接'],
  silent: ['silent for {n}', '已 {n} 没有响应'],
  again: ['not connected, next attempt in {n}', '未连接，{n} 后重试'],
  throttled: ['asks for a pause of {n}', '要求暂停 {n}'],

  reasons: ['Why batches leave', '批次为什么发出'],
  batches: ['{count} batches/s, {n} records each', '每秒 {count} 个批次，平均每批 {n} 条消息'],
  batchesOfOne: ['{count} batches/s, one record each', '每秒 {count} 个批次，每批一条消息'],
  batchesSentAgain: ['{count} batches/s', '每秒 {count} 个批次'],
  noBatches: ['None left {when}.', '{when}没有批次发出。'],
  'reason full': ['full', '已满'],
  'reason linger': ['linger.ms is over', 'linger.ms 到时'],
  'reason waiter': ['somebody waits for the outcome', '有人在等结果'],
  'reason flush': ['Flush', 'Flush'],
  'reason pressure': ['memory is short', '内存紧张'],
  'reason company': ['along with others', '随同一请求发出'],
  'reason close': ['the producer closes', '生产者关闭'],
  'reason retry': ['sent again', '重试'],

  'why full': [
    'Batches are as large as batch.size lets them be: more records than one batch holds come within linger.ms.',
    '批次达到 batch.size：在 linger.ms 之内，到来的消息超过一个批次的容量。',
  ],
  'why linger': [
    'A batch leaves with what came within linger.ms. A longer linger makes batches larger, and later.',
    'linger.ms 到时，批次就带着已有的消息发出。增大 linger.ms，批次会更大，但更晚发出。',
  ],
  'why waiter': [
    'Callers wait for the outcome of each record, so there is nothing to linger for. Enqueue or SendAll makes larger batches.',
    '调用者逐条等待结果，没有必要再攒批。改用 Enqueue 或 SendAll，批次会更大。',
  ],
  'why flush': ['The application calls Flush often: each call sends what is there.', '应用经常调用 Flush：每次都会立即发出已有的消息。'],
  'why pressure': ['The buffer is full, so batches leave as they are.', '缓冲区已满，批次不再等待，直接发出。'],
  'why close': ['The producer closes, and sends what is there.', '生产者正在关闭，会发出已有的消息。'],
  'why company': ['Batches leave early because a request to their broker leaves anyway.', '正好有请求发往同一个 broker，批次就提前随它发出。'],
  'why retry': ['Most of what leaves had to be sent before. See the failures below.', '发出的批次大多是重试。原因见下面的失败记录。'],

  partitions: ['Partitions', '分区'],
  partition: ['Partition', '分区'],
  noPartitions: ['No partition is in use yet.', '还没有使用任何分区。'],
  fill: ['Next batch', '下一批次'],
  now: ['What it does now', '当前状态'],
  leaves: ['Batches leave because', '批次发出原因'],
  size: ['Records each', '每批消息数'],
  rate: ['Records/s', '消息/秒'],
  all: ['All {n}, side by side: taller is busier', '全部 {n} 个分区并排显示：越高越忙'],
  active: ['{count} of {n} had records lately, side by side: taller is busier', '{n} 个分区中有 {count} 个最近有消息，并排显示：越高越忙'],
  find: ['Find a partition', '查找分区'],
  findHint: ['137, orders or orders-137', '137、orders 或 orders-137'],
  notFound: ['No such partition is in use.', '正在使用的主题中没有这样的分区。'],
  unlisted: ['Not listed: {n}', '另有 {n} 个未列出。'],
  troubled: ['{n} held up', '{n} 个受阻'],
  'wait idle': ['idle', '空闲'],
  'wait between': ['between batches', '批次之间'],
  'wait linger': ['filling', '攒批中'],
  'wait sent': ['in flight', '在途'],
  'wait request': ['waiting for their broker', '等待 broker'],
  'wait request of': ['waiting for broker {n}', '等待 broker {n}'],
  'wait answer': ['waiting for an answer', '等待响应'],
  'wait retry': ['waiting to be sent again', '等待重试'],
  'wait leader': ['without a leader', '没有 leader'],
  'wait connection': ['waiting for a connection', '等待连接'],
  'wait throttle': ['over quota, paused', '超出配额，已暂停'],
  'wait producer id': ['waiting for a producer id', '等待 producer id'],
  'wait recovery': ['checking what the broker has', '正在核对 broker 已写入的内容'],
  'wait halted': ['halted after a failure', '失败后已停止'],

  advice: ['Advice', '建议'],
  watching: ['Watching what the producer does …', '正在观察生产者……'],
  fine: ['No setting is worth changing, or too few batches have left to tell.', '没有值得修改的设置，或者发出的批次太少，还无法判断。'],
  from: ['now {n}', '现为 {n}'],
  batch_records: ['records a batch', '每批消息数'],
  requests_per_s: ['requests/s', '每秒请求数'],
  p50_ms: ['median', '中位数'],
  p99_ms: ['p99', 'p99'],
  'sure high': ['confidence: high', '把握大'],
  'sure medium': ['confidence: medium', '较有把握'],
  'sure low': ['confidence: low', '仅供参考'],

  slowest: ['The slowest batches', '最慢的批次'],
  slowestWhen: ['The slowest batches {when}', '{when}最慢的批次'],
  noSlowest: ['No batch has ended {when}.', '{when}没有批次完成。'],
  time: ['Time', '用时'],
  where: ['Where it went', '时间花在哪里'],
  attempts: ['{n} attempts', '共 {n} 次尝试'],

  events: ['Failures, retries, connections', '失败、重试和连接'],
  noEvents: ['None {when}.', '{when}没有。'],
  eventsWhen: ['Watched {when}.', '{when}的记录。'],
  times: ['{n} times', '{n} 次'],
  'event retried': ['sent again', '重试'],
  'event failed': ['failed', '失败'],
  'event aborted': ['taken back with the transaction', '随事务中止'],
  'event throttled': ['asked for a pause', '要求暂停'],
  'event connected': ['connected', '已连接'],
  'event disconnected': ['connection ended', '连接断开'],
  'event data lost': ['lost acknowledged records', '丢失了已确认的消息'],

  settings: ['Settings for batching and delivery', '攒批与投递的设置'],
  default: ['default', '默认值'],
};

/** @type {Language} */
let language = 'en';

/** @returns {Language} */
export const spoken = () => language;

/** @param {Language} to */
export function speak(to) {
  language = to;
}

/**
 * Words something; an unknown key is its own word, so that what a newer producer says is still told.
 * @param {string} key
 * @param {Record<string, string | number>} [numbers]
 */
export function word(key, numbers = {}) {
  const known = words[key]?.[language === 'zh' ? 1 : 0] ?? key.replace(/^(reason|wait|event|sure) /, '');
  return known.replace(/\{(\w+)\}/g, (_, name) => String(numbers[name] ?? ''));
}

/**
 * Writes a number with as many digits as mean something.
 * @param {number} n
 */
export function number(n) {
  const digits = n >= 10 || Number.isInteger(n) ? 0 : 1;
  return n.toLocaleString(language === 'zh' ? 'zh-CN' : 'en', { maximumFractionDigits: digits });
}

/**
 * Writes a number of things in English.
 * @param {number | undefined} n
 * @param {string} one
 */
export const count = (n, one) => `${number(n ?? 0)} ${one}${n === 1 ? '' : 's'}`;

/**
 * Writes a time that is given in milliseconds.
 * @param {number} ms
 */
export function time(ms) {
  const [n, en, zh] = ms < 1000 ? [ms, 'ms', '毫秒'] : ms < 120_000 ? [ms / 1000, 's', '秒'] : [ms / 60_000, 'min', '分钟'];
  const digits = n < 1 ? 2 : n < 10 ? 1 : 0;
  return `${Number(n.toFixed(digits)).toLocaleString('en')} ${language === 'zh' ? zh : en}`;
}

/**
 * Writes a time of day.
 * @param {string} at
 * @param {boolean} [dated]
 */
export function clock(at, dated) {
  return new Date(at).toLocaleString(language === 'zh' ? 'zh-CN' : 'en-GB', { timeStyle: 'medium', dateStyle: dated ? 'medium' : undefined });
}

/**
 * Words the time that a figure covers: the last seconds, or less if the producer has not been watched for so long.
 * @param {import('./state').State} s
 * @param {10 | 60} [seconds] without them, all the time for which it has been watched
 */
export function period(s, seconds) {
  const watched = (Date.parse(s.at) - Date.parse(s.since)) / 1000;
  if (seconds && watched >= seconds) return word(`last ${seconds}`);
  const anotherDay = new Date(s.at).toDateString() !== new Date(s.since).toDateString();
  return word('watched', { n: clock(s.since, anotherDay) });
}

/**
 * Writes a number of bytes.
 * @param {number} n
 */
export function bytes(n) {
  const units = ['B', 'KiB', 'MiB', 'GiB'];
  let unit = 0;
  for (; n >= 1024 && unit < units.length - 1; unit++) n /= 1024;
  return `${number(n)} ${units[unit]}`;
}

/** @param {number} share from 0 to 1 */
export const percent = (share) => (share > 0 && share < 0.01 ? '< 1 %' : `${Math.round(share * 100)} %`);
