package core

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/accumulator"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/idempotence"
	"github.com/omnibus-kafka/omnibus/internal/recordbatch"
)

var update = flag.Bool("update", false, "write what the scripts do now into testdata")

// TestScripts runs the scripts in testdata. A script is a list of commands, a line of dashes, and the resulting decisions of the
// core:
//
//	append t/0 records=3
//	tick 5ms
//	----
//	5ms leave t/0 b1 linger
//	5ms send r1 n1 t/0 b1 epoch=0 seq=0 records=3
//
// The commands are the methods of script. Time passes only in tick. `go test ./internal/sender/core -run Scripts -update` writes
// the outcome into the files. Read it before you trust it.
func TestScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts found", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := play(t, string(text))
			if *update {
				if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
				return
			}
			if got != string(text) {
				t.Errorf("%s: the core does something else now:\n%s", file, difference(string(text), got))
			}
		})
	}
}

// play runs a script and returns it with its outcome.
func play(t *testing.T, text string) string {
	s := newScript(t)
	var out bytes.Buffer
	skipping := false // in the old outcome
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\n")
		switch {
		case line == "----":
			fmt.Fprintf(&out, "----\n%s", s.out.String())
			s.out.Reset()
			skipping = true
			continue
		case line == "":
			skipping = false
		case skipping:
			continue
		case !strings.HasPrefix(line, "#"):
			s.run(line)
		}
		fmt.Fprintln(&out, line)
	}
	if left := s.out.String(); left != "" {
		t.Errorf("behind the last block:\n%s", left)
	}
	return out.String()
}

// difference returns the first lines that differ.
func difference(want, got string) string {
	wants, gots := strings.Split(want, "\n"), strings.Split(got, "\n")
	at := 0
	for at < len(wants) && at < len(gots) && wants[at] == gots[at] {
		at++
	}
	excerpt := func(lines []string) string {
		return strings.Join(lines[max(at-3, 0):min(at+6, len(lines))], "\n\t")
	}
	return fmt.Sprintf("line %d\nwant\n\t%s\ngot\n\t%s", at+1, excerpt(wants), excerpt(gots))
}

// script is a core whose effects are written to the outcome.
type script struct {
	*stage
	out        strings.Builder
	quiet      bool
	names      map[*recordbatch.Batch]string
	batches    int
	sent       map[int]*Request // by number, until they are done
	numbers    map[*Request]int
	requests   int
	compresses map[string]*Request // by the name of the batch
	refusing   map[int32]bool      // nodes whose connection accepts no requests
	offsets    map[*accumulator.Partition]int64
	flushes    []chan struct{}
	rounds     map[*Partition]uint64 // round of the last inquiry
	aged       bool                  // records are old
	recording  idempotence.ProducerID
}

func newScript(t *testing.T) *script {
	s := &script{
		stage: newStage(t, 1<<20), names: make(map[*recordbatch.Batch]string), sent: make(map[int]*Request),
		numbers: make(map[*Request]int), compresses: make(map[string]*Request), refusing: make(map[int32]bool),
		offsets: make(map[*accumulator.Partition]int64),
		rounds:  make(map[*Partition]uint64),
	}
	s.fresh = func(b *recordbatch.Batch) {
		s.batches++
		b.MayExpireProducerID = s.aged
		s.names[b] = fmt.Sprintf("b%d", s.batches)
	}
	s.core = New(Config{
		InFlightMax: 5, ConnectionsMax: 8, RequestBytesMax: 1 << 20, Retries: -1, Encoders: 2, BrokerError: refusal,
		RetryBackoff: broker.Backoff{Min: 100 * time.Millisecond, Max: time.Second}, Reconnect: broker.Backoff{Min: 50 * time.Millisecond, Max: time.Second},
	}, s)
	return s
}

// command is a line of a script: a verb, bare words, and words with a value.
type command struct {
	t      testing.TB
	line   string
	verb   string
	words  []string
	values map[string]string
}

