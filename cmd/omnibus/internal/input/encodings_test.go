package input

import (
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

func TestReader_NamesTheLineAndTheFlagForInvalidBytes(t *testing.T) {
	const hint = "--encoding, such as gb18030"
	many := strings.Repeat("plain\n", 2*earlyLines)
	for _, test := range []struct {
		args, input string
		records     int
		want        []string // parts of the errors
	}{
		{objects, "n,v\n1,tea\n2,K\xf6ln\n", 1, []string{"input:3", hint}},
		{"--key .k", "{\"k\":\"\xb6\xa9\"}\n", 0, []string{"input:1", hint}},
		{"--format envelope", "{\"value\":\"\xb6\"}\n", 0, []string{"input:1", hint}},
		{"--format json", encoded(t, "shift_jis", `{"text":"新しい機能"}`), 0, []string{hint}},
		{"--format json", encoded(t, "big5", "[\n"+`{"text":"訂單處理成功"}`+"\n]\n"), 0, []string{"line 2", hint}},
		{"--encoding shift_jis", many + "a\x81\nb\n\x81\n", 2*earlyLines + 1, []string{"input:20001: it has bytes that are invalid in shift_jis", "input:20003", hint}},
		{objects + " --encoding euc-kr", "n,\xff\nann,tea\nbob,gin\n", 0, []string{"input:1: it has bytes", "input:3: it has bytes"}},
		{"", encoded(t, "utf-16le", "tea\ngin\n"), 0, []string{"line 1", "--encoding utf-16le"}},
		{objects + " --encoding gbk", encoded(t, "utf-16be", "京,v\n1,2\n"), 0, []string{"line 1", "utf-16be"}},
	} {
		for _, from := range []io.Reader{strings.NewReader(test.input), iotest.OneByteReader(strings.NewReader(test.input))} {
			got := outcomeOf(t, from, strings.Fields(test.args)...)
			problems := strings.Join(got.problems, "\n")
			if len(got.records) != test.records || slices.ContainsFunc(test.want, func(part string) bool { return !strings.Contains(problems, part) }) {
				t.Errorf("%s: %.40q from %T: %d records, %s", test.args, test.input, from, len(got.records), got.said())
			}
		}
	}
}

func TestReader_DecodesTheNamedEncoding(t *testing.T) {
	for name, sentence := range map[string]string{
		"gbk": "张伟的订单已经发货", "big5": "訂單處理成功", "shift_jis": "新しい機能", "euc-jp": "東京の倉庫", "euc-kr": "주문이 발송되었습니다", "win1251": "Заказ отправлен",
		"koi8-r": "Заказ отправлен", "866": "Заказ отправлен", "cp1252": "Größe", "iso-2022-jp": "本日発送", "utf-16le": "上海", "UTF_16BE": "上海",
	} {
		object := `{"v":"` + sentence + `"}`
		for args, content := range map[string]string{"": object + "\n", objects: "v\n" + sentence + "\n", "--format json": "[" + object + "]"} {
			got := outcomeOf(t, strings.NewReader(encoded(t, name, content)), append(strings.Fields(args), "--encoding", name)...)
			if !slices.Equal(got.records, []string{object}) || got.said() != "" {
				t.Errorf("%s with %q: %q, %s", name, args, got.records, got.said())
			}
		}
	}
}
