package protofiles

import (
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Source returns the compiler's input for a schema's text, which may be a descriptor in base64.
//
// The result has a descriptor if the text has the entry types of its maps as nested messages. Only then do these count in a record's
// message indexes.
func Source(path, text string) protocompile.SearchResult {
	file := DecodeDescriptor(text)
	if file == nil {
		file = parseWithMapEntries(path, text)
	}
	if file == nil {
		return protocompile.SearchResult{Source: strings.NewReader(text)}
	}

	file.Name = &path
	return protocompile.SearchResult{Proto: file}
}

// parseWithMapEntries returns nil unless the text spells a map as Confluent's Java serializer does: as a repeated field, and a nested
// message with the option map_entry. The compiler rejects that option in a text.
func parseWithMapEntries(path, text string) *descriptorpb.FileDescriptorProto {
	if !strings.Contains(text, mapEntryOption) {
		return nil
	}

	// The compiler reports the mistakes of a text.
	tree, err := parser.Parse(path, strings.NewReader(text), reporter.NewHandler(nil))
	if err != nil {
		return nil
	}
	parsed, err := parser.ResultFromAST(tree, false, reporter.NewHandler(nil))
	if err != nil {
		return nil
	}

	file := parsed.FileDescriptorProto()
	if !markMapEntries(file.MessageType) {
		return nil
	}
	return file
}

const mapEntryOption = "map_entry"

// markMapEntries interprets the option in these messages and their nested ones, and reports whether any has it.
func markMapEntries(messages []*descriptorpb.DescriptorProto) (found bool) {
	for _, message := range messages {
		if markMapEntries(message.NestedType) {
			found = true
		}

		options := message.GetOptions().GetUninterpretedOption()
		if i := slices.IndexFunc(options, isMapEntryOption); i >= 0 {
			message.Options.MapEntry = new(options[i].GetIdentifierValue() == "true")
			message.Options.UninterpretedOption = slices.Delete(options, i, i+1)
			found = true
		}
	}
	return found
}

func isMapEntryOption(option *descriptorpb.UninterpretedOption) bool {
	return len(option.Name) == 1 && !option.Name[0].GetIsExtension() && option.Name[0].GetNamePart() == mapEntryOption
}

// IndexesCountMapEntries reports whether any of these messages would have other indexes without the entry types of maps.
func IndexesCountMapEntries(messages []*descriptorpb.DescriptorProto) bool {
	followsEntry := false
	for _, message := range messages {
		switch {
		case message.GetOptions().GetMapEntry():
			followsEntry = true
		case followsEntry || IndexesCountMapEntries(message.NestedType):
			return true
		}
	}
	return false
}
