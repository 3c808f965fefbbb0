// The health of the producer or service, in words. What is a trouble is decided by internal/health.

import { briefly } from './causes.js';
import { clock, count, number, spoken, time } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Trouble} Trouble
 * @typedef {import('./state').Told} Told
 * @typedef {Record<string, (t: Trouble, s: State) => [says: string, means: string]>} Sentences by kind
 */

const namedMax = 3;

/**
 * Names the first topics, files or brokers of a trouble.
 * @param {Trouble} t
 * @param {string} what
 */
function named(t, what) {
  const first = t.names.slice(0, namedMax);
  const more = t.count - first.length;
  if (spoken() === 'zh') return `${what} ${first.join('、')} ${more > 0 ? `等 ${number(t.count)} 个` : ''}`;
  return `${what}${t.count > 1 ? 's' : ''} ${first.join(', ')}${more > 0 ? ` and ${number(more)} more` : ''}`;
}

/** @param {Trouble} t */
const is = (t) => (t.count > 1 ? 'are' : 'is');

/**
 * @param {Trouble} t
 * @param {State} s
 */
const brokersOf = (t, s) => s.brokers.filter((b) => t.names.includes(String(b.id)));

/**
 * @param {Trouble} t
 * @param {State} s
 */
const partitionsOf = (t, s) => brokersOf(t, s).reduce((sum, b) => sum + b.partitions, 0);

/**
 * @param {Trouble} t
 * @param {State} s
 */
const silence = (t, s) => time(Math.max(Date.parse(s.at) - Date.parse(t.since), ...brokersOf(t, s).map((b) => b.silent_ms)));

/** @param {Trouble} t */
function because(t) {
  const cause = briefly(t.cause);
  return cause ? (spoken() === 'zh' ? '：' : ': ') + cause : '';
}

/**
 * Says what becomes of records that wait.
 * @param {State} s
 */
function meanwhile(s) {
  if (spoken() === 'zh') return s.stages.journal ? '消息安全地保存在 journal 中，不会超时。' : '消息按顺序留在内存里，最多等 delivery.timeout.ms。';
  return s.stages.journal ? 'The records are safe in the journal, for as long as it takes.' : 'The records stay in memory, in order, for delivery.timeout.ms at most.';
}

/** @type {Sentences} */
const english = {
  doubt: (t) => [`${named(t, 'topic')} ${is(t)} in doubt`, 'It is unknown which records are there, so the others wait for an operator.'],
  database: (t) => [`the database cannot be used${because(t)}`, 'The rows stay in the outbox.'],
  journal: (t) => [
    (t.cause === 'journal full' ? 'the journal is full' : `the journal accepts no records${because(t)}`) + (t.names.length ? ` for ${named(t, 'topic')}` : ''),
    'New records wait for room, or are rejected. Those in the journal are safe.',
  ],
  cluster: (t, s) => [t.cause === 'login' ? 'the cluster rejects the login' : 'the cluster does not answer', `omnibus doctor finds the cause. ${meanwhile(s)}`],
  broker: (t, s) => {
    const partitions = partitionsOf(t, s);
    const waiting = `${count(partitions, 'partition')} ${partitions === 1 ? 'waits' : 'wait'} for ${t.count > 1 ? 'them' : 'it'}`;
    /** @type {Record<string, string>} */
    const what = { silent: `${t.count > 1 ? 'have' : 'has'} not answered for ${silence(t, s)}`, login: `${t.count > 1 ? 'reject' : 'rejects'} the login` };
    return [`${named(t, 'broker')} ${what[t.cause ?? ''] ?? 'cannot be reached'}: ${waiting}`, meanwhile(s)];
  },
  registry: (t) => [`the schema registry cannot be used${because(t)}`, 'Records that need it wait, or are rejected.'],
  source: (t) => [`the source cannot be read${because(t)}`, 'Its new records are not copied meanwhile.'],
  file: (t) => [`${named(t, 'file')} ${is(t)} left unsent`, 'Correct that before the next rotation, or the lines are lost.'],
  topic: (t, s) => [`records wait for ${named(t, 'topic')}${because(t)}`, meanwhile(s)],
  sending: (t, s) => [`stored records are not being sent${because(t)}`, meanwhile(s)],
  input: (_, s) => [`input is being rejected: ${count(s.health.rejected_input, 'time')} so far`, 'It does not reach Kafka.'],
};

