package produce

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/input"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// The user continues after the line that the summary names, so an earlier line would make a duplicate.
func TestARecordThatIsAcceptedDuringAnInterruptIsTheLast(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := kafkatest.Start(t, kafkatest.InMemory(), kafkatest.Nodes(1), kafkatest.Topic("t", 1))
		j := idle(io.Discard)
		j.to.topic = "t"
		j.to.config = omnibus.Config{Brokers: c.Brokers(), Dial: c.Dial, Logger: slog.New(slog.DiscardHandler)}
		reader, err := new(input.Options).Open(input.Sources{Stdin: strings.NewReader("one\ntwo\nthree\n"), RecordBytesMax: 100})
		if err != nil {
			t.Fatal(err)
		}
		defer reader.Close()
		source := readFrom(j, reader)
		if err := j.open(t.Context()); err != nil {
			t.Fatal(err)
		}
		source.sendNext(t.Context())
		j.ledger.stop.Store(true)
		if s := transferAll(t, j.run); s.Accepted != 2 || s.Bytes != 6 || s.status.last != "standard input:2" {
			t.Errorf("%d records of %d bytes were accepted, up to %s; want 2 of 6 bytes", s.Accepted, s.Bytes, s.status.last)
		}
	})
}

func TestLargeFilesGetLargeBatchesUnlessASizeIsSet(t *testing.T) {
	for setting, want := range map[string]int{
		"linger.ms=1": bulkBatchBytes, "batch.size=100": 100, "max.request.size=100000": 0, "buffer.memory=100000": 0, "acks=0": 0,
	} {
		var config omnibus.Config
		name, value, _ := strings.Cut(setting, "=")
		if _, err := config.Set(name, value); err != nil {
			t.Fatal(err)
		}
		if tuneForLargeFiles(&config); config.BatchBytes != want {
			t.Errorf("with %s, BatchBytes is %d, want %d", setting, config.BatchBytes, want)
		}
	}
}