func (s *script) run(line string) {
	fields := strings.Fields(line)
	c := command{t: s.t, line: line, verb: fields[0], values: make(map[string]string)}
	for _, field := range fields[1:] {
		if key, value, ok := strings.Cut(field, "="); ok {
			c.values[key] = value
		} else {
			c.words = append(c.words, field)
		}
	}
	verbs := map[string]func(*command){
		"config": s.configure, "topic": s.topic, "id": s.id, "leader": s.leader, "broker": s.brokerAt, "warm": s.warm,
		"connected": s.connected, "connectfailed": s.connectFailed, "disconnected": s.disconnected, "refusing": s.refuses,
		"append": s.append, "tick": s.tick, "answer": s.answer, "lost": s.lost, "inquired": s.inquired, "encoded": s.encodedBatch,
		"flush": s.flush, "paused": s.paused, "pressure": s.pressure, "hurry": s.hurry, "number": s.number, "close": s.close, "abort": s.abort, "state": s.state, "end": s.end,
		"recorded": s.recorded, "resume": s.resume,
	}
	run, ok := verbs[c.verb]
	if !ok {
		s.t.Fatalf("%s: unknown command", line)
	}
	run(&c)
	for i, done := range s.flushes {
		select {
		case <-done:
			s.print("flushed f%d", i+1)
			s.flushes[i] = make(chan struct{})
		default:
		}
	}
}

// has reports whether the command has a bare word.
func (c *command) has(word string) bool { return slices.Contains(c.words, word) }

// text returns a value, or fallback if there is none.
func (c *command) text(key, fallback string) string {
	if v, ok := c.values[key]; ok {
		return v
	}
	return fallback
}

// number returns a value, or fallback if there is none.
func (c *command) number(key string, fallback int) int {
	v, ok := c.values[key]
	if !ok {
		return fallback
	}
	n, err := strconv.Atoi(v)
	if err != nil {
		c.t.Fatalf("%s: %v", c.line, err)
	}
	return n
}

// duration returns a value, or fallback if there is none.
func (c *command) duration(key string, fallback time.Duration) time.Duration {
	v, ok := c.values[key]
	if !ok {
		return fallback
	}
	d, err := time.ParseDuration(v)
	if err != nil {
		c.t.Fatalf("%s: %v", c.line, err)
	}
	return d
}

// print writes a line to the outcome.
func (s *script) print(format string, args ...any) {
	if !s.quiet {
		fmt.Fprintf(&s.out, "%v %s\n", s.now.Truncate(time.Millisecond), fmt.Sprintf(format, args...))
	}
}

// configure sets the core's configuration: inflight, request (maximum bytes), first (initial bytes of requests), timeout
// (for a response), retries, encoders, halt, recorded (epochs are recorded). It also sets whether records are aged.
func (s *script) configure(c *command) {
	config := &s.core.Config
	config.InFlightMax = c.number("inflight", config.InFlightMax)
	config.RequestBytesMax = c.number("request", config.RequestBytesMax)
	config.RequestBytes = c.number("first", config.RequestBytes)
	config.ProduceTimeoutMillis = int32(c.duration("timeout", time.Duration(config.ProduceTimeoutMillis)*time.Millisecond).Milliseconds())
	config.Retries = c.number("retries", config.Retries)
	config.Encoders = c.number("encoders", config.Encoders)
	config.HaltOnFailure = config.HaltOnFailure || c.has("halt")
	config.CheckpointEpochs = config.CheckpointEpochs || c.has("recorded")
	config.InputCanWait = config.InputCanWait || c.has("canwait")
	s.aged = s.aged || c.has("aged")
}

// recorded reports to the core that a partition's epoch was recorded.
func (s *script) recorded(c *command) {
	s.core.OnEpochCheckpointed(s.now, s.core.Partition(s.partition(c.words[0])), s.recording)
}

// resume sets the producer id, epoch and next sequence of an earlier process, for partition 0 of a topic that does not exist yet.
func (s *script) resume(c *command) {
	topicID := [16]byte{1}
	copy(topicID[1:], c.words[0])
	id := idempotence.ProducerID{ID: int64(c.number("id", 3)), Epoch: int16(c.number("epoch", 0))}
	numbers := idempotence.ResumeSequenceState(id, int32(c.number("next", 0)), -1, -1)
	s.core.RestoreSequences(topicID, c.words[0], map[int32]*idempotence.SequenceState{0: numbers})
}

