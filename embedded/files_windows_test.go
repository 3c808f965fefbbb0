package embedded

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
)

// The compiler does not check the argument of a function that go:linkname declares.
func TestTheFileSystemHasTheMethodsThatKfakeCalls(t *testing.T) {
	field, ok := reflect.TypeFor[kfake.Cluster]().FieldByName("fs")
	if !ok {
		t.Fatal("kfake.Cluster has no field fs")
	}
	open, _ := field.Type.MethodByName("OpenFile")
	for ours, theirs := range map[reflect.Type]reflect.Type{reflect.TypeFor[fileSystem](): field.Type, reflect.TypeFor[file](): open.Type.Out(0)} {
		if got, want := signatures(ours), signatures(theirs); !slices.Equal(got, want) {
			t.Errorf("%v has %q, and %v has %q", ours, got, theirs, want)
		}
	}
}

func signatures(of reflect.Type) (all []string) {
	for method := range of.Methods() {
		all = append(all, method.Name+strings.ReplaceAll(method.Type.String(), "kfake.", "embedded."))
	}
	return all
}
