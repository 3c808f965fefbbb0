package agent_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// batch describes a record batch with one record for each value.
type batch struct {
	topic     string
	partition int32
	id        int64 // 0 means no idempotence
	epoch     int16
	sequence  int32
	keys      [][]byte // nil, or one for each value
	values    []string
	change    func(*kmsg.RecordBatch)
}

func (b batch) encode() []byte {
	now := time.Now().UnixMilli()
	encoded := kmsg.RecordBatch{
		Magic: 2, FirstTimestamp: now, MaxTimestamp: now, NumRecords: int32(len(b.values)), LastOffsetDelta: int32(len(b.values)) - 1,
		ProducerID: b.id - 1, ProducerEpoch: b.epoch, FirstSequence: b.sequence,
	}
	for i, value := range b.values {
		record := kmsg.Record{OffsetDelta: int32(i), Value: []byte(value)}
		if b.keys != nil {
			record.Key = b.keys[i]
		}
		record.Length = int32(len(record.AppendTo(nil)) - 1)
		encoded.Records = record.AppendTo(encoded.Records)
	}
	if b.change != nil {
		b.change(&encoded)
	}
	encoded.Length = int32(49 + len(encoded.Records))
	encoded.CRC ^= int32(crc32.Checksum(encoded.AppendTo(nil)[21:], crc32.MakeTable(crc32.Castagnoli)))
	return encoded.AppendTo(nil)
}

func produceRequest(acks int16, batches ...batch) []byte {
	return encodeRequest(newProduceRequest(acks, batches...))
}

func encodeRequest(request kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("test")).AppendRequest(nil, request, 1)
}

func newProduceRequest(acks int16, batches ...batch) *kmsg.ProduceRequest {
	request := kmsg.NewPtrProduceRequest()
	request.Version, request.Acks = 8, acks
	for _, b := range batches {
		request.Topics = append(request.Topics, kmsg.ProduceRequestTopic{
			Topic: b.topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: b.partition, Records: b.encode()}},
		})
	}
	return request
}

func (r *rig) dial(address string) net.Conn {
	r.Helper()
	c, err := net.Dial("tcp", strings.TrimPrefix(address, "http://"))
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() { c.Close() })
	c.SetDeadline(time.Now().Add(testutil.Timeout))
	return c
}

func (r *rig) roundTrip(c net.Conn, request kmsg.Request) kmsg.Response {
	r.Helper()
	if _, err := c.Write(encodeRequest(request)); err != nil {
		r.Fatal(err)
	}
	var size int32
	err := binary.Read(c, binary.BigEndian, &size)
	body := make([]byte, size)
	if _, readErr := io.ReadFull(c, body); err != nil || readErr != nil {
		r.Fatal(err, readErr, &r.log)
	}
	if body = body[4:]; request.IsFlexible() {
		body = body[1:] // the header's tagged fields
	}
	response := request.ResponseKind()
	if err := response.ReadFrom(body); err != nil {
		r.Fatal(err)
	}
	return response
}

// produce sends a request, and returns the error of each batch. Like a client, it repeats the request while the agent lacks metadata.
func (r *rig) produce(c net.Conn, batches ...batch) (errs []error) {
	r.Helper()
	testutil.Eventually(r, "the agent knows the topics", func() bool {
		errs = nil
		for _, topic := range r.roundTrip(c, newProduceRequest(-1, batches...)).(*kmsg.ProduceResponse).Topics {
			errs = append(errs, kerr.ErrorForCode(topic.Partitions[0].ErrorCode))
		}
		return !slices.Contains(errs, error(kerr.LeaderNotAvailable))
	})
	return errs
}

func (r *rig) client(options ...kgo.Opt) *kgo.Client {
	r.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.kafka), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	if err != nil {
		r.Fatal(err)
	}
	r.Cleanup(client.Close)
	return client
}

