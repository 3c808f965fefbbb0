// Package registry writes and reads records whose schema is in a schema registry: Avro, Protobuf and JSON Schema, in the format
// of Confluent's clients.
//
//	client, err := registry.New(registry.Config{URLs: []string{"http://localhost:8081"}})
//	orders := omnibus.ForTopic(p, "orders", serde.String, registry.Avro[Order](client))
//
// [Avro], [Protobuf] and [JSONSchema] write Go values. [JSON] and [Codec] write JSON text with a schema of any type.
// [AvroDeserializer], [ProtobufDeserializer], [JSONSchemaDeserializer] and [Client.Decode] read records. docs/schemas.md is the
// user's guide. [TopicSchemas] encodes the rows of an outbox.
//
// # How a record finds its schema
//
//	serializer ── binding of its topic: frame and encoder        no lock, no lookup, no allocation
//	   │ the first record of a topic, or the response is stale
//	Client ────── responses, by lookup                           one request, however many callers wait
//	   │ no response yet
//	registry ──── each address in turn, again after a pause      at most four concurrent requests
//
// # Files
//
//	client.go, requests.go, cache.go      the registry: its addresses, and the lookups to it
//	serializer.go, frame.go, contract.go  shared by all serializers
//	codec.go, deserializer.go             JSON for any schema, and reading records
//	topics.go                             JSON for many topics, with choices that a relay saves
//	avro.go, avrofields.go, avroutf8.go   Go values as Avro, and checks that nothing of them is lost
//	avroprecision.go, protonumbers.go     numbers that a float or a double would round
//	avrobranch.go, avrotext.go            the branch of a union for a Go value
//	jsonparser.go, jsonvalue.go           JSON as a list of values, for Avro and Protobuf
//	avrotype.go and other avro*.go        JSON as Avro, and Avro as JSON
//	protobuf.go                           Go messages as Protobuf
//	protojson.go, protowrite.go           JSON as Protobuf, and a faster writer for most of it
//	protofile.go, prototext.go            .proto files, read and written
//	jsontyped.go, jsonschema_generate.go  Go values as JSON, and their schemas
//	jsonschema.go, jsonschema_fast.go     validation of JSON, and a faster check that decides most cases
//	jsonschema_guarantee.go               Go types whose JSON needs no validation
//
// # Invariants
//
//  1. A record matches its frame: it is written with the schema whose id precedes it, never with a schema derived from the Go
//     type. A Protobuf message is looked up in the registry's own file.
//  2. A schema with rules or encryption that this package does not implement is rejected, wherever in the registry's response they
//     are. Unknown kinds of rules count as rules.
//  3. A response that cannot change is requested only once. The latest version is requested again when a record finds the known
//     one stale; the record does not wait for the response. While the registry cannot be reached, the last response is used.
//  4. A schema opens no file and no connection: only its own references are available to it.
//  5. A value is written unchanged or not at all. Fields that the schema lacks, digits that a type cannot keep and strings that
//     are not UTF-8 are errors, which contain the path.
//
// Rejected: franz-go's sr.Serde, in which every id and type must be registered in advance; its types for schemas, which drop
// rules that they do not know; validating each JSON value with the jsonschema package, which takes ten times as long as
// checking the bytes first; protojson for all JSON, and a tree of it for Avro, with which a line of the command takes three to nine
// times as long.
package registry
