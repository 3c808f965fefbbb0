package schema

import (
	"path/filepath"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/connect"
)

func TestRegistriesAreTheSameIfTheyShareAnAddress(t *testing.T) {
	t.Parallel()
	factory := &cli.Factory{Getenv: func(string) string { return "" }}
	open := func(flag RegistryFlag, cluster connect.Flags) *Registry {
		r, err := flag.OpenIfNamed(factory, &cluster)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	at := func(flag RegistryFlag) *Registry { return open(flag, connect.Flags{}) }
	dir := t.TempDir()
	in := func(name string) *Registry {
		return open("", connect.Flags{Embedded: true, Data: dir + string(filepath.Separator) + name})
	}

	if r := at(""); r != nil {
		t.Errorf("without a name, there is the registry %v", r.Addresses)
	}
	for _, test := range []struct {
		a, b *Registry
		same bool
	}{
		{at("http://127.0.0.1:1,http://127.0.0.1:2/"), at("http://ann:secret@127.0.0.1:2"), true},
		{at("http://127.0.0.1:1"), at("http://127.0.0.1:2"), false},
		{at("http://127.0.0.1:1/contexts/.a"), at("http://127.0.0.1:1/contexts/.b"), false},
		{in("a"), in("b/../a"), true},
		{in("a"), in("b"), false},
	} {
		if got := test.a.IsSame(test.b); got != test.same {
			t.Errorf("%v and %v are the same: %v, want %v", test.a.Addresses, test.b.Addresses, got, test.same)
		}
	}
}