func TestKafka_KeepsRecordsWithEachCodec(t *testing.T) {
	r := newRig(t)
	var want []*kgo.Record
	for i, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		at := time.Now().Add(-time.Duration(i) * time.Minute).Truncate(time.Millisecond)
		records := []*kgo.Record{
			{Topic: "orders", Partition: 1, Timestamp: at, Key: []byte{}, Value: bytes.Repeat([]byte{byte(i)}, 40_000)},
			{Topic: "orders", Partition: 1, Timestamp: at, Headers: []kgo.RecordHeader{{Key: "a"}, {Key: "", Value: []byte{}}, {Key: "a", Value: []byte("b")}}},
		}
		if err := r.client(kgo.ProducerBatchCompression(codec)).ProduceSync(t.Context(), records...).FirstErr(); err != nil || records[1].Offset >= 0 {
			t.Fatalf("codec %d: offset %d, %v", i, records[1].Offset, err)
		}
		want = append(want, records...)
	}
	got := r.sent("orders")
	if len(got) != len(want) {
		t.Fatalf("%d records, want %d", len(got), len(want))
	}
	fields := func(r *kgo.Record) []any {
		return []any{r.Partition, r.Timestamp.UnixMilli(), r.Key, r.Value, append([]kgo.RecordHeader(nil), r.Headers...)}
	}
	for i := range want {
		if !reflect.DeepEqual(fields(got[i]), fields(want[i])) {
			t.Errorf("record %d: %.200s", i, fmt.Sprint(fields(got[i])))
		}
	}
}

func TestKafka_StoresEachSequenceOnceOverRestarts(t *testing.T) {
	r := newRig(t)
	c := r.dial(r.kafka)
	for i, step := range []struct {
		epoch    int16
		sequence int32
		values   string
		want     error
		restart  bool
	}{
		{0, 0, "a b", nil, false},
		{0, 0, "a b", nil, false},
		{0, 3, "d", kerr.OutOfOrderSequenceNumber, false},
		{0, 2, "c d", nil, false},
		{0, 0, "a b", nil, true},
		{0, 2, "c d", nil, false},
		{0, 2, "x y", kerr.OutOfOrderSequenceNumber, false}, // reused sequences
		{0, 0, "x y", kerr.OutOfOrderSequenceNumber, false},
		{0, 0, "x", kerr.OutOfOrderSequenceNumber, false},
		{0, 2, "x", kerr.OutOfOrderSequenceNumber, false},
		{0, 3, "x y", kerr.OutOfOrderSequenceNumber, false},
		{0, 1<<31 - 1, "x", kerr.OutOfOrderSequenceNumber, false},
		{1, 4, "e", kerr.OutOfOrderSequenceNumber, false},
		{1, 0, "e", nil, false},
		{0, 4, "x", kerr.InvalidProducerEpoch, false},
	} {
		if step.restart {
			r.restart()
			c = r.dial(r.kafka)
		}
		b := batch{topic: "orders", id: 7, epoch: step.epoch, sequence: step.sequence, values: strings.Fields(step.values)}
		if got := r.produce(c, b)[0]; got != step.want {
			t.Errorf("step %d: got %v, want %v", i, got, step.want)
		}
	}
	r.produce(c, batch{topic: "orders", partition: 1, id: 7, values: []string{"other partition"}},
		batch{topic: "orders", id: 8, values: []string{"other producer"}})
	r.wantValues("orders", "a", "b", "c", "d", "e", "other producer", "other partition")
}

func TestKafka_AcceptsAForgottenProducerInOrder(t *testing.T) {
	r := newRig(t)
	c := r.dial(r.kafka)
	at := func(id int64, sequence int32, value string) batch {
		return batch{topic: "orders", id: id, sequence: sequence, values: []string{value}}
	}
	// The first batch is rejected before it is read, as when the agent is full.
	got := r.produce(c, at(7, 100, strings.Repeat("x", 8<<20)), at(7, 101, "c"), at(8, 500, "a"), at(7, 102, "d"),
		at(7, 100, "b"), at(7, 100, "b"), at(7, 101, "c"), at(7, 103, "e"))
	gap := kerr.OutOfOrderSequenceNumber
	if want := []error{kerr.MessageTooLarge, gap, nil, gap, nil, nil, nil, gap}; !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
	r.wantValues("orders", "a", "b", "c")
}

