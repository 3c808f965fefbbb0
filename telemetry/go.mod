module github.com/omnibus-kafka/omnibus/telemetry

go 1.26.0

require (
	github.com/omnibus-kafka/omnibus v0.1.0
	github.com/twmb/franz-go v1.22.6
	go.opentelemetry.io/otel v1.47.0 // GO-2026-6975
	go.opentelemetry.io/otel/metric v1.47.0
	go.opentelemetry.io/otel/trace v1.47.0
)

require (
	github.com/cespare/xxhash/v2 v2.3.0 // indirect
	github.com/go-logr/logr v1.4.4 // indirect
	github.com/go-logr/stdr v1.2.2 // indirect
	github.com/klauspost/compress v1.21.1 // indirect
	github.com/pierrec/lz4/v4 v4.2.1 // indirect
	github.com/twmb/franz-go/pkg/kmsg v1.15.3 // indirect
	go.opentelemetry.io/auto/sdk v1.2.1 // indirect
	go.opentelemetry.io/otel/log v1.47.0 // indirect
)

replace github.com/omnibus-kafka/omnibus => ../
