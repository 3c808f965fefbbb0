package test

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

const (
	// textPartitions is the number of partitions of the topics with text.
	textPartitions = 6
	// textLinesMin is the least number of lines in the Go distributions that can build this module.
	textLinesMin = 2_500_000
	// textRequestBytes is larger than the longest line of the distribution, the 1.4 MB of time/tzdata, and than the
	// defaults of max.request.size and of the broker's max.message.bytes.
	textRequestBytes = "2097152"
	// keySeparator separates the number of a line, which becomes the key, from the line.
	keySeparator = "\t"
)

// TestEveryLineOfGoArrivesUnchanged sends all Go source text of the Go distribution with the command, once with each
// codec. Kafka's own consumer must read the same lines, and Kafka's own tool must find all batches on disk valid. Then it
// sends the text with the line numbers as keys, and each partition must have its lines in order.
func TestEveryLineOfGoArrivesUnchanged(t *testing.T) {
	k := kafkatest.StartKafka(t, 1)
	command := buildCommand(t)
	text := goText(t)
	want := linesOf(t, text.path)
	if want.count != text.lines {
		t.Fatalf("the text has %d lines, and %d were written", want.count, text.lines)
	}
	const keyed = "text-keyed"
	codecs := map[string]string{keyed: "zstd"} // by topic
	for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
		codecs["text-"+codec] = codec
	}
	for topic, codec := range codecs {
		k.CreateTopic(topic, textPartitions, map[string]string{"max.message.bytes": textRequestBytes})
		t.Cleanup(func() { k.DeleteTopic(topic) })
		if topic == keyed {
			produceText(t, command, k, text.lines, topic, text.keyedPath, "--crlf", "keep", "--compression", codec, "--key-separator", keySeparator)
		} else {
			produceText(t, command, k, text.lines, topic, text.path, "--crlf", "keep", "--compression", codec)
		}
	}
	t.Run("on disk", func(t *testing.T) {
		t.Parallel()
		judgeSegments(t, k, codecs)
	})
	t.Run("consumed", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		kafkatest.RunJavaSource(t, filepath.Join("testdata", "Lines.java"), nil, slices.Concat([]string{k.Brokers()[0], dir}, slices.Sorted(maps.Keys(codecs)))...)
		for topic := range codecs {
			if topic == keyed {
				checkKeyed(t, filepath.Join(dir, topic), text.keyedPath, text.lines)
			} else if got := linesOf(t, filepath.Join(dir, topic)); got != want {
				t.Errorf("%s: the consumer read %d lines with digest %x, want %d with %x", topic, got.count, got.digest, want.count, want.digest)
			}
		}
	})
}

// goSources is the text of a Go distribution in one file, and in a second file with the line number before each line.
type goSources struct {
	path, keyedPath string
	lines           int
}

// goText collects every line of every .go file of the Go distribution.
func goText(t *testing.T) goSources {
	t.Helper()
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	text := goSources{path: filepath.Join(dir, "text"), keyedPath: filepath.Join(dir, "keyed")}
	var number []byte
	plain, keyed := createText(t, text.path), createText(t, text.keyedPath)
	sources := filepath.Join(strings.TrimSpace(string(root)), "src")
	err = filepath.WalkDir(sources, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || filepath.Ext(path) != ".go" {
			return err
		}
		source, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		for line := range bytes.Lines(source) {
			text.lines++
			number = append(strconv.AppendInt(number[:0], int64(text.lines), 10), keySeparator...)
			keyed.Write(number)
			for _, w := range []*bufio.Writer{plain, keyed} { // the errors are checked by Flush
				w.Write(bytes.TrimSuffix(line, []byte("\n")))
				w.WriteByte('\n')
			}
		}
		return nil
	})
	if err := errors.Join(err, plain.Flush(), keyed.Flush()); err != nil {
		t.Fatal(err)
	}
	if text.lines < textLinesMin {
		t.Fatalf("%s has %d lines of Go, want at least %d", sources, text.lines, textLinesMin)
	}
	return text
}

func createText(t *testing.T, path string) *bufio.Writer {
	t.Helper()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	return bufio.NewWriterSize(file, 1<<20)
}

// produceText runs the command. Its summary must report every line as acknowledged.
func produceText(t *testing.T, command string, k *kafkatest.Kafka, lines int, topic, path string, flags ...string) {
	t.Helper()
	args := append([]string{"produce", topic, path, "--brokers", strings.Join(k.Brokers(), ","), "--acks", "all",
		"-X", "max.request.size=" + textRequestBytes, "--summary", "json"}, flags...)
	run := exec.CommandContext(t.Context(), command, args...)
	var said strings.Builder
	run.Stderr = &said
	out, err := run.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", run, err, said.String())
	}
	var summary struct {
		Read, Acked, Unknown, Retries int
		NotWritten                    int `json:"not_written"`
		Seconds                       float64
	}
	if err := json.Unmarshal(out, &summary); err != nil {
		t.Fatalf("the summary %q: %v", out, err)
	}
	if summary.Read != lines || summary.Acked != lines || summary.NotWritten != 0 || summary.Unknown != 0 {
		t.Fatalf("of %d lines: %s", lines, out)
	}
	t.Logf("%d lines in %.1f s, %d records sent again", summary.Acked, summary.Seconds, summary.Retries)
}