// topic makes a topic. With "asks", leaders are asked which batches they have. Its partitions are led by broker 1 in epoch 1, and
// there is a producer id, unless the topic is "bare".
func (s *script) topic(c *command) {
	codec := map[string]recordbatch.Codec{"none": recordbatch.Uncompressed, "snappy": recordbatch.Snappy}[c.text("codec", "none")]
	config := TopicConfig{
		Acks: int16(c.number("acks", -1)), Idempotent: !c.has("plain"), Codec: codec,
		Linger: c.duration("linger", 5*time.Millisecond), DeliveryTimeout: c.duration("delivery", 2*time.Minute),
	}
	boarding := &accumulator.PartitionConfig{BatchBytes: c.number("batch", 16384), BatchBytesMax: c.number("max", 1<<20), OneRecord: c.has("single")}
	// In other scripts, the client may not read the topic, and settles doubts by sending batches again.
	t := s.addTopic(c.words[0], c.number("partitions", 1), config, boarding)
	t.topic.describeDenied = !c.has("asks")
	if c.has("bare") {
		return
	}
	s.core.SetProducerID(s.now, idempotence.ProducerID{ID: 7}, nil)
	s.core.UpdateBrokers(s.now, []Broker{s.broker(1, "one:9092"), s.broker(2, "two:9092")})
	for i := range t.acc.Partitions() {
		s.run(fmt.Sprintf("leader %s/%d", c.words[0], i))
	}
}

// partition returns the partition "topic/number".
func (s *script) partition(name string) *accumulator.Partition {
	topic, number, _ := strings.Cut(name, "/")
	for _, t := range s.topics {
		if n, err := strconv.Atoi(number); err == nil && t.topic.Name == topic {
			return t.acc.Partitions()[n]
		}
	}
	s.t.Fatalf("no partition %q", name)
	return nil
}

// node returns the node of broker n=, or of its second connection with connection=2.
func (s *script) node(c *command) *Node {
	n := s.core.node(int32(c.number("n", 1)))
	if n == nil {
		s.t.Fatalf("%s: no such broker", c.line)
	}
	if i := c.number("connection", 1); i > 1 {
		return n.connections.extra[i-2]
	}
	return n
}

// id gives the core a producer id and epoch, an error, or the reason why there is none yet.
func (s *script) id(c *command) {
	if c.has("late") {
		s.core.ProducerIDErr = errTestLost
		return
	}
	if c.has("refused") {
		s.core.SetProducerID(s.now, idempotence.ProducerID{}, errors.New("no id for you"))
		return
	}
	s.core.SetProducerID(s.now, idempotence.ProducerID{ID: int64(c.number("id", 7)), Epoch: int16(c.number("epoch", 0))}, nil)
}

// brokerAt sets the address of a broker: n, address.
func (s *script) brokerAt(c *command) {
	s.core.UpdateBrokers(s.now, []Broker{s.broker(int32(c.number("n", 1)), c.text("address", "one:9092"))})
}

// leader sets the leader of a partition: n (-1 for none), epoch, and life. Each life of the topic has another id, or none if the
// topic is "unnamed".
func (s *script) leader(c *command) {
	part := s.partition(c.words[0])
	id := [16]byte{byte(c.number("life", 1))}
	if copy(id[1:], part.Topic.Name); c.has("unnamed") {
		id = [16]byte{}
	}
	news := Leader{Partition: part, Leader: int32(c.number("n", 1)), Epoch: int32(c.number("epoch", 1)), TopicID: id}
	if c.has("gone") {
		news.Leader, news.Epoch, news.Gone = -1, -1, true
	}
	s.core.UpdateLeaders(s.now, []Leader{news})
}

// warm has the first batch of each partition acknowledged, without writing that to the outcome.
func (s *script) warm(c *command) {
	s.quiet = true
	batches, requests := s.batches, s.requests
	for _, name := range c.words {
		s.run("append " + name + " waiter")
		if n := s.core.Partition(s.partition(name)).leader; n.state != connUp {
			s.run(fmt.Sprintf("connected n=%d", n.ID))
		}
		for name := range s.compresses {
			s.run("encoded " + name)
		}
		s.run(fmt.Sprintf("answer r=%d", s.requests))
	}
	s.batches, s.requests, s.quiet = batches, requests, false
}

// connected, connectfailed and disconnected (peaceful) are events of the connection to n.
// rtt is the round trip time in milliseconds that the system reports for a new connection.
func (s *script) connected(c *command) {
	s.node(c).RTT = time.Duration(c.number("rtt", 0)) * time.Millisecond
	s.core.OnConnected(s.now, s.node(c), nil)
}

