// What the handler answers at `state`, `partitions` and `advice`: state.go and internal/advice say it in Go.

export interface State {
  at: string;
  since: string;
  next_ms: number;
  closed: boolean;
  no_producer?: boolean;
  health: Health;
  findings: Finding[];
  flow: { records_per_s: number; bytes_per_s: number; requests_per_s: number; p50_ms: number; p99_ms: number; max_ms: number; pending_records: number; failed_records: number };
  stages: { journal?: { records: number; bytes: number; bytes_max?: number; held: boolean }; memory: Stage; filling: Stage; ready: Stage; on_the_way: Stage };
  batches: { per_s: number; records: number; bytes: number; reasons: Record<string, number> };
  memory: { bytes: number; used_bytes: number; callers: number };
  brokers: Broker[];
  partitions: { total: number; waits: Record<string, number>; troubled: Partition[]; busiest: Partition[]; strip: Group[] };
  slowest: SlowBatch[];
  events: Event[];
  history: { at: string; records_per_s: number; p99_ms: number }[];
  settings: { name: string; value: string; default: string }[];
  /** The page adds the answer at `partitions` while something is searched for. */
  found?: { total: number; partitions: Partition[] };
}

export interface Health {
  status: 'ok' | 'degraded' | 'failing';
  role: string;
  error?: string;
  behind?: number;
  behind_unit?: 'records' | 'bytes';
  rejected: number;
  rejected_input: number;
  lost: number;
  troubles: Trouble[];
}

export interface Trouble {
  kind: string;
  count: number;
  names: string[];
  since: string;
  cause?: string;
  error: string;
}

/** A trouble or a finding in words: what it is, and what comes of it. */
export interface Told {
  kind: string;
  says: string;
  means?: string;
  cause?: string;
  error?: string;
}

export interface Finding {
  kind: string;
  failure?: boolean;
  broker?: number;
  brokers?: number;
  for_ms?: number;
  partitions?: number;
  records?: number;
  callers?: number;
  reason?: string;
  cause?: string;
  error?: string;
}

export interface Stage {
  records: number;
  ms: number;
  oldest_ms?: number;
  held: boolean;
}

export interface Broker {
  id: number;
  address: string;
  state: string;
  requests_ms: number[];
  records: number;
  partitions: number;
  queued_bytes: number;
  silent_ms: number;
  retry_ms?: number;
  throttled_ms?: number;
  cause?: string;
  error?: string;
  held: boolean;
}

export interface Partition {
  topic: string;
  partition: number;
  leader: number;
  records_per_s: number;
  reason?: string;
  batch_records: number;
  fill: number;
  records: number;
  in_flight: number;
  wait?: string;
  due_ms?: number;
  age_ms: number;
  cause?: string;
  error?: string;
  held: boolean;
}

export interface Group {
  from: string;
  to: string;
  records_per_s: number;
  partitions: number;
  troubled?: number;
}

export interface SlowBatch {
  at: string;
  topic: string;
  partition: number;
  broker: number;
  records: number;
  attempts: number;
  ms: number;
  filling_ms: number;
  ready_ms: number;
  retries_ms: number;
  on_the_way_ms: number;
  cause?: string;
  error?: string;
}

export interface Event {
  at: string;
  kind: string;
  broker: number;
  topic?: string;
  partition: number;
  times: number;
  records?: number;
  cause?: string;
  error?: string;
}

export interface Advice {
  setting: string;
  from: string;
  to: string;
  confidence: string;
  now: Figures;
  then: Figures;
  english: string;
  chinese: string;
}

export interface Figures {
  batch_records: number;
  batch_bytes: number;
  requests_per_s: number;
  p50_ms: number;
  p99_ms: number;
}
