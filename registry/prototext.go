package registry

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/omnibus-kafka/omnibus/internal/protofiles"
)

// The text must stay as it is. Confluent's registry identifies a schema by a form that keeps the order of options and the spelling of
// reserved numbers, so other text for the same file is a new version, and fails a lookup. That rules out protoprint, which writes
// "reserved 2, 4;" where this writes "reserved 2 to 2; reserved 4 to 4;".

// protoText returns the text of a .proto file, given its descriptor. Registries also accept the descriptor in base64, but some
// return it in that form, which Java's clients cannot read. Files that protoPrinter cannot write, with groups or editions, are
// returned in base64 nevertheless.
func protoText(f *descriptorpb.FileDescriptorProto) (string, error) {
	p := protoPrinter{}
	p.writeFile(f)
	if !p.unsupported {
		return p.String(), nil
	}
	raw, err := proto.Marshal(f)
	return base64.StdEncoding.EncodeToString(raw), err
}

// protoPrinter writes .proto files.
type protoPrinter struct {
	strings.Builder
	depth       int
	proto3      bool
	unsupported bool // the file has an element that it cannot write
}

func (p *protoPrinter) writeLine(format string, args ...any) {
	p.WriteString(strings.Repeat("  ", p.depth))
	fmt.Fprintf(p, format, args...)
	p.WriteByte('\n')
}

// writeBlock writes an element with a body in braces.
func (p *protoPrinter) writeBlock(head string, inside func()) {
	p.writeLine("%s {", head)
	p.depth++
	inside()
	p.depth--
	p.writeLine("}")
}

func (p *protoPrinter) writeFile(f *descriptorpb.FileDescriptorProto) {
	syntax := f.GetSyntax()
	if syntax == "" {
		syntax = "proto2"
	}
	p.proto3, p.unsupported = syntax == "proto3", syntax == "editions"
	p.writeLine("syntax = %q;", syntax)
	if f.GetPackage() != "" {
		p.writeLine("package %s;", f.GetPackage())
	}
	for i, path := range f.Dependency {
		kind := ""
		if slices.Contains(f.PublicDependency, int32(i)) {
			kind = "public "
		}
		p.writeLine("import %s%q;", kind, path)
	}
	p.writeOptions(f.Options)
	for _, m := range f.MessageType {
		p.writeMessage(m)
	}
	for _, e := range f.EnumType {
		p.writeEnum(e)
	}
	p.writeExtensions(f.Extension)
	for _, s := range f.Service {
		p.writeBlock("service "+s.GetName(), func() {
			p.writeOptions(s.Options)
			for _, m := range s.Method {
				p.writeBlock(fmt.Sprintf("rpc %s (%s%s) returns (%s%s)", m.GetName(), streamKeyword(m.GetClientStreaming()), m.GetInputType(),
					streamKeyword(m.GetServerStreaming()), m.GetOutputType()), func() { p.writeOptions(m.Options) })
			}
		})
	}
}

func streamKeyword(on bool) string {
	if on {
		return "stream "
	}
	return ""
}

func (p *protoPrinter) writeMessage(m *descriptorpb.DescriptorProto) {
	p.writeBlock("message "+m.GetName(), func() {
		p.writeOptions(m.Options)
		maps := make(map[string]*descriptorpb.DescriptorProto)
		for _, inner := range m.NestedType {
			if inner.GetOptions().GetMapEntry() {
				maps[m.GetName()+"."+inner.GetName()] = inner
			} else {
				p.writeMessage(inner)
			}
		}
		for _, e := range m.EnumType {
			p.writeEnum(e)
		}
		done := make(map[int32]bool) // oneofs that were written
		for _, f := range m.Field {
			if f.OneofIndex == nil || f.GetProto3Optional() {
				p.writeField(f, maps)
				continue
			}
			if i := f.GetOneofIndex(); !done[i] {
				done[i] = true
				p.writeOneof(m, i)
			}
		}
		p.writeExtensions(m.Extension)
		for _, r := range m.ExtensionRange {
			p.writeLine("extensions %d to %d%s;", r.GetStart(), r.GetEnd()-1, p.inlineOptions(r.Options))
		}
		for _, r := range m.ReservedRange {
			p.writeLine("reserved %d to %d;", r.GetStart(), r.GetEnd()-1)
		}
		p.writeReserved(m.ReservedName)
	})
}

func (p *protoPrinter) writeReserved(names []string) {
	for _, name := range names {
		p.writeLine("reserved %q;", name)
	}
}

func (p *protoPrinter) writeOneof(m *descriptorpb.DescriptorProto, i int32) {
	p.writeBlock("oneof "+m.OneofDecl[i].GetName(), func() {
		p.writeOptions(m.OneofDecl[i].Options)
		for _, f := range m.Field {
			if f.OneofIndex != nil && f.GetOneofIndex() == i {
				p.writeField(f, nil)
			}
		}
	})
}

