package omnibus_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/resume"
)

// A file and its marks are restored from the middle of a run, which had continued with the file after that.
func TestASourceThatIsOlderThanTheLogIsTold(t *testing.T) {
	for _, codec := range []omnibus.Compression{omnibus.CompressionNone, omnibus.CompressionZstd} {
		inBubble(t, 1, omnibus.Config{}, func(r *rig) {
			var old resume.Marks
			begin := func(marks resume.Marks) (*resume.Ledger, *omnibus.Producer, *resume.Cursor) {
				ledger := resume.NewLedger(marks, func(resume.Marks) error { return nil })
				ledger.Compare()
				p, err := omnibus.Open(resume.WithLedger(r.Context(), ledger), omnibus.Config{Brokers: r.cluster.Brokers(), Dial: r.cluster.Dial, Compression: codec})
				if err != nil {
					r.Fatal(err)
				}
				left, _, err := ledger.Topic("t").Recover(r.Context())
				if err != nil {
					r.Fatal(err)
				}
				return ledger, p, left
			}
			ledger, p, _ := begin(resume.Marks{})
			for i := range 20 {
				if i == 10 {
					time.Sleep(5 * time.Second)
					old = ledger.Marks()
				}
				rec := record(fmt.Sprint("line ", i))
				rec.Tag = uint64(i + 1)
				if _, err := p.Send(r.Context(), rec); err != nil {
					r.Fatal(err)
				}
			}
			now, cancel := context.WithCancel(r.Context())
			cancel()
			p.Shutdown(now)
			ledger.Close()

			ledger, p, left := begin(old)
			defer ledger.Close()
			defer p.Close()
			for i := range 20 {
				value := fmt.Sprint("line ", i)
				other := i == 15
				if other {
					value = "another line"
				}
				if differs := left.Differs(0, uint64(i+1), nil, []byte(value)); differs != other {
					r.Errorf("line %d differs: %v", i, differs)
				}
				if finished, _ := left.Finished(0, uint64(i+1)); !finished {
					r.Errorf("line %d counts as new", i)
				}
			}
		})
	}
}
