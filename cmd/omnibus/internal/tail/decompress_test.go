package tail

import (
	"io"
	"os"
	"testing"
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
