package fetch

import "testing"

func TestIdentity_IDsDecideIfBothHaveOne(t *testing.T) {
	a := Identity{Name: "t", Cluster: "c", ID: [16]byte{1}}
	for other, want := range map[Identity]bool{
		{Name: "t", Cluster: "c", ID: [16]byte{2}}: false,
		{Name: "t", Cluster: "", ID: [16]byte{1}}:  true,
		{Name: "t", Cluster: "c"}:                  true,
		{Name: "t", Cluster: "d"}:                  false,
		{Name: "u", Cluster: "c"}:                  false,
	} {
		if a.Is(other) != want {
			t.Errorf("%+v: want %v", other, want)
		}
	}
}
