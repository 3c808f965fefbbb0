//go:build unix

package operators

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// action is something that an operator does.
type action struct {
	name    string
	sources kind
	when    moment
	do      func(*run)
}

// moment is a set of the moments in a run: during the life of a process, or between two lives.
type moment int

const (
	during moment = 1 << iota
	between
	always = during | between
)

var actions = []action{
	{"restore a backup", all, always, (*run).restore},
	{"restore a slow copy", all, during, (*run).copySlowly},
	{"move to another machine", all, between, (*run).move},
	{"run a copy beside the original", all, always, (*run).runTwoCopies},
	{"remove the end of the topic", all, between, (*run).removeEnd},
	{"compact the topic", all, between, (*run).compact},
	{"the topic rejects one record", all, always, (*run).rejectOne},
	{"the topic rejects all records for a while", all, during, (*run).rejectAll},
	{"write to a missing topic", journals | outboxes, during, (*run).misspell},
	{"add a file", files, between, on((*inputFiles).add)},
	{"append to the first file", files, between, on((*inputFiles).growFirst)},
	{"remove a file", files, between, on((*inputFiles).remove)},
	{"reorder the files", files, between, on((*inputFiles).reorder)},
	{"rotate", logs, always, on((*followedLog).rotate)},
	{"rotate while the process stands still", logs, during, on((*followedLog).rotateUnseen)},
	{"rotate, and move to another machine", logs, always, on((*followedLog).rotateAndMove)},
	{"rotate", folders, always, onLog((*followedLog).rotate)},
	{"rotate while the process stands still", folders, during, onLog((*followedLog).rotateUnseen)},
	{"rotate, and move to another machine", folders, always, onLog((*followedLog).rotateAndMove)},
	{"drop a file", folders, always, on((*logFolder).drop)},
	{"rename a log", folders, always, on((*logFolder).renameLog)},
	{"update rows", outboxes, always, on((*outbox).update)},
	{"delete rows", outboxes, always, on((*outbox).delete)},
	{"correct a misspelt topic", outboxes, always, on((*outbox).correct)},
	{"change the view", outboxes, always, on((*outbox).changeView)},
	{"forbid deletes for a while", outboxes, always, on((*outbox).forbidDeletes)},
}

// on makes an action of a method of one source.
func on[S source](do func(S)) func(*run) { return func(r *run) { do(r.source.(S)) } }

// endings are the ways in which a life ends.
var endings = []action{
	{name: "kill at once", do: func(r *run) { time.Sleep(pick[time.Duration](r, 0, 10, 50) * time.Millisecond); r.end(syscall.SIGKILL) }},
	{name: "kill while sending", do: func(r *run) { r.interrupt(syscall.SIGKILL) }},
	{name: "kill while sending", do: func(r *run) { r.interrupt(syscall.SIGKILL) }},
	{name: "terminate while sending", do: func(r *run) { r.interrupt(syscall.SIGTERM) }},
	{name: "kill when idle", do: func(r *run) { r.writeSome(); r.catchUp(); r.pause(); r.end(syscall.SIGKILL) }},
	{name: "end cleanly", do: (*run).endCleanly},
	{name: "end cleanly", do: (*run).endCleanly},
}

// interrupt ends a process of which some records have arrived, and others probably wait.
func (r *run) interrupt(signal syscall.Signal) {
	r.sendSome(r.writeSome())
	r.writeSome()
	time.Sleep(pick[time.Duration](r, 0, 5, 30, 120) * time.Millisecond)
	r.end(signal)
}

// sendSome waits until one of the records from a number on has arrived, or the process has stopped.
func (r *run) sendSome(from int) {
	if r.finite && r.site.process != nil && r.site.process.records <= from { // it may have ended without them
		r.end(syscall.SIGTERM)
	}
	p := r.start(false)
	if !r.within(r.patience, func() bool { return len(r.waiting(from)) < len(r.records)-from || p.exited() || p.stopped() }) {
		r.t.Fatalf("%s, after %v", r.lacking(), r.patience)
	}
}