/** @type {Sentences} */
const chinese = {
  doubt: (t) => [`${named(t, '主题')}状态存疑`, '无法确定其中已有哪些消息，其余消息在等待运维人员处理。'],
  database: (t) => [`无法使用数据库${because(t)}`, '数据行仍保留在 outbox 中。'],
  journal: (t) => [
    (t.cause === 'journal full' ? 'journal 已满' : `journal 不接受新消息${because(t)}`) + (t.names.length ? `（${named(t, '主题').trim()}）` : ''),
    '新消息要等待空间，或者被拒绝。已在 journal 中的消息是安全的。',
  ],
  cluster: (t, s) => [t.cause === 'login' ? '集群拒绝了登录' : '集群没有响应', `可以用 omnibus doctor 查找原因。${meanwhile(s)}`],
  broker: (t, s) => {
    /** @type {Record<string, string>} */
    const what = { silent: `已 ${silence(t, s)}没有响应`, login: '拒绝了登录' };
    return [`${named(t, 'broker')}${what[t.cause ?? ''] ?? '无法连接'}：${number(partitionsOf(t, s))} 个分区在等待`, meanwhile(s)];
  },
  registry: (t) => [`无法使用 schema registry${because(t)}`, '需要它的消息要等待，或者被拒绝。'],
  source: (t) => [`无法读取来源${because(t)}`, '在此期间不会复制来源的新消息。'],
  file: (t) => [`${named(t, '文件')}未能发送`, '请在下一次轮转之前处理，否则这些行会丢失。'],
  topic: (t, s) => [`${named(t, '主题')}的消息在等待${because(t)}`, meanwhile(s)],
  sending: (t, s) => [`已保存的消息发不出去${because(t)}`, meanwhile(s)],
  input: (_, s) => [`有输入被拒绝：至今 ${number(s.health.rejected_input)} 次`, '这些输入不会到达 Kafka。'],
};

/**
 * @param {Trouble} t
 * @param {State} s
 * @returns {Told}
 */
function tellTrouble(t, s) {
  const zh = spoken() === 'zh';
  const [says, means] = (zh ? chinese : english)[t.kind]?.(t, s) ?? [t.kind, ''];
  const since = clock(t.since, new Date(t.since).toDateString() !== new Date(s.at).toDateString());
  return { kind: t.kind, says, means: zh ? `始于 ${since}。${means}` : `Since ${since}. ${means}`, cause: t.cause, error: t.error };
}

/**
 * Words all that keeps the status from being ok, the most urgent first.
 * @param {State} s
 * @returns {Told[]}
 */
export function tellHealth(s) {
  const zh = spoken() === 'zh';
  const { troubles, lost, rejected, error } = s.health;
  const told = troubles.map((t) => tellTrouble(t, s));

  if (error && told.length === 0) told.push({ kind: 'failing', says: zh ? '服务无法工作' : 'the service fails', error });
  if (lost > 0) {
    const means = zh ? '日志和 /health 中有 offset 或文件。' : 'The log and /health have the offsets or the file.';
    told.push({ kind: 'lost', says: zh ? `发生过 ${number(lost)} 次数据丢失` : `data was lost ${count(lost, 'time')}`, means });
  }
  if (rejected > 0) {
    const means = zh ? '原因见日志。' : 'The log has the reasons.';
    told.push({ kind: 'rejected', says: zh ? `Kafka 拒绝了 ${number(rejected)} 条消息` : `Kafka has rejected ${count(rejected, 'record')}`, means });
  }
  return told;
}
