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

func (nothing) Close() {}

// TestLogsThatComeAndGoBeforeTheClusterAnswersAreNoted opens only the input, and replaces the log three times.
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
		following := &bookmark.Following{Tell: func(string) {}}
		j := &job{flags: &Flags{}, factory: &cli.Factory{IO: &cli.IO{}}}
		w := &Work{
			Flags: j.flags, Open: func(int) (Source, error) { return nothing{}, nil },
			Resume: &Resume{Path: path + bookmark.Ending, Work: bookmark.Work{
				Topic: "drinks", Files: []string{path}, Options: make(map[string]string), Follow: following,
			}},
		}
		if err := j.openInput(t.Context(), w, new(omnibus.Config)); err != nil {
			t.Fatal(err)
		}
		defer j.closeInput()
		for _, text := range []string{"rum\n", "gin\n", "ale\n"} {
			time.Sleep(time.Minute)
			write(text)
		}
		time.Sleep(time.Minute)
		follower, read := j.resumption.mark.Follower(), ""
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
