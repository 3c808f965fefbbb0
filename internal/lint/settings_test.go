package lint

import (
	"errors"
	"fmt"
	"go/ast"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

const settingsPage = "docs/settings.md"

// TestSettingsPage compares the tables of docs/settings.md with the code. With -update it writes them. A mark above each
// table selects its content, and <!-- end --> ends the table:
//
//	<!-- settings: Acks, Retries -->       these fields of Config
//	<!-- settings: ssl.key.password -->    these settings, which have no field
//	<!-- settings without effect -->       settings of the Java producer that have no effect here
func TestSettingsPage(t *testing.T) {
	name := filepath.Join(root(t), filepath.FromSlash(settingsPage))
	page, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	rows := settingRows(t)
	written, missing := fillTables(string(page), rows)
	for _, name := range missing {
		t.Errorf("%s has no table with %s: name it in one of the marks", settingsPage, name)
	}
	switch {
	case written == string(page):
	case *update:
		if err := os.WriteFile(name, []byte(written), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s is not what the code says: go test -run %s ./internal/lint -args -update", settingsPage, t.Name())
	}
}

// settingRow is the row of a field of Config, or of a setting that has no field.
type settingRow struct {
	id          string // the field, or the setting if there is no field
	setting     string // Java's name, empty for a field that is set in Go only
	def, values string
	doc         string
	why         string // the reason, if the setting has no effect
}

// settingRows returns the rows of all settings. The descriptions come from config.go and properties_table.go, the other
// columns from the library.
func settingRows(t *testing.T) []settingRow {
	t.Helper()
	docs := make(map[string]string)
	for _, s := range sources(t) {
		switch s.path {
		case "config.go":
			fieldDocs(s, docs)
		case "properties_table.go":
			for _, found := range regexp.MustCompile(`// (.+)\n\t(?:securityProperty\(|\{name: )"([^"]+)"`).FindAllStringSubmatch(string(s.data), -1) {
				docs[found[2]] = found[1]
			}
		}
	}
	var rows []settingRow
	for _, p := range (omnibus.Config{}).Properties() {
		row := settingRow{id: p.Field, setting: p.Name, def: p.Default, values: wanted(p.Name), why: p.Why}
		if p.Support == omnibus.Refused {
			row.why = "**rejected**: " + p.Why
		}
		if p.Field == "" {
			row.id = p.Name
		}
		if row.doc = docs[row.id]; row.doc == "" && row.why == "" {
			t.Errorf("%s has no comment that says what it does", row.id)
		}
		rows = append(rows, row)
		delete(docs, row.id)
	}
	for field := range reflect.TypeFor[omnibus.Config]().Fields() {
		if doc, ok := docs[field.Name]; ok {
			rows = append(rows, settingRow{id: field.Name, doc: doc})
		}
	}
	return rows
}

// fieldDocs collects the comments of Config's fields, without the name of the setting at their end.
func fieldDocs(s *source, docs map[string]string) {
	ast.Inspect(s.file, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok || spec.Name.Name != "Config" {
			return true
		}
		for _, field := range spec.Type.(*ast.StructType).Fields.List {
			name := field.Names[0].Name
			doc, _, _ := strings.Cut(strings.Join(strings.Fields(field.Doc.Text()), " "), " Java: ")
			if ast.IsExported(name) && name != "Internal" {
				docs[name] = strings.Replace(doc, name, "`"+name+"`", 1)
			}
		}
		return false
	})
}

// wanted returns the values that a setting accepts, in the words of the error for another value.
func wanted(setting string) string {
	_, err := new(omnibus.Config).Set(setting, "?")
	mistake, ok := errors.AsType[*omnibus.ConfigError](err)
	if !ok {
		return ""
	}
	words := strings.NewReplacer("a whole number of milliseconds, ", "ms, ", "a whole number of milliseconds", "ms", "a whole number, ", "",
		"a whole number from ", "", "one of ", "")
	switch want := words.Replace(mistake.Want); setting {
	case "bootstrap.servers":
		return "host:port, …"
	case "sasl.jaas.config":
		return "" // its comment has them
	default:
		return strings.NewReplacer(`; "?" is none`, "", `, not "?"`, "").Replace(want)
	}
}

var (
	markedTable = regexp.MustCompile(`(?s)(<!-- settings(?:: ([^>]+)| without effect) -->).*?(<!-- end -->)`)
	listComma   = regexp.MustCompile(`,\s*`)
)

// fillTables writes the rows between the marks of a page. It returns the settings that no mark names.
func fillTables(page string, rows []settingRow) (written string, missing []string) {
	told := make(map[string]bool)
	written = markedTable.ReplaceAllStringFunc(page, func(table string) string {
		parts := markedTable.FindStringSubmatch(table)
		if parts[2] == "" {
			return parts[1] + "\n" + withoutEffect(rows) + "\n" + parts[3]
		}
		names := listComma.Split(parts[2], -1)
		var chosen []settingRow
		for _, name := range names {
			told[name] = true
			if at := slices.IndexFunc(rows, func(r settingRow) bool { return r.id == name }); at >= 0 {
				chosen = append(chosen, rows[at])
			} else {
				missing = append(missing, name+", which is none")
			}
		}
		return parts[1] + "\n" + settingsTable(chosen) + "\n" + parts[3]
	})
	for _, row := range rows {
		if !told[row.id] && row.why == "" {
			missing = append(missing, row.id)
		}
	}
	return written, missing
}

// settingsTable returns a table of settings, or a list of fields that have no setting.
func settingsTable(rows []settingRow) string {
	var b strings.Builder
	inGo := !slices.ContainsFunc(rows, func(r settingRow) bool { return r.setting != "" })
	if !inGo {
		b.WriteString("\n| setting | default | values | |\n|---|---|---|---|")
	}
	for _, row := range rows {
		if inGo {
			fmt.Fprintf(&b, "\n- %s", row.doc)
			continue
		}
		fmt.Fprintf(&b, "\n| %s | %s | %s | %s |", code(row.setting), code(row.def), row.values, strings.ReplaceAll(row.doc, "|", `\|`))
	}
	return b.String() + "\n"
}

// withoutEffect returns a table of the reasons, each with its settings.
func withoutEffect(rows []settingRow) string {
	var reasons []string
	names := make(map[string][]string)
	for _, row := range rows {
		if row.why == "" {
			continue
		}
		if names[row.why] == nil {
			reasons = append(reasons, row.why)
		}
		names[row.why] = append(names[row.why], code(row.setting))
	}
	var b strings.Builder
	b.WriteString("\n| settings | |\n|---|---|")
	for _, why := range reasons {
		fmt.Fprintf(&b, "\n| %s | %s |", strings.Join(names[why], ", "), why)
	}
	return b.String() + "\n"
}

// code formats text as code. Empty text stays empty.
func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

func TestSettingsTablesAreWrittenBetweenTheirMarks(t *testing.T) {
	rows := []settingRow{
		{id: "Acks", setting: "acks", def: "all", values: "all, 1", doc: "`Acks` says a|b."},
		{id: "Trace", doc: "`Trace` is told."},
		{id: "Forgotten", setting: "forgotten"},
		{id: "x.y", setting: "x.y", why: "no Java here"},
		{id: "x.z", setting: "x.z", why: "no Java here"},
	}
	page := "a\n<!-- settings: Acks -->\nold\n<!-- end -->\nb\n<!-- settings: Trace -->\n<!-- end -->\n<!-- settings without effect -->\n\n<!-- end -->\n" +
		"<!-- settings: Gone -->\n\n<!-- end -->\n"
	written, missing := fillTables(page, rows)
	for _, want := range []string{
		"a\n<!-- settings: Acks -->\n\n| setting | default | values | |\n|---|---|---|---|\n| `acks` | `all` | all, 1 | `Acks` says a\\|b. |\n\n<!-- end -->\nb\n",
		"\n- `Trace` is told.\n", "| `x.y`, `x.z` | no Java here |",
	} {
		if !strings.Contains(written, want) {
			t.Errorf("%q lacks %q", written, want)
		}
	}
	if want := []string{"Gone, which is none", "Forgotten"}; !slices.Equal(missing, want) {
		t.Errorf("missing are %q, want %q", missing, want)
	}
	if again, _ := fillTables(written, rows); again != written {
		t.Errorf("written again it is %q, and not %q", again, written)
	}
}
