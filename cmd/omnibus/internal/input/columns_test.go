package input

import (
	"strings"
	"testing"
)

// consumed is a table that consume wrote.
const consumed = "\ufeffpartition,offset,timestamp,key,value,headers\n" +
	"3,7,1970-01-01T00:00:00.005Z,'=k,null,\"[{\"\"key\"\":\"\"a\"\",\"\"value\"\":null}]\"\n" +
	",,,,,\n" + // as spreadsheets write between groups
	"0,8,,null,,\n"

func TestWhatBecomesOfATableWithNames(t *testing.T) {
	const orders = "Order No,Item,at\n007,tea,1970-01-01T00:00:01Z\n\n,,\n008,,\n"
	for _, test := range []struct {
		args, input string
		want        []string
	}{
		{"--value-json", orders, []string{v(`{\"Order No\":\"007\",\"Item\":\"tea\",\"at\":\"1970-01-01T00:00:01Z\"}`), v(`{\"Order No\":\"008\",\"Item\":\"\",\"at\":\"\"}`)}},
		{"--json-columns Item --key-column 1 -Z", orders, []string{kv("007", `{\"Item\":\"tea\"}`), kv("008", `{\"Item\":null}`)}},
		{"--number-columns 1", "a;b\n1.5;x\n1.234;y\n", []string{v(`{\"a\":1.5,\"b\":\"x\"}`), v(`{\"a\":1.234,\"b\":\"y\"}`)}},
		{"--csv-header --value-column Item --header-column no=1 --timestamp-column AT", orders, []string{
			`{"key":null,"value":"tea","timestamp":1000,"headers":[{"key":"no","value":"007"}]}`,
			`{"key":null,"value":"","headers":[{"key":"no","value":"008"}]}`}},
		{"--csv-header --timestamp-column at", "key,value,at\nk,v,1970-01-01T00:00:01Z\n", []string{`{"key":"k","value":"v","timestamp":1000}`}},
		{"--csv-header --timestamp-column at", "key,value,at,more\nk,v,,m\n", []string{"standard input:1: some columns would not be sent", "standard input:2: some columns"}},
		{"--csv-header --key-column 1 --value-column 2024", "sku,2023,2024\nA,5,6\n", []string{kv("A", "6")}},
		{"--csv-header", "drink\ntea\nrum, white\n", []string{v("tea"), "standard input:3: the row has 2 fields"}},
		{"--number-columns n", "id,n\n1,.5\n2,5.\n3,+5\n4,12-\n5,.\n", []string{v(`{\"id\":\"1\",\"n\":0.5}`), v(`{\"id\":\"2\",\"n\":5}`),
			v(`{\"id\":\"3\",\"n\":5}`), v(`{\"id\":\"4\",\"n\":-12}`), `standard input:6: under "n", "." is not a number`}},
		{"--csv-header --key-column city --value-column 1", "city,1,2\nBonn,10,20\n", []string{
			`standard input:1: --value-column is 1, which is the number of column "city" and the name of column 2: choose`, "standard input:2: --value-column is 1"}},
		{"--value-column 1 --header-column b=2", "v,w\n", []string{`{"key":null,"value":"v","headers":[{"key":"b","value":"w"}]}`}},
		{"--value-column 1 --header-column b", "v,w\n", []string{`standard input:1: --header-column is "b", but the row's 2 fields have no names`}},
		{"--value-json --key-column itme", orders, []string{`standard input:1: --key-column: no column is named "itme"; the columns are "Order No", "Item", "at": did you mean "Item"?`,
			"standard input:2: --key-column", "standard input:5: --key-column"}},
		{"--value-json", "a,b\n1\n1,2,3\n1,2,\n", []string{"standard input:2: the row has 1 field, but the first row has 2", "standard input:3: the row has 3 fields", "standard input:4: the row has 3 fields"}},
		{"--value-json --pad-rows", "a,b,c\n1\n1,2\n1,2,3,4\n", []string{v(`{\"a\":\"1\",\"b\":\"\",\"c\":\"\"}`), v(`{\"a\":\"1\",\"b\":\"2\",\"c\":\"\"}`),
			"standard input:4: the row has 4 fields"}},

		{"", consumed, []string{`{"key":"=k","value":null,"timestamp":5,"headers":[{"key":"a","value":null}]}`, `{"key":null,"value":""}`}},
		{"", "partition,offset,key,value\n0,7,'=k,null\n,,added,by hand\n", []string{`{"key":"=k","value":null}`, kv("added", "by hand")}},
		{"--csv-header --keep-partition -H b=c", consumed, []string{
			`{"key":"=k","value":null,"partition":3,"timestamp":5,"headers":[{"key":"a","value":null},{"key":"b","value":"c"}]}`,
			`{"key":null,"value":"","partition":0,"headers":[{"key":"b","value":"c"}]}`}},
		{"-Z", consumed, []string{`{"key":"=k","value":null,"timestamp":5,"headers":[{"key":"a","value":null}]}`, `{"key":null,"value":null}`}},
		{"--csv-header --key-column key --value-column value", consumed, []string{`{"key":"=k","value":null}`, `{"key":null,"value":""}`}},
		{"", strings.Replace(consumed, "headers\n", "headers,note\n", 1), []string{`standard input:1: columns were added to the table that consume wrote, and would not be sent: "note"`,
			"standard input:2: columns", "standard input:3: columns", "standard input:4: columns"}},
		{"--csv-header --key-column key --value-column value --header-column note", "note," + strings.NewReplacer("\n3,", "\nn,3,", "\n0,", "\n,0,", "\n,,", "\n,,,", "\ufeff", "").Replace(consumed), []string{
			`{"key":"=k","value":null,"headers":[{"key":"note","value":"n"}]}`, `{"key":null,"value":"","headers":[{"key":"note","value":""}]}`}},
		{"--key-column 4 --value-column 5", consumed, []string{kv("key", "value"), kv("'=k", "null"), kv("", ""), kv("null", "")}},
		{"-k x", consumed, []string{"standard input:1: the row has 6 fields, want 1", "standard input:2: the row has 6", "standard input:3: the row has 6", "standard input:4: the row has 6"}},
		{"", "value,headers\n'a,b\n", []string{kv("value", "headers"), kv("'a", "b")}},
		{"--keep-partition", "k,v\n", []string{"standard input:1: --keep-partition was given, but the table was not written by consume"}},
	} {
		reader := open(t, Sources{Stdin: strings.NewReader(test.input)}, append([]string{"--format", "csv"}, strings.Fields(test.args)...)...)
		compare(t, test.args, all(t, reader), test.want)
	}
}

func TestWrongFlagsOfColumnsSayWhatIsWanted(t *testing.T) {
	for args, want := range map[string]string{
		"--value-json": "--value-json has no effect with --format lines, only with csv, tsv",
		"--format csv --value-json --value-column a":                          "cannot be used when the value is a JSON object",
		"--format csv --number-columns a --decimal-sign ;":                    `--decimal-sign is ";", want . or ,`,
		"--format csv --value-json --decimal-sign ,":                          "--decimal-sign has no effect without --number-columns",
		"--format csv --time-zone UTC":                                        "--time-zone has no effect without --timestamp-column",
		"--format csv --omit-empty":                                           "--omit-empty has no effect without",
		"--format csv --value-json --timestamp-column a --time-zone Atlantis": `--time-zone is "Atlantis", which this machine does not know`,
	} {
		if _, err := parsed(t, strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", args, err, want)
		}
	}
}
