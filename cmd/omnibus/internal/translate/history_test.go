package translate_test

import (
	"net/http"
	"testing"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/translate"
	"github.com/omnibus-kafka/omnibus/registry"
)

// payVersions registers three versions in the source.
func payVersions(source side) (versions []*registry.Schema) {
	fields := []string{"id", "cents", "tip"}
	for n := range fields {
		versions = append(versions, source.register("pay-value", avroRecord("Pay", fields[:n+1]...)))
	}
	return versions
}

func (s side) expectLatest(want *registry.Schema) {
	s.t.Helper()
	latest, err := s.client().Latest(s.t.Context(), "copy-value")
	must(s.t, err)
	if latest.Text != want.Text {
		s.t.Errorf("the latest version is %s, want %s", latest.Text, want.Text)
	}
}

// expectTranslated translates a record of each schema in a run of its own, and reads it in the target.
func expectTranslated(t *testing.T, source, target side, schemas ...*registry.Schema) {
	t.Helper()
	for _, s := range schemas {
		r := withValue(t, s, `{"id":7}`)
		want := source.read(r, false)
		must(t, newTranslator(t, source, target, registering).Translate(t.Context(), r))
		if got := target.read(r, false); got != want {
			t.Errorf("read %s, want %s", got, want)
		}
	}
}

func TestTheTargetGetsTheLatestVersionAlthoughNoRecordHasIt(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	versions := payVersions(source)

	expectTranslated(t, source, target, versions[0])
	target.expectLatest(versions[2])
}

func TestAnOlderVersionIsNotRegisteredBehindANewerOne(t *testing.T) {
	for name, newer := range map[string]*registry.Schema{
		"of the source":      avroRecord("Pay", "id", "cents", "tip"),
		"only in the target": avroRecord("Pay", "id", "cents", "tip", "tax"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := newSides(t)
			versions := payVersions(source)
			deployed := target.register("copy-value", newer)

			for _, o := range []translate.Options{{Register: true, DryRun: true}, registering} {
				expectUnchanged(t, newTranslator(t, source, target, o), withValue(t, versions[1], payment), "copy-value", "old schema the latest")
			}
			target.expectLatest(deployed)

			target.request(http.MethodDelete, "/subjects/copy-value", "") // as the error advises
			expectTranslated(t, source, target, versions[1])
			target.expectLatest(versions[2])
		})
	}
}

func TestDeletedVersionsGetIDsAndStayDeleted(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	first := source.register("pay-value", avroRecord("Pay", "id"))
	mistake := source.register("pay-value", &registry.Schema{
		Text: `{"type":"record","name":"Pay","fields":[{"name":"id","type":"long"},{"name":"cents","type":"string","default":""}]}`,
	})
	source.request(http.MethodDelete, "/subjects/pay-value/versions/2", "")
	corrected := source.register("pay-value", avroRecord("Pay", "id", "cents"))
	withdrawn := source.register("pay-value", avroRecord("Pay", "id", "cents", "tip"))
	source.request(http.MethodDelete, "/subjects/pay-value/versions/4", "")

	expectTranslated(t, source, target, corrected, withdrawn, mistake, first)
	target.expectLatest(corrected)
}

func TestOneRegistryGetsTheTargetsSubjectOnRequest(t *testing.T) {
	t.Parallel()
	source, _ := newSides(t)
	target := side{t: t, url: source.url, topic: "copy"}
	versions := payVersions(source)

	expectUnchanged(t, newTranslator(t, source, target, registering), withValue(t, versions[1], payment))
	target.expectLatest(versions[2])
}

func TestApicuriosOwnIDsAreNotPassedOn(t *testing.T) {
	t.Parallel()
	source, target := newSides(t)
	withoutRegistries, err := translate.New(translate.Side{}, translate.Side{}, translate.Options{})
	must(t, err)

	for where, r := range map[string]*omnibus.Record{
		"apicurio.key.contentId":  {Key: []byte{2}, Headers: []omnibus.Header{{Key: "apicurio.key.contentId", Value: long(3)}}},
		"apicurio.value.globalId": {Value: []byte{2}, Headers: []omnibus.Header{{Key: "apicurio.value.globalId", Value: long(300)}}},
		"first nine bytes":        {Value: append([]byte{0}, long(70_000)...)},
	} {
		for _, translator := range []*translate.Translator{newTranslator(t, source, target, registering), withoutRegistries} {
			if !translator.NeedsLookAt(r) {
				t.Errorf("%s: the record would not be looked at", where)
			}
			expectUnchanged(t, translator, r, where, "--translate none")
		}
		expectUnchanged(t, newTranslator(t, source, target, translate.Options{Parts: translate.None}), r)
	}
}
