package tail

import (
	"io"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestDecompress_FailsIfTruncationHasRemovedText(t *testing.T) {
	for program, ending := range map[string]string{"gzip": ".gz", "bzip2": ".bz2", "zstd": ".zst", "lz4": ".lz4", "zip": ".zip", "xz": ".xz"} {
		t.Run(program, func(t *testing.T) {
			requireCompressor(t, program)
			f := newFolder(t)
			f.write(20)
			f.pack(program, ending, f.path, f.path+".1")
			name := f.path + ".1" + ending
			whole, err := os.ReadFile(name)
			f.must(err)
			for length := 1; length <= len(whole); length++ {
				f.must(os.WriteFile(name, whole[:length], 0o600))
				file, err := os.Open(name)
				f.must(err)
				text, err := io.ReadAll(decompress(file, name))
				f.must(file.Close())
				if err == nil && string(text) != f.written.String() || err != nil && length == len(whole) {
					t.Errorf("%d of %d bytes: read %d, error %v", length, len(whole), len(text), err)
				}
			}
		})
	}
}

func TestFollow_DoesNotResendAnArchiveThatWasIncompleteAtFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFolder(t)
		f.needsUnixRemoval()
		f.write(3000)
		p, err := start(f, nil)
		f.must(err)
		time.Sleep(time.Second)
		f.tick()
		f.rename()
		f.gzip(f.path + ".1")
		archive, err := os.ReadFile(f.path + ".1.gz")
		f.must(err)
		f.must(os.WriteFile(f.path+".1.gz", archive[:len(archive)/2], 0o600))
		f.reopen()
		f.write(1)
		time.Sleep(2 * time.Second)
		f.must(os.WriteFile(f.path+".1.gz", archive, 0o600))
		time.Sleep(2 * errorGracePeriod)
		if _, texts := p.kill(nil, nil); strings.Join(texts, "") != f.written.String() || len(p.told) > 0 {
			t.Errorf("read %d files, and told %q", len(texts), p.told)
		}
	})
}
