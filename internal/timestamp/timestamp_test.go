package timestamp

import (
	"errors"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestATimeInAnotherUnitIsTold(t *testing.T) {
	at := time.Date(2026, 12, 20, 18, 54, 6, 123456789, time.UTC)
	for _, test := range []struct {
		n    int64
		want string
	}{
		{at.Unix(), "seconds"}, {at.UnixMilli(), ""}, {at.UnixMicro(), "microseconds"}, {at.UnixNano(), "nanoseconds"},
		{0, ""}, {2026_01_02, calendarUnit}, {2026_13_02, ""}, {5000, ""}, {time.Date(1971, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), ""}, {time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC).UnixMilli(), ""},
	} {
		unit := ""
		if wrong, ok := errors.AsType[*UnitError](CheckMillis(float64(test.n))); ok {
			unit = wrong.Unit
		}
		if unit != test.want {
			t.Errorf("%d is in %q, want %q", test.n, unit, test.want)
		}
	}
}

func TestTimesInWords(t *testing.T) {
	for text, want := range map[string]int64{
		"1970-01-01T00:00:02Z": 2000, "1970-01-01 01:00:02.5+01:00": 2500, "1969-12-31T00:00:00Z": -1, "yesterday": -1, "2026-11-22T19:00:00": -1,
		"1970-01-01T00:00:02.000+0000": 2000, "1970-01-01 00:00:02+00": 2000, "1970-01-01T00:01Z": 60000, "1970/1/1 0:01": -1,
		"1970-01-01 01:00:02+0100": 2000, "1970-01-01T01:00:02+01": 2000, "1970-01-01 00:01 UTC": 60000, "1970-01-01": -1, "19700101": -1, "1772431800000": 1772431800000, "0": 0, "1772431800": -1, "46000": -1, "-5": -1,
	} {
		at, err := Parse(text, nil)
		if want < 0 != (err != nil) || err == nil && at.UnixMilli() != want {
			t.Errorf("%s: %v, %v; want %d", text, at, err, want)
		}
	}
}

func TestMoment_ReadsUsualSpellings(t *testing.T) {
	shanghai := time.FixedZone("", 8*3600)
	const want = "2026-03-02T06:10:00+08:00"
	for _, text := range []string{
		"202603020610", "20260302061000", "20260302061000000", "20260302 061000", "20260302_0610", "20260302 06:10:00", "20260301T221000Z",
		"20260302T061000+0800", "2026年3月2日 06:10:00", "2026年03月02日6时10分", "2026年3月2日 6時10分0秒", "2026년 3월 2일 6시 10분", "2026. 3. 2. 06:10",
		"2026.03.02 06:10", "2026-3-2 6:10", "2026-03-02 06:10:00,000", "2026-03-02T06:10+08:00[Asia/Shanghai]", "2026-03-01T22:10Z[UTC]",
		"2026-03-02 06:10:00 +0800 CST", "2026-03-02 06:10:00 +0800 +08 m=+0.0012", "Sun, 01 Mar 2026 22:10:00 GMT", "Mon, 2 Mar 2026 06:10:00 +0800",
		"02/Mar/2026:06:10:00 +0800", "Sun Mar  1 22:10:00 UTC 2026", "Mon Mar 02 2026 06:10:00 GMT+0800 (China Standard Time)",
		"March 2, 2026, 6:10 AM", "Mar 1, 2026 10:10:00 PM UTC", "02-MAR-2026 06:10", "2026-03-01t22:10:00z",
		"2026/3/2 上午6:10:00", "2026/3/1 下午10:10 UTC", "2026년 3월 2일 오전 6:10", "2026. 3. 1. 오후 10:10 GMT", "2026年3月2日 午前6時10分",
		"2026-03-02 06:10:00 GMT+8", "2026-03-02 03:40 UTC+5:30", "Mar 1, 2026, 5:10 PM GMT-5", "20260302061000.00", "20260302061000000000",
	} {
		if at, err := ParseInZone(text, shanghai); err != nil || at.In(shanghai).Format(time.RFC3339Nano) != want {
			t.Errorf("%s: %v, %v; want %s", text, at, err, want)
		}
	}
	for _, text := range []string{
		"02.03.2026 06:10", "03/02/2026", "Mon Mar 2 06:10:00 CST 2026", "2026-03-02 06:10:00 IST", "2026-03-02T06:10[Asia/Tokyo]", "2026年2月30日",
		"0044-03-15 12:00:00+00 BC", "2026-03-02 06:10:00 +0100 PM",
		"20261302061000", "2 Foo 2026", "Mar 2, 2026 13:10 PM", "2026.03.021", "2026-03-02 06:10.5", "",
	} {
		if at, err := ParseInZone(text, shanghai); err == nil {
			t.Errorf("%q is read as %v", text, at)
		}
	}
}

