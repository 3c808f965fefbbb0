package produce_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// appended adds lines to a file.
func appended(t *testing.T, path, lines string) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := file.WriteString(lines); err != nil {
		t.Fatal(err)
	}
	if err := file.Close(); err != nil {
		t.Fatal(err)
	}
}

// asIfKilled changes a bookmark to that of a run which is killed before it has dropped its extents. Its files must have been sent one
// after the other, in the order of their names.
func asIfKilled(bookmark string) string {
	var state map[string]json.RawMessage
	var table struct {
		Since   int64                        `json:"since"`
		Streams []map[string]json.RawMessage `json:"streams"`
	}
	bookmark = strings.NewReplacer(`,"settled":true`, "", `,"closed":true`, "").Replace(bookmark)
	if json.Unmarshal([]byte(bookmark), &state) != nil || json.Unmarshal(state["table"], &table) != nil {
		return bookmark // it is the input
	}
	var extents []map[string]any
	next := uint64(1)
	for _, stream := range table.Streams {
		var progress struct {
			Sent  struct{ N int64 }
			Lines uint64
		}
		json.Unmarshal(stream["progress"], &progress)
		extents = append(extents, map[string]any{"stream": stream["stream"], "to": progress.Sent.N, "final": true, "first": next, "line": 1})
		next += progress.Lines
		delete(stream, "progress")
	}
	state["table"], _ = json.Marshal(table)
	state["extents"], _ = json.Marshal(extents)
	delete(state, "letters_from")
	text, _ := json.Marshal(state)
	return string(text)
}

// valuesOf returns the sorted values of a topic.
func valuesOf(c *kafkatest.Cluster, topic string) (values []string) {
	for _, r := range slices.Concat(c.Records(topic)...) {
		values = append(values, string(r.Value))
	}
	slices.Sort(values)
	return values
}

func TestResumeSendsWhatIsNew(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3))
	path := filepath.Join(t.TempDir(), "in.txt")
	line := "produce drinks " + path + " --resume"
	appended(t, path, "tea\ncoffee\n")
	expect(t, onCluster(t, c, nil, line), 0, "2 0 2 0 0")
	expect(t, onCluster(t, c, nil, line), 0, "0 0 0 0 0", "nothing has been added since", path+".omnibus")
	if quiet := onCluster(t, c, nil, line+" --quiet"); quiet.stderr != "" {
		t.Errorf("with --quiet: %s", quiet.stderr)
	}
	appended(t, path, "rum\n")
	third := onCluster(t, c, nil, line)
	expect(t, third, 0, "1 0 1 0 0")
	if strings.Contains(third.stderr, "nothing has been added") {
		t.Errorf("with a new line: %s", third.stderr)
	}
	if got := valuesOf(c, "drinks"); !slices.Equal(got, []string{"coffee", "rum", "tea"}) {
		t.Errorf("the topic has %q", got)
	}
}

func TestResumeLearnsTheNamesOfColumnsAgain(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("prices", 3))
	path := filepath.Join(t.TempDir(), "in.csv")
	line := "produce prices " + path + " --format csv --key-column sku --value-column price --csv-header --resume=" + path + ".mark"
	appended(t, path, "sku,price\nA,1\nB,2\n")
	expect(t, onCluster(t, c, nil, line), 0, "2 0 2 0 0")
	appended(t, path, "C,3\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	if got := valuesOf(c, "prices"); !slices.Equal(got, []string{"1", "2", "3"}) {
		t.Errorf("the topic has %q", got)
	}
}

func TestResumeKeepsEachLetterOnce(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	dir := t.TempDir()
	path, kept := filepath.Join(dir, "in.ndjson"), filepath.Join(dir, "letters")
	line := fmt.Sprintf("produce drinks %s --key .id --on-bad-input dlq --dlq %s --resume", path, kept)
	appended(t, path, "{\"id\":1}\nno json\n{\"id\":2}\n")
	expect(t, onCluster(t, c, nil, line), 4, "3 1 2 0 0")
	appended(t, path, "{\"id\":3}\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	if got := letters(t, kept); len(got) != 1 {
		t.Errorf("letters %q, want one", got)
	}
	if got := valuesOf(c, "drinks"); len(got) != 3 {
		t.Errorf("the topic has %q", got)
	}
}