func (s *script) connectFailed(c *command) {
	n := s.node(c)
	n.LastErr = errTestLost
	s.core.OnConnectFailed(s.now, n)
}

func (s *script) disconnected(c *command) {
	n := s.node(c)
	s.refusing[n.ID] = false
	s.core.OnDisconnected(s.now, n, c.has("peaceful"))
}

// refuses makes the connection to n accept no more requests, because it has begun to close.
func (s *script) refuses(c *command) { s.refusing[s.node(c).ID] = true }

// append appends records of size bytes to a partition. With "waiter", the caller waits for the outcome of the last one.
func (s *script) append(c *command) {
	part, records := s.partition(c.words[0]), c.number("records", 1)
	for i := range records {
		value := bytes.Repeat([]byte{byte(i)}, c.number("size", 100))
		if _, err := s.appendRecord(part, value, c.has("waiter") && i == records-1); err != nil {
			s.print("refused %s: %v", c.words[0], err)
		}
	}
	if !c.has("untold") {
		s.news()
	}
}

// tick lets time pass, and calls the core whenever it wanted to be called.
func (s *script) tick(c *command) {
	wait, err := time.ParseDuration(c.words[0])
	if err != nil {
		s.t.Fatalf("%s: %v", c.line, err)
	}
	end := s.now + wait
	for range 1000 {
		next, ok := s.next()
		if !ok || next > end {
			s.now = end
			return
		}
		s.now = next
		s.core.Tick(s.now)
	}
	s.t.Fatalf("%s: the core does not come to rest", c.line)
}

// answer responds to the request r. Each partition is accepted unless it has its own code, as in t/0=6. With "t/0=none", the
// response leaves the partition out. code, offset, leader, epoch, throttle and records (index:message,…) apply to all partitions.
// held is the throughput of the connection if the sockets' buffers limit it.
func (s *script) answer(c *command) {
	r := s.take(c)
	for i, sent := range r.Batches {
		code := c.text(laneName(sent.Partition), c.text("code", "0"))
		if code == "none" {
			continue
		}
		n, err := strconv.Atoi(code)
		if err != nil {
			s.t.Fatalf("%s: %v", c.line, err)
		}
		a := PartitionResponse{Present: true, Code: int16(n), Offset: -1, LogAppendTime: -1, Leader: int32(c.number("leader", -1)), Epoch: int32(c.number("epoch", -1))}
		if n == 0 {
			a.Offset = int64(c.number("offset", int(s.offsets[sent.Partition.Part])))
			s.offsets[sent.Partition.Part] = a.Offset
			s.offsets[sent.Partition.Part] += int64(sent.Batch.Count())
		}
		for _, text := range strings.Split(c.text("records", ""), ",") {
			if index, message, ok := strings.Cut(text, ":"); ok {
				n, _ := strconv.Atoi(index)
				a.Errors = append(a.Errors, broker.RecordError{Index: int32(n), Message: message})
			}
		}
		r.responses[i] = a
	}
	r.Limit.WindowBytes = c.number("window", 0)
	r.Limit.Rate, r.Bandwidth = c.number("held", 0), c.number("width", 0)
	s.core.HandleResponse(s.now, r, c.duration("throttle", 0), true, nil)
}

// lost ends the request r without a response. With "unwritten", the broker cannot have received any of it.
func (s *script) lost(c *command) {
	s.core.HandleResponse(s.now, s.take(c), 0, !c.has("unwritten"), errTestLost)
}

// inquired answers the last inquiry about a partition. The answer is "refused", "failed", or what the leader has: epoch and last,
// unless it "forgot". If the log was read, own has the batches in it (sequence:offset,…, of epoch), and "removed" means that some
// may have been deleted. from and to describe a loss. With "stale", the answer has an old round.
func (s *script) inquired(c *command) {
	p := s.core.Partition(s.partition(c.words[0]))
	e := idempotence.LeaderState{Denied: c.has("refused"), KnowsProducer: !c.has("forgot") && !c.has("refused") && !c.has("failed")}
	e.Epoch, e.Last = int16(c.number("epoch", 0)), int32(c.number("last", -1))
	if c.has("failed") {
		e.Err = errTestLost
	}
	if own, read := c.values["own"]; read {
		e.Scanned, e.Removed = true, c.has("removed")
		for _, text := range strings.Split(own, ",") {
			if first, offset, ok := strings.Cut(text, ":"); ok {
				f, _ := strconv.Atoi(first)
				o, _ := strconv.Atoi(offset)
				e.Own = append(e.Own, idempotence.BatchInLog{Epoch: e.Epoch, First: int32(f), Offset: int64(o)})
			}
		}
	}
	if _, lost := c.values["from"]; lost {
		e.Loss = &idempotence.LostRange{From: int64(c.number("from", 0)), To: int64(c.number("to", 0))}
	}
	round := s.rounds[p]
	if c.has("stale") {
		round--
	}
	s.core.HandleLeaderState(s.now, p, round, e)
}

