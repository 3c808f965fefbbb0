// Package upgrade has samples of the files that killed programs (kill -9) of earlier versions left on the disk. Its tests
// check that the current version continues from them: each record is in the topic once, in the partition that the earlier
// version chose.
//
// A sample is testdata/KIND-N.zip. It has the directory of the killed program and that of the embedded broker, from the
// same moment, because the last sequence that the broker knows determines which records the program has to send again.
//
//	go test ./upgrade -run Journal -update    kills a program of this version, and adds a sample of its files
//
// For a sample of another version, copy this directory to a worktree of its commit, with internal/testutil and
// internal/loopback if that commit lacks them. For the command, build that version and name it with -released.
//
// Samples do not expire. The embedded broker forgets a producer one day after the last change of its files, and the tests
// use new copies of them. The program's files get other inodes and keep their modification times, as after a restore.
package upgrade

import (
	"archive/zip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// The directories of a sample.
const (
	brokerDir  = "broker"
	programDir = "program"
)

// Samples returns the paths of all samples of a kind.
func Samples(t *testing.T, kind string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", kind+"-*.zip"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no samples testdata/%s-*.zip (%v)", kind, err)
	}
	return paths
}

// Open unpacks a sample and starts its broker. It also returns the directory of the program.
func Open(t *testing.T, sample string) (dir string, broker *embedded.Broker) {
	t.Helper()
	files, err := zip.OpenReader(sample)
	if err != nil {
		t.Fatal(err)
	}
	defer files.Close()
	dir = t.TempDir()
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	for _, file := range files.File {
		if modified, err := time.Parse(time.RFC3339Nano, file.Comment); err == nil {
			if err := os.Chtimes(filepath.Join(dir, file.Name), modified, modified); err != nil {
				t.Fatal(err)
			}
		}
	}
	broker, err = embedded.Open(embedded.Config{Dir: filepath.Join(dir, brokerDir), NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	return filepath.Join(dir, programDir), broker
}

const (
	// roundTrip slows down the program, so that it can be stopped in the middle.
	roundTrip = 100 * time.Millisecond
	// settled is how long the program has to store the records that it cannot send. With journal.Journal.Spill that takes
	// a second.
	settled = 2 * time.Second
)

// Program is a program from which a sample is made.
type Program struct {
	// Kind is the first part of the sample's name.
	Kind string
	// Records is how many records the program sends.
	Records int64
	// Topics are the topics that it sends to, with their numbers of partitions.
	Topics map[string]int32
	// Command prepares the program's directory, and returns the command to start in it.
	Command func(dir, broker string) *exec.Cmd
	// Halfway, if not nil, is called when half of the records are sent.
	Halfway func(dir string)
	// Ends says that the program runs to its end, and is not killed.
	Ends bool
}

// Add starts a program, kills it, and adds a sample of its files. From halfway on the program gets no responses, so that
// some batches are in the log without its knowledge, and others are not sent.
func Add(t *testing.T, p *Program) {
	t.Helper()
	dir := t.TempDir()
	folder := filepath.Join(dir, programDir)
	listen := testutil.FreeAddr(t)
	network := kafkatest.NewProxy(t, listen)
	broker, err := embedded.Open(embedded.Config{Dir: filepath.Join(dir, brokerDir), Listen: listen, Advertise: network.Addr()})
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	createTopics(t, network.Addr(), p.Topics)
	network.Delay(roundTrip / 2)
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := p.Command(folder, network.Addr())
	cmd.Dir, cmd.Stderr = folder, os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Process.Kill() // in case the test fails before the kill
	if !p.Ends {
		Await(t, broker, p.Records/2)
		network.SwallowResponses(true)
		if p.Halfway != nil {
			p.Halfway(folder)
		}
		time.Sleep(settled)
		cmd.Process.Kill()
	}
	if err := cmd.Wait(); err != nil && p.Ends {
		t.Fatal(err)
	}
	t.Logf("the broker has %d of %d records", recordsOf(t, broker), p.Records)

	samples, _ := filepath.Glob(filepath.Join("testdata", p.Kind+"-*.zip"))
	if err := pack(dir, filepath.Join("testdata", fmt.Sprintf("%s-%d.zip", p.Kind, len(samples)+1))); err != nil {
		t.Fatal(err)
	}
}

// Await waits until the broker has the number of records.
func Await(t *testing.T, broker *embedded.Broker, records int64) {
	t.Helper()
	testutil.Eventually(t, fmt.Sprintf("the broker has %d records", records), func() bool { return recordsOf(t, broker) >= records })
}

func createTopics(t *testing.T, broker string, topics map[string]int32) {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for name, partitions := range topics {
		if _, err := kadm.NewClient(client).CreateTopic(t.Context(), partitions, 1, nil, name); err != nil {
			t.Fatal(err)
		}
	}
}

// recordsOf returns the number of records in the broker.
func recordsOf(t *testing.T, broker *embedded.Broker) (records int64) {
	t.Helper()
	stats, err := broker.Stats()
	if err != nil {
		t.Fatal(err)
	}
	for _, topic := range stats.Topics {
		records += topic.Records
	}
	return records
}

// pack writes a sample. The comment of a program's file is its modification time, which zip would round to a second.
func pack(dir, path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	w := zip.NewWriter(file)
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if entry.IsDir() {
			_, err := w.Create(name + "/")
			return err
		}
		return packFile(w, dir, name)
	})
	return errors.Join(err, w.Close(), file.Close())
}

