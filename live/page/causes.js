// The usual errors in a few words, and in Chinese. The producer words them at length, and in English.

import { spoken } from './words.js';

/**
 * An error may quote the one that led to it, so the first match counts.
 * @type {[pattern: RegExp, english: string, chinese: string, chineseAdvice: string][]}
 */
const causes = [
  [/the journal is full/, 'the journal is full', 'journal 已满', '请排除消息发不出去的原因，或者提高 journal 的容量上限。'],
  [/connection refused|actively refused/, 'connections are refused', '连接被拒绝', '这个地址上没有程序在监听。请确认 broker 在运行，地址和端口正确。'],
  [/no such host/, 'a host name is unknown', '无法解析主机名', '请检查地址和 broker 的 advertised.listeners。'],
  [/x509|certificate/, 'a TLS certificate is not accepted', 'TLS 证书有问题', '请检查信任的 CA 和主机名。'],
  [/sasl: the broker rejected this client/, 'the login fails', '登录失败', '请检查 SASL 机制、用户名和密码。'],
  [/SASL/i, 'the connection cannot be set up', '无法建立连接', '请检查 security.protocol 和 SASL 设置是否与 broker 的端口一致。'],
  [/AUTHORIZATION_FAILED/, 'a permission is missing', '没有权限', '请检查 ACL。'],
  [/NOT_ENOUGH_REPLICAS/, 'too few replicas are in sync', '同步副本少于 min.insync.replicas', '请恢复停止的 broker。'],
  [/NOT_LEADER|LEADER_NOT_AVAILABLE/, 'a leader is changing', '分区的 leader 正在变更', ''],
  [/recreated/, 'the topic was recreated', '主题被删除后重建，或者这是另一个集群', '之前发送的消息不在其中。'],
  [/partition \d+ of topic \S+ does not exist/, 'a partition does not exist', '分区不存在', '请增加分区，或者改正消息指定的分区。'],
  [/UNKNOWN_TOPIC|it does not exist/, 'the topic does not exist', '主题不存在', '请先创建主题。'],
  [/TOO_LARGE/, 'a record is too large', '消息超过了主题的 max.message.bytes', ''],
  [/INVALID_RECORD/, 'a record is invalid', 'broker 认为消息无效', '例如，compact 主题要求消息有 key。'],
  [/buffer\.memory is full/, 'the buffer is full', '缓冲区已满', '消息产生的速度超过了 broker 接收的速度。'],
  [/EOF|connection reset|broken pipe|closed the connection/, 'a broker closed the connection', 'broker 断开了连接', '它可能正在重启。'],
  [/timeout|timed out|deadline exceeded/, 'a wait timed out', '等待超时', '请检查网络和 broker 的负载。'],
];

/** @param {string | undefined} error */
const causeOf = (error) => causes.find(([pattern]) => pattern.test(error ?? ''));

/**
 * Words an error as a part of a sentence. It returns nothing for an unusual error.
 * @param {string | undefined} error
 */
export const briefly = (error) => causeOf(error)?.[spoken() === 'zh' ? 2 : 1];

/**
 * Explains an error in Chinese. It returns nothing in English, and for an unusual error.
 * @param {string | undefined} error
 */
export function explain(error) {
  const cause = causeOf(error);
  if (!cause || spoken() !== 'zh') return undefined;
  const [, , chinese, advice] = cause;
  return `${chinese}。${advice}`;
}