func TestWhatCannotBeResumedIsAMistake(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	for flags, want := range map[string]string{
		"--resume":                                   "needs files",
		path + " --on-doubt again":                   "requires --resume",
		path + " --resume --olddir old":              "--follow",
		path + " --resume --on-doubt skip":           "want stop or again",
		path + " --resume --repeat 2":                "--repeat",
		path + " --resume position":                  "write --resume=FILE",
		path + " --resume --acks 1":                  "acks=all",
		path + " --resume --partitioner round-robin": "the same partition",
	} {
		if r := onCluster(t, c, nil, "produce drinks "+flags); r.code != 1 || !strings.Contains(r.stderr, want) {
			t.Errorf("%s: code %d, %s, want %q", flags, r.code, r.stderr, want)
		}
	}
}

func TestAFileKeepsThePartitionerWithWhichItWasBegun(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 5))
	path := filepath.Join(t.TempDir(), "in.ndjson")
	line := "produce drinks " + path + " --key .id --resume"
	for _, change := range []string{"", " -X partitioner.ignore.keys=true", " --partitioner sarama-hash", ""} {
		for id := range 20 {
			appended(t, path, fmt.Sprintf("{\"id\":%d}\n", id))
		}
		r := onCluster(t, c, nil, line+change)
		expect(t, r, 0, "20 0 20 0 0")
		if told := strings.Contains(r.stderr, "; keeping it, so that each key stays"); told != (change != "") {
			t.Errorf("with%s: %s", change, r.stderr)
		}
	}
	partitions := make(map[string]int)
	for partition, records := range c.Records("drinks") {
		for _, r := range records {
			if before, known := partitions[string(r.Key)]; known && before != partition {
				t.Errorf("key %s is in partitions %d and %d", r.Key, before, partition)
			}
			partitions[string(r.Key)] = partition
		}
	}
	if len(partitions) != 20 {
		t.Errorf("%d keys arrived", len(partitions))
	}
}

