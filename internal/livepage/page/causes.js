// The usual errors in a few words, and in Chinese. The producer words them at length, and in English.

import { spoken } from './words.js';

/** @type {Record<string, [english: string, chinese: string, chineseAdvice: string]>} by the causes of internal/health */
const causes = {
  'journal full': ['the journal is full', 'journal 已满', '请排除消息发不出去的原因，或者提高 journal 的容量上限。'],
  'disk full': ['the disk is full', '磁盘已满', '请释放磁盘空间。'],
  'connection refused': ['connections are refused', '连接被拒绝', '这个地址上没有程序在监听。请确认它在运行，地址和端口正确。'],
  'unknown host': ['a host name is unknown', '无法解析主机名', '请检查地址和 broker 的 advertised.listeners。'],
  tls: ['TLS fails', 'TLS 连接失败', '请检查端口、信任的 CA 和主机名。'],
  login: ['the login fails', '登录失败', '请检查 SASL 机制、用户名和密码。'],
  sasl: ['the connection cannot be set up', '无法建立连接', '请检查 security.protocol 和 SASL 设置是否与 broker 的端口一致。'],
  permission: ['a permission is missing', '没有权限', '请检查 ACL。'],
  replicas: ['too few replicas are in sync', '同步副本少于 min.insync.replicas', '请恢复停止的 broker。'],
  'no leader': ['a partition has no leader', '有分区没有 leader', '请恢复停止的 broker。'],
  'leader change': ['a leader is changing', '分区的 leader 正在变更', ''],
  recreated: ['the topic was recreated', '主题被删除后重建，或者这是另一个集群', '之前发送的消息不在其中。'],
  'no partition': ['a partition does not exist', '分区不存在', '请增加分区，或者改正消息指定的分区。'],
  'no topic': ['the topic does not exist', '主题不存在', '请先创建主题。'],
  'too large': ['a record is too large', '消息太大', '请检查 max.request.size 和主题的 max.message.bytes。'],
  'invalid record': ['a record is invalid', '消息无效', '例如，compact 主题要求消息有 key。'],
  halted: ['a partition was halted after a failure', '有分区在失败后停止', '按照设置，生产者宁可停止也不留下缺口。'],
  'buffer full': ['the buffer is full', '缓冲区已满', '消息产生的速度超过了 broker 接收的速度。'],
  silent: ['no answer comes', '没有响应', '请检查网络和 broker 的负载。'],
  timeout: ['a wait timed out', '等待超时', '请检查网络和 broker 的负载。'],
  'connection lost': ['a connection was lost', '连接断开', '对方可能正在重启。'],
};

/**
 * Words a cause as a part of a sentence. It returns nothing for an unusual error.
 * @param {string | undefined} cause
 * @returns {string | undefined}
 */
export const briefly = (cause) => causes[cause ?? '']?.[spoken() === 'zh' ? 1 : 0];

/**
 * Explains a cause in Chinese. It returns nothing in English, and for an unusual error.
 * @param {string | undefined} cause
 */
export function explain(cause) {
  const known = causes[cause ?? ''];
  if (!known || spoken() !== 'zh') return undefined;
  const [, chinese, advice] = known;
  return `${chinese}。${advice}`;
}
