package input

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func pick[T any](random *rand.Rand, list ...T) T { return list[random.IntN(len(list))] }

// drawnEncoding is an encoding with a word that it has.
type drawnEncoding struct{ name, mark, word string }

func drawEncoding(random *rand.Rand) drawnEncoding {
	return pick(random, []drawnEncoding{
		{"", "", "Köln上"}, {"", "", "é"}, {"", "\ufeff", "😀"}, {"utf-16le", "\ufeff", "上海"}, {"utf-16be", "\ufeff", "Ċ"}, {"gb18030", "", "乗倈"},
		{"shift_jis", "", "表ポ"}, {"big5", "", "功會"}, {"euc-kr", "", "서울"}, {"windows-1251", "", "Тверь"},
	}...)
}

// readDrawn reads a text at once and in drawn pieces. Both must give the same records: the wanted ones, or fewer and an error, or
// a note of a class in excused. It reports whether they are the wanted ones.
func readDrawn(t *testing.T, random *rand.Rand, e drawnEncoding, content string, args, want []string, excused ...string) bool {
	t.Helper()
	if e.mark == "" && e.name != "" {
		args = append(args, "--encoding", e.name)
	}
	input := encoded(t, e.name, e.mark+content)
	whole := outcomeOf(t, strings.NewReader(input), args...)
	pieces := outcomeOf(t, &inPieces{input, pick(random, 1, 7, 40), random}, args...)
	exact := slices.Equal(whole.records, want) && len(whole.problems) == 0
	refused := len(whole.problems) > 0 && !slices.ContainsFunc(whole.records, func(record string) bool { return !slices.Contains(want, record) })
	noted := slices.ContainsFunc(excused, func(class string) bool { return whole.notes[class] != "" })
	if !slices.Equal(whole.records, pieces.records) || !exact && !refused && !noted {
		t.Errorf("%q in %v: %q\nat once %q\n%s\nin pieces %q\n%s\nwant %q", args, e, content, whole.records, whole.said(), pieces.records, pieces.said(), want)
	}
	return exact
}

// drawnDialect writes cells.
type drawnDialect struct {
	separator, style string
	quotesAll        bool
}

func (d drawnDialect) cell(cell string) string {
	switch {
	case d.style == "escapes":
		return strings.NewReplacer(`\`, `\\`, "\n", `\n`, `"`, `\"`, d.separator, `\`+d.separator).Replace(cell)
	case !d.quotesAll && !strings.ContainsAny(cell, "\"\n"+d.separator):
		return cell
	case d.style == "backslash":
		return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(cell) + `"`
	}
	return `"` + strings.ReplaceAll(cell, `"`, `""`) + `"`
}

func TestReader_ReadsDrawnTablesExactlyOrRejectsThem(t *testing.T) {
	random, exact := rand.New(rand.NewPCG(testutil.Seed(t), 1)), 0
	const tables = 400
	for range tables {
		e := drawEncoding(random)
		d := drawnDialect{pick(random, ",", ";", "\t", "|", "\x01", "|@|"), pick(random, "", "", "backslash", "escapes"), random.IntN(4) == 0}
		args := []string{"--format", "csv", "--value-json"}
		if d.separator == "\t" {
			args[1] = pick(random, "csv", "tsv")
		}
		args = append(args, map[string][]string{"backslash": {"--quotes", "backslash"}, "escapes": {"--escapes"}}[d.style]...)
		if len(d.separator) > 1 || random.IntN(4) == 0 {
			args = append(args, "--field-separator", d.separator)
		}
		end, names := pick(random, "\n", "\r\n"), []string{"id", e.word, "unit price", "c"}[:2+random.IntN(3)]
		content, want := "", []string(nil)
		if random.IntN(5) == 0 {
			content = "Report" + end
			args = append(args, pick(random, []string{"--skip-lines", "1"}, nil)...)
		}
		for row := range pick(random, 2, 5, 9, 130) {
			var cells, fields []string
			for i, name := range names {
				cell := name
				if row > 0 {
					cell = pick(random, "7", "x")
					for range random.IntN(3) * min(i, 1) {
						cell += pick(random, e.word, "1,5", "; ", "|", `"`, `\`, "\n", "[", "]", "{", " a", "\t")
					}
				}
				key, _ := json.Marshal(name)
				value, _ := json.Marshal(cell)
				cells, fields = append(cells, d.cell(cell)), append(fields, string(key)+":"+string(value))
			}
			if content += strings.Join(cells, d.separator) + end; row > 0 {
				want = append(want, "{"+strings.Join(fields, ",")+"}")
			}
		}
		if readDrawn(t, random, e, strings.TrimSuffix(content, pick(random, "", end)), args, want, "other_separator") {
			exact++
		}
	}
	if exact < tables*85/100 { // a tenth has a title and no flag for it
		t.Errorf("only %d of %d tables were read", exact, tables)
	}
}

func drawJSON(random *rand.Rand, word string, depth int) any {
	switch kind := random.IntN(6); {
	case kind == 0 && depth > 0 && depth < 4:
		return []any{drawJSON(random, word, depth+1), drawJSON(random, word, depth+1)}[:random.IntN(3)]
	case kind < 4 && depth < 4:
		return map[string]any{word: drawJSON(random, word, depth+1), pick(random, "}", `\`, " "): drawJSON(random, word, depth+1)}
	}
	return pick[any](random, nil, true, -1.5, 12, word, `"]`, `\`, "a b\n", "")
}

func TestReader_ReadsDrawnJSONExactly(t *testing.T) {
	random := rand.New(rand.NewPCG(testutil.Seed(t), 2))
	for range 300 {
		e := drawEncoding(random)
		var want []string
		for range random.IntN(5) {
			value, _ := json.Marshal(drawJSON(random, e.word, 0))
			want = append(want, string(value))
		}
		texts := want
		if random.IntN(2) == 0 {
			texts = []string{"[" + strings.Join(want, ",") + "]"}
		}
		var content bytes.Buffer
		for _, one := range texts {
			if random.IntN(3) == 0 {
				content.WriteString(one)
			} else if err := json.Indent(&content, []byte(one), "", pick(random, "", "\t", "  ")); err != nil {
				t.Fatal(err)
			}
			content.WriteString(pick(random, "\n", " ", "\r\n\r\n"))
		}
		if !readDrawn(t, random, e, content.String(), []string{"--format", "json"}, want) {
			t.Errorf("%q was rejected", content.String())
		}
	}
}