// take returns the request r=, which is done now.
func (s *script) take(c *command) *Request {
	n := c.number("r", 0)
	r := s.sent[n]
	if r == nil {
		s.t.Fatalf("%s: no such request, after\n%s", c.line, &s.out)
	}
	delete(s.sent, n)
	delete(s.numbers, r)
	return r
}

// encodedBatch ends the compression of a batch.
func (s *script) encodedBatch(c *command) {
	name := c.words[0]
	r := s.compresses[name]
	if r == nil {
		s.t.Fatalf("%s: no such batch", c.line)
	}
	delete(s.compresses, name)
	compressor, _ := recordbatch.NewCompressor(recordbatch.Snappy, recordbatch.Level{})
	for _, sent := range r.Batches {
		if s.names[sent.Batch.Batch] == name {
			spare, _ := sent.Batch.Compress(compressor, new(recordbatch.CompressScratch))
			s.pool.Put(spare)
		}
	}
	s.core.OnBatchCompressed(s.now, r)
}

// flush, pressure, hurry (of a partition), close and abort are calls of the producer's user.
func (s *script) flush(*command) {
	done := make(chan struct{})
	s.flushes = append(s.flushes, done)
	s.core.Flush(s.now, done)
}

// number uses up sequences of a partition, as if batches with them had been acknowledged.
func (s *script) number(c *command) {
	s.core.Partition(s.partition(c.words[0])).seq.Assign(int32(c.number("by", 0)))
}

// paused lets time pass without calling the core, as if the process had been suspended.
func (s *script) paused(c *command) {
	wait, err := time.ParseDuration(c.words[0])
	if err != nil {
		s.t.Fatalf("%s: %v", c.line, err)
	}
	s.now += wait
	s.core.OnSuspended(s.now)
	s.core.Tick(s.now)
}

func (s *script) pressure(*command) { s.core.OnMemoryPressure(s.now) }

func (s *script) hurry(c *command) {
	s.partition(c.words[0]).SkipLinger()
	s.news()
}

func (s *script) close(*command) { s.core.Close(s.now) }

func (s *script) abort(*command) { s.core.Abort(s.now, errors.New("producer closed")) }

// state writes the state of the core to the outcome.
func (s *script) state(*command) {
	links := []string{"down", "connecting", "up", "closing"}
	for _, n := range s.core.Nodes {
		s.print("node %s %s unanswered=%d departing=%d ready=%d lingering=%d", strings.TrimPrefix(nodeName(n), "n"), links[n.state], n.inFlightRequests, len(n.encodingRequests), n.ready.waiting, n.lingering.waiting)
	}
	for _, t := range s.core.topics {
		for _, p := range t.partitions {
			var names []string
			for _, b := range p.batches {
				states := []string{"waiting", "waiting", "departing", "in flight", "ended"}
				names = append(names, s.name(b.Batch)+" "+states[b.State])
			}
			s.print("lane %s [%s] in flight %d", laneName(p), strings.Join(names, ", "), p.InFlight)
		}
	}
	if next, ok := s.next(); ok {
		s.print("next in %v", (next - s.now).Truncate(time.Millisecond))
	}
}

// end checks that no batch, no request and no memory is left.
func (s *script) end(*command) {
	if err := s.leak(); err != nil {
		s.print("left over: %v", err)
	}
}

// name returns the name of a batch in the script: b1, or b1.2 for the second part of b1.
func (s *script) name(b *recordbatch.Batch) string {
	if s.names[b] == "" {
		whole := s.name(b.Parent())
		parts := 1
		for slices.Contains(slices.Collect(maps.Values(s.names)), fmt.Sprintf("%s.%d", whole, parts)) {
			parts++
		}
		s.names[b] = fmt.Sprintf("%s.%d", whole, parts)
	}
	return s.names[b]
}
