package registry

import (
	"net/http"
	"testing"

	"github.com/omnibus-kafka/omnibus/serde"
)

// twoContexts has the id 1 in the default context and in .prod, where it refers to another subject.
func twoContexts(r *http.Request) (status int, body string) {
	switch r.URL.Path + "?" + r.URL.Query().Get("subject") {
	case "/schemas/ids/1?":
		return 200, `{"schema":"\"long\""}`
	case "/schemas/ids/1?pay-value":
		return 200, `{"subject":":.prod:pay-value","schema":"\"Money\"","references":[{"name":"Money","subject":"money","version":1}]}`
	case "/subjects/:.prod:money/versions/1?":
		return 200, `{"schema":"{\"type\":\"record\",\"name\":\"Money\",\"fields\":[{\"name\":\"cents\",\"type\":\"long\"}]}"}`
	case "/schemas/ids/1/versions?pay-value":
		return 200, `[{"subject":":.prod:pay-value","version":4}]`
	}
	return 404, `{"error_code":40403,"message":"not found"}`
}

func TestAnIDIsLookedUpInTheContextOfItsTopic(t *testing.T) {
	c := scripted(t, Config{}, twoContexts)
	seven := []byte{0, 0, 0, 0, 1, 14}

	for _, test := range []struct {
		meta serde.Meta
		want string
	}{
		{serde.Meta{}, `7`},
		{serde.Meta{Topic: "pay"}, `{"cents":7}`},
		{serde.Meta{Topic: "pay", IsKey: true}, `7`},
		{serde.Meta{Topic: "without-a-subject"}, `7`},
	} {
		if got, err := c.Decode(test.meta, seven); err != nil || string(got) != test.want {
			t.Errorf("%+v: %s, %v; want %s", test.meta, got, err, test.want)
		}
	}
}

func TestTheVersionsOfASchemaAreThoseOfItsContext(t *testing.T) {
	c := scripted(t, Config{}, twoContexts)
	s, err := c.ByIDInTopic(t.Context(), 1, "pay", false)
	if err != nil {
		t.Fatal(err)
	}

	versions, err := c.VersionsOf(t.Context(), s)
	if err != nil || len(versions) != 1 || versions[0].Name() != "pay-value" || versions[0].Version != 4 {
		t.Errorf("%v, %v", versions, err)
	}
}
