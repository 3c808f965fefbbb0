// What is going on, in a sentence.

import { tellHealth } from './troubles.js';
import { bytes, count, number, period, spoken, time } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Finding} Finding
 * @typedef {import('./state').Told} Told
 */

/** @param {number | undefined} n */
const wait = (n) => (n === 1 ? 'waits' : 'wait');

/** @param {Finding} f */
const who = (f) => ((f.brokers ?? 1) > 1 ? `${number(f.brokers ?? 0)} brokers` : `broker ${f.broker}`);

/** @param {Finding} f */
const waiting = (f) => `${count(f.partitions, 'partition')} ${wait(f.partitions)} for ${(f.brokers ?? 1) > 1 ? 'them' : 'it'}`;

/** @param {Finding} f */
const whoZh = (f) => ((f.brokers ?? 1) > 1 ? `${number(f.brokers ?? 0)} 个 broker` : `broker ${f.broker}`);

/** @typedef {Record<string, (f: Finding, when: string) => {says: string, means?: string}>} Sentences by kind, or by kind and reason */

/** @type {Sentences} */
const english = {
  closed: () => ({ says: 'the producer is closed' }),
  'data lost': () => ({
    says: 'a partition lost records that it had acknowledged',
    means: 'An unclean leader election or a restored disk does that. The log tells the offsets: send them again if you still have them.',
  }),
  failed: (f, when) => ({ says: `${count(f.records, 'record')} failed ${when}`, means: 'The application is told of each.' }),
  unconfirmed: (_, when) => ({
    says: `a connection was lost ${when}, and maybe records with it`,
    means: 'With acks=0 nobody tells. Brokers also hang up on records that they refuse: their logs say why.',
  }),
  late: (f) => ({
    says: `${count(f.partitions, 'partition')} ${f.partitions === 1 ? 'has' : 'have'} records older than a second`,
    means: 'The tables of brokers and partitions show what they wait for.',
  }),
  slow: () => ({ says: 'some batches took long', means: 'Nothing holds them up now. The slowest batches below show where the time went.' }),
  throttled: (f) => ({
    says: `${who(f)} ${(f.brokers ?? 1) > 1 ? 'ask' : 'asks'} for a pause of ${time(f.for_ms ?? 0)}: ${waiting(f)}`,
    means: 'The client is over its quota.',
  }),
  memory: (f) => ({
    says: `${count(f.callers, 'caller')} ${wait(f.callers)} for memory` + (f.broker === undefined ? '' : `, most of which holds records for broker ${f.broker}`),
    means: `${f.broker === undefined ? 'The buffer, or a broker’s part of it, is full: records come faster than the brokers take them.' : 'One broker may have a part of the buffer only, so that the others go on.'} A caller waits for max.block.ms at most.`,
  }),
  refused: (f, when) => ({ says: `${count(f.records, 'record')} refused ${when}`, means: 'The call that was to enqueue them returned an error.' }),
  callbacks: (f) => ({
    says: `the application’s callbacks are slow: ${count(f.records, 'record')} ${wait(f.records)} for theirs`,
    means: 'A callback should hand long work to another goroutine.',
  }),
  'late, quota': (f) => ({
    says: `the client is over its quota: ${count(f.partitions, 'partition')} ${f.partitions === 1 ? 'has' : 'have'} records older than a second`,
    means: 'The brokers ask for pauses. Send less, compress, or have the quota raised.',
  }),
};

/** @type {Sentences} */
const chinese = {
  closed: () => ({ says: '生产者已关闭' }),
  'data lost': () => ({ says: '有分区丢失了已确认的消息', means: '原因通常是 unclean leader 选举或磁盘恢复。日志里有 offset 范围：如果还有原始数据，请重新发送。' }),
  failed: (f, when) => ({ says: `${when}有 ${number(f.records ?? 0)} 条消息发送失败`, means: '每一条的结果都会告知应用。' }),
  unconfirmed: (_, when) => ({ says: `${when}有连接中断，可能丢失了消息`, means: 'acks=0 时没有任何确认。broker 拒绝消息时也会断开连接：原因见 broker 的日志。' }),
  late: (f) => ({ says: `${number(f.partitions ?? 0)} 个分区有等了一秒以上的消息`, means: '下面的 broker 表和分区表列出了它们在等什么。' }),
  slow: () => ({ says: '有些批次用时较长', means: '现在没有受阻。下面列出了最慢的批次把时间花在哪里。' }),
  throttled: (f) => ({ says: `${whoZh(f)} 要求暂停 ${time(f.for_ms ?? 0)}：${number(f.partitions ?? 0)} 个分区在等待`, means: '客户端超出了配额。' }),
  memory: (f) => ({
    says: `${number(f.callers ?? 0)} 个调用者在等内存` + (f.broker === undefined ? '' : `，大部分内存被发往 broker ${f.broker} 的消息占用`),
    means: `${f.broker === undefined ? '缓冲区（或某个 broker 可用的部分）已满：消息产生的速度超过了 broker 接收的速度。' : '单个 broker 只能占用缓冲区的一部分，其他 broker 不受影响。'}调用者最多等 max.block.ms。`,
  }),
  refused: (f, when) => ({ says: `${when}有 ${number(f.records ?? 0)} 条消息被拒绝`, means: '发送它们的调用返回了错误。' }),
  callbacks: (f) => ({ says: `应用的回调太慢：${number(f.records ?? 0)} 条消息在等回调`, means: '耗时的工作应交给另一个 goroutine。' }),
  'late, quota': (f) => ({
    says: `客户端超出了配额：${number(f.partitions ?? 0)} 个分区有等了一秒以上的消息`,
    means: 'broker 要求暂停。请减少发送、启用压缩，或者提高配额。',
  }),
};