func TestALargerRequestSizeHoldsOnceEachOutcomeIsKnown(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	long := strings.Repeat("x", 3000) + "\n"
	line := "produce drinks " + path + " --resume --on-bad-input skip -X max.request.size="
	appended(t, path, "tea\n"+long+"coffee\n")
	expect(t, onCluster(t, c, nil, line+"2000"), 4, "3 1 2 0 0")
	appended(t, path, long)
	expect(t, onCluster(t, c, nil, line+"4000"), 0, "1 0 1 0 0")

	bookmark := path + ".omnibus" // as a killed run leaves it
	text, err := os.ReadFile(bookmark)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(bookmark, []byte(strings.Replace(string(text), `"settled":true`, `"settled":false`, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	appended(t, path, long)
	expect(t, onCluster(t, c, nil, line+"2000"), 0, "1 0 1 0 0", "max.request.size stays 4000", "is 2000 from the next run on")
	appended(t, path, long)
	expect(t, onCluster(t, c, nil, line+"2000"), 4, "1 1 0 0 0")
}

// A killed run may have a line under way that the smaller buffer would refuse.
func TestASmallerBufferHoldsOnceEachOutcomeIsKnown(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	long := strings.Repeat("x", 3000) + "\n"
	line := "produce drinks " + path + " --resume -X batch.size=100 -X buffer.memory="
	appended(t, path, "tea\n")
	expect(t, onCluster(t, c, nil, line+"8000"), 0, "1 0 1 0 0")
	text, err := os.ReadFile(path + ".omnibus")
	if err != nil {
		t.Fatal(err)
	}
	killed := strings.Replace(string(text), `,"settled":true`, "", 1)
	if err := os.WriteFile(path+".omnibus", []byte(killed), 0o600); err != nil {
		t.Fatal(err)
	}
	appended(t, path, long)
	expect(t, onCluster(t, c, nil, line+"2000"), 0, "1 0 1 0 0")
	appended(t, path, "coffee\n"+long)
	expect(t, onCluster(t, c, nil, line+"2000"), 4, "2 1 1 0 0")
}

// This happens if a virtual machine is reset to a snapshot: the file and its bookmark are older than the topic, and other
// lines follow.
func TestAFileThatIsOlderThanTheTopicIsNotTakenForSent(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 2))
	path := filepath.Join(t.TempDir(), "in.txt")
	line := "produce drinks " + path + " --resume"
	lines := func(name string, count int) {
		for i := range count {
			appended(t, path, fmt.Sprintln(name, i))
		}
	}
	lines("first", 2000)
	expect(t, onCluster(t, c, nil, line), 0, "2000 0 2000 0 0")
	snapshot := make(map[string][]byte)
	for _, name := range []string{path, path + ".omnibus"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		snapshot[name] = text
	}
	lines("gone", 1000)
	expect(t, onCluster(t, c, nil, line), 0, "1000 0 1000 0 0")
	for name, text := range snapshot {
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	lines("new", 3000)
	expect(t, onCluster(t, c, nil, line), 0, "3000 0 3000 0 0")
	if values := slices.Compact(valuesOf(c, "drinks")); len(values) != 6000 {
		t.Errorf("the topic has %d lines, want 6000", len(values))
	}
}

// TestRecordsWithoutAKeyHaveTheSamePartitionInEachRun compares the partitions with the rule, which depends only on the
// line.
func TestRecordsWithoutAKeyHaveTheSamePartitionInEachRun(t *testing.T) {
	t.Parallel()
	const lines, partitions = 5000, 3
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("numbers", partitions))
	path := filepath.Join(t.TempDir(), "in.txt")
	var text strings.Builder
	for i := range lines {
		fmt.Fprintln(&text, i)
	}
	appended(t, path, text.String())
	expect(t, onCluster(t, c, nil, "produce numbers "+path+" --resume"), 0, fmt.Sprintf("%d 0 %d 0 0", lines, lines))
	for partition, records := range c.Records("numbers") {
		for _, r := range records {
			line, err := strconv.Atoi(string(r.Value))
			if want := (line + 1) / 1000 % partitions; err != nil || want != partition {
				t.Fatalf("line %d is in partition %d, want %d", line+1, partition, want)
			}
		}
	}
}

func TestResumeGoesOnAtRecordsThatTheTopicRefuses(t *testing.T) {
	t.Parallel()
	const lines, every = 3000, 100
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	c.CreateTopic("numbers", 3, map[string]string{"max.message.bytes": "1500"})
	dir := t.TempDir()
	path, kept := filepath.Join(dir, "in.txt"), filepath.Join(dir, "letters")
	var text strings.Builder
	for i := range lines {
		fmt.Fprint(&text, i)
		if i%every == 0 {
			text.WriteString(strings.Repeat("x", 2000))
		}
		fmt.Fprintln(&text)
	}
	appended(t, path, text.String())
	refused := lines / every
	expect(t, onCluster(t, c, nil, "produce numbers "+path+" --resume --dlq "+kept), 2, fmt.Sprintf("%d 0 %d %d 0", lines, lines-refused, refused))
	if got := letters(t, kept); len(got) != refused {
		t.Errorf("%d letters, want %d", len(got), refused)
	}
}

// A killed run may have requests under way, which a broker accepts once a line has taken the sequence of a refused one.
func TestNoLineTakesTheSequenceOfOneThatTheTopicRefused(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1))
	c.CreateTopic("drinks", 1, map[string]string{"max.message.bytes": "1500"})
	path := filepath.Join(t.TempDir(), "in.txt")
	line := "produce drinks " + path + " --resume --on-bad-input skip"
	appended(t, path, "tea\n"+strings.Repeat("x", 2000)+"\n")
	expect(t, onCluster(t, c, nil, line), 2, "2 0 1 1 0")
	text, err := os.ReadFile(path + ".omnibus")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path+".omnibus", []byte(asIfKilled(string(text))), 0o600); err != nil {
		t.Fatal(err)
	}
	appended(t, path, "coffee\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	records := c.Records("drinks")[0]
	if len(records) != 2 {
		t.Fatalf("the topic has %d records, want 2", len(records))
	}
	if a, b := records[0], records[1]; a.ProducerID == b.ProducerID && a.ProducerEpoch == b.ProducerEpoch {
		t.Errorf("both lines are in epoch %d of producer %d", a.ProducerEpoch, a.ProducerID)
	}
}

