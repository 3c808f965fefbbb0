package clientconfig

import "strings"

// rpkSpec returns rpk's vocabulary. It uses the names of rpk's flags, and profiles are translated to them.
func rpkSpec() *dialectSpec {
	return &dialectSpec{
		client: "rpk", rules: rpkRules, secrets: []string{"pass"},
		combine: func(t *translation) {
			t.deriveProtocol()
			t.setKeystoreFiles(t.given["tls.cert"], t.given["tls.key"])
			t.convertRpkLogin()
		},
	}
}

var rpkRules = map[string]translationRule{
	"brokers":     {to: "bootstrap.servers", convert: addDefaultPorts},
	"tls.enabled": {},
	"tls.ca":      {to: "ssl.truststore.location"},
	"tls.cert":    {},
	"tls.key":     {},
	"tls.insecure_skip_verify": {rejected: "an unverified broker could be an impostor: specify the CA that signed its certificate (ca_file, " +
		"-X tls.ca), which omnibus doctor shows", unless: []string{"false", ""}},
	"sasl.mechanism": {},
	"user":           {},
	"sasl.user":      {alias: "user"},
	"pass":           {},
	"sasl.password":  {alias: "pass"},
	"globals":        {ignored: "these settings are specific to rpk; use the Java settings instead (-X)"},
}

// deriveProtocol sets security.protocol, which rpk derives from the other settings.
func (t *translation) deriveProtocol() {
	from := t.givenSettings("tls.enabled", "tls.ca", "tls.cert", "user", "sasl.mechanism")
	if len(from) == 0 {
		return
	}
	name := "PLAINTEXT"
	on, _ := convertBool(t.value("tls.enabled"))
	if on == "true" || on == "" && t.value("tls.ca")+t.value("tls.cert") != "" {
		name = "SSL"
	}
	if t.value("user")+t.value("sasl.mechanism") != "" {
		name = map[string]string{"PLAINTEXT": "SASL_PLAINTEXT", "SSL": "SASL_SSL"}[name]
	}
	t.set("security.protocol", name, from...)
}

// convertRpkLogin sets the login of a user.
func (t *translation) convertRpkLogin() {
	user, password, named := t.given["user"], t.given["pass"], t.given["sasl.mechanism"]
	switch mechanism := strings.ToUpper(named.Value); mechanism {
	case "":
		if user.Value != "" {
			t.addError(user, "sasl.mechanism is missing: want SCRAM-SHA-256, SCRAM-SHA-512 or PLAIN")
		}
	case "CLOUD-OIDC":
		t.addError(named, "this is rpk's own login at Redpanda Cloud, whose token only rpk has: create a user there, "+
			"and configure it with its password and SCRAM-SHA-256")
	case "AWS_MSK_IAM":
		t.set("sasl.mechanism", mechanism, named)
		t.setJAAS(amazonModule, nil, []givenSetting{named})
	default:
		t.set("sasl.mechanism", mechanism, named)
		t.setPasswordLogin(mechanism, user, password, named)
	}
}
