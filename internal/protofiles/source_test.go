package protofiles

import "testing"

func TestIndexesCountMapEntries_OnlyBeforeAnotherMessage(t *testing.T) {
	const entry = `message AEntry { option map_entry = true; string key = 1; string value = 2; }`
	for body, want := range map[string]bool{
		entry:                                    false,
		`message In {}` + entry:                  false,
		entry + `message In {}`:                  true,
		`message In {` + entry + `message X {}}`: true,
	} {
		file := Source("m.proto", `syntax = "proto3"; message M {`+body+`}`).Proto
		if got := IndexesCountMapEntries(file.GetMessageType()); file == nil || got != want {
			t.Errorf("%s: %v, want %v", body, got, want)
		}
	}
}