func TestWhatIsInDoubtStopsOrIsSentAgain(t *testing.T) {
	t.Parallel()
	first := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	dir := t.TempDir()
	water, path := filepath.Join(dir, "water.txt"), filepath.Join(dir, "in.txt")
	appended(t, water, "still\nsparkling\n")
	appended(t, path, "tea\ncoffee\n")
	line := "produce drinks " + water + " " + path + " --resume"
	expect(t, onCluster(t, first, nil, line), 0, "4 0 4 0 0")
	appended(t, path, "rum\n")

	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	for range 2 {
		r := onCluster(t, c, nil, line)
		for _, want := range []string{"a different cluster", "partition 0 from " + path + ":3 on", "--on-doubt again", "before these lines are not sent again", "delete " + water + ".omnibus"} {
			if r.code != 3 || !strings.Contains(r.stderr, want) {
				t.Errorf("code %d, want 3 and %q: %s", r.code, want, r.stderr)
			}
		}
	}
	expect(t, onCluster(t, c, nil, line+" --on-doubt again"), 0, "1 0 1 0 0", "partition 0 from "+path+":3 on", "before these lines are not sent again", "records from "+path+":3 on")
	appended(t, path, "gin\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
	if got := valuesOf(c, "drinks"); !slices.Equal(got, []string{"gin", "rum"}) {
		t.Errorf("the topic has %q", got)
	}
}

// TestDoubtIsSettledOnce has nothing to send after the doubt, so no sequence number shows where to continue.
func TestDoubtIsSettledOnce(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "in.txt")
	line := "produce drinks " + path + " --resume"
	appended(t, path, "tea\ncoffee\n")
	expect(t, onCluster(t, kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1)), nil, line), 0, "2 0 2 0 0")
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	expect(t, onCluster(t, c, nil, line+" --on-doubt again"), 0, "0 0 0 0 0")
	appended(t, path, "rum\n")
	expect(t, onCluster(t, c, nil, line), 0, "1 0 1 0 0")
}

func TestATopicMadeAnewWithFewerPartitionsStops(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "in.txt")
	appended(t, path, "tea\n")
	line := "produce drinks " + path + " --resume --on-doubt again"
	expect(t, onCluster(t, kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 3)), nil, line), 0, "1 0 1 0 0")
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	if r := onCluster(t, c, nil, line); r.code != 3 || !strings.Contains(r.stderr, "1 partitions instead of 3") {
		t.Errorf("code %d, want 3: %s", r.code, r.stderr)
	}
}

// TestALogThatHasMoreThanItsLeaderRemembersIsReadOnce uses the bookmark of a process that ended before its first batch was
// acknowledged. Its broker does not list the producer, because kfake lists only producers with a transaction.
func TestALogThatHasMoreThanItsLeaderRemembersIsReadOnce(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("drinks", 1))
	path := filepath.Join(t.TempDir(), "in.txt")
	line := "produce drinks " + path + " --resume"
	appended(t, path, "tea\ncoffee\n")
	expect(t, onCluster(t, c, nil, line), 0, "2 0 2 0 0")
	text, err := os.ReadFile(path + ".omnibus")
	if err != nil {
		t.Fatal(err)
	}
	early := strings.Replace(string(text), `"next":2,"from":3,"offset":1`, `"next":0,"from":1,"offset":-1`, 1)
	if early == string(text) {
		t.Fatalf("the bookmark is %s", text)
	}
	early = asIfKilled(early)
	if err := os.WriteFile(path+".omnibus", []byte(early), 0o600); err != nil {
		t.Fatal(err)
	}
	appended(t, path, "rum\n")
	r := onCluster(t, c, nil, line)
	if got := valuesOf(c, "drinks"); r.code != 0 || !slices.Equal(got, []string{"coffee", "rum", "tea"}) {
		t.Errorf("code %d, the topic has %q: %.1000s", r.code, got, r.stderr)
	}
}
