package produce

import (
	"testing"
	"time"
)

func TestProgressIsOneLine(t *testing.T) {
	earlier := progress{elapsed: time.Second, acked: 1_000_000, bytes: 100e6}
	now := progress{
		elapsed: 3 * time.Second, accepted: 1_240_002, acked: 1_240_000, failed: 2, bytes: 224e6, done: 300, total: 900,
		p50: 3142 * time.Microsecond, p99: 18_849 * time.Millisecond, inFlight: 5, buffer: 0.384, retries: 1500, deadLetters: 2,
	}
	want := "orders: 1.24M acked, 120k/s, 62 MB/s, ETA 0:06, 2 failed, ack p50 3.14 ms, p99 18.8 s, in flight 5, buffer 38%, retries 1.50k, dlq 2"
	if got := now.text("orders", &earlier); got != want {
		t.Errorf("progress is\n%s\nwant\n%s", got, want)
	}
	now.failed, now.throttled, now.total = 0, 90*time.Second, -1
	want = "1.24M acked, 120k/s, 62 MB/s, throttled 1 min 30 s, ack p50 3.14 ms, p99 18.8 s, in flight 5, buffer 38%, retries 1.50k, dlq 2"
	if got := now.text("", &earlier); got != want {
		t.Errorf("progress without topic and end is\n%s\nwant\n%s", got, want)
	}
}

func TestETA(t *testing.T) {
	for _, test := range []struct {
		p    progress
		want string
	}{
		{progress{elapsed: time.Second, accepted: 5, acked: 5, done: 0, total: 10}, "-"},
		{progress{elapsed: time.Second, accepted: 5, acked: 5, done: 10, total: 10}, "0:00"},
		{progress{elapsed: time.Second, accepted: 5, acked: 5, done: 11, total: 10}, "0:00"},
		{progress{elapsed: time.Second, accepted: 5, acked: 5, done: 1, total: 42}, "0:41"},
		{progress{elapsed: time.Minute, accepted: 5, acked: 5, done: 1, total: 60}, "59:00"},
		{progress{elapsed: time.Minute, accepted: 5, acked: 5, done: 1, total: 151}, "2:30:00"},
		{progress{elapsed: time.Second, accepted: 5, done: 10, total: 10}, "-"},
		{progress{elapsed: time.Second, accepted: 100, acked: 4, failed: 1, done: 10, total: 10}, "0:19"}, // all was read, and waits
		{progress{elapsed: time.Second, accepted: 100, acked: 10, done: 10, total: 20}, "0:19"},
	} {
		if got := test.p.eta(); got != test.want {
			t.Errorf("%+v: %q, want %q", test.p, got, test.want)
		}
	}
}

func TestShortNumbers(t *testing.T) {
	for _, test := range []struct {
		n    float64
		want string
	}{
		{0, "0"}, {7, "7"}, {7.25, "7.25"}, {42.25, "42.2"}, {999, "999"}, {999.6, "1.00k"}, {1234, "1.23k"}, {99_960, "100k"},
		{96_100, "96.1k"}, {1e6, "1M"}, {2.5e9, "2.50G"}, {3e12, "3T"}, {4e15, "4000T"},
	} {
		if got := formatSI(test.n); got != test.want {
			t.Errorf("%v: %q, want %q", test.n, got, test.want)
		}
	}
}

func TestWhatNobodyConfirmsIsSent(t *testing.T) {
	now := progress{elapsed: time.Second, acked: 20, total: -1, sentOnly: true}
	if got, want := now.text("", &progress{}), "20 sent, 20/s, 0 MB/s, in flight 0, buffer 0%, retries 0, dlq 0"; got != want {
		t.Errorf("progress is\n%s\nwant\n%s", got, want)
	}
	s := Summary{Read: 20, Accepted: 20, Acked: 20, Topic: "t", Cluster: "k:1", Seconds: 1, RecordsPerSecond: 20, sentOnly: true}
	want := "t on k:1: 20 of 20 records sent, 0 not written, 0 unknown in 1 s (20 records/s)"
	if got := s.sentText(); got != want {
		t.Errorf("summary is\n%s\nwant\n%s", got, want)
	}
}
