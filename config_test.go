package omnibus

import (
	"errors"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"
)

func resolved(t *testing.T, c Config) (*settings, []Note) {
	t.Helper()
	if c.Brokers == nil {
		c.Brokers = []string{"localhost:9092"}
	}
	s, notes, err := newSettings(c)
	if err != nil {
		t.Fatal(err)
	}
	return s, notes
}

func noteOn(notes []Note, name string) bool {
	return slices.ContainsFunc(notes, func(n Note) bool { return n.Name == name })
}

func TestZeroConfigIsJavasDefaultsWithoutANote(t *testing.T) {
	s, notes := resolved(t, Config{})
	if len(notes) > 0 {
		t.Errorf("notes %v, want none", notes)
	}
	checks := map[string][2]any{
		"linger":           {s.Linger, 5 * time.Millisecond},
		"batch":            {s.BatchBytes, 16384},
		"batch max":        {s.BatchBytesMax, 1 << 20},
		"buffer":           {s.BufferBytes, int64(32 << 20)},
		"in flight":        {s.MaxInFlight, 5},
		"delivery timeout": {s.DeliveryTimeout, 2 * time.Minute},
		"idempotent":       {s.defaultTopic.idempotent, true},
		"lz4 level":        {s.LZ4Level, 9},
		"gzip level":       {s.GzipLevel, -1},
		"client id":        {s.ClientID, "omnibus"},
	}
	for name, c := range checks {
		if c[0] != c[1] {
			t.Errorf("%s is %v, want %v", name, c[0], c[1])
		}
	}
	if s.Logger == nil {
		t.Error("no logger: failures that nobody looks at would be silent")
	}
}

func TestNoneIsJavasZero(t *testing.T) {
	s, _ := resolved(t, Config{Linger: None, MaxBlock: None, Retries: None, RetryBackoff: None, CloseTimeout: None, BatchBytes: None, RebootstrapTrigger: None})
	if s.Linger != 0 || s.MaxBlock != 0 || s.Retries != 0 || s.RetryBackoff != 0 || s.CloseTimeout != 0 || s.RebootstrapTrigger != 0 {
		t.Errorf("None left something: %+v", s.Config)
	}
	if s.BatchBytes != 1 || s.BatchBytesMax != 1 {
		t.Errorf("batches of %d to %d bytes, want 1: one record a batch", s.BatchBytes, s.BatchBytesMax)
	}
	kept, _ := resolved(t, Config{SendBufferBytes: None, ReceiveBufferBytes: None, ConnectionIdle: None})
	if kept.SendBufferBytes != None || kept.ReceiveBufferBytes != None || kept.ConnectionIdle != None {
		t.Errorf("Java's -1 was not kept: %+v", kept.Config)
	}
}

func TestWhatTurnsIdempotenceOffIsNoted(t *testing.T) {
	for name, c := range map[string]Config{
		"acks=1":    {Acks: AcksLeader},
		"acks=0":    {Acks: AcksNone},
		"no retry":  {Retries: None},
		"in flight": {Acks: AcksLeader, MaxInFlight: 10},
	} {
		s, notes := resolved(t, c)
		if !s.DisableIdempotence || s.defaultTopic.idempotent || !noteOn(notes, "enable.idempotence") {
			t.Errorf("%s: disabled %v, notes %v; want it off, with a note", name, s.DisableIdempotence, notes)
		}
	}
	if s, notes := resolved(t, Config{Acks: AcksLeader, DisableIdempotence: true}); len(notes) > 0 || s.defaultTopic.idempotent {
		t.Errorf("notes %v, want none: it was said", notes)
	}
}

func TestATopicMayKeepIdempotenceThatTheOthersDoWithout(t *testing.T) {
	s, _ := resolved(t, Config{Acks: AcksLeader, Topics: map[string]TopicConfig{"orders": {Acks: new(AcksAll)}, "clicks": {}}})
	if !s.topic("orders").idempotent || s.topic("clicks").idempotent || s.topic("else").idempotent {
		t.Error("idempotence does not follow the topic's acks")
	}
	s, _ = resolved(t, Config{Topics: map[string]TopicConfig{"clicks": {Acks: new(AcksNone)}}})
	if s.topic("clicks").idempotent || !s.topic("else").idempotent {
		t.Error("idempotence does not follow the topic's acks")
	}
}

