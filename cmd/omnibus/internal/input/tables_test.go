package input

import (
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReader_SkipsALongRowToItsEnd(t *testing.T) {
	lines, line := strings.Repeat("in,side\n", 20_000), strings.Repeat("x", 200_000)
	for name, test := range map[string]struct {
		args, row string
		noted     bool
	}{
		"many lines":              {"csv", `k,"` + lines + `a,""b` + "\n" + `c,d"`, true},
		"a long first line":       {"csv", `k,"` + line + "\nin,side\n" + `"`, true},
		"a long later line":       {"csv", "k,\"a\n" + line + "\nin,side\n" + line + `"`, true},
		"a second cell":           {"csv", `"` + line + `","a` + "\r\nin,side\r\n" + `"`, true},
		"backslashes":             {"csv --quotes backslash", `k,"` + lines + `\"` + "\nin,side\n" + `"`, true},
		"escaped line ends":       {"csv --escapes", "k," + line + "\\\nin,side\\\nin,side", true},
		"one line with quotes":    {"csv", `k,"""` + line + `"""`, false},
		"a quote within the cell": {"csv", `k,19" ` + line, false},
		"quotes are data":         {"csv --quotes none", `k,"` + line, false},
	} {
		content := "a,1\n" + test.row + "\nb,2\n"
		for _, from := range []io.Reader{strings.NewReader(content), &inPieces{content, 999, rand.New(rand.NewPCG(1, 1))}} {
			r := open(t, Sources{Stdin: from, RecordBytesMax: 100}, strings.Fields("--format "+test.args)...)
			got := all(t, r)
			if len(got) != 3 || got[0] != kv("a", "1") || !strings.Contains(got[1], ":2: it is longer than") || got[2] != kv("b", "2") {
				t.Errorf("%s from %T: %d results, %.80q", name, from, len(got), got[:min(len(got), 4)])
			}
			if slices.ContainsFunc(r.Warnings(), func(w Warning) bool { return w.Class == "long_row" }) != test.noted {
				t.Errorf("%s from %T: notes %v", name, from, r.Warnings())
			}
		}
	}
}

func TestReader_EndsALongRowWithItsFile(t *testing.T) {
	files := []string{written(t, "1", []byte(`k,"`+strings.Repeat("in,side\n", 20_000))), written(t, "2", []byte("b,2\n"))}
	r := open(t, Sources{Files: files, RecordBytesMax: 100}, "--format", "csv")
	if got, notes := all(t, r), r.Warnings(); len(got) != 2 || got[1] != kv("b", "2") || len(notes) != 1 || !strings.Contains(notes[0].Text, "up to line 20000") {
		t.Errorf("%.80q, %v", got[:min(len(got), 4)], notes)
	}
}

func TestReader_NotesAMisplacedHeaderRow(t *testing.T) {
	const pairs, asHeader, asData, other = "--format csv", "was used as the header row", "line 2 is a header row", "another table"
	for _, test := range []struct{ args, input, want string }{
		{objects, "Lager;Nord\nArtikel;Menge\nTee;4\nTasse;12\n", "line 2 is a header row, but it was sent as data: --skip-lines 1 "},
		{objects, "Staff,Berlin\nname,mail\n" + strings.Repeat("ann,ann@example.org\n", 30), asData},
		{objects + " --csv-header", "Lager;Nord\nArtikel;Menge\nTee;4\nTasse;12\n", ""},
		{objects, "name,score\nann,N/A\nbob,4\ncy,5\n", ""},
		{objects, "name,size\nann,small\nbob,4\ndi,large\ncy,5\n", ""},
		{objects, "code,result\nT1,failed\nT2,4\nT3,5\n", ""},

		{objects, "tea;3,50 €\nmug;12 €\n", asHeader},
		{objects, "web-1,up\nweb-12,down\n", asHeader},
		{objects, "ann,Bonn\nbob,Rome\ncy,Bonn\n", asHeader},
		{objects + " --csv-header", "web-1,up\nweb-12,down\n", ""},
		{objects, "address1,ipv4,e-mail,price $\nMain St 1,10.0.0.1,a@example.org,$4\n", ""},

		{pairs, "sku,stock\ntea,4\nmug,\njar,12\n", "--skip-lines 1 skips it"},
		{"--format tsv --value-column 3", "who\twhen\twhat\nann\t2026-03-02\tin\nbob\t2026-03-03\tout\n", "line 1 is a header row"},
		{"--format csv --value-column 1", "sku,name,stock,,\nA,tea,4,,\nB,mug,5,,\n", "line 1 is a header row"},
		{pairs, "color,red\nsize,5\nshape,round\nweight,7\n", ""},
		{pairs, "partition,offset,value\n0,1,a\n0,2,b\n", ""},

		{objects, "sku,name,price\nA,tea,3\nvendor,sku,price\nacme,B,4\n", other},
		{objects, "sku,price\nA,3\nsku,cost\nB,4\n", other},
		{objects + " --csv-header", "field,type,size\nid,int,4\ntype,size,8\nfield,text,n/a\n", ""},
	} {
		for _, from := range []io.Reader{strings.NewReader(test.input), iotest.OneByteReader(strings.NewReader(test.input))} {
			got := outcomeOf(t, from, strings.Fields(test.args)...)
			if len(got.problems) > 0 || len(got.notes) != min(len(test.want), 1) || !strings.Contains(got.said(), test.want) {
				t.Errorf("%s: %.80q from %T: %q, want %q", test.args, test.input, from, got.said(), test.want)
			}
		}
	}
}

func TestReader_NotesAPartWithoutTheNamesOfItsTable(t *testing.T) {
	for second, noted := range map[string]bool{"Cy,Oslo\nDi,Graz\n": true, "Cy,city\nDi,Graz\n": true, "city,name\nGraz,Di\n": false} {
		dir := t.TempDir()
		files := []string{filepath.Join(dir, "xaa"), filepath.Join(dir, "xab")}
		if err := errors.Join(os.WriteFile(files[0], []byte("name,city\nAnn,Rome\n"), 0o600), os.WriteFile(files[1], []byte(second), 0o600)); err != nil {
			t.Fatal(err)
		}
		r := open(t, Sources{Files: files}, strings.Fields(objects)...)
		for _, err := r.Next(t.Context()); err == nil; _, err = r.Next(t.Context()) {
		}
		if notes := r.Warnings(); (len(notes) == 1 && notes[0].Class == noteOther) != noted {
			t.Errorf("%q: got %v", second, notes)
		}
	}
}

func TestReader_NamesEachPartThatLosesItsFirstRow(t *testing.T) {
	var files, named []string
	for _, text := range []string{"name,city\nAnn,Rome\n", "Cy,Oslo\nDi,Graz\n", "Ed,Bern\nFay,Lund\n"} {
		files = append(files, filepath.Join(t.TempDir(), "part"))
		if err := os.WriteFile(files[len(files)-1], []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r := open(t, Sources{Files: files}, strings.Fields(objects)...)
	for _, err := r.Next(t.Context()); err == nil; _, err = r.Next(t.Context()) {
	}
	for _, note := range r.Warnings() {
		named = append(named, note.File)
	}
	if !slices.Equal(named, files[1:]) {
		t.Errorf("got %v", r.Warnings())
	}
}

func TestChecks_HaveOneEntryForEachClass(t *testing.T) {
	classes := make(map[string]bool)
	for _, c := range checks {
		if classes[c.class] || !strings.Contains(c.text, "%s") || (c.found == nil) != (c.at&^perFile == 0) {
			t.Errorf("%s is there twice, lacks its place, or has only one of a test and a scope", c.class)
		}
		classes[c.class] = true
	}
	if len(checks) > 64 {
		t.Error("checkState.done has too few bits")
	}
}