func TestParse_NeverCountsCalendarDigits(t *testing.T) {
	for _, text := range []string{"20251231", "2025123123", "202512312359", "19991231235959", "20251231235959999"} {
		if at, err := Parse(text, nil); !errors.As(err, new(*Error)) {
			t.Errorf("%s without a zone: %v, %v", text, at, err)
		}
		if at, err := Parse(text, time.UTC); err != nil || at.Format("20060102") != text[:8] {
			t.Errorf("%s: %v, %v", text, at, err)
		}
	}
}

func TestParse_DoubtsDigitsWithTwoMeanings(t *testing.T) {
	for text, want := range map[string]string{
		"02032026061000": "not in the order", "12312025235959": "not in the order", "020320260610": "not in the order", "02032026061000123": "not in the order",
		"2026030206100012": `"20260302061000.12"`, "2025123123595912345": `"20251231235959.12345"`,
	} {
		if at, err := Parse(text, time.UTC); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, %v; want %s", text, at, err, want)
		}
	}
	for text, want := range map[string]string{
		"20260302061000.12": "2026-03-02T06:10:00.12Z", "20260302061000123456": "2026-03-02T06:10:00.123Z", "202603020610005": "2026-03-02T06:10:00.5Z",
		"01772431800000": "2026-03-02T06:10:00Z",
	} {
		if at, err := Parse(text, time.UTC); err != nil || at.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%s: %v, %v; want %s", text, at, err, want)
		}
	}
}

func TestMoment_ReadsTheNameOfAZoneByItsRegion(t *testing.T) {
	for _, test := range []struct{ text, zone, want string }{
		{"Mon Mar 02 06:10:00 CST 2026", "Asia/Shanghai", "2026-03-01T22:10:00Z"},
		{"Mon Mar 02 06:10:00 CST 2026", "America/Chicago", "2026-03-02T12:10:00Z"},
		{"2026-10-25 02:30:00 CEST", "Europe/Berlin", "2026-10-25T00:30:00Z"},
		{"2026-10-25 02:30:00 CET", "Europe/Berlin", "2026-10-25T01:30:00Z"},
		{"Mar 2, 2026, 6:10 AM SGT", "Asia/Singapore", "2026-03-01T22:10:00Z"},
		{"Mon Mar 02 06:10:00 CST 2026", "UTC", ""},
		{"2026-07-01 06:10:00 CET", "Europe/Berlin", ""},
	} {
		zone, err := time.LoadLocation(test.zone)
		if err != nil {
			t.Fatal(err)
		}
		at, err := ParseInZone(test.text, zone)
		if test.want == "" != errors.As(err, new(*Error)) || test.want != "" && at.UTC().Format(time.RFC3339) != test.want {
			t.Errorf("%s in %s: %v, %v; want %q", test.text, zone, at, err, test.want)
		}
	}
}

func TestParse_ReadsTimesOfDatabasesAndXML(t *testing.T) {
	for text, want := range map[string]string{
		"2025-12-31-23.59.58.987654": "2025-12-31T23:59:58.987Z", "2025-12-31 7.08.09": "2025-12-31T07:08:09Z",
		"Dec 31, 2025, 11:59:58\u202fPM": "2025-12-31T23:59:58Z",
		"31-DEC-2025 11.59.58.500000 PM": "2025-12-31T23:59:58.5Z", "31 Dec 2025 23:59:58:007": "2025-12-31T23:59:58.007Z",
		"2025-12-31T23:59:58:250+01:00": "2025-12-31T22:59:58.25Z", "2025-12-31+05:30": "2025-12-30T18:30:00Z", "2025-12-31Z": "2025-12-31T00:00:00Z",
		"2025-12-31 23:59:58:24": "", "2025-12-31 23.59": "", "2025-12-31+": "", "31.12.2025 23:59": "",
	} {
		at, err := Parse(text, time.UTC)
		if (err != nil) != (want == "") || err == nil && at.UTC().Format(time.RFC3339Nano) != want {
			t.Errorf("%s: %v, %v; want %q", text, at, err, want)
		}
	}
}