func TestDefaultDeliveryTimeoutGivesWay(t *testing.T) {
	s, notes := resolved(t, Config{RequestTimeout: 5 * time.Minute})
	if want := 5*time.Minute + 5*time.Millisecond; s.DeliveryTimeout != want || !noteOn(notes, "delivery.timeout.ms") {
		t.Errorf("delivery timeout %v, notes %v; want %v and a note", s.DeliveryTimeout, notes, want)
	}
}

func TestBackoffsFollowJavasRules(t *testing.T) {
	s, _ := resolved(t, Config{ReconnectBackoff: 3 * time.Second})
	if s.ReconnectBackoffMax != 3*time.Second {
		t.Errorf("reconnect backoff grows to %v, want a constant 3s when it is set alone", s.ReconnectBackoffMax)
	}
	s, notes := resolved(t, Config{RetryBackoff: 5 * time.Second})
	if s.RetryBackoff != time.Second || !noteOn(notes, "retry.backoff.ms") {
		t.Errorf("retry backoff %v, notes %v; want the maximum, 1s, and a note", s.RetryBackoff, notes)
	}
	s, _ = resolved(t, Config{MetadataMaxAge: None, RetryBackoff: 20 * time.Millisecond})
	if s.MetadataMaxAge != 20*time.Millisecond {
		t.Errorf("metadata is refreshed every %v, want every retry backoff", s.MetadataMaxAge)
	}
}

func TestBatchBytesMaxDefaultKeepsToItsNeighbours(t *testing.T) {
	for _, c := range []struct {
		config Config
		want   int
	}{
		{Config{MaxRequestBytes: 4 << 20}, 4 << 20},
		{Config{BufferBytes: 1 << 20}, 512 << 10},
		{Config{BatchBytes: 2 << 20}, 2 << 20},
		{Config{BatchBytes: 16384, BatchBytesMax: 16384}, 16384},
	} {
		if s, _ := resolved(t, c.config); s.BatchBytesMax != c.want {
			t.Errorf("%d, want %d", s.BatchBytesMax, c.want)
		}
	}
}

func TestBrokersArePlainAndNamedOnce(t *testing.T) {
	s, notes := resolved(t, Config{Brokers: []string{"a:9092", "PLAINTEXT://B.example:9092", " b.EXAMPLE:9092 ", "[::1]:9092"}})
	if want := []string{"a:9092", "B.example:9092", "[::1]:9092"}; !slices.Equal(s.Brokers, want) {
		t.Errorf("brokers %q, want %q", s.Brokers, want)
	}
	if !noteOn(notes, "bootstrap.servers") {
		t.Error("no note about the broker named twice")
	}
}

func TestTopicInheritsWhatItDoesNotSet(t *testing.T) {
	s, _ := resolved(t, Config{Compression: CompressionZstd, ZstdLevel: 7, GzipLevel: 4, Linger: time.Second, Topics: map[string]TopicConfig{
		"plain": {},
		"own":   {Compression: new(CompressionGzip), Linger: None, BatchBytes: 2 << 20, DeliveryTimeout: time.Hour},
		"level": {CompressionLevel: 12},
		"alone": {BatchBytes: None},
	}})
	base := topicSettings{AcksAll, true, CompressionZstd, 7, time.Second, 16384, 1 << 20, 2 * time.Minute}
	own, level, alone := base, base, base
	own.codec, own.level, own.linger, own.batchBytes, own.batchBytesMax, own.deliveryTimeout = CompressionGzip, 4, 0, 2<<20, 2<<20, time.Hour
	level.level = 12
	alone.batchBytes, alone.batchBytesMax = 1, 1
	for name, want := range map[string]topicSettings{"plain": base, "own": own, "level": level, "alone": alone, "unnamed": base} {
		if got := *s.topic(name); got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}
}