// judgeSegments checks the batches of one partition of each topic, on the broker's disk, with Kafka's own tool. The tool
// takes longer than the rest of the test, so the other partitions are left to the consumer, which also checks the CRCs.
func judgeSegments(t *testing.T, k *kafkatest.Kafka, codecs map[string]string) {
	t.Helper()
	var segments []string
	for topic := range codecs {
		k.WaitInSync(topic)
		segments = append(segments, k.Segments(1, topic, 0)...)
	}
	batches := make(map[string][]kafkatest.Batch) // by topic
	for _, b := range kafkatest.DumpLogSegments(t, segments...) {
		topic := strings.TrimSuffix(filepath.Base(filepath.Dir(b.File)), "-0")
		batches[topic] = append(batches[topic], b)
	}
	for topic, codec := range codecs {
		t.Run(topic, func(t *testing.T) { judgeBatches(t, batches[topic], codec) })
	}
}

// judgeBatches checks that all batches are valid and compressed, and that there are no gaps between them.
func judgeBatches(t *testing.T, batches []kafkatest.Batch, codec string) {
	t.Helper()
	if len(batches) == 0 {
		t.Fatal("there are none")
	}
	records, compressed := 0, 0
	for _, b := range batches {
		if !b.Valid || b.Magic != 2 || b.Count != b.Records || b.ProducerID < 0 {
			t.Errorf("a batch is not as it should be: %+v", b)
		}
		records += b.Count
		if b.Codec == codec {
			compressed++
		} else if b.Codec != "none" {
			t.Errorf("a batch is compressed with another codec: %+v", b)
		}
	}
	if last := batches[len(batches)-1].LastOffset; int64(records) != last+1 {
		t.Errorf("the log has %d records and ends at offset %d", records, last)
	}
	if compressed < len(batches)*9/10 { // a small batch that compression would enlarge is sent uncompressed
		t.Errorf("%d of %d batches are compressed with %s", compressed, len(batches), codec)
	}
	t.Logf("%d batches, %d of them %s", len(batches), compressed, codec)
}

// lineSet identifies the multiset of a file's lines: their number, and the SHA-256 of the sorted SHA-256 digests of all lines.
type lineSet struct {
	count  int
	digest [sha256.Size]byte
}

// lineDigest is the SHA-256 of a line, as words that can be compared quickly.
type lineDigest [4]uint64

func (d lineDigest) compare(other lineDigest) int {
	if d[0] != other[0] {
		return cmp.Compare(d[0], other[0])
	}
	return slices.Compare(d[1:], other[1:])
}

func linesOf(t *testing.T, path string) lineSet {
	t.Helper()
	digests := make([]lineDigest, 0, 1<<22)
	eachLine(t, path, func(line []byte) {
		sum := sha256.Sum256(line)
		var d lineDigest
		for i := range d {
			d[i] = binary.BigEndian.Uint64(sum[8*i:])
		}
		digests = append(digests, d)
	})
	slices.SortFunc(digests, lineDigest.compare)
	all := sha256.New()
	var space [sha256.Size]byte
	for _, d := range digests {
		for i := range d {
			binary.BigEndian.PutUint64(space[8*i:], d[i])
		}
		all.Write(space[:])
	}
	return lineSet{count: len(digests), digest: [sha256.Size]byte(all.Sum(nil))}
}

// eachLine calls fn with every line of a file, without the newline.
func eachLine(t *testing.T, path string, fn func(line []byte)) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(data) {
		fn(bytes.TrimSuffix(line, []byte("\n")))
	}
}

// checkKeyed compares the output of the consumer, "3\tkey\tvalue" for partition 3, with the input, "key\tvalue". Every
// line must occur exactly once, and the numbers in each partition must ascend.
func checkKeyed(t *testing.T, path, inputPath string, lines int) {
	t.Helper()
	input := make([][]byte, 0, lines)
	eachLine(t, inputPath, func(line []byte) { input = append(input, line) })
	seen := make([]bool, lines)
	var last [textPartitions]int
	read, wrong := 0, 0
	fail := func(format string, args ...any) {
		if wrong++; wrong <= 10 {
			t.Errorf(format, args...)
		}
	}
	eachLine(t, path, func(line []byte) {
		read++
		place, record, _ := bytes.Cut(line, []byte(keySeparator))
		partition, err := strconv.Atoi(string(place))
		key, _, _ := bytes.Cut(record, []byte(keySeparator))
		number, err2 := strconv.Atoi(string(key))
		if err != nil || err2 != nil || partition < 0 || partition >= textPartitions || number < 1 || number > lines {
			fail("the consumer read %q", line)
			return
		}
		if !bytes.Equal(record, input[number-1]) {
			fail("line %d is %q, want %q", number, record, input[number-1])
		}
		if seen[number-1] {
			fail("line %d came twice", number)
		}
		if number <= last[partition] {
			fail("partition %d has line %d behind line %d", partition, number, last[partition])
		}
		seen[number-1], last[partition] = true, number
	})
	if read != lines {
		t.Errorf("the consumer read %d lines, want %d", read, lines)
	}
	if n := slices.Index(seen, false); n >= 0 {
		t.Errorf("line %d is missing: %q", n+1, input[n])
	}
	if wrong > 0 {
		t.Errorf("%d lines are wrong", wrong)
	}
}
