package translate_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/registry"
)

// inContext returns a registry whose context .prod has the schemas of s, and whose default context has those of other.
func (s side) inContext(other side) side {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := strings.ReplaceAll(r.URL.Path, ":.prod:", "")
		isOfProd := path != r.URL.Path || r.URL.Query().Get("subject") == s.topic+"-value"
		if !isOfProd {
			io.WriteString(w, other.request(http.MethodGet, path, ""))
			return
		}

		response := s.request(http.MethodGet, path+"?"+r.URL.RawQuery, "")
		io.WriteString(w, strings.ReplaceAll(response, `"subject":"`, `"subject":":.prod:`))
	}))
	s.t.Cleanup(server.Close)
	return side{t: s.t, url: server.URL, topic: s.topic}
}

func TestTheSourcesSchemasMayBeInAContext(t *testing.T) {
	t.Parallel()
	prod, target := newSides(t)
	versions := payVersions(prod)
	other := newSide(t, "")
	other.register("users-value", avroRecord("User", "password"))

	r := withValue(t, versions[0], `{"id":7}`)
	must(t, newTranslator(t, prod.inContext(other), target, registering).Translate(t.Context(), r))

	if got := target.read(r, false); got != `{"id":7}` {
		t.Errorf("read %s", got)
	}
	target.expectLatest(versions[2])
}

func TestAMapAsJavaSpellsItIsRegistered(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	s := source.register("pay-value", &registry.Schema{Type: registry.TypeProtobuf, Text: `syntax = "proto3";
		message Pay { int32 id = 1; repeated TagsEntry tags = 2; message TagsEntry { option map_entry = true; string key = 1; string value = 2; } }`})

	expectTranslated(t, source, target, s)
}
