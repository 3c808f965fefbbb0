package registry

import (
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

func TestJavasNames(t *testing.T) {
	for _, c := range []struct {
		given map[string]string
		want  string // the configuration, and the options for keys and values
	}{
		{map[string]string{"schema.registry.url": "http://a:1, http://b:2", "bootstrap.servers": "x"}, "[http://a:1 http://b:2] : use 0 0, 0 0"},
		{map[string]string{"basic.auth.user.info": "ada:a:b"}, "[] ada:a:b use 0 0, 0 0"},
		{map[string]string{"schema.registry.basic.auth.user.info": "ada:b"}, "[] ada:b use 0 0, 0 0"},
		{map[string]string{"basic.auth.credentials.source": "SASL_INHERIT", "sasl.jaas.config": `org.x.PlainLoginModule required username="ada" password="a\"b";`}, `[] ada:a"b use 0 0, 0 0`},
		{map[string]string{"basic.auth.credentials.source": "SASL_INHERIT", "sasl.username": "ada", "sasl.password": "b"}, `[] ada:b use 0 0, 0 0`},
		{map[string]string{"bearer.auth.credentials.source": "STATIC_TOKEN", "bearer.auth.token": "t"}, "[] :t use 0 0, 0 0"},
		{map[string]string{"auto.register.schemas": "true", "use.latest.version": "true"}, "[] : use 4 0, 4 0"},
		{map[string]string{"auto.register.schemas": "false"}, "[] : use 3 0, 3 0"},
		{map[string]string{"auto.register.schemas": "false", "use.latest.version": "true"}, "[] : use 0 0, 0 0"},
		{map[string]string{"auto.register.schemas": "false", "use.schema.id": "7"}, "[] : use 1 0, 1 0"},
		{map[string]string{"value.subject.name.strategy": "io.confluent.kafka.serializers.subject.TopicRecordNameStrategy", "key.subject.name.strategy": "RecordNameStrategy"}, "[] : use 0 1, 0 2"},
	} {
		config, err := Properties(c.given, nil)
		key, value := applyOptions(config.Key), applyOptions(config.Value)
		got := fmt.Sprintf("%v %s:%s%s use %d %d, %d %d", config.URLs, config.Username, config.Password, config.Token, key.use, key.subject, value.use, value.subject)
		if err != nil || got != c.want {
			t.Errorf("%v: %s, want %s (%v)", c.given, got, c.want, err)
		}
	}
	config, err := Properties(map[string]string{"value.schema.id.serializer": "io.confluent.kafka.serializers.schema.id.HeaderSchemaIdSerializer",
		"json.fail.invalid.schema": "false", "latest.cache.ttl.sec": "5", "bearer.auth.logical.cluster": "lsrc-1"}, nil)
	if key, value := applyOptions(config.Key), applyOptions(config.Value); err != nil || key.header || !value.header || !value.skipValidation ||
		config.Refresh != 5*time.Second || config.Header.Get("target-sr-cluster") != "lsrc-1" {
		t.Errorf("%+v, %v", config, err)
	}
}

func TestPropertiesThatCannotBeKept(t *testing.T) {
	for property, want := range map[string]string{
		"auto.register.schemas=yes":                                  "auto.register.schemas=yes: want true or false",
		"use.schema.id=x":                                            "use.schema.id=x: want a whole number",
		"value.subject.name.strategy=com.acme.Own":                   "value.subject.name.strategy=Own: want TopicNameStrategy",
		"basic.auth.user.info=s3cret":                                "basic.auth.user.info: want user:password",
		"bearer.auth.credentials.source=OAUTHBEARER":                 "only STATIC_TOKEN is supported",
		"use.schema.guid=a":                                          "use.schema.guid is not supported",
		"proxy.host=a":                                               "set the environment variable HTTPS_PROXY",
		"schema.registry.ssl.trustore.location=a":                    "ssl.trustore.location is not supported",
		"rule.executors=a":                                           "rule.executors is not supported",
		"avro.remove.java.properties=true":                           "avro.remove.java.properties=true is not supported",
		"schema.registry.ssl.truststore.location=testdata/no-such":   "schema.registry.ssl.truststore.location is testdata/no-such: want a file that exists",
		"schema.registry.ssl.truststore.location=properties_test.go": "pass keystore.Decode to Properties",
	} {
		name, value, _ := strings.Cut(property, "=")
		_, err := Properties(map[string]string{name: value}, nil)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: %v, want %s", property, err, want)
		}
	}
}

func TestTLSFromProperties(t *testing.T) {
	fake := srfake.NewRegistry(srfake.WithAuth("Basic YWRhOmI="))
	fake.SeedSchema("t-value", 1, 7, sr.Schema{Schema: `"long"`})
	server := httptest.NewTLSServer(fake.Handler())
	defer server.Close()
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	other := strings.Replace(server.URL, "127.0.0.1", "localhost", 1) // the certificate is for example.com and 127.0.0.1
	for name, c := range map[string]struct {
		url        string
		properties map[string]string
		ok         bool
	}{
		"trusted":          {server.URL, map[string]string{"schema.registry.ssl.truststore.location": file}, true},
		"librdkafka":       {server.URL, map[string]string{"schema.registry.ssl.ca.location": file}, true},
		"not trusted":      {server.URL, nil, false},
		"another name":     {other, map[string]string{"schema.registry.ssl.truststore.location": file}, false},
		"any name":         {other, map[string]string{"schema.registry.ssl.truststore.location": file, "schema.registry.ssl.endpoint.identification.algorithm": ""}, true},
		"any, not trusted": {other, map[string]string{"schema.registry.ssl.endpoint.identification.algorithm": ""}, false},
	} {
		properties := map[string]string{"schema.registry.url": c.url, "basic.auth.user.info": "ada:b"}
		for k, v := range c.properties {
			properties[k] = v
		}
		config, err := Properties(properties, nil)
		if err != nil {
			t.Fatal(err)
		}
		config.Timeout = time.Minute // none of it is needed if the connection cannot work
		client, err := New(config)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := client.ByID(t.Context(), 7); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
}
