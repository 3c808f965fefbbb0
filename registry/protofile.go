package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/omnibus-kafka/omnibus/internal/protofiles"
)

// mainFile is the path for a schema's own text.
const mainFile = "schema.proto"

// protoFile is a schema as a linked file.
type protoFile struct {
	linker.File
	// hasMapEntries is set if the schema's text has the entry types of maps as nested messages.
	hasMapEntries bool
}

// isInText reports whether a message counts in a record's message indexes.
func (f protoFile) isInText(message protoreflect.MessageDescriptor) bool {
	return f.hasMapEntries || !message.IsMapEntry()
}

func (s *Schema) protoFileDescriptor() (protoFile, error) {
	return s.parsedProto.get(func() (protoFile, error) {
		if s.kind() != TypeProtobuf {
			return protoFile{}, fmt.Errorf("it is a schema of type %s, want %s", s.kind(), TypeProtobuf)
		}
		texts := maps.Clone(protofiles.Builtin)
		if err := s.eachReference(func(name string, r *Schema) error {
			texts[name] = r.Text
			return nil
		}); err != nil {
			return protoFile{}, err
		}
		main := mainFile
		for texts[main] != "" {
			main = "_" + main
		}
		texts[main] = s.Text
		find := func(path string) (protocompile.SearchResult, error) { return protoSource(path, texts[path]) }
		compiler := protocompile.Compiler{Resolver: protocompile.WithStandardImports(protocompile.ResolverFunc(find))}
		linked, err := compiler.Compile(context.Background(), main)
		if err != nil {
			return protoFile{}, fmt.Errorf("its text is not a valid .proto file: %w", err)
		}
		return protoFile{File: withFieldIndex(linked[0]), hasMapEntries: protofiles.Source(main, s.Text).Proto != nil}, nil
	})
}

// withFieldIndex returns the file with descriptors that have an index of fields by name and number. Those of the compiler search all
// fields of a message each time.
func withFieldIndex(linked linker.File) linker.File {
	files := new(protoregistry.Files)
	var add func(protoreflect.FileDescriptor) (protoreflect.FileDescriptor, error)
	add = func(file protoreflect.FileDescriptor) (protoreflect.FileDescriptor, error) {
		if there, err := files.FindFileByPath(file.Path()); err == nil {
			return there, nil
		}
		for i := range file.Imports().Len() {
			if _, err := add(file.Imports().Get(i).FileDescriptor); err != nil {
				return nil, err
			}
		}
		made, err := protodesc.NewFile(protodesc.ToFileDescriptorProto(file), files)
		if err != nil {
			return nil, err
		}
		return made, files.RegisterFile(made)
	}
	made, err := add(linked)
	if err != nil { // only the compiler accepts such a file
		return linked
	}
	file, err := linker.NewFileRecursive(made)
	if err != nil {
		return linked
	}
	return file
}

// protoSource returns a file for the compiler: from its text, or from a descriptor in base64. For an import without a reference it
// uses the file that is built into the program.
func protoSource(path, text string) (protocompile.SearchResult, error) {
	if text == "" {
		linked, err := protoregistry.GlobalFiles.FindFileByPath(path)
		if err != nil {
			return protocompile.SearchResult{}, fmt.Errorf("the schema has no reference for the import %q", path)
		}
		return protocompile.SearchResult{Desc: linked}, nil
	}
	return protofiles.Source(path, text), nil
}

// findMessage finds a message by its full name, or returns the first one if fullName is "". It also returns the path to the message
// for a record's frame.
func (s *Schema) findMessage(fullName string) (protoreflect.MessageDescriptor, []int, error) {
	file, err := s.protoFileDescriptor()
	if err != nil {
		return nil, nil, err
	}
	if file.Messages().Len() == 0 {
		return nil, nil, errors.New("its .proto file has no message")
	}
	if fullName == "" {
		return file.Messages().Get(0), []int{0}, nil
	}
	found, _ := file.FindDescriptorByName(protoreflect.FullName(fullName)).(protoreflect.MessageDescriptor)
	if found == nil {
		return nil, nil, fmt.Errorf("%w: it has no message %s, want one of %s", ErrMismatch, fullName, messageNames(file))
	}
	var indexes []int
	for at := found; at != nil; at, _ = at.Parent().(protoreflect.MessageDescriptor) {
		indexes = append([]int{file.indexOf(at)}, indexes...)
	}
	return found, indexes, nil
}

// indexOf returns the number of messages that precede one in the text of its parent.
func (f protoFile) indexOf(message protoreflect.MessageDescriptor) int {
	index := message.Index()
	if parent, isNested := message.Parent().(protoreflect.MessageDescriptor); isNested {
		for i := range message.Index() {
			if !f.isInText(parent.Messages().Get(i)) {
				index--
			}
		}
	}
	return index
}

// messageOf is the reverse of indexOf. It returns nil if there are too few messages.
func (f protoFile) messageOf(messages protoreflect.MessageDescriptors, index int) protoreflect.MessageDescriptor {
	for i := range messages.Len() {
		message := messages.Get(i)
		if !f.isInText(message) {
			continue
		}
		if index == 0 {
			return message
		}
		index--
	}
	return nil
}

// messageAt finds a message by the path in a record's frame.
func (s *Schema) messageAt(indexes []int) (protoreflect.MessageDescriptor, error) {
	file, err := s.protoFileDescriptor()
	if err != nil {
		return nil, err
	}
	var found protoreflect.MessageDescriptor
	for messages := file.Messages(); len(indexes) > 0; messages, indexes = found.Messages(), indexes[1:] {
		if found = file.messageOf(messages, indexes[0]); found == nil {
			return nil, fmt.Errorf("%w: its .proto file has no message at the record's message indexes", ErrFrame)
		}
	}
	return found, nil
}

func messageNames(file protoreflect.FileDescriptor) string {
	var names []string
	for i := range file.Messages().Len() {
		names = append(names, string(file.Messages().Get(i).FullName()))
	}
	return truncate(strings.Join(names, ", "), 5*excerptBytesMax)
}