func TestNumbersOfAProgramsOwnConfigurationMeanWhatTheySay(t *testing.T) {
	s, _ := resolved(t, Config{Retries: Exactly(0), Linger: Exactly(time.Duration(0)), RetryBackoff: Exactly(time.Second), ConnectionIdle: Exactly(time.Duration(0)), Acks: AcksOf(0)})
	if s.Retries != 0 || s.Linger != 0 || s.RetryBackoff != time.Second || s.ConnectionIdle != None || s.Acks != AcksNone {
		t.Errorf("retries %d, linger %v, backoff %v, idle %v, acks %v", s.Retries, s.Linger, s.RetryBackoff, s.ConnectionIdle, s.Acks)
	}
	for want, c := range map[string]Config{
		"Retries (retries) is -1: want 0 to ":                      {Retries: Exactly(-1)},
		"Linger (linger.ms) is -1ns: want 0s or more":              {Linger: Exactly(time.Duration(-1))},
		"RequestTimeout (request.timeout.ms) is -1ns: want 1ms to": {RequestTimeout: Exactly(time.Duration(0))},
		"Acks (acks) is unknown(-128): want one of the constants":  {Acks: AcksOf(2)},
		"Acks (acks) is unknown(7): want one of the constants":     {Acks: AcksOf(7)},
	} {
		c.Brokers = []string{"a:1"}
		if err := c.Validate(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%v\nwant %s", err, want)
		}
	}
	if AcksOf(-1) != AcksAll || AcksOf(1) != AcksLeader {
		t.Error("Kafka's numbers are not kept")
	}
}

func TestOneCompressionLevelIsForWhateverCodecIsUsed(t *testing.T) {
	s, notes := resolved(t, Config{Compression: CompressionZstd, CompressionLevel: 12, LZ4Level: 3, Topics: map[string]TopicConfig{
		"plain": {Compression: new(CompressionNone)},
		"gzip":  {Compression: new(CompressionGzip)}, // 12 is not a level of gzip
		"lz4":   {Compression: new(CompressionLZ4)},  // this topic has its own level
		"own":   {CompressionLevel: 5},
	}})
	for name, want := range map[string]int{"unnamed": 12, "plain": 0, "gzip": None, "lz4": 3, "own": 5} {
		if got := s.topic(name).level; got != want {
			t.Errorf("%s: level %d, want %d", name, got, want)
		}
	}
	if len(notes) > 0 {
		t.Errorf("notes %v", notes)
	}
}

func TestInheritedDeliveryTimeoutGivesWayToATopicsLinger(t *testing.T) {
	s, notes := resolved(t, Config{Topics: map[string]TopicConfig{"slow": {Linger: 10 * time.Minute}}})
	if want := 10*time.Minute + 30*time.Second; s.topic("slow").deliveryTimeout != want || !noteOn(notes, "delivery.timeout.ms") {
		t.Errorf("got %v and %v, want %v and a note", s.topic("slow").deliveryTimeout, notes, want)
	}
}

func TestSettingsDoNotShareTheCallersSlices(t *testing.T) {
	c := Config{Brokers: []string{"a:1"}, Topics: map[string]TopicConfig{"x": {}}}
	s, _ := resolved(t, c)
	c.Brokers[0] = "changed:1"
	delete(c.Topics, "x")
	if s.Brokers[0] != "a:1" || len(s.Topics) != 1 {
		t.Error("a change after Open reached the settings")
	}
}

func TestEnumsReadWhatTheyWrite(t *testing.T) {
	roundTrip(t, []Acks{AcksAll, AcksLeader, AcksNone}, acksNames)
	roundTrip(t, []Compression{CompressionNone, CompressionGzip, CompressionSnappy, CompressionLZ4, CompressionZstd}, compressionNames)
	roundTrip(t, []MetadataRecovery{RecoveryRebootstrap, RecoveryNone}, recoveryNames)
	roundTrip(t, []DNSLookup{DNSAllAddresses, DNSCanonicalBootstrap}, dnsNames)
	var acks Acks = AcksNone
	if err := acks.UnmarshalText([]byte(" -1 ")); err != nil || acks != AcksAll {
		t.Errorf("-1 is %v, %v; want all", acks, err)
	}
	if got := Acks(9).String(); got != "unknown(9)" {
		t.Errorf("got %q", got)
	}
}