/**
 * What findings mean with a journal, in English and Chinese: nobody waits for the brokers, and no record times out.
 * @type {Record<string, [string, string] | undefined>}
 */
const withJournal = {
  memory: ['The records are safe in the journal, for as long as it takes.', '消息安全地保存在 journal 中，不会超时。'],
  failed: ['They are kept with the rejected records.', '它们和其他被拒绝的消息保存在一起。'],
};

/**
 * Words a finding.
 * @param {Finding} f
 * @param {State} s
 * @returns {Told}
 */
function tellFinding(f, s) {
  const zh = spoken() === 'zh';
  const sentences = zh ? chinese : english;
  const say = sentences[`${f.kind}, ${f.reason}`] ?? sentences[f.kind];
  const { says, means } = say?.(f, period(s, 10)) ?? { says: f.kind };
  const journalMeans = s.stages.journal && withJournal[f.kind]?.[zh ? 1 : 0];
  return { kind: f.kind, says, means: journalMeans ?? means, cause: f.cause, error: f.error };
}

/**
 * Words all that is in the way: the health first, and then the findings.
 * @param {State} s
 */
export const tell = (s) => [...(s.closed ? [] : tellHealth(s)), ...s.findings.map((f) => tellFinding(f, s))];

/** @param {State} s */
export const flows = (s) => s.flow.records_per_s >= 0.5;

/**
 * Says how much a service has yet to read, or nothing.
 * @param {import('./state').Health} h
 */
function behind(h) {
  if (!h.behind) return '';
  if (spoken() === 'zh') return `还有 ${h.behind_unit === 'bytes' ? `${bytes(h.behind)} ` : `${number(h.behind)} 条消息`}未读取`;
  return `${h.behind_unit === 'bytes' ? bytes(h.behind) : count(h.behind, 'record')} yet to read`;
}

/**
 * Says how much gets through.
 * @param {State} s
 */
function flow(s) {
  const zh = spoken() === 'zh';
  const pending = s.stages.journal?.records ?? s.flow.pending_records;
  const rate = number(s.flow.records_per_s);

  if (s.health.role === 'standby') return zh ? '此 relay 处于待命状态' : 'This relay stands by';
  if (s.no_producer) return zh ? '还没有发送任何消息' : 'Nothing has been sent yet';
  if (flows(s)) return zh ? `每秒 ${rate} 条消息，p99 为 ${time(s.flow.p99_ms)}` : `${rate} ${rate === '1' ? 'record' : 'records'}/s, p99 ${time(s.flow.p99_ms)}`;
  if (pending > 0) return zh ? `没有消息被确认，${number(pending)} 条在等待` : `Nothing is being acknowledged, and ${count(pending, 'record')} ${wait(pending)}`;
  if (s.health.status !== 'ok' || s.health.behind || s.memory.callers > 0) return zh ? '没有消息被确认' : 'Nothing is being acknowledged';
  return zh ? '没有消息在等待' : 'Nothing waits';
}

/**
 * Says what there is to say if nothing is in the way now. Findings cover only the last ten seconds.
 * @param {State} s
 */
function otherwise(s) {
  const zh = spoken() === 'zh';
  const failed = s.flow.failed_records;
  const rejected = s.health.rejected_input;

  if (failed > 0) return zh ? `此前有 ${number(failed)} 条消息发送失败` : `${count(failed, 'record')} failed earlier`;
  if (rejected > 0) return zh ? `此前有 ${number(rejected)} 次输入被拒绝` : `input was rejected ${count(rejected, 'time')} earlier`;
  if (flows(s)) return zh ? '一切正常' : 'all is well';
  return '';
}

/**
 * Says in one sentence what is going on: how much gets through, and what is in its way.
 * @param {State} s
 */
export function sentence(s) {
  const zh = spoken() === 'zh';
  if (s.closed) return zh ? '生产者已关闭。' : 'The producer is closed.';

  const figures = [flow(s), behind(s.health)].filter(Boolean).join(zh ? '，' : ', ');
  const parts = [figures, tell(s)[0]?.says ?? otherwise(s)].filter(Boolean);
  return zh ? `${parts.join('；')}。` : `${parts.join('; ')}.`;
}
