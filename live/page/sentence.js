// What is going on, in a sentence.

import { briefly } from './causes.js';
import { number, period, spoken, time, word } from './words.js';

/**
 * @typedef {import('./state').State} State
 * @typedef {import('./state').Finding} Finding
 * @typedef {{says: string, means?: string}} Told what a finding is, and what comes of it
 */

/**
 * @param {number | undefined} n
 * @param {string} one
 */
const count = (n, one) => `${number(n ?? 0)} ${one}${n === 1 ? '' : 's'}`;

/** @param {number | undefined} n */
const wait = (n) => (n === 1 ? 'waits' : 'wait');

/** @param {Finding} f */
const who = (f) => ((f.brokers ?? 1) > 1 ? `${number(f.brokers ?? 0)} brokers` : `broker ${f.broker}`);

/** @param {Finding} f */
const waiting = (f) => `${count(f.partitions, 'partition')} ${wait(f.partitions)} for ${(f.brokers ?? 1) > 1 ? 'them' : 'it'}`;

/** @param {Finding} f */
const whoZh = (f) => ((f.brokers ?? 1) > 1 ? `${number(f.brokers ?? 0)} 个 broker` : `broker ${f.broker}`);

/** @param {Finding} f */
const more = (f) => ((f.topics ?? 1) > 1 ? ` and ${number((f.topics ?? 1) - 1)} more` : '');

/** @param {Finding} f */
const moreZh = (f) => ((f.topics ?? 1) > 1 ? ` 等 ${number(f.topics ?? 1)} 个主题` : ' ');

/**
 * @param {Finding} f
 * @param {string} colon
 */
const because = (f, colon) => (briefly(f.error) ? colon + briefly(f.error) : '');

/** @typedef {Record<string, (f: Finding, when: string) => Told>} Sentences by kind, or by kind and reason */

