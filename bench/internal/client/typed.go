package client

import (
	"context"
	"encoding/json"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
	"google.golang.org/protobuf/proto"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/bench/internal/orders"
	"github.com/omnibus-kafka/omnibus/bench/internal/workload"
	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// typedOmnibus is omnibus in a workload with a Serializer.
type typedOmnibus struct {
	*omnibusClient
	enqueue  func(i int) error
	registry *srfake.Registry // is asked only during the warm-up
}

func newTypedOmnibus(plain *omnibusClient) (Client, error) {
	c := &typedOmnibus{omnibusClient: plain, registry: srfake.New()}
	schemas, err := registry.New(registry.Config{URLs: []string{c.registry.URL()}})
	if err != nil {
		c.Close()
		return nil, err
	}
	structs, messages := workload.Orders()
	switch c.Load.Serializer {
	case "avro":
		c.enqueue = enqueueTyped(plain, structs, registry.Avro[*workload.Order](schemas, registry.RegisterOwn()))
	case "protobuf":
		c.enqueue = enqueueTyped(plain, messages, registry.Protobuf[*orders.Order](schemas, registry.RegisterOwn()))
	default:
		c.enqueue = enqueueTyped(plain, structs, serde.JSON[*workload.Order])
	}
	return c, nil
}

// enqueueTyped returns a function that enqueues the i-th record.
func enqueueTyped[V any](c *omnibusClient, values []V, serializer serde.Serializer[V]) func(i int) error {
	topic := omnibus.ForTopic(c.producer, c.Topics[0], serde.Bytes, serializer)
	return func(i int) error {
		return topic.EnqueueFunc(context.Background(), c.Data.Key(i), values[i%len(values)], c.count)
	}
}

func (c *typedOmnibus) Produce(from, to int) error {
	for i := from; i < to; i++ {
		if err := c.enqueue(i); err != nil {
			return err
		}
	}
	return nil
}

func (c *typedOmnibus) Close() {
	c.omnibusClient.Close()
	c.registry.Close()
}

// franzEncoder returns a function that serializes the i-th value as franz-go's examples do, or nil without a serializer.
func franzEncoder(serializer string) func(i int) ([]byte, error) {
	if serializer == "" {
		return nil
	}
	structs, messages := workload.Orders()
	var framed sr.Serde
	switch serializer {
	case "avro":
		schema := avro.MustParse(workload.OrderSchema)
		framed.Register(1, structs[0], sr.EncodeFn(func(v any) ([]byte, error) { return avro.Marshal(schema, v) }))
		return func(i int) ([]byte, error) { return framed.Encode(structs[i%len(structs)]) }
	case "protobuf":
		framed.Register(1, messages[0], sr.Index(1), sr.AppendEncodeFn(func(dst []byte, v any) ([]byte, error) {
			return proto.MarshalOptions{}.MarshalAppend(dst, v.(proto.Message))
		}))
		return func(i int) ([]byte, error) { return framed.Encode(messages[i%len(messages)]) }
	}
	return func(i int) ([]byte, error) { return json.Marshal(structs[i%len(structs)]) }
}
