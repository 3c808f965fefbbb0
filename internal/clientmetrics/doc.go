// Package clientmetrics pushes the producer's metrics to the cluster (KIP-714), so that its operators see this client beside those in
// Java. Operators subscribe to metrics of clients (kafka-configs.sh --entity-type client-metrics); the brokers hand what comes to the
// reporter that they are configured with.
//
//	first metadata ─▶ GetTelemetrySubscriptions ─▶ interval ─▶ PushTelemetry ─▶ interval ─▶ PushTelemetry … ─▶ the last one, on closing
//	                        ▲   │ nothing asked for                │ refused or lost
//	                        └───┴──────────────────────────────────┘
//
// Fed by what the sender and the connections count anyway; the way of a record has nothing of it. Drained by a broker.
//
// Invariants:
//
//  1. No goroutine waits: a timer starts one for each request, one at a time.
//  2. A broker without the feature is sent nothing, and none is dialed to ask for subscriptions.
//  3. A failure changes when the next request goes, and nothing else. Close waits for closeMax at most. The exception is a broker
//     that offers GetTelemetrySubscriptions and never answers it: that holds up the control connection for the request timeout.
//
// Metrics, their names and labels, and what error codes do are those of Java's producer (ClientTelemetryReporter, ClientTelemetryUtils,
// KafkaMetricsCollector). It differs where Java's would lose or invent something: what a push that failed
// had is in the next one, averages cover the whole time since then, and one of nothing is left out where Java says NaN.
//
// Rejected: pushes over the control connection, as Java sends them. A broker answers a connection's requests one by one, and
// calls the operator's reporter in between: if that hangs, so would metadata.
package clientmetrics
