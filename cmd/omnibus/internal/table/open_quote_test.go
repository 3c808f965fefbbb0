package table

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

func TestFollow_ReportsAQuoteThatStaysOpen(t *testing.T) {
	for pause, want := range map[time.Duration]bool{openQuoteMax / 4: false, openQuoteMax * 3 / 4: true} {
		synctest.Test(t, func(t *testing.T) {
			file, logger := io.Pipe()
			go func() {
				defer logger.Close()
				io.WriteString(logger, "a,b\n1,\"x\n")
				for _, part := range []string{"y\nz", "\"\n"} {
					time.Sleep(pause)
					io.WriteString(logger, part)
				}
			}()
			lines, reported := text.NewReader([]text.Source{{Reader: file}}, text.Config{LineBytesMax: 100, CR: true}), false
			defer lines.Close()
			rows := NewReader(lines, ReaderConfig{
				Separator: ",", BytesMax: 100, Follow: &FollowConfig{IsNames: func([]Field) bool { return false }, OnPreamble: func(uint64, *Preamble) {}},
				Note: func(class string, _ uint64, _ string) { reported = reported || class == noteOpenQuote },
			})
			for _, text := range []string{"a,b", "1,\"x\ny\nz\""} {
				if row, err := rows.Next(t.Context()); err != nil || string(row.Bytes) != text {
					t.Fatalf("got %+v and %v, want %q", row, err, text)
				}
			}
			if reported != want {
				t.Errorf("with pauses of %v: reported is %v", pause, reported)
			}
		})
	}
}
