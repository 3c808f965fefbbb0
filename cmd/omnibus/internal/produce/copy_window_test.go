package produce_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// writeAged writes a record for each age. Its value is the age in hours.
func (p *copyPair) writeAged(hours ...int) {
	for _, age := range hours {
		p.write(&kgo.Record{Value: fmt.Append(nil, age), Timestamp: time.Now().Add(time.Duration(-age) * time.Hour)})
	}
}

func TestCopy_AWindowIsTheRecordsWhoseTimestampsLieInIt(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.writeAged(9, 0, 8, 5, 20, 4, 1, 3, 0)
		p.copy(cli.ExitOK, append(mode, "--since", "390m", "--until", "150m"), "3 of 3")
		p.wantValues("5", "4", "3")
	})
}

func TestCopy_OrderedTimestampsEndAPartitionEarly(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeAged(5, 4, 1, 3)
	p.copy(cli.ExitOK, []string{p.resume(), "--until", "150m", "--ordered-timestamps"})
	p.wantValues("5", "4")

	p.copy(cli.ExitOK, []string{p.resume()})
	p.wantValues("5", "4", "1", "3")
}

func TestCopyResume_SinceHoldsInLaterRuns(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	soon := time.Now().Add(10 * time.Minute)
	p.copy(cli.ExitOK, []string{p.resume(), "--since", fmt.Sprint(soon.UnixMilli())})

	p.writeValues(0, "before")
	p.write(&kgo.Record{Value: []byte("at that time"), Timestamp: soon})
	p.copy(cli.ExitOK, []string{p.resume()})
	p.wantValues("at that time")
}

func TestCopyResume_ALaterRunMovesTheEndUnlessRecordsWerePassed(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.writeAged(9, 8, 5, 1, 4)
	p.copy(cli.ExitOK, []string{p.resume(), "--until", "6h"})
	p.wantValues("9", "8")

	p.copy(cli.ExitOK, []string{p.resume(), "--until", "2h"})
	p.wantValues("9", "8", "5", "4")

	refused := p.copy(cli.ExitUsage, []string{p.resume()}, "has left out records", "--ordered-timestamps")
	_, advice, _ := strings.Cut(refused.Err, "keep --until ")
	until, _, _ := strings.Cut(advice, ";")
	p.writeAged(3, 0)
	p.copy(cli.ExitOK, []string{p.resume(), "--until", until})
	p.wantValues("9", "8", "5", "4", "3")
}

func TestCopyResume_TheSameAgeFinishesAnInterruptedWindow(t *testing.T) {
	p := newCopyPair(t, 1, nil)
	p.to.CreateTopic("t", 1, nil)
	p.writeAged(0, 2, 3, 4, 5, 6, 7, 8, 9)

	window := []string{p.resume(), "--until", "1h"}
	wait, interrupt := p.start(append(window, "--rate", "2/s")...)
	awaitValues(t, p.to, "t", 1)
	interrupt()
	checkCopy(t, wait(), cli.ExitInterrupted)

	p.copy(cli.ExitOK, window)
	p.wantValues("2", "3", "4", "5", "6", "7", "8", "9")
}

func TestCopy_ARecordWithoutATimestampKeepsNone(t *testing.T) {
	inBothModes(t, 1, nil, func(t *testing.T, p *copyPair, mode []string) {
		p.write(&kgo.Record{Value: []byte("a"), Timestamp: time.UnixMilli(-1)})
		p.writeValues(0, "b")

		r := p.copy(cli.ExitOK, append(mode, "--quiet"))
		for i, want := range p.from.Records("t")[0] {
			if got := p.to.Records("t")[0][i]; !got.Timestamp.Equal(want.Timestamp) {
				t.Errorf("record %d has the timestamp %d, want %d", i, got.Timestamp.UnixMilli(), want.Timestamp.UnixMilli())
			}
		}
		if r.Err != "" {
			t.Error(r.Err)
		}
	})
}