// endCleanly leaves nothing in flight, so that earlier actions are no reason to stop any more.
func (r *run) endCleanly() {
	r.writeSome()
	r.shrink()
	r.writeSome() // their arrival shows that the process handles SIGTERM, also if it has just been restarted
	r.catchUp()
	p := r.site.process
	r.end(syscall.SIGTERM)
	if r.clean = p == nil || p.cmd.ProcessState.Exited() && !p.stopped(); r.clean {
		r.reason, r.latent, r.checkpointed = "", "", true
	}
}

// changed records an action that is a reason to stop only if records may have been in flight.
func (r *run) changed(what string) {
	if r.latent = what; !r.clean {
		r.reason = what
	}
}

// rewound records an action after which a process may stop, and earlier records may arrive again.
func (r *run) rewound(what string) {
	r.reason, r.checkpointed = what, false
	r.mayRepeat()
}

// forgotten records that the leaders have neither the last records nor their producer. Without an acknowledged offset, omnibus
// takes that for "nothing was sent" during a producer's first hour, in which no real cluster forgets it.
func (r *run) forgotten() {
	if !r.checkpointed {
		r.mayRepeat()
	}
}

// copySite copies the source. Its process keeps running, or stands still as for a snapshot of the disk.
func (r *run) copySite() *site {
	to, how := r.newSite(), r.drawManner()
	r.step("copy %s to %s, %+v", r.site.name, to.name, how)
	if how.snapshot && r.kind != outboxes {
		defer r.site.process.freeze()()
	}
	r.source.copy(r.site, to, both, how)
	to.records = len(r.records)
	return to
}

// restore goes back to a backup. Without one, and at times also with one, it first takes a backup and lets time pass.
func (r *run) restore() {
	if len(r.backups) == 0 || r.oneIn(2) {
		if r.oneIn(2) {
			r.writeSome()
			r.catchUp()
			r.pause()
		}
		r.backups = append(r.backups, r.copySite())
		from := r.writeSome()
		pick(r, func() { r.sendSome(from) }, r.catchUp, r.shrink, r.flood)()
		r.writeSome()
	}
	r.end(pick(r, syscall.SIGKILL, syscall.SIGKILL, syscall.SIGTERM))
	if r.oneIn(3) {
		r.removeEnd()
	}
	r.putBack(pick(r, r.backups[len(r.backups)-1], pick(r, r.backups...)), pick(r, state, state, data, both, both))
}

// copySlowly continues with a copy whose parts are of different times, because much was sent while it was made.
func (r *run) copySlowly() {
	r.writeSome()
	r.catchUp()
	r.pause()
	first := r.copySite()
	r.flood()
	r.write(r.topic, 50, 0)
	r.end(syscall.SIGKILL)
	r.putBack(first, pick(r, state, state, data))
}

func (r *run) putBack(backup *site, what part) {
	r.readDeadLetters()
	how := r.drawManner()
	r.step("restore the %v of %s, %+v", what, backup.name, how)
	r.source.copy(backup, r.site, what, how)
	if what&data != 0 {
		for _, record := range r.waiting(backup.records) {
			record.optional = true // what the source itself lost cannot be sent
		}
	}
	r.rewound("restored " + what.String())
}

func (r *run) move() {
	r.end(syscall.SIGTERM)
	r.readDeadLetters()
	r.site = r.copySite()
	r.rewound("moved")
}

// runTwoCopies gives each copy records of its own, in turn. Then one of them is given up.
func (r *run) runTwoCopies() {
	if r.oneIn(2) {
		r.writeSome()
		r.catchUp()
		r.pause()
	}
	if !r.real { // only Kafka's responses tell a copy of a running original that its batch was a duplicate
		r.end(syscall.SIGTERM)
	}
	sites, count := []*site{r.site, r.copySite()}, pick(r, 1, 20, 100)
	r.rewound("copied")
	for turn := range 4 {
		r.site = sites[turn%2]
		for _, record := range r.write(r.topic, count, 0) {
			record.unordered = true
		}
		r.catchUp()
		r.readDeadLetters()
	}
	if r.oneIn(2) {
		slices.Reverse(sites)
	}
	r.site = sites[1]
	r.createTopic(r.missing)
	r.end(pick(r, syscall.SIGKILL, syscall.SIGTERM))
	r.site = sites[0]
}