func packFile(w *zip.Writer, dir, name string) error {
	info, err := os.Stat(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	content, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		return err
	}
	header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: info.ModTime()}
	if strings.HasPrefix(name, programDir+"/") {
		header.Comment = info.ModTime().UTC().Format(time.RFC3339Nano)
	}
	packed, err := w.CreateHeader(header)
	if err == nil {
		_, err = packed.Write(content)
	}
	return err
}

// Record returns the i-th record of a sample. Its topic is orders, audit or log. One of three records has no key. The
// records of log name one of three partitions.
func Record(i int) omnibus.Record {
	r := omnibus.Record{Topic: "orders", Value: fmt.Append(nil, i)}
	switch {
	case i%8 == 7:
		r.Topic, r.Partition = "log", omnibus.At(int32(i%3))
	case i%8 > 4:
		r.Topic = "audit"
	}
	if i%3 > 0 {
		r.Key = fmt.Append(nil, i%40)
	}
	return r
}

// Topics has the expected values of each partition of each topic, in order.
type Topics map[string][][]string

// keylessRun is how many successive positions of a source have the same partition, if their records have no key.
const keylessRun = 1000

// Put adds a record to the partition that stored records get: by Java's hash of the key, or else by the position in the source.
func (t Topics) Put(r omnibus.Record, position uint64) {
	partitions := t[r.Topic]
	to, explicit := r.Partition.Explicit()
	switch {
	case explicit:
	case r.Key != nil:
		java := kgo.StickyKeyPartitioner(nil).ForTopic(r.Topic)
		to = int32(java.Partition(&kgo.Record{Key: r.Key}, len(partitions)))
	default:
		to = int32(position / keylessRun % uint64(len(partitions)))
	}
	partitions[to] = append(partitions[to], string(r.Value))
}

// Compare reads the topics with franz-go and compares them with t.
func (t Topics) Compare(tb testing.TB, broker *embedded.Broker) {
	tb.Helper()
	for topic, partitions := range t {
		for n, records := range kafkatest.ReadTopic(tb, []string{broker.Addr()}, topic) {
			got := make([]string, len(records))
			for i, r := range records {
				got[i] = string(r.Value)
			}
			if how := difference(got, partitions[n]); how != "" {
				tb.Errorf("partition %d of %s %s", n, topic, how)
			}
		}
	}
}

// difference says where two lists of values begin to differ. It is empty if they are equal.
func difference(got, want []string) string {
	if slices.Equal(got, want) {
		return ""
	}
	i := 0
	for i < min(len(got), len(want)) && got[i] == want[i] {
		i++
	}
	return fmt.Sprintf("has %d records, want %d; after the first %d they are %q, want %q",
		len(got), len(want), i, got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
}
