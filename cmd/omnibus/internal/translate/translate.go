// Package translate replaces the schema ids of records that are copied from one registry's cluster to another's.
//
//	translate.go  a record, and the ids that are known
//	ids.go        where a record has its ids
//	apicurio.go   ids that cannot be translated
//	source.go     whether bytes are an id, and which subject it belongs to
//	history.go    the versions of the source's subject
//	target.go     the same schema in the target's registry
//	options.go    the flags
//
// Invariants:
//
//  1. Only an id changes, and with it Protobuf's message indexes. The content is never encoded again.
//  2. Binary data can begin like an id. If the source's registry cannot settle that, the user is asked.
//  3. A version is registered only behind an older one of the source, or in an empty subject. All later ones follow it at once. So the
//     target's latest version never becomes an older one, whichever of them a record has first.
//  4. An id stays as it is only if both sides name the same registry, or the user has said so.
package translate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/schema"
	"github.com/omnibus-kafka/omnibus/registry"
)

// ErrBadRecord is wrapped by errors that concern only one record: the source's registry does not have what it names.
var ErrBadRecord = errors.New("the record's schema is unknown")

// knownIDsMax bounds the memory for binary keys, each of which may begin like another id.
const knownIDsMax = 1 << 16

// Side is the source or the target of a copy.
type Side struct {
	// Registry is nil if the side names none.
	Registry *schema.Registry
	Topic    string
}

// Translator translates the ids of one copy. It is not safe for concurrent use. A nil Translator changes nothing.
type Translator struct {
	source, target Side
	options        Options
	known          map[schemaID]*translation // nil for bytes that are no id
	*family
}

// family is what the translators of several topics share. One of them at a time asks the registries, because subjects may be shared.
type family struct {
	mu    sync.Mutex
	added []addedSchema
}

// translation is what replaces an id.
type translation struct {
	from, to *registry.Schema
	encoded  []byte
	// mayReorder is set if the target has another text for a Protobuf schema, in which the messages may have another order.
	mayReorder bool
}

// New returns nil if there is nothing to do: both sides have the same registry, or the user has said to keep the ids. Without both
// registries, the translator rejects each id. It does not connect. An error is a mistake in the flags.
func New(source, target Side, o Options) (*Translator, error) {
	hasBoth := source.Registry != nil && target.Registry != nil

	switch {
	case o.Register && o.Parts == None:
		return nil, errors.New("--register has no effect with --translate none: leave out one of them")
	case o.Parts == None:
		return nil, nil
	case o.Register && !hasBoth:
		return nil, errors.New("--register needs the registries of both sides: name them with --from-registry and --registry")
	case o.Parts != Auto && !hasBoth:
		return nil, fmt.Errorf("--translate %v needs the registries of both sides: name them with --from-registry and --registry", o.Parts)
	case hasBoth && source.Registry.IsSame(target.Registry) && !o.Register:
		return nil, nil
	}
	return &Translator{source: source, target: target, options: o, known: make(map[schemaID]*translation), family: new(family)}, nil
}

// For returns a translator for other topics with the same registries. The two may be used concurrently.
func (t *Translator) For(source, target string) *Translator {
	if t == nil {
		return nil
	}

	other := *t
	other.source.Topic = source
	other.target.Topic = target
	other.known = make(map[schemaID]*translation)
	return &other
}

// HasOtherRegistry reports whether a side names a registry that the other does not.
func (t *Translator) HasOtherRegistry() bool {
	if t == nil {
		return false
	}
	from, to := t.source.Registry, t.target.Registry
	if from == nil || to == nil {
		return from != to
	}
	return !from.IsSame(to)
}

// NeedsLookAt reports whether Translate may change or reject a record. It is quick, because most topics have no ids.
func (t *Translator) NeedsLookAt(r *omnibus.Record) bool {
	beginsLikeID := func(data []byte) bool { return len(data) > 0 && data[0] == magicNumber }
	return t != nil && (len(r.Headers) > 0 || beginsLikeID(r.Value) || beginsLikeID(r.Key))
}

