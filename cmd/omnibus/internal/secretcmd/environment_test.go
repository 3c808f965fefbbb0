//go:build unix

package secretcmd

import (
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus"
)

func TestTheProgramInheritsNoSecretOfOmnibus(t *testing.T) {
	secrets := map[string]string{
		"OMNIBUS_SASL_PASSWORD": "canary", "OMNIBUS_FROM_SASL_PASSWORD": "canary", "OMNIBUS_TOKEN": "canary", "PGPASSWORD": "canary", "MYSQL_PWD": "canary",
		"OMNIBUS_SCHEMA_REGISTRY_BASIC_AUTH_USER_INFO":  "ann:canary",
		"OMNIBUS_SCHEMA_REGISTRY_BEARER_AUTH_TOKEN":     "canary",
		"OMNIBUS_FROM_SCHEMA_REGISTRY_SSL_KEYSTORE_KEY": "canary",
		"OMNIBUS_SCHEMA_REGISTRY_URL":                   "https://ann:canary@registry.test",
		"OMNIBUS_DATABASE_PASSWORD_COMMAND":             "echo canary",
		"OMNIBUS_SET":                                   "linger.ms=5\nssl.key.password=canary",
	}
	for _, p := range (omnibus.Config{}).Properties() {
		if p.Type == "PASSWORD" && !strings.Contains(p.Name, "certificate") {
			secrets["OMNIBUS_"+strings.ToUpper(strings.ReplaceAll(p.Name, ".", "_"))] = "canary"
		}
	}
	others := map[string]string{"OMNIBUS_SASL_USERNAME": "ann", "OMNIBUS_BROKERS": "k:9092", "VAULT_TOKEN": "its own", "AWS_SECRET_ACCESS_KEY": "its own"}
	for _, variables := range []map[string]string{secrets, others} {
		for name, value := range variables {
			t.Setenv(name, value)
		}
	}

	inherited, err := Output(t.Context(), "env")
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range secrets {
		if strings.Contains(inherited, name+"="+value) {
			t.Errorf("the program has got %s", name)
		}
	}
	for name, value := range others {
		if !strings.Contains(inherited, name+"="+value) {
			t.Errorf("the program lacks %s", name)
		}
	}
}