func TestKafka_NamesRejectedRecords(t *testing.T) {
	r := newRig(t)
	request := newProduceRequest(-1, batch{topic: "compacted", keys: [][]byte{{}, nil, {}, nil}, values: strings.Fields("a b c d")})
	got := r.roundTrip(r.dial(r.kafka), request).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	if named := got.ErrorRecords; got.ErrorCode != kerr.InvalidRecord.Code || len(named) != 2 || named[0].RelativeOffset != 1 || named[1].RelativeOffset != 3 {
		t.Errorf("got %+v", got)
	}
	r.wantNothingStored()
}

// A client with a fixed version of Kafka does not ask which versions the agent has.
func TestKafka_AnswersEveryVersion(t *testing.T) {
	r := newRig(t)
	c := r.dial(r.kafka)
	var id [16]byte
	metadata := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}
	for ; metadata.Version <= metadata.MaxVersion(); metadata.Version++ {
		got := r.roundTrip(c, metadata).(*kmsg.MetadataResponse)
		if id = got.Topics[0].TopicID; len(got.Topics[0].Partitions) != 2 {
			t.Errorf("Metadata %d: %+v", metadata.Version, got)
		}
	}
	for init := kmsg.NewPtrInitProducerIDRequest(); init.Version <= init.MaxVersion(); init.Version++ {
		if got := r.roundTrip(c, init).(*kmsg.InitProducerIDResponse); got.ErrorCode != 0 || got.ProducerID < 0 {
			t.Errorf("InitProducerId %d: %+v", init.Version, got)
		}
	}
	r.restart() // a topic's id stays
	c = r.dial(r.kafka)
	var want []string
	for version := int16(3); version <= new(kmsg.ProduceRequest).MaxVersion(); version++ {
		b := batch{topic: "orders", values: []string{fmt.Sprint(version)}}
		request := newProduceRequest(-1, b, b, b)
		request.Version, request.Topics[0].TopicID, request.Topics[2].TopicID, request.Topics[1].Topic = version, id, id, "missing"
		request.Topics[0].UnknownTags.Set(99, []byte("topic"))
		request.Topics[0].Partitions[0].UnknownTags.Set(99, []byte("partition"))
		got := r.roundTrip(c, request).(*kmsg.ProduceResponse).Topics
		if got[0].Partitions[0].ErrorCode != 0 || !kerr.IsRetriable(kerr.ErrorForCode(got[1].Partitions[0].ErrorCode)) || got[2].Topic == "" && got[2].TopicID != id {
			t.Errorf("Produce %d: %+v", version, got)
		}
		want = append(want, b.values[0], b.values[0])
	}
	r.wantValues("orders", want...)
	byID := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{TopicID: [16]byte{1}}, {TopicID: id}}}
	if got := r.roundTrip(c, byID).(*kmsg.MetadataResponse).Topics; got[0].ErrorCode != kerr.UnknownTopicID.Code || *got[1].Topic != "orders" {
		t.Errorf("Metadata by id: %+v", got)
	}
	for version, all := range []bool{true, false} {
		empty := &kmsg.MetadataRequest{Version: int16(version), Topics: []kmsg.MetadataRequestTopic{}}
		if got := r.roundTrip(c, empty).(*kmsg.MetadataResponse).Topics; all != (len(got) > 0) {
			t.Errorf("Metadata %d with an empty list: %d topics", version, len(got))
		}
	}
}

func TestKafka_RecognizesAllBatchesThatCanBeInFlight(t *testing.T) {
	r := newRig(t)
	c, values := r.dial(r.kafka), strings.Fields("a b c d e f")
	for _, sequence := range []int32{0, 1, 2, 3, 4, 5, 1, 2, 3, 4, 5} {
		if err := r.produce(c, batch{topic: "orders", id: 7, sequence: sequence, values: values[sequence:][:1]})[0]; err != nil {
			t.Errorf("sequence %d: %v", sequence, err)
		}
	}
	if err := r.produce(c, batch{topic: "orders", id: 7, values: values[:1]})[0]; err != kerr.OutOfOrderSequenceNumber {
		t.Errorf("the sixth batch from the end: %v", err)
	}
	r.wantValues("orders", values...)
}

