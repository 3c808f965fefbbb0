package registry

import (
	"encoding/base64"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/omnibus-kafka/omnibus/registry"
	"github.com/omnibus-kafka/omnibus/serde"
)

// javaPom has Apicurio's deserializers. The excluded dependencies are in no public repository; they come with the application.
const javaPom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>test</groupId><artifactId>test</artifactId><version>1</version>
  <dependencies>` + javaSerde + `avro` + javaVersion + javaSerde + `protobuf` + javaVersion +
	javaSerde + `jsonschema` + javaVersion + `</dependencies>
</project>`

const (
	javaSerde   = `<dependency><groupId>io.apicurio</groupId><artifactId>apicurio-registry-serdes-`
	javaVersion = `-serde</artifactId><version>` + apicurioVersion + `</version><exclusions><exclusion>
		<groupId>com.github.everit-org.json-schema</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>`
)

// javaClasses returns the class path of Apicurio's deserializers.
func javaClasses(t *testing.T) string {
	application := application(t)
	dir := cached(t, "apicurio-serdes-"+apicurioVersion, func(dir string) error {
		if err := os.WriteFile(filepath.Join(dir, "pom.xml"), []byte(javaPom), 0o644); err != nil {
			return err
		}
		return run(dir, "mvn", "-q", "-B", copyAll, "-DoutputDirectory="+dir)
	})
	return filepath.Join(dir, "*") + string(os.PathListSeparator) + filepath.Join(application, "lib", "*")
}

func (m maker) value(depth int) *structpb.Value {
	switch m.IntN(5 + min(depth, 2)) {
	case 0:
		return structpb.NewNullValue()
	case 1:
		return structpb.NewBoolValue(m.IntN(2) == 0)
	case 2:
		return structpb.NewNumberValue(m.float())
	case 3, 4:
		return structpb.NewStringValue(m.text())
	case 5:
		return structpb.NewStructValue(m.object(depth - 1))
	default:
		return structpb.NewListValue(&structpb.ListValue{Values: []*structpb.Value{m.value(depth - 1), m.value(depth - 1)}})
	}
}

func (m maker) object(depth int) *structpb.Struct {
	s := &structpb.Struct{Fields: make(map[string]*structpb.Value)}
	for range m.IntN(5) {
		s.Fields[m.text()] = m.value(depth)
	}
	return s
}

func TestApicuriosJavaReadsEveryRecord(t *testing.T) {
	classes := javaClasses(t)
	s := apicurio(t)
	c := s.client(t, registry.Config{})
	readByJava(t, classes, s, c, samplesForJava(t, c, "java"))
}

// samplesForJava has a Struct in place of each order in Protobuf. Apicurio's Java deserializer reads only messages that come first
// in their file, into a class that it knows.
func samplesForJava(t *testing.T, c *registry.Client, topic string) []sample {
	all := samples(t, c, topic, recordsEach(t))
	write, m := registry.Protobuf[*structpb.Struct](c, registry.RegisterOwn()), newMaker(5)
	var read []sample
	for _, s := range all {
		if s.kind == "proto" {
			message := m.object(4)
			framed, err := write(nil, serde.Meta{Context: t.Context(), Topic: topic + "-struct"}, message)
			if err != nil {
				t.Fatal(err)
			}
			s = sample{kind: "struct", bytes: framed, want: message}
		}
		read = append(read, s)
	}
	return read
}

func readByJava(t *testing.T, classes string, s *server, c *registry.Client, read []sample) {
	back := registry.AvroDeserializer[order](c)
	cmd := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", classes, filepath.Join("testdata", "Read.java"),
		strings.TrimSuffix(s.url(), confluentPath)+"/apis/registry/v2")
	answers(t, cmd, read, func(s sample, line []byte) error {
		if s.kind == "json" {
			return differs(parsed(t, line), s.want)
		}
		raw, err := base64.StdEncoding.DecodeString(string(line))
		if err != nil {
			return err
		}
		if s.kind == "struct" {
			got := new(structpb.Struct)
			if err := proto.Unmarshal(raw, got); err != nil || !proto.Equal(got, s.want.(*structpb.Struct)) {
				return differs(got, s.want)
			}
			return nil
		}
		o, err := back(serde.Meta{Context: t.Context()}, append(s.bytes[:5:5], raw...))
		if err != nil {
			return err
		}
		if got := parsed(t, o.plain()); !reflect.DeepEqual(got, s.want) {
			return differs(got, s.want)
		}
		return nil
	})
}
