package follow

import (
	"testing"
)

func TestRun_SendsALastLineWithoutANewlineOnlyIfItIsShownToBeWhole(t *testing.T) {
	const table = "--format csv --value-json"
	for name, c := range map[string]struct {
		flags, text string
		want        []string
	}{
		"text":                   {"", "one\nthr", []string{"one", "[waiting]"}},
		"an object":              {"", "one\n{\"id\":1}", []string{"one", `{"id":1}`}},
		"half an object":         {"", "{}\n{\"id\":", []string{"{}", "[waiting]"}},
		"a number":               {"", "123\n12", []string{"123", "[waiting]"}},
		"an object with a key":   {"-K |", "1|{}\n2|{}", []string{"1={}", "2={}"}},
		"an object in UTF-16":    {"", "\xff\xfe" + wide("{}\r\n[1]"), []string{"{}", "[1]"}},
		"an envelope":            {"--format envelope", `{"value":"tea"}`, []string{"tea"}},
		"a row":                  {table, "id,item\n1,tea", []string{`{"id":"1","item":"tea"}`}},
		"a row without names":    {"--format tsv", "1\ttea\n2\tgin", []string{"1=tea", "2=gin"}},
		"a short row":            {table, "id,item,n\n1,tea,2\n2,gi", []string{`{"id":"1","item":"tea","n":"2"}`, "[waiting]"}},
		"a row that is padded":   {table + " --pad-rows", "id,item,n\n1,tea,2\n2,gi", []string{`{"id":"1","item":"tea","n":"2"}`, "[waiting]"}},
		"a row with open quotes": {table, "id,item\n1,tea\n2,\"gi", []string{`{"id":"1","item":"tea"}`, "[waiting]"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			atOnce := newSite(t, c.flags, "")
			atOnce.write("upload", c.text)
			atOnce.age("upload", 2*patience)
			atOnce.expect(c.want...)

			later := newSite(t, c.flags, "") // the first run takes the lines before it
			later.write("upload", c.text)
			_, err := Run(t.Context(), later.config, later)
			later.must(err)
			sent := len(later.values)
			later.age("upload", 2*patience)
			later.expect(c.want[sent:]...)
		})
	}
}

func TestRun_HoldsTheLastLineOfAFileThatHasGrownUntilItIsRotated(t *testing.T) {
	for name, follows := range map[string]bool{"--follow": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, "", "*.log")
			s.config.Follow, s.config.ExitAtEnd = follows, follows
			s.write("app.log", "")
			s.expect()

			s.write("app.log", "a\n{}")
			s.age("app.log", 2*patience)
			s.expect("a", "[waiting]")

			s.rename("app.log", "app.log.1")
			s.write("app.log", "b\n")
			s.expect("{}", "b")
		})
	}
}

func TestRun_TakesACorrectionForNoGrowth(t *testing.T) {
	s := newSite(t, "-K :", "")
	s.config.Follow, s.config.ExitAtEnd = false, false
	s.write("a.txt", "1:a\nbad\n3:c")
	s.expect("1=a", "[unreadable]")

	s.write(".edited", "1:a\n2:better\n3:c")
	s.rename(".edited", "a.txt")
	s.expect("2=better", "3=c")
}
