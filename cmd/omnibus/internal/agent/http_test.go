package agent_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	ndjson     = "Content-Type: application/x-ndjson"
	restJSON   = "Content-Type: application/vnd.kafka.json.v2+json"
	restBinary = "Content-Type: application/vnd.kafka.binary.v2+json"
	restText   = "Content-Type: application/vnd.kafka.text.v2+json"
	envelopes  = "Content-Type: application/vnd.omnibus.envelope+ndjson"
	plainJSON  = "Content-Type: application/json"
)

func gzipped(text string) string {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

func show(b []byte) string {
	if b == nil {
		return "null"
	}
	return "<" + string(b) + ">"
}

// wantRecords compares the records of the topic orders. It shows only timestamps from before 2020, which no clock has set.
func (r *rig) wantRecords(want ...string) {
	r.Helper()
	var got []string
	for _, record := range r.sent("orders") {
		text := fmt.Sprint(record.Partition, " ", show(record.Key), " ", show(record.Value))
		for _, h := range record.Headers {
			text += " " + h.Key + "=" + show(h.Value)
		}
		if record.Timestamp.Year() < 2020 {
			text += fmt.Sprint(" at ", record.Timestamp.UnixMilli())
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		r.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestHTTP_StoresEachFormat(t *testing.T) {
	r := newRig(t)
	r.mustPost("orders?partition=0&key=a%20b", "\x00raw")
	r.mustPost("orders?partition=0", "")
	r.mustPost("orders?partition=0", gzipped("\uFEFF{\"n\": 1}\r\n\n2"), ndjson, "Content-Encoding: gzip")
	r.mustPost("orders", `{"records":[{"key":"aw==","value":"","partition":0}]}`, restBinary)
	text := r.mustPost("orders?partition=0", `{"records": [{"key": {"a": 1}, "value": "x  y"}, {"key": 1, "value": null, "partition": 1}]}`, restJSON)
	const entry = `{"partition":-1,"offset":-1,"error_code":null,"error":null}`
	if want := `{"offsets":[` + entry + "," + entry + `],"key_schema_id":null,"value_schema_id":null}`; text != want {
		t.Errorf("got %s", text)
	}
	r.mustPost("orders?partition=1", `{"records":[{"key":"\u4e2d\/\"","value":"\u4e2d"},{"key":[1.0, "\u00e9"]}]}`, restJSON)
	r.wantRecords("0 <a b> <\x00raw>", "0 null <>", `0 null <{"n": 1}>`, "0 null <2>", "0 <k> <>", `0 <{"a":1}> <"x  y">`, "1 <1> null",
		`1 <"中/\""> <"\u4e2d">`, `1 <[1.0,"é"]> null`)
	if n := strings.Count(r.log.String(), "send the header Idempotency-Key"); n != 1 {
		t.Errorf("%d warnings for one client", n)
	}
}

func TestHTTP_StoresAllFieldsOfEnvelopes(t *testing.T) {
	r := newRig(t)
	r.mustPost("orders?key=default&partition=0", `{"key":"a","value":{"n": 1},"timestamp":1500000000000,"headers":[{"key":"h","value":"1"},{"key":"h","value":null}]}
{"key":"","value64":"/w==","partition":1,"topic":"orders","headers":[{"key":"i","value":""}]}

{"value":null}
{"key":"consumed","value":"","partition":1,"timestamp":1500000000,"topic":"other","offset":7}`, envelopes)
	r.wantRecords(`0 <a> <{"n": 1}> h=<1> h=null at 1500000000000`, "0 <default> null", "0 <consumed> <> at 1500000000", "1 <> <\xff> i=<>")
}

func TestHTTP_TakesTheRequestsOfRESTProxyAndStrimzi(t *testing.T) {
	r := newRig(t)
	r.mustPost("orders/partitions/1", `{"key_schema":null,"value_schema_id":7,"records":[{},{"key":"YQ","value":"Yg==","partition":"0"},
		{"key":null,"value":"Yw","partition":null,"timestamp":null,"headers":null}]}`, restBinary)
	status, text := r.post("orders/partitions/1?async=true", `{"records":[{"key":"k","value":"a\n","timestamp":1500000000000,
		"headers":[{"key":"h","value":"YWJj"},{"key":"n","value":null}]},{"key":"","value":""}]}`, restText)
	if status != http.StatusNoContent {
		t.Errorf("async: %d %s", status, text)
	}
	r.mustPost("orders/partitions/1?key=query", `{"records":[{"key":null,"value":"d"}]}`, restText)
	r.wantRecords("0 <a> <b>", "1 null null", "1 null <c>", "1 <k> <a\n> h=<abc> n=null at 1500000000000", "1 <> <>", "1 <query> <d>")
	var response struct{ Offsets []any }
	text = r.mustPost("small", `{"records":[{}`+strings.Repeat(",{}", 2001)+`]}`, restJSON)
	if err := json.Unmarshal([]byte(text), &response); err != nil || len(response.Offsets) != 2002 {
		t.Errorf("%d offsets, %v", len(response.Offsets), err)
	}
}

func TestHTTP_PassesValuesAsTheyAre(t *testing.T) {
	r := newRig(t)
	const value, notREST = `{"a": 1.10, "a": "cut \ud83d"}`, `{"records":[{"time":1,"value":2}]}`
	r.mustPost("small", value, plainJSON)
	r.mustPost("small", value, ndjson)
	r.mustPost("small", `{"records":[{"value":`+value+`}]}`, restJSON)
	r.mustPost("small", notREST, plainJSON)
	r.wantValues("small", value, value, value, notREST)
}

func TestHTTP_PassesOnTheTraceContext(t *testing.T) {
	r := newRig(t)
	const body = `{"value":1}
{"value":2,"headers":[{"key":"h","value":"1"}]}
{"value":3,"headers":[{"key":"traceparent","value":"own"}]}`
	for _, span := range []string{"first", "retry"} {
		r.mustPost("orders?partition=0", body, envelopes, "Idempotency-Key: 1", "traceparent: "+span, "tracestate: a=1", "tracestate: b=2")
	}
	r.mustPost("orders?partition=0", "4", "tracestate: a=1")
	const trace = " traceparent=<first> tracestate=<a=1,b=2>"
	r.wantRecords("0 null <1>"+trace, "0 null <2> h=<1>"+trace, "0 null <3> traceparent=<own>", "0 null <4>")
}

func TestHTTP_StoresARepeatedRequestOnce(t *testing.T) {
	r := newRig(t)
	const key = "Idempotency-Key: order-17"
	var concurrent sync.WaitGroup
	for range 8 {
		concurrent.Go(func() { r.post("orders?key=17", "1\n2", ndjson, key) })
	}
	concurrent.Wait()
	r.restart()
	if text := r.mustPost("orders?key=17", "1\n2", ndjson, key); text != `{"records":2,"repeated":true}` {
		t.Errorf("got %s", text)
	}
	for _, other := range [][3]string{{"orders?key=17", "1\n3", ndjson}, {"orders?key=18", "1\n2", ndjson}, {"orders?key=17", "1\n2", "A: b"}} {
		if status, text := r.post(other[0], other[1], other[2], key); status != http.StatusUnprocessableEntity {
			t.Errorf("%q: %d %s", other, status, text)
		}
	}
	r.mustPost("small", "another topic", key)
	r.wantValues("orders", "1", "2")
	r.wantValues("small", "another topic")
}

func TestHTTP_RejectsWithoutStoring(t *testing.T) {
	r := newRig(t)
	large := strings.Repeat("1", 8<<20+1)
	for _, c := range []struct {
		path, body, header string
		status             int
		text               string
	}{
		{"orders", "1\n\n{", ndjson, 400, "line 3 is not valid JSON"},
		{"orders", "\n", ndjson, 400, "no records"},
		{"orders", "{} {}", "Content-Type: application/json", 400, "text after the value"},
		{"orders", `{"records":[{"value":1},{"value":2,"header":[]}]}`, restJSON, 400, `record 2: the member \"header\" is unknown`},
		{"orders", `{"records":[{"headers":[{"value":""}]}]}`, restJSON, 400, "a header has no key"},
		{"orders", `{"records":[{"headers":[` + strings.Repeat(`{"key":""},`, 200_001), restJSON, 413, "more than 200000 records or headers"},
		{"orders", `{"records":[{"timestamp":-1}]}`, restJSON, 400, "want milliseconds"},
		{"orders", `{"records":[{"value":1}]}`, restText, 400, "not a string"},
		{"orders", "{\"records\":[{\"value\":\"\xff\"}]}", restJSON, 400, "not UTF-8"},
		{"orders", "\"\xff\"", ndjson, 400, "not UTF-8"},
		{"orders", `{"value":1}` + "\n" + `{"key":1}`, envelopes, 400, "line 2 is not a valid envelope"},
		{"orders", `{"value":1,"topic":"small"}`, envelopes, 400, "post it to its topic"},
		{"orders", `{"value":1,"timestamp":1700000000}`, envelopes, 400, "seconds"},
		{"orders", `{"value":1}`, "Content-Type: application/vnd.omnibus.envelope", 415, "envelope+ndjson"},
		{"orders", `{"records":[{"key":"a","value":{"n":1}}],"key_schema":null}`, plainJSON, 415, "application/vnd.kafka.json.v2+json"},
		{"orders", "x", `Idempotency-Key: ""`, 400, "not empty"},
		{"orders/partitions/0?partition=1", "x", "A: b", 400, "more than once"},
		{"orders", `{"records":[{"value":1,"value":2}]}`, restJSON, 400, "repeated"},
		{"orders", `{"records":[{"value":1}]} {}`, restJSON, 400, "text after the value"},
		{"orders", `{"records":[{"value":1}`, restJSON, 400, "invalid at byte"},
		{"orders", `{"records":[{"value":"?"}]}`, restBinary, 400, "base64"},
		{"orders", "x", "Content-Encoding: gzip", 400, "cannot be decompressed"},
		{"orders", "x", "Idempotency-Key: ", 400, "not empty"},
		{"orders?kye=1", "x", "A: b", 400, "want only key, partition"},
		{"orders?partition=-1", "x", "A: b", 400, "want a number from 0"},
		{"secret", "x", "A: b", 403, "--topics"},
		{"ord%2Fers", "x", "A: b", 403, "a name must have"},
		{"orders", "x", "Origin: null", 403, "web pages"},
		{"/orders", "x", "A: b", 404, "want /topics/NAME"},
		{"orders/records", "x", "A: b", 404, "/partitions/N"},
		{"orders/partitions/2", "x", "A: b", 404, `"error_code":40402`},
		{"missing", "x", "A: b", 404, `"error_code":40401,"message":"the cluster has no topic`},
		{"orders", `{"records":[{"value":1},{"value":2,"partition":2}]}`, restJSON, 404, "no partition 2"},
		{"orders", gzipped(large), "Content-Encoding: gzip", 413, "after decompression"},
		{"orders", strings.Repeat("1\n", 200_001), ndjson, 413, "more than 200000 records"},
		{"small", "1\n" + large[:931], ndjson, 413, "record 2 has 1001 bytes"},
		{"orders", "x", "Content-Type: application/vnd.kafka.avro.v1+json", 415, "want application/"},
		{"orders", `{"value_schema_id":1,"records":[{"value":1}]}`, "Content-Type: application/vnd.kafka.avro.v2+json", 415, "no schema registry"},
		{"orders", "x", "Content-Encoding: br", 415, "want gzip"},
		{"compacted", `{"records":[{"key":1,"value":1},{"value":2}]}`, restJSON, 422, "record 2 has no key"},
	} {
		if status, text := r.post(c.path, c.body, c.header); status != c.status || !strings.Contains(text, c.text) {
			t.Errorf("%s %.50q: got %d %s, want %d %s", c.path, c.body, status, text, c.status, c.text)
		}
	}
	withoutLength := struct{ io.Reader }{strings.NewReader(large)}
	if status, text := r.do(http.MethodPost, r.http+"/topics/orders", withoutLength); status != 413 {
		t.Errorf("a chunked body: %d %s", status, text)
	}
	r.wantNothingStored()
	r.mustPost("small", large[:930])
	r.wantValues("small", large[:930])
}

func TestHTTP_RespondsToAClientThatSendsAllOfALargeBodyFirst(t *testing.T) {
	r := newRig(t)
	const size = 40 << 20
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.http, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "POST /topics/orders HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n%s", size, make([]byte, size)); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusRequestEntityTooLarge {
		t.Error(response.Status)
	}
}

func TestHTTP_RejectsARequestWithoutALength(t *testing.T) {
	r := newRig(t)
	conn, err := net.Dial("tcp", strings.TrimPrefix(r.http, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := fmt.Fprint(conn, "POST /topics/orders HTTP/1.0\r\n\r\npaid"); err != nil {
		t.Fatal(err)
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusLengthRequired {
		t.Error(response.Status)
	}
	r.wantNothingStored()
}
