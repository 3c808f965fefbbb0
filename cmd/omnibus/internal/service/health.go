package service

import (
	"net/http"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

// OnDataLost is the producer's Trace.DataLost.
func (s *Service) OnDataLost(loss omnibus.DataLoss) {
	if s != nil {
		s.monitor.AddLoss(health.Loss{At: time.Now(), LostOffsets: new(health.LostOffsets(loss))})
	}
}

// OnFileLost records that bytes of a file were not sent.
func (s *Service) OnFileLost(file string, from, bytes int64) {
	if s != nil {
		s.monitor.AddLoss(health.Loss{At: time.Now(), LostBytes: &health.LostBytes{File: file, From: from, Bytes: bytes}})
	}
}

// ServeHTTP responds with the health.Report. The status is 503 while the service fails.
func (s *Service) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	report := s.monitor.Report()
	w.Header().Set("Content-Type", "application/json")
	if report.Status == health.Failing {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	cli.WriteJSONLine(w, report) // an error means that the client has gone
}
