package clientmetrics

import (
	"encoding/binary"
	"math"
	"time"
)

// The numbers of fields are those of opentelemetry-proto v1: metrics.proto, resource.proto, common.proto.

// metric is a metric with a point for each node, or one for the client.
type metric struct {
	name   string
	total  bool // it only grows: a Sum, otherwise a Gauge
	points []point
}

type point struct {
	value float64
	node  string // "" is the client
}

// label describes the client.
type label struct{ key, value string }

// payload is what a push has beside its metrics.
type payload struct {
	labels  []label
	version string
	// from is when totals began to count, to when they were read.
	from, to time.Time
	delta    bool
}

// message is a protobuf message.
type message []byte

const (
	varint  = 0
	fixed64 = 1
	bytes   = 2
)

func (m *message) tag(field, wireType int) {
	*m = binary.AppendUvarint(*m, uint64(field<<3|wireType))
}

func (m *message) number(field int, v uint64) {
	m.tag(field, varint)
	*m = binary.AppendUvarint(*m, v)
}

func (m *message) fixed(field int, v uint64) {
	m.tag(field, fixed64)
	*m = binary.LittleEndian.AppendUint64(*m, v)
}

func (m *message) text(field int, s string) {
	m.tag(field, bytes)
	*m = binary.AppendUvarint(*m, uint64(len(s)))
	*m = append(*m, s...)
}

func (m *message) message(field int, fill func(*message)) {
	var inner message
	fill(&inner)
	m.text(field, string(inner))
}

func (m *message) label(field int, l label) {
	m.message(field, func(pair *message) {
		pair.text(1, l.key)
		pair.message(2, func(value *message) { value.text(1, l.value) })
	})
}

// encode makes a MetricsData; of no metrics it is nil.
func (p *payload) encode(metrics []metric) []byte {
	if len(metrics) == 0 {
		return nil
	}
	var data message
	data.message(1, func(of *message) {
		of.message(1, func(resource *message) {
			for _, l := range p.labels {
				resource.label(1, l)
			}
		})
		of.message(2, func(scoped *message) {
			scoped.message(1, func(scope *message) {
				scope.text(1, "omnibus")
				scope.text(2, p.version)
			})
			for i := range metrics {
				scoped.message(2, func(m *message) { p.metric(m, &metrics[i]) })
			}
		})
	})
	return data
}

func (p *payload) metric(m *message, of *metric) {
	const gauge, sum = 5, 7
	const delta, cumulative = 1, 2
	m.text(1, of.name)
	if !of.total {
		m.message(gauge, func(g *message) { p.points(g, of) })
		return
	}
	m.message(sum, func(s *message) {
		p.points(s, of)
		temporality := uint64(cumulative)
		if p.delta {
			temporality = delta
		}
		s.number(2, temporality)
		s.number(3, 1) // monotonic
	})
}

func (p *payload) points(m *message, of *metric) {
	for _, point := range of.points {
		m.message(1, func(d *message) {
			if of.total {
				d.fixed(2, uint64(p.from.UnixNano()))
			}
			d.fixed(3, uint64(p.to.UnixNano()))
			d.fixed(4, math.Float64bits(point.value))
			if point.node != "" {
				d.label(7, label{"node_id", point.node})
			}
		})
	}
}
