package send

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/bookmark"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// TestLogsThatComeAndGoBeforeTheClusterAnswersAreNoted opens only the bookmark, and replaces the log three times.
func TestLogsThatComeAndGoBeforeTheClusterAnswersAreNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "app.log")
		write := func(text string) {
			os.Remove(path)
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("tea\n")
		w := &work{Topic: "drinks", Files: []string{path}, Resume: path + bookmark.Ending, Follow: true, shape: make(map[string]string)}
		j := newJob(w, &cli.Factory{IO: &cli.IO{Err: io.Discard}})
		if err := j.openResumption(t.Context(), new(omnibus.Config)); err != nil {
			t.Fatal(err)
		}
		defer j.closeInput()
		for _, text := range []string{"rum\n", "gin\n", "ale\n"} {
			time.Sleep(time.Minute)
			write(text)
		}
		time.Sleep(time.Minute)
		follower, read := j.resumption.Follower(), ""
		for range 2 {
			file, err := follower.Open()
			if err != nil {
				t.Fatal(err)
			}
			text := make([]byte, 4)
			if _, err := io.ReadFull(file, text); err != nil {
				t.Fatal(err)
			}
			read += string(text)
			if read == "tea\n" {
				io.Copy(io.Discard, file)
			}
			file.Close()
		}
		if lost := follower.Losses(); read != "tea\nale\n" || len(lost) != 2 {
			t.Errorf("read %q, and told of %+v", read, lost)
		}
	})
}