// Translate replaces the ids of a record. It writes into the bytes of the key, the value and the headers. After an error the
// record is unchanged, and the call can be repeated: that is of use if the error matches registry.ErrUnreachable.
func (t *Translator) Translate(ctx context.Context, r *omnibus.Record) error {
	if t == nil {
		return nil
	}

	ofKey, err := t.plan(ctx, r, key)
	if err != nil {
		return err
	}
	ofValue, err := t.plan(ctx, r, value)
	if err != nil {
		return err
	}

	ofKey.apply()
	ofValue.apply()
	return nil
}

// edit replaces the beginning of a record's field. The zero value changes nothing.
type edit struct {
	field       *[]byte
	size        int
	replacement []byte
}

func (e edit) apply() {
	switch {
	case e.field == nil:
	case len(e.replacement) == e.size:
		copy(*e.field, e.replacement)
	default:
		*e.field = slices.Concat(e.replacement, (*e.field)[e.size:])
	}
}

func (t *Translator) plan(ctx context.Context, r *omnibus.Record, p part) (edit, error) {
	if !t.options.Parts.includes(p) {
		return edit{}, nil
	}
	id, field := findID(r, p)
	if field == nil {
		return edit{}, t.checkNoApicurioID(r, p)
	}

	// Without any registry, nothing tells such a key from a number.
	namesNoRegistry := t.source.Registry == nil && t.target.Registry == nil
	if namesNoRegistry && p == key && !id.inHeader {
		return edit{}, t.checkNoApicurioID(r, p)
	}

	found, err := t.translationOf(ctx, id, *field)
	if found == nil {
		return edit{}, err
	}
	if !found.mayReorder {
		return edit{field: field, size: id.size(), replacement: found.encoded}, nil
	}

	rest, err := found.from.ConvertMessageIndexes(found.to, (*field)[id.size():])
	if errors.Is(err, registry.ErrFrame) {
		return edit{}, fmt.Errorf("%w: its %v: %w", ErrBadRecord, p, err)
	}
	if err != nil {
		return edit{}, err
	}
	return edit{field: field, size: len(*field), replacement: slices.Concat(found.encoded, rest)}, nil
}

// translationOf returns nil if data, which begins with id, has no schema after all.
func (t *Translator) translationOf(ctx context.Context, id schemaID, data []byte) (*translation, error) {
	if found, isKnown := t.known[id]; isKnown {
		return found, nil
	}

	found, err := t.resolve(ctx, id, data)
	if err != nil {
		return nil, err
	}
	if len(t.known) >= knownIDsMax {
		clear(t.known)
	}
	t.known[id] = found
	return found, nil
}

// resolve asks both registries.
func (t *Translator) resolve(ctx context.Context, id schemaID, data []byte) (*translation, error) {
	if t.source.Registry == nil && t.target.Registry == nil {
		return nil, fmt.Errorf("the %v begins like schema id %v, and in another cluster's registry that id means another schema: name both registries "+
			"with --from-registry and --registry, or add --translate none if the clusters share one or the records have no schema", id.part, id)
	}
	if t.source.Registry == nil {
		return nil, missingRegistryError(id, "source", "--from-registry")
	}
	from, err := t.sourceSchema(ctx, id)
	if from == nil {
		return nil, err
	}
	if t.target.Registry == nil {
		return nil, missingRegistryError(id, "target", "--registry")
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	planned, err := t.chooseSubject(ctx, id, from, data)
	if err != nil {
		return nil, err
	}
	to, err := t.targetSchema(ctx, planned)
	if err != nil {
		return nil, fmt.Errorf("the %v has schema %v: %w", id.part, id, err)
	}

	mayReorder := from.Type == registry.TypeProtobuf && from.Text != to.Text
	return &translation{from: from, to: to, encoded: id.encodeFor(to), mayReorder: mayReorder}, nil
}

func missingRegistryError(id schemaID, side, flag string) error {
	return fmt.Errorf("the %v has the schema id %v, but the %s's registry is not named, and in another registry the id means another schema: "+
		"name it with %s, or copy the ids as they are with --translate none", id.part, id, side, flag)
}
