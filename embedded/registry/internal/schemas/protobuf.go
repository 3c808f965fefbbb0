package schemas

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"github.com/jhump/protoreflect/v2/protoprint"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/omnibus-kafka/omnibus/internal/protofiles"
)

// protobufName is the file's name in errors. No other file can import it, because it is not a valid path.
const protobufName = "schema"

// protobufSchema is a .proto file with its imports.
type protobufSchema struct {
	text       string
	file       linker.File
	references []Reference
}

// depthMax bounds the nesting of messages. The compiler's time grows with its square.
const depthMax = 1000

// braceDepth returns the maximum number of braces that are open at the same time.
func braceDepth(text string) int {
	depth, deepest := 0, 0
	for i := range len(text) {
		switch text[i] {
		case '{':
			depth++
			deepest = max(deepest, depth)
		case '}':
			depth--
		}
	}
	return deepest
}

func parseProtobuf(source Source) (Schema, error) {
	if braceDepth(source.Text) > depthMax {
		return nil, fmt.Errorf("its messages nest deeper than %d levels", depthMax)
	}
	imports := make(map[string]protocompile.SearchResult)
	for _, reference := range source.References {
		imports[reference.Name] = protofiles.Source(reference.Name, reference.Text)
	}
	imports[protobufName] = protofiles.Source(protobufName, source.Text)
	file, err := compile(imports)
	if err != nil {
		return nil, err
	}
	s := &protobufSchema{strings.TrimSpace(source.Text), file, source.References}

	// A printed text has no entry types of maps, which the sender of a descriptor counts in its records' indexes.
	sent := protofiles.DecodeDescriptor(source.Text)
	if sent != nil && !protofiles.IndexesCountMapEntries(sent.MessageType) {
		if text, same := s.print(); same {
			s.text = text
		}
	}
	return s, nil
}

// print returns the file as text, and whether the text has the same meaning. The printer rounds fractions, and cannot write
// everything that a descriptor may have.
func (s *protobufSchema) print() (text string, same bool) {
	text, err := new(protoprint.Printer).PrintProtoToString(s.file)
	if err != nil {
		return "", false
	}
	again, err := parseProtobuf(Source{Protobuf, text, s.references})
	return text, err == nil && again.CanonicalForm() == s.CanonicalForm()
}

// compile links the main file with its imports. It reads nothing from the disk.
func compile(imports map[string]protocompile.SearchResult) (linker.File, error) {
	find := func(path string) (protocompile.SearchResult, error) {
		result, ok := imports[path]
		if text, known := protofiles.Builtin[path]; known && !ok {
			return protocompile.SearchResult{Source: strings.NewReader(text)}, nil
		}
		if !ok {
			return result, fmt.Errorf("there is no reference named %q", path)
		}
		return result, nil
	}
	compiler := protocompile.Compiler{
		Resolver:       protocompile.WithStandardImports(protocompile.ResolverFunc(find)),
		SourceInfoMode: protocompile.SourceInfoStandard,
	}
	files, err := compiler.Compile(context.Background(), protobufName)
	if err != nil {
		return nil, err
	}
	return files[0], nil
}

func (s *protobufSchema) Text() string { return s.text }

// CanonicalForm returns the descriptor, which has neither comments nor layout.
func (s *protobufSchema) CanonicalForm() string {
	descriptor := protodesc.ToFileDescriptorProto(s.file)
	descriptor.SourceCodeInfo, descriptor.Name = nil, nil
	// In a client's descriptor, custom options are unknown fields in any order. Read by their types, they get one encoding.
	data, err := proto.Marshal(descriptor)
	if err == nil {
		err = proto.UnmarshalOptions{Resolver: linker.ResolverFromFile(s.file)}.Unmarshal(data, descriptor)
	}
	if err == nil {
		data, err = proto.MarshalOptions{Deterministic: true}.Marshal(descriptor)
	}
	if err != nil {
		return s.text
	}
	return string(data)
}

// Normalized returns the schema with its elements in a fixed order and without comments. A file that cannot be printed is
// returned unchanged.
func (s *protobufSchema) Normalized() (Schema, error) {
	if _, same := s.print(); !same {
		return s, nil
	}
	printer := protoprint.Printer{SortElements: true, OmitComments: protoprint.CommentsAll}
	text, err := printer.PrintProtoToString(s.file)
	return &protobufSchema{text, s.file, s.references}, err
}

// descriptorBase64 returns the descriptor in base64, for clients without a compiler.
func (s *protobufSchema) descriptorBase64() (string, error) {
	data, err := proto.Marshal(protodesc.ToFileDescriptorProto(s.file))
	if err != nil {
		return "", errors.Join(errors.New("cannot serialize the descriptor"), err)
	}
	return base64.StdEncoding.EncodeToString(data), nil
}

func (s *protobufSchema) Incompatibilities(written Schema) []string {
	earlier, ok := written.(*protobufSchema)
	if !ok {
		return []string{differentTypesReason}
	}
	c := &protobufComparer{seen: make(map[string]bool)}
	c.compareFiles(earlier.file, s.file)
	return c.found
}