func (p *protoPrinter) writeEnum(e *descriptorpb.EnumDescriptorProto) {
	p.writeBlock("enum "+e.GetName(), func() {
		p.writeOptions(e.Options)
		for _, v := range e.Value {
			p.writeLine("%s = %d%s;", v.GetName(), v.GetNumber(), p.inlineOptions(v.Options))
		}
		for _, r := range e.ReservedRange {
			p.writeLine("reserved %d to %d;", r.GetStart(), r.GetEnd())
		}
		p.writeReserved(e.ReservedName)
	})
}

func (p *protoPrinter) writeExtensions(fields []*descriptorpb.FieldDescriptorProto) {
	for _, f := range fields {
		p.writeBlock("extend "+f.GetExtendee(), func() { p.writeField(f, nil) })
	}
}

// writeField writes a field. maps has the messages for the entries of maps.
func (p *protoPrinter) writeField(f *descriptorpb.FieldDescriptorProto, maps map[string]*descriptorpb.DescriptorProto) {
	p.unsupported = p.unsupported || f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP
	label := ""
	switch {
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		label = "repeated "
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		label = "required "
	case f.GetProto3Optional(), !p.proto3 && f.OneofIndex == nil:
		label = "optional "
	}
	kind := fieldType(f)
	path := strings.Split(kind, ".") // with the message's name: another message's LogEntry may be no map entry
	if entry := maps[strings.Join(path[max(0, len(path)-2):], ".")]; entry != nil && label == "repeated " {
		label, kind = "", fmt.Sprintf("map<%s, %s>", fieldType(entry.Field[0]), fieldType(entry.Field[1]))
	}
	p.writeLine("%s%s %s = %d%s;", label, kind, f.GetName(), f.GetNumber(), p.inlineOptions(f.Options, pseudoOptions(f)...))
}

func fieldType(f *descriptorpb.FieldDescriptorProto) string {
	if f.GetTypeName() != "" {
		return f.GetTypeName()
	}
	return strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_"))
}

// pseudoOptions returns the default value and the JSON name, which are written like options.
func pseudoOptions(f *descriptorpb.FieldDescriptorProto) (all []string) {
	if f.DefaultValue != nil {
		value := f.GetDefaultValue()
		switch f.GetType() {
		case descriptorpb.FieldDescriptorProto_TYPE_STRING:
			value = quoteProtoString(value)
		case descriptorpb.FieldDescriptorProto_TYPE_BYTES:
			value = `"` + value + `"` // it is escaped already
		}
		all = append(all, "default = "+value)
	}
	if f.JsonName != nil && f.GetJsonName() != protofiles.JSONName(f.GetName()) {
		all = append(all, "json_name = "+quoteProtoString(f.GetJsonName()))
	}
	return all
}

// writeOptions writes each option on its own line.
func (p *protoPrinter) writeOptions(of proto.Message) {
	for _, option := range optionList(of) {
		p.writeLine("option %s;", option)
	}
}

// inlineOptions returns options in the form that follows a field.
func (p *protoPrinter) inlineOptions(of proto.Message, others ...string) string {
	all := append(others, optionList(of)...)
	if len(all) == 0 {
		return ""
	}
	return " [" + strings.Join(all, ", ") + "]"
}

// optionList returns options as "name = value". Options that other files define have their full names in parentheses.
func optionList(of proto.Message) (all []string) {
	of.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		name := string(f.Name())
		if name == "map_entry" {
			return true
		}
		if f.IsExtension() {
			name = "(." + string(f.FullName()) + ")"
		}
		if !f.IsList() {
			all = append(all, name+" = "+optionValue(f, v))
			return true
		}
		for i := range v.List().Len() {
			all = append(all, name+" = "+optionValue(f, v.List().Get(i)))
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b string) int { // the values of one option keep their order
		a, _, _ = strings.Cut(a, " = ")
		b, _, _ = strings.Cut(b, " = ")
		return strings.Compare(a, b)
	})
	return all
}

func optionValue(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch f.Kind() {
	case protoreflect.EnumKind:
		if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
			return string(value.Name())
		}
	case protoreflect.StringKind:
		return quoteProtoString(v.String())
	case protoreflect.BytesKind:
		return quoteProtoString(string(v.Bytes()))
	case protoreflect.MessageKind:
		return "{ " + prototext.MarshalOptions{}.Format(v.Message().Interface()) + " }"
	}
	return v.String()
}

// quoteProtoString quotes a string for a .proto file.
func quoteProtoString(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for i := range len(s) {
		switch c := s[i]; {
		case c == '"' || c == '\\':
			b.WriteString(`\` + string(c))
		case c < ' ' || c > '~':
			octal := strconv.FormatInt(int64(c), 8)
			b.WriteString(`\` + strings.Repeat("0", 3-len(octal)) + octal)
		default:
			b.WriteByte(c)
		}
	}
	return b.String() + `"`
}
