package serde

import "errors"

// ErrNoSchema is wrapped by an error of [Schemas] if the schema for new records does not exist, or no longer does. After other errors,
// the last choice stays in use.
var ErrNoSchema = errors.New("the schema does not exist")

// Schemas chooses the schemas for the keys and values of any topic, and can repeat each choice. An outbox's relay needs that, because it
// must turn a row into the same bytes after a restart. registry.TopicSchemas implements it.
//
// The methods use Context, Topic and IsKey of their Meta. They may block, and must be safe for concurrent use.
type Schemas interface {
	// Choose returns a short text that stands for the schemas of new records, or "" if these have none. previous is an earlier result,
	// or "". Choose must not answer from a cache that may lack a new version.
	Choose(m Meta, previous string) (choice string, err error)
	// Serializer returns the serializer for a result of Choose, which may be from another process. It must always turn the same
	// content into the same bytes, and must not block. Its errors mean that the content does not fit. For "" it appends the content
	// as it is.
	Serializer(m Meta, choice string) (Serializer[[]byte], error)
}
