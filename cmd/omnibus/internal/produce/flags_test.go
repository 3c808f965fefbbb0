package produce

import (
	"fmt"
	"strings"
	"testing"
)

func TestDeliveryFlagsBecomeJavaSettings(t *testing.T) {
	for _, test := range []struct {
		flags DeliveryFlags
		want  string // name=value (origin), or part of the error after "error:"
	}{
		{DeliveryFlags{}, ""},
		{DeliveryFlags{acks: "all"}, "acks=all (--acks)"},
		{DeliveryFlags{partitioner: "round-robin"}, "partitioner.class=round-robin (--partitioner)"},
		{DeliveryFlags{compression: "lz4"}, "compression.type=lz4 (--compression)"},
		{DeliveryFlags{compression: "zstd:6"}, "compression.type=zstd (--compression) compression.zstd.level=6 (--compression)"},
		{DeliveryFlags{compression: "snappy:6"}, "error:gzip, lz4 and zstd"},
		{DeliveryFlags{linger: "20ms"}, "linger.ms=20 (--linger)"},
		{DeliveryFlags{linger: "2s"}, "linger.ms=2000 (--linger)"},
		{DeliveryFlags{linger: "7"}, "linger.ms=7 (--linger)"},
		{DeliveryFlags{linger: "0"}, "linger.ms=0 (--linger)"},
		{DeliveryFlags{linger: "5us"}, "error:duration"},
		{DeliveryFlags{linger: "-5ms"}, "error:duration"},
		{DeliveryFlags{linger: "soon"}, "error:duration"},
		{DeliveryFlags{batchSize: "1000"}, "batch.size=1000 (--batch-size)"},
		{DeliveryFlags{batchSize: "64KiB"}, "batch.size=65536 (--batch-size)"},
		{DeliveryFlags{batchSize: "1MiB"}, "batch.size=1048576 (--batch-size)"},
		{DeliveryFlags{batchSize: "64KB"}, "error:64KiB"},
		{DeliveryFlags{batchSize: "-1"}, "error:bytes"},
		{DeliveryFlags{batchSize: "9999999999999MiB"}, "error:bytes"},
	} {
		settings, err := test.flags.Settings()
		var got []string
		for _, s := range settings {
			got = append(got, fmt.Sprintf("%s=%s (%s)", s.Name, s.Value, s.Origin))
		}
		if part, wantError := strings.CutPrefix(test.want, "error:"); wantError {
			if err == nil || !strings.Contains(err.Error(), part) {
				t.Errorf("%+v: error %v, want one that says %q", test.flags, err, part)
			}
		} else if err != nil || strings.Join(got, " ") != test.want {
			t.Errorf("%+v: %q, %v; want %q", test.flags, got, err, test.want)
		}
	}
}

func TestSyncDoesNotLingerUnlessToldTo(t *testing.T) {
	for _, test := range []struct {
		flags Flags
		want  string
	}{
		{Flags{}, "[]"},
		{Flags{Sync: true}, "[{linger.ms 0 --sync 0}]"},
		{Flags{Sync: true, Delivery: DeliveryFlags{linger: "7"}}, "[{linger.ms 7 --linger 0}]"},
	} {
		if got, err := test.flags.settings(); err != nil || fmt.Sprint(got) != test.want {
			t.Errorf("%+v: %v, %v; want %s", test.flags, got, err, test.want)
		}
	}
}
