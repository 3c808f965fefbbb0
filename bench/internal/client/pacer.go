package client

import (
	"context"
	"errors"

	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
)

// PacerName is the name of the client that does nothing. Its CPU time is that of the load itself, which wakes up for each record.
const PacerName = "pacer"

func pacerFactory() Factory {
	return Factory{
		Name: PacerName, Version: "-",
		Open: func(Target) (Client, error) { return pacerClient{NewOutcomes()}, nil },
		Declines: func(w workload.Workload) string {
			if !w.Steady {
				return "only a steady load has a cost of its own that matters"
			}
			return ""
		},
	}
}

type pacerClient struct{ outcomes *Outcomes }

func (pacerClient) Produce(int, int) error { return errors.ErrUnsupported }

func (pacerClient) Send(context.Context, int) error { return errors.ErrUnsupported }

func (c pacerClient) Offer(i int) error {
	c.outcomes.Report(i, nil)
	return nil
}

func (pacerClient) Flush(context.Context) error { return nil }

func (c pacerClient) Outcomes() *Outcomes { return c.outcomes }

func (pacerClient) Close() {}