func roundTrip[T interface {
	~int8
	flagValue
}, P interface {
	*T
	UnmarshalText([]byte) error
}](t *testing.T, values []T, names []string) {
	t.Helper()
	if len(values) != len(names) {
		t.Errorf("%d values and %d names", len(values), len(names))
	}
	for i, v := range values {
		text, err := v.MarshalText()
		if err != nil || string(text) != names[i] {
			t.Errorf("%v is written %q (%v), want %q", v, text, err, names[i])
		}
		var back T
		if err := P(&back).UnmarshalText([]byte(" " + strings.ToUpper(names[i]))); err != nil || back != v {
			t.Errorf("%q is read as %v (%v), want %v", text, back, err, v)
		}
	}
	back := values[len(values)-1]
	if err := P(&back).UnmarshalText([]byte("nonsense")); err == nil || back != values[len(values)-1] {
		t.Errorf("nonsense was read as %v, %v", back, err)
	}
}

type flagValue interface{ MarshalText() ([]byte, error) }

func TestEnumsAreFlags(t *testing.T) {
	var codec Compression
	flags := flag.NewFlagSet("", flag.ContinueOnError)
	flags.TextVar(&codec, "compression", CompressionNone, "")
	if err := flags.Parse([]string{"-compression", "zstd"}); err != nil || codec != CompressionZstd {
		t.Errorf("got %v, %v", codec, err)
	}
}

// configDocs returns the doc comment of every field of Config, each on one line.
func configDocs(t *testing.T) map[string]string {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "config.go", nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	docs := map[string]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok || spec.Name.Name != "Config" {
			return true
		}
		for _, field := range spec.Type.(*ast.StructType).Fields.List {
			docs[field.Names[0].Name] = strings.Join(strings.Fields(field.Doc.Text()), " ")
		}
		return false
	})
	return docs
}

func TestEveryFieldsDocTellsDefaultAndJavaName(t *testing.T) {
	docs := configDocs(t)
	for field := range reflect.TypeFor[Config]().Fields() {
		if !field.IsExported() {
			continue
		}
		doc := docs[field.Name]
		if !strings.Contains(doc, "Java: ") && field.Name != "Topics" {
			t.Errorf("%s: its doc names no Java setting", field.Name)
		}
		if !strings.Contains(doc, "efault") {
			t.Errorf("%s: its doc tells no default", field.Name)
		}
	}
	for _, key := range javaProperties {
		if key.field != "" && !strings.Contains(docs[key.field], key.name) {
			t.Errorf("%s: its doc lacks its Java name %s", key.field, key.name)
		}
	}
}

func TestEveryNumbersDocTellsTheDefaultThatHolds(t *testing.T) {
	docs := configDocs(t)
	wantDefault := func(field, def string) {
		if doc := docs[field]; !strings.Contains(doc, "Default "+def) {
			t.Errorf("%s: its doc lacks %q: %s", field, "Default "+def, doc)
		}
	}
	for _, l := range durationSettings {
		if l.def > 0 {
			wantDefault(l.field, formatDuration(l.def))
		}
	}
	for _, l := range countSettings {
		if l.def != 0 {
			wantDefault(l.field, fmt.Sprint(l.def))
		}
	}
	for _, l := range byteSettings {
		wantDefault(l.field, fmt.Sprint(l.def))
	}
}

func TestEveryNumberOfConfigHasALimit(t *testing.T) {
	limited := map[string]bool{"CompressionLevel": true} // the range is that of the codec
	for _, l := range byteSettings {
		limited[l.field] = true
	}
	for _, l := range durationSettings {
		limited[l.field] = true
	}
	for _, l := range countSettings {
		limited[l.field] = true
	}
	for field := range reflect.TypeFor[Config]().Fields() {
		switch field.Type {
		case reflect.TypeFor[int](), reflect.TypeFor[int64](), reflect.TypeFor[time.Duration]():
			if !limited[field.Name] {
				t.Errorf("%s is in no table of limits", field.Name)
			}
		}
	}
}

func TestPlainDurationDropsZeroes(t *testing.T) {
	for d, want := range map[time.Duration]string{
		0: "0s", 5 * time.Millisecond: "5ms", time.Minute: "1m", 90 * time.Second: "1m30s", 10 * time.Minute: "10m",
		2 * time.Hour: "2h", 90 * time.Minute: "1h30m", time.Hour + time.Second: "1h0m1s",
	} {
		if got := formatDuration(d); got != want {
			t.Errorf("%v: got %s, want %s", d, got, want)
		}
	}
}

