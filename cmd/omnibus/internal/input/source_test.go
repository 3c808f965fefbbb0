package input

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/text"
)

func gzipped(t *testing.T, text string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func zstandard(t *testing.T, text string, options ...zstd.EOption) []byte {
	t.Helper()
	var b bytes.Buffer
	w, err := zstd.NewWriter(&b, append(options, zstd.WithEncoderConcurrency(1))...)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// written writes a new file and returns its path.
func written(t *testing.T, name string, content []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCompressedInputsAreKnownByTheirContent(t *testing.T) {
	zip, std := gzipped(t, "a\nb\n"), zstandard(t, "a\nb\n")
	want := []string{v("a"), v("b")}
	for name, content := range map[string][]byte{
		"f.gz": zip, "f.zst": std, "parallel.zst": append([]byte("P*M\x18\x04\x00\x00\x00size"), std...), "f.ndjson": zip, "f": std,
		"members.gz": append(gzipped(t, "a\n"), gzipped(t, "b\n")...), "frames.zst": append(zstandard(t, "a\n"), zstandard(t, "b")...),
	} {
		compare(t, name, all(t, open(t, Sources{Files: []string{written(t, name, content)}})), want)
	}
	for name, content := range map[string][]byte{"gzip": zip, "zstd": std} {
		reader := open(t, Sources{Stdin: iotest.OneByteReader(bytes.NewReader(content))})
		compare(t, "standard input in "+name, all(t, reader), want)
	}
}

func TestWhatBeginsLikeACompressedInputAndIsNoneIsPlain(t *testing.T) {
	for _, text := range []string{"\x1f", "\x1fa", "\x28\xb5\x2f", "\x28\n", "(a"} {
		record, err := open(t, Sources{Stdin: strings.NewReader(text)}, "--format", "raw").Next(t.Context())
		if err != nil || string(record.Value) != text {
			t.Errorf("read %q, %v; want %q", record.Value, err, text)
		}
	}
}

func TestBrokenCompressedInputsAreReadErrors(t *testing.T) {
	zip, std := gzipped(t, strings.Repeat("line\n", 1000)), zstandard(t, strings.Repeat("line\n", 1000))
	named := []byte("\x1f\x8b\x08\x08\x00\x00\x00\x00\x00\x03orders") // a header cut off within the file name
	for name, test := range map[string]struct {
		content []byte
		want    string
	}{
		"cut.gz":    {zip[:len(zip)-9], "is truncated"},
		"named.gz":  {named, "is truncated"},
		"second.gz": {append(gzipped(t, "line\n"), named...), "is truncated"},
		"cut.zst":   {std[:len(std)-5], "is truncated"},
		"wrong.gz":  {[]byte("plain text\n"), "its name ends in .gz, but it is not in gzip format: rename it, or read it as it is with --no-decompress"},
		"wrong.zst": {zip[:1], "its name ends in .zst, but it is not in zstd format"},
		"empty.gz":  {nil, "its name ends in .gz, but it is empty"},
	} {
		file := written(t, name, test.content)
		reader := open(t, Sources{Files: []string{file, written(t, "next", []byte("next\n"))}})
		var last error
		value := ""
		for {
			record, err := reader.Next(t.Context())
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				last = err
				continue
			}
			value = string(record.Value)
		}
		read, ok := errors.AsType[*text.ReadError](last)
		if !ok || read.Name != file || !strings.Contains(read.Error(), test.want) || value != "next" {
			t.Errorf("%s: %v, and then %q; want %s, and then the next file", name, last, value, test.want)
		}
	}
}

func TestRawIsTheBytesOfTheFile(t *testing.T) {
	zip := gzipped(t, "a\r\nb\n")
	for name, content := range map[string][]byte{
		"f.zst":    zstandard(t, "a\r\nb\n"),
		"f.tgz":    zip,
		"cut.gz":   zip[:len(zip)-9],
		"plain.gz": []byte("a\r\n"),
		"empty.gz": {},
		"f.zip":    []byte("PK\x03\x04\x00"),
	} {
		for _, s := range []Sources{{Files: []string{written(t, name, content)}}, {Stdin: bytes.NewReader(content)}} {
			record, err := open(t, s, "--format", "raw").Next(t.Context())
			if err != nil || !bytes.Equal(record.Value, content) {
				t.Errorf("%s from %q: read %+v, %v; want %q", name, s.Files, record, err, content)
			}
		}
	}
}

func TestNoDecompressKeepsTheBytes(t *testing.T) {
	zip := gzipped(t, "a")
	reader := open(t, Sources{Files: []string{written(t, "f.gz", zip)}}, "--no-decompress", "--encoding", "binary", "--crlf", "keep")
	record, err := reader.Next(t.Context())
	if err != nil || !bytes.Equal(record.Value, zip) {
		t.Errorf("read %q, %v; want %q", record.Value, err, zip)
	}
}

// Reading with a large window needs as much memory.
func TestAZstdWindowLargerThanTheBoundIsRefused(t *testing.T) {
	text := strings.Repeat("0123456789abcdef", (8<<20)/8)
	small := zstandard(t, text, zstd.WithWindowSize((8 << 20)))
	if got := all(t, open(t, Sources{Files: []string{written(t, "f.zst", small)}, RecordBytesMax: 10})); len(got) != 1 || !strings.Contains(got[0], "longer than") {
		t.Errorf("a window of %d bytes: %.200q", (8 << 20), got)
	}
	large := zstandard(t, text, zstd.WithWindowSize(4*(8<<20)))
	if got := all(t, open(t, Sources{Files: []string{written(t, "f.zst", large)}})); len(got) != 1 || !strings.Contains(got[0], "zstd -dc --long=31") {
		t.Errorf("a window of %d bytes: %.200q", 4*(8<<20), got)
	}
}

func TestProgressCountsBytesOnTheDisk(t *testing.T) {
	zip := gzipped(t, strings.Repeat("line\n", 10_000))
	reader := open(t, Sources{Files: []string{written(t, "f.gz", zip)}})
	all(t, reader)
	if done, total := reader.Progress(); done != total || total != int64(len(zip)) {
		t.Errorf("progress %d of %d, want %d of it", done, total, len(zip))
	}
}

func TestAPersonWhoTypesIsNotKeptWaitingForMagic(t *testing.T) {
	typed, keyboard := io.Pipe()
	defer keyboard.Close()
	reader := open(t, Sources{Stdin: typed})
	go io.WriteString(keyboard, "a\n")
	if record, err := reader.Next(t.Context()); err != nil || string(record.Value) != "a" {
		t.Errorf("read %q, %v", record.Value, err)
	}
}
