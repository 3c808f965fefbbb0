package folder

import "testing"

func TestNames_ShowTheOrderOfTheirTimes(t *testing.T) {
	for earlier, later := range map[string]string{
		"o-2026-12.csv":                       "o-2027-01.csv",
		"o-20270102100000.txt":                "o-20270102110000.txt",
		"o-20270102100000123.txt":             "o-20270102100000923.txt.gz",
		"o-2027-01-02T10:00:00Z.txt":          "o-2027-01-02T10:00:01Z.txt",
		"o-1798946400.txt":                    "o-1798950000.txt",
		"1798946400123-o.txt":                 "1798950000001-o.txt",
		"o-20270101-be91.txt":                 "o-20270102-af3c.txt",
		"o-20270101.XbcfQz.txt":               "o-20270102.a7Kqrs.txt",
		"o-31.12.2026.txt":                    "o-02.01.2027.txt",
		"o-01-31-2027.txt":                    "o-02-01-2027.txt",
		"dt=2027-01-01/part-9.txt":            "dt=2027-01-02/part-0.txt",
		"year=2027/month=01/day=31/order.txt": "year=2027/month=02/day=01/order.txt",
	} {
		if !hasEarlierTime(earlier, later) || hasEarlierTime(later, earlier) || nameKind(earlier) != nameKind(later) {
			t.Errorf("%s does not precede %s; their kinds are %q and %q", earlier, later, nameKind(earlier), nameKind(later))
		}
	}
	for one, other := range map[string]string{
		"o-01-02-2027.txt":    "o-02-01-2027.txt",
		"o-20270101-12af.txt": "o-20270101-13be.txt",
		"o-4711.txt":          "o-9312.txt",
	} {
		if hasEarlierTime(one, other) || hasEarlierTime(other, one) {
			t.Errorf("%s and %s have an order", one, other)
		}
	}
}