func TestKafka_RejectsWithoutStoring(t *testing.T) {
	r := newRig(t)
	c, large, one := r.dial(r.kafka), strings.Repeat("x", 8<<20), []string{"a"}
	changed := func(change func(*kmsg.RecordBatch)) batch {
		return batch{topic: "orders", values: []string{"a", "b"}, change: change}
	}
	for name, test := range map[string]struct {
		batch
		want error
	}{
		"checksum":    {changed(func(b *kmsg.RecordBatch) { b.CRC = 1 }), kerr.CorruptMessage},
		"truncated":   {changed(func(b *kmsg.RecordBatch) { b.Records = b.Records[:len(b.Records)-1] }), kerr.CorruptMessage},
		"more":        {changed(func(b *kmsg.RecordBatch) { b.NumRecords, b.LastOffsetDelta = 1, 0 }), kerr.CorruptMessage},
		"codec":       {changed(func(b *kmsg.RecordBatch) { b.Attributes = 7 }), kerr.CorruptMessage},
		"format":      {changed(func(b *kmsg.RecordBatch) { b.Magic = 1 }), kerr.UnsupportedForMessageFormat},
		"transaction": {changed(func(b *kmsg.RecordBatch) { b.Attributes = 0x10 }), kerr.InvalidRecord},
		"time":        {changed(func(b *kmsg.RecordBatch) { b.FirstTimestamp = -2 }), kerr.InvalidRecord},
		"zero time":   {changed(func(b *kmsg.RecordBatch) { b.FirstTimestamp = time.Time{}.UnixMilli() }), kerr.InvalidRecord},
		"expands":     {changed(func(b *kmsg.RecordBatch) { b.Attributes, b.Records = 1, []byte(gzipped(large+"x")) }), kerr.MessageTooLarge},
		"large":       {batch{topic: "orders", values: []string{large}}, kerr.MessageTooLarge},
		"topic limit": {batch{topic: "small", values: []string{"a", large[:1000]}}, kerr.MessageTooLarge},
		"not allowed": {batch{topic: "secret", values: one}, kerr.TopicAuthorizationFailed},
		"topic":       {batch{topic: "missing", values: one}, kerr.UnknownTopicOrPartition},
		"partition":   {batch{topic: "orders", partition: 2, values: one}, kerr.UnknownTopicOrPartition},
		"no key":      {batch{topic: "compacted", values: one}, kerr.InvalidRecord},
	} {
		if got := r.produce(c, test.batch)[0]; got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
	r.wantNothingStored()
	if errs := r.produce(c, batch{topic: "secret", values: one}, batch{topic: "orders", values: one}); errs[0] == nil || errs[1] != nil {
		t.Errorf("two batches: %v", errs)
	}
	r.wantValues("orders", "a")
}

func TestKafka_ReportsAnErrorWithoutAcksByClosing(t *testing.T) {
	r := newRig(t)
	c := r.dial(r.kafka)
	c.Write(append(produceRequest(0, batch{topic: "orders", values: []string{"a"}}), produceRequest(0, batch{topic: "secret", values: []string{"b"}})...))
	if got, err := io.ReadAll(c); len(got) > 0 || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	r.wantValues("orders", "a")
	if n := strings.Count(r.log.String(), "set enable.idempotence=true"); n != 1 {
		t.Errorf("%d warnings for one client", n)
	}
}

func TestKafka_RejectsConsumersAndTransactions(t *testing.T) {
	r := newRig(t)
	if _, _, err := r.client(kgo.TransactionalID("t")).ProducerID(t.Context()); !errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		t.Errorf("transaction: %v", err)
	}
	if err := r.client(kgo.ConsumerGroup("g"), kgo.ConsumeTopics("orders")).PollFetches(t.Context()).Err(); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		t.Errorf("consumer: %v", err)
	}
}