// removeEnd does what retention does: it removes all records, perhaps also another program's.
func (r *run) removeEnd() {
	r.end(syscall.SIGTERM)
	if r.oneIn(2) {
		r.writeForeign("other")
	}
	r.readToEnd()
	var ends kadm.Offsets
	for partition, next := range r.next[r.topic] {
		ends.AddOffset(r.topic, int32(partition), next, -1)
	}
	r.step("delete the records before %v", r.next[r.topic])
	r.retry("delete records", func(ctx context.Context) error {
		deleted, err := r.admin.DeleteRecords(ctx, ends)
		return cmp.Or(err, deleted.Error())
	})
	if r.oneIn(2) || !r.real { // omnibus serve forgets a producer with its records
		r.expireProducers()
		r.forgotten()
	}
	r.changed("records were removed")
}

// compact lets another program write the keys of the last records, and waits until compaction has removed those.
func (r *run) compact() {
	r.end(syscall.SIGTERM)
	if r.oneIn(2) {
		r.interrupt(syscall.SIGKILL)
	}
	r.readToEnd()
	var keys []string
	count := pick(r, 20, 100)
	for _, record := range slices.Backward(r.records) {
		if len(record.arrivals) > 0 && len(keys) < count {
			keys = append(keys, string(record.arrivals[0].Key))
		}
	}
	r.writeForeign(append(keys, "other")...)
	if !r.real {
		return
	}
	r.expireProducers()
	r.forgotten()
	r.readToEnd()
	r.configure("segment.ms", "100")
	r.configure("min.cleanable.dirty.ratio", "0.0") // a few keys may follow megabytes that are compacted already
	r.configure("cleanup.policy", "compact")
	r.await("the topic is compacted", func() bool {
		r.writeForeign("other") // only a segment that is not the last is compacted
		time.Sleep(500 * time.Millisecond)
		return !slices.ContainsFunc(slices.Concat(kafkatest.ReadTopic(r.t, r.brokers, r.topic)...), func(left *kgo.Record) bool {
			return string(left.Value) != foreign && slices.Contains(keys, string(left.Key))
		})
	})
	r.configure("cleanup.policy", "delete")
	r.configure("segment.ms", "86400000")
	r.changed("records were compacted")
}

func (r *run) rejectOne() {
	topic := r.topic
	if r.kind&(journals|outboxes) != 0 && r.oneIn(2) {
		topic = r.quiet
		r.createTopic(topic)
	}
	r.rejects = true
	r.write(topic, 1, 2*recordBytesMax)[0].rejectable = true
	if r.oneIn(2) {
		r.flood()
	}
}

func (r *run) rejectAll() {
	name, wrong, right := "max.message.bytes", "70", strconv.Itoa(recordBytesMax)
	if r.oneIn(2) && r.real { // omnibus serve does not check timestamps
		name, wrong, right = "message.timestamp.before.max.ms", "0", "86400000"
	}
	r.writeSome()
	r.catchUp()
	r.configure(name, wrong)
	r.rejects = true
	for _, record := range r.write(r.topic, 20, 0) {
		record.rejectable = true
	}
	// The source may set the records aside, stop, or keep trying: the operator notices after a while.
	p := r.start(false)
	r.within(3*time.Second, func() bool { return p.exited() || r.lacking() == "" })
	r.pause()
	r.end(syscall.SIGTERM)
	r.configure(name, right)
	r.start(false)
}

// createLate creates the run's topic when the first process runs. `omnibus produce` may have stopped, and is started again.
func (r *run) createLate() {
	r.pause()
	r.createTopic(r.topic)
	if r.kind&(files|logs) != 0 {
		r.reason = "the topic was missing"
		r.restart()
		r.reason = ""
	}
}

func (r *run) misspell() {
	r.write(r.missing, pick(r, 1, 50), 0)
	if r.oneIn(2) {
		r.flood()
	}
	if r.oneIn(3) {
		r.createTopic(r.missing)
	}
}

// flood passes several times a journal's BytesMax through a source, whose process must then shrink it.
func (r *run) flood() {
	const padding, count = 10_000, 40
	r.writeSome()
	if r.shrink(); r.kind&(files|logs|folders) != 0 {
		return
	}
	r.flooded = true
	for range 3 * journalBytesMax / (padding * count) {
		r.write(r.topic, count, padding)
		r.catchUp()
	}
	r.shrink()
}