// mistakes returns all ConfigErrors in err, by field.
func mistakes(err error) map[string]*ConfigError {
	found := map[string]*ConfigError{}
	var walk func(error)
	walk = func(err error) {
		switch e := err.(type) {
		case nil:
		case *ConfigError:
			found[e.Field] = e
		case interface{ Unwrap() []error }:
			for _, inner := range e.Unwrap() {
				walk(inner)
			}
		default:
			walk(errors.Unwrap(err))
		}
	}
	walk(err)
	return found
}

func sortedFields(found map[string]*ConfigError) []string { return slices.Sorted(maps.Keys(found)) }

func TestBufferFitsIntoASmallContainer(t *testing.T) {
	for _, c := range []struct {
		limit  int64
		config Config
		want   int64
	}{
		{math.MaxInt64, Config{}, 32 << 20},
		{256 << 20, Config{}, 32 << 20},
		{64 << 20, Config{}, 8 << 20},
		{64 << 20, Config{BufferBytes: 40 << 20}, 40 << 20},
		{64 << 20, Config{MaxRequestBytes: 10 << 20}, 20 << 20},
		{8 << 20, Config{}, 2 << 20},
	} {
		s := &settings{Config: c.config}
		applyDefaults(&s.Config, countSettings)
		applyDefaults(&s.Config, byteSettings)
		if s.applyMemoryLimit(&c.config, c.limit); s.BufferBytes != c.want {
			t.Errorf("%d bytes for the process, %d asked for: a buffer of %d, want %d", c.limit, c.config.BufferBytes, s.BufferBytes, c.want)
		}
	}
}

func TestContainersTellTheirLimit(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	for name, c := range map[string]struct {
		files fstest.MapFS
		want  int64
	}{
		"none": {fstest.MapFS{}, math.MaxInt64},
		"version 2": {fstest.MapFS{
			"proc/self/cgroup": file("0::/\n"), "sys/fs/cgroup/memory.max": file("67108864\n"),
		}, 64 << 20},
		"version 2, limited above": {fstest.MapFS{
			"proc/self/cgroup": file("0::/pod/a\n"), "sys/fs/cgroup/pod/a/memory.max": file("max\n"), "sys/fs/cgroup/pod/memory.max": file("1048576\n"),
		}, 1 << 20},
		"version 1, with the host's path": {fstest.MapFS{
			"proc/self/cgroup": file("5:cpu:/docker/1\n4:memory:/docker/1\n"), "sys/fs/cgroup/memory/memory.limit_in_bytes": file("2097152\n"),
		}, 2 << 20},
	} {
		if got := cgroupMemoryLimit(c.files); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestResolve_RequestTimeoutFollowsAShortDeliveryTimeout(t *testing.T) {
	for _, test := range []struct {
		config Config
		want   time.Duration
	}{
		{Config{Brokers: []string{"k:1"}, DeliveryTimeout: 8 * time.Second, Linger: None}, 4 * time.Second},
		{Config{Brokers: []string{"k:1"}, DeliveryTimeout: 35 * time.Second, Linger: 15 * time.Second}, 10 * time.Second},
		{Config{Brokers: []string{"k:1"}, DeliveryTimeout: 30 * time.Second}, 30 * time.Second},
		{Config{Brokers: []string{"ns.servicebus.windows.net:9093"}, DeliveryTimeout: 45 * time.Second}, 30 * time.Second},
		{Config{Brokers: []string{"ns.servicebus.windows.net:9093"}}, time.Minute},
	} {
		if s, _ := resolveConfig(test.config); s.RequestTimeout != test.want || test.config.Validate() != nil {
			t.Errorf("DeliveryTimeout %v: RequestTimeout %v, %v; want %v", test.config.DeliveryTimeout, s.RequestTimeout, test.config.Validate(), test.want)
		}
	}
}

func TestALargeHostGetsMoreCompressionWorkersUnlessTheBufferIsSet(t *testing.T) {
	for _, c := range []struct {
		buffer, limit int64
		want          int
	}{{0, 256 << 20, 7}, {0, 4 << 30, 127}, {32 << 20, 4 << 30, 7}} {
		config := Config{Compression: CompressionZstd, BufferBytes: c.buffer}
		s, _ := resolved(t, config)
		if s.applyMemoryLimit(&config, c.limit); s.compressionWorkersMax() != c.want {
			t.Errorf("%+v: %d workers", c, s.compressionWorkersMax())
		}
	}
}