/** @type {Sentences} */
const english = {
  closed: () => ({ says: 'the producer is closed' }),
  'data lost': () => ({
    says: 'a partition lost records that it had acknowledged',
    means: 'An unclean leader election or a restored disk does that. The log tells the offsets: send them again if you still have them.',
  }),
  doubt: (f) => ({
    says: `topic ${f.topic}${more(f)} ${(f.topics ?? 1) > 1 ? 'are' : 'is'} in doubt`,
    means: 'It is unknown which records it has, so the others wait for an operator.',
  }),
  failed: (f, when) => ({ says: `${count(f.records, 'record')} failed ${when}`, means: 'The application is told of each.' }),
  unconfirmed: (_, when) => ({
    says: `a connection was lost ${when}, and maybe records with it`,
    means: 'With acks=0 nobody tells. Brokers also hang up on records that they refuse: their logs say why.',
  }),
  unreachable: (f) => ({
    says: `${who(f)} cannot be reached: ${waiting(f)}`,
    means: 'Their records stay in memory, in order, until it is back or delivery.timeout.ms is over.',
  }),
  silent: (f) => ({
    says: `${who(f)} ${(f.brokers ?? 1) > 1 ? 'have' : 'has'} not answered for ${time(f.for_ms ?? 0)}: ${waiting(f)}`,
    means: 'Their records stay in memory, in order. After request.timeout.ms the connection is given up, and they are sent again.',
  }),
  late: (f) => ({
    says: `${count(f.partitions, 'partition')} ${f.partitions === 1 ? 'has' : 'have'} records older than a second: answers take ${time(f.for_ms ?? 0)}`,
    means: 'The brokers, or the way to them, are slower than the records come.',
  }),
  slow: () => ({ says: 'some batches took long', means: 'Nothing holds them up now. The slowest batches below show where the time went.' }),
  throttled: (f) => ({
    says: `${who(f)} ${(f.brokers ?? 1) > 1 ? 'ask' : 'asks'} for a pause of ${time(f.for_ms ?? 0)}: ${waiting(f)}`,
    means: 'The client is over its quota.',
  }),
  halted: (f) => ({ says: `${count(f.partitions, 'partition')} stopped after a failure`, means: 'The producer was told to halt rather than leave a gap.' }),
  leader: (f) => ({ says: `${count(f.partitions, 'partition')} without a leader`, means: 'The cluster has to elect one; records wait until then.' }),
  'producer id': (f) => ({ says: `${count(f.partitions, 'partition')} ${wait(f.partitions)} for a producer id`, means: 'The cluster has not handed one out yet.' }),
  recovery: (f) => ({
    says: `an answer was lost: ${count(f.partitions, 'partition')} ${wait(f.partitions)} while the brokers are asked what they have`,
    means: 'So nothing is written twice.',
  }),
  retry: (f) => ({ says: `${count(f.partitions, 'partition')} ${wait(f.partitions)} to be sent again`, means: 'Batches keep their place, and so their order.' }),
  topic: (f) => ({
    says: `${count(f.callers, 'caller')} ${f.callers === 1 ? 'has' : 'have'} waited ${time(f.for_ms ?? 0)} for topic ${f.topic}${more(f)}: ${word(`awaited ${f.reason}`)}`,
    means: 'A call waits until the cluster tells of the topic, for max.block.ms at most.',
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
  'no cluster': () => ({ says: 'the cluster does not answer', means: 'Is it up, and are the addresses right? omnibus doctor finds out.' }),
  journal: (f) => ({
    says: (f.topic ? `the journal cannot send to topic ${f.topic}${more(f)}` : 'the journal cannot send') + because(f, ': '),
    means: 'The records are safe on the disk.',
  }),
  'journal, full': () => ({ says: 'the journal is full', means: 'New records of the topics that fill it wait for room, or are refused. Those in the journal are safe.' }),
  'late, quota': (f) => ({
    says: `the client is over its quota: ${count(f.partitions, 'partition')} ${f.partitions === 1 ? 'has' : 'have'} records older than a second`,
    means: 'The brokers ask for pauses. Send less, compress, or have the quota raised.',
  }),
  'unreachable, login': (f) => ({
    says: `the login fails at ${who(f)}: ${waiting(f)}`,
    means: 'Their records stay in memory, in order, until a login succeeds or delivery.timeout.ms is over.',
  }),
  'no cluster, login': () => ({ says: 'the cluster rejects the login', means: 'Check the SASL mechanism, the user and the password.' }),
};

/** @type {Sentences} */
const chinese = {
  closed: () => ({ says: '生产者已关闭' }),
  'data lost': () => ({ says: '有分区丢失了已确认的消息', means: '原因通常是 unclean leader 选举或磁盘恢复。日志里有 offset 范围：如果还有原始数据，请重新发送。' }),
  doubt: (f) => ({ says: `主题 ${f.topic}${moreZh(f)}状态存疑`, means: '无法确定其中已有哪些消息，其余消息在等待运维人员处理。' }),
  failed: (f, when) => ({ says: `${when}有 ${number(f.records ?? 0)} 条消息发送失败`, means: '每一条的结果都会告知应用。' }),
  unconfirmed: (_, when) => ({ says: `${when}有连接中断，可能丢失了消息`, means: 'acks=0 时没有任何确认。broker 拒绝消息时也会断开连接：原因见 broker 的日志。' }),
  unreachable: (f) => ({
    says: `无法连接 ${whoZh(f)}：${number(f.partitions ?? 0)} 个分区在等待`,
    means: '这些消息按顺序留在内存里，直到它恢复，或者 delivery.timeout.ms 到时。',
  }),
  silent: (f) => ({
    says: `${whoZh(f)} 已 ${time(f.for_ms ?? 0)}没有响应：${number(f.partitions ?? 0)} 个分区在等待`,
    means: '这些消息按顺序留在内存里。超过 request.timeout.ms 后会放弃连接并重新发送。',
  }),
  late: (f) => ({
    says: `${number(f.partitions ?? 0)} 个分区有等了一秒以上的消息：broker 的响应需要 ${time(f.for_ms ?? 0)}`,
    means: 'broker 或网络跟不上消息产生的速度。',
  }),
  slow: () => ({ says: '有些批次用时较长', means: '现在没有受阻。下面列出了最慢的批次把时间花在哪里。' }),
  throttled: (f) => ({ says: `${whoZh(f)} 要求暂停 ${time(f.for_ms ?? 0)}：${number(f.partitions ?? 0)} 个分区在等待`, means: '客户端超出了配额。' }),
  halted: (f) => ({ says: `${number(f.partitions ?? 0)} 个分区在失败后停止`, means: '按照设置，生产者宁可停止也不留下缺口。' }),
  leader: (f) => ({ says: `${number(f.partitions ?? 0)} 个分区没有 leader`, means: '需要集群选出 leader，消息会等到那时。' }),
  'producer id': (f) => ({ says: `${number(f.partitions ?? 0)} 个分区在等 producer id`, means: '集群还没有分配。' }),
  recovery: (f) => ({ says: `有响应丢失：${number(f.partitions ?? 0)} 个分区在等待核对 broker 已写入的内容`, means: '这样不会重复写入。' }),
  retry: (f) => ({ says: `${number(f.partitions ?? 0)} 个分区在等待重试`, means: '批次在原位重发，顺序不变。' }),
  topic: (f) => ({
    says: `${number(f.callers ?? 0)} 个调用者等待主题 ${f.topic}${moreZh(f)}已 ${time(f.for_ms ?? 0)}：${word(`awaited ${f.reason}`)}`,
    means: '调用会等到集群给出主题的信息，最多等 max.block.ms。',
  }),
  memory: (f) => ({
    says: `${number(f.callers ?? 0)} 个调用者在等内存` + (f.broker === undefined ? '' : `，大部分内存被发往 broker ${f.broker} 的消息占用`),
    means: `${f.broker === undefined ? '缓冲区（或某个 broker 可用的部分）已满：消息产生的速度超过了 broker 接收的速度。' : '单个 broker 只能占用缓冲区的一部分，其他 broker 不受影响。'}调用者最多等 max.block.ms。`,
  }),
  refused: (f, when) => ({ says: `${when}有 ${number(f.records ?? 0)} 条消息被拒绝`, means: '发送它们的调用返回了错误。' }),
  callbacks: (f) => ({ says: `应用的回调太慢：${number(f.records ?? 0)} 条消息在等回调`, means: '耗时的工作应交给另一个 goroutine。' }),
  'no cluster': () => ({ says: '集群没有响应', means: '集群在运行吗？地址正确吗？可以用 omnibus doctor 检查。' }),
  journal: (f) => ({
    says: (f.topic ? `journal 无法向主题 ${f.topic}${moreZh(f)}发送消息` : 'journal 无法发送消息') + because(f, '：'),
    means: '消息已经安全地存在磁盘上。',
  }),
  'journal, full': () => ({ says: 'journal 已满', means: '占满它的主题的新消息要等待空间，或者被拒绝。已在 journal 中的消息是安全的。' }),
  'late, quota': (f) => ({
    says: `客户端超出了配额：${number(f.partitions ?? 0)} 个分区有等了一秒以上的消息`,
    means: 'broker 要求暂停。请减少发送、启用压缩，或者提高配额。',
  }),
  'unreachable, login': (f) => ({
    says: `登录 ${whoZh(f)} 失败：${number(f.partitions ?? 0)} 个分区在等待`,
    means: '这些消息按顺序留在内存里，直到登录成功，或者 delivery.timeout.ms 到时。',
  }),
  'no cluster, login': () => ({ says: '集群拒绝了登录', means: '请检查 SASL 机制、用户名和密码。' }),
};

/**
 * What differs with a journal, in English and Chinese: nobody waits for the brokers, and no record times out.
 * @param {Finding} f
 * @returns {Partial<Told>[] | undefined}
 */
function withJournal(f) {
  const safe = [{ means: 'The records are safe in the journal, for as long as it takes.' }, { means: '消息安全地保存在 journal 中，不会超时。' }];
  const [why, since] = [word(`awaited ${f.reason}`), time(f.for_ms ?? 0)];
  return {
    unreachable: safe,
    silent: safe,
    memory: safe,
    topic: [
      { ...safe[0], says: `records have been held up for ${since} by topic ${f.topic}${more(f)}: ${why}` },
      { ...safe[1], says: `主题 ${f.topic}${moreZh(f)}已受阻 ${since}：${why}` },
    ],
    failed: [{ means: 'They are kept with the rejected records.' }, { means: '它们和其他被拒绝的消息保存在一起。' }],
  }[f.kind];
}

/**
 * Words a finding.
 * @param {Finding} f
 * @param {State} s
 * @returns {Told}
 */
export function tell(f, s) {
  const sentences = spoken() === 'zh' ? chinese : english;
  const say = sentences[`${f.kind}, ${f.reason}`] ?? sentences[f.kind];
  return { ...(say ? say(f, period(s, 10)) : { says: f.kind }), ...(s.stages.journal && withJournal(f)?.[spoken() === 'zh' ? 1 : 0]) };
}

/**
 * Says in one sentence what is going on: how much gets through, and what is in its way.
 * @param {State} s
 */
export function sentence(s) {
  const zh = spoken() === 'zh';
  const [first] = s.findings;
  if (s.closed) return zh ? '生产者已关闭。' : 'The producer is closed.';
  const rate = number(s.flow.records_per_s);
  const p99 = time(s.flow.p99_ms);
  let flow = zh ? `每秒 ${rate} 条消息，p99 为 ${p99}` : `${rate} ${rate === '1' ? 'record' : 'records'}/s, p99 ${p99}`;
  const failed = s.flow.failed_records; // findings cover only the last ten seconds, and nothing before the page was opened
  const earlier = failed > 0 && (zh ? `此前有 ${number(failed)} 条消息发送失败` : `${count(failed, 'record')} failed earlier`);
  if (s.flow.records_per_s < 0.5) {
    const pending = s.stages.journal?.records ?? s.flow.pending_records;
    if (!first) {
      const end = zh ? `${earlier ? `；${earlier}` : ''}。` : `${earlier ? `; ${earlier}` : ''}.`;
      if (pending === 0) return (zh ? '没有消息在等待：已接受的消息都有了结果' : 'Nothing waits: every accepted record has its outcome') + end;
      return (zh ? `${number(pending)} 条消息在等待，没有受阻` : `${count(pending, 'record')} ${wait(pending)}, and nothing holds ${pending === 1 ? 'it' : 'them'} up`) + end;
    }
    const callersWait = s.findings.some((f) => f.callers);
    if (pending > 0 || callersWait) flow = zh ? '没有消息被确认' : 'Nothing is being acknowledged';
    else flow = zh ? '没有消息在等待' : 'Nothing waits';
    if (pending > 0) flow += zh ? `，${number(pending)} 条在等待` : `, and ${count(pending, 'record')} ${wait(pending)}`;
  }
  const trouble = first ? tell(first, s).says : earlier || (zh ? '一切正常' : 'all is well');
  return zh ? `${flow}；${trouble}。` : `${flow}; ${trouble}.`;
}
