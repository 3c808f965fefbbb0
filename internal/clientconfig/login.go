package clientconfig

import (
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

// These are the login modules of Java clients.
const (
	plainModule    = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule    = "org.apache.kafka.common.security.scram.ScramLoginModule"
	bearerModule   = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	kerberosModule = "com.sun.security.auth.module.Krb5LoginModule"
	amazonModule   = "software.amazon.msk.auth.iam.IAMLoginModule"
)

// setJAAS sets sasl.jaas.config to this module and options.
func (t *translation) setJAAS(module string, options []string, from []givenSetting) {
	t.set("sasl.jaas.config", strings.Join(append([]string{module, "required"}, options...), " ")+";", from...)
}

// setPasswordLogin sets the login for a user name and a password.
func (t *translation) setPasswordLogin(mechanism string, user, password, named givenSetting) {
	switch {
	case user.Value == "" && password.Value == "":
	case user.Value == "":
		t.addError(password, "the user name is missing")
	case password.Value == "":
		t.addError(user, "the password is missing")
	default:
		t.set("sasl.jaas.config", PasswordLogin(mechanism, user.Value, password.Value), user, password, named)
	}
}

// PasswordLogin returns the value of sasl.jaas.config for PLAIN or SCRAM.
func PasswordLogin(mechanism, user, password string) string {
	module := scramModule
	if mechanism == "PLAIN" {
		module = plainModule
	}
	return module + " required username=" + quoteJAAS(user) + " password=" + quoteJAAS(password) + ";"
}

// convertLogin combines librdkafka's login settings into one Java login.
func (t *translation) convertLogin() {
	user, password, named := t.given["sasl.username"], t.given["sasl.password"], t.given["sasl.mechanism"]
	mechanism := strings.ToUpper(named.Value)
	if user.Value != "" && mechanism != "PLAIN" && !strings.HasPrefix(mechanism, "SCRAM-") {
		t.addNote(user, "user name and password are for sasl.mechanism=PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512, and have no effect otherwise")
	}
	if mechanism == "" && len(t.givenSettings("sasl.kerberos.principal", "sasl.kerberos.keytab")) > 0 {
		mechanism = "GSSAPI" // the default of both clients
	}
	switch mechanism {
	case "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512":
		t.setPasswordLogin(mechanism, user, password, named)
	case "GSSAPI":
		t.convertKerberos()
	case "OAUTHBEARER":
		t.convertOAuthBearer()
	}
}

// convertKerberos sets the Kerberos login. It uses the keytab if there is one, and otherwise the tickets from kinit.
func (t *translation) convertKerberos() {
	from := t.givenSettings("sasl.kerberos.principal", "sasl.kerberos.keytab", "sasl.mechanism")
	if _, said := t.given["sasl.jaas.config"]; said {
		return
	}
	var options []string
	if table := t.value("sasl.kerberos.keytab"); table != "" {
		options = append(options, "useKeyTab=true", "storeKey=true", "keyTab="+quoteJAAS(table))
	} else {
		options = append(options, "useTicketCache=true")
	}
	if principal := t.value("sasl.kerberos.principal"); principal != "" {
		options = append(options, "principal="+quoteJAAS(principal))
	}
	t.setJAAS(kerberosModule, options, from)
	if _, said := t.given["sasl.kerberos.service.name"]; !said {
		t.set("sasl.kerberos.service.name", "kafka")
	}
}

// convertOAuthBearer sets login options for settings that Java does not have: the extensions sent with the token, and the CAs for the
// token endpoint.
func (t *translation) convertOAuthBearer() {
	var options []string
	for extension := range strings.SplitSeq(t.value("sasl.oauthbearer.extensions"), ",") {
		if name, value, ok := strings.Cut(strings.TrimSpace(extension), "="); ok {
			options = append(options, "extension_"+name+"="+quoteJAAS(value))
		}
	}
	if path, _ := convertCALocation(t.value("https.ca.location")); path != "" {
		options = append(options, "ssl.truststore.location="+quoteJAAS(path))
	}
	if text, _ := inlinePEM(t.value("https.ca.pem")); text != "" {
		options = append(options, "ssl.truststore.certificates="+quoteJAAS(text))
	}
	if len(options) > 0 {
		t.setJAAS(bearerModule, options, t.givenSettings("sasl.oauthbearer.extensions", "https.ca.location", "https.ca.pem"))
	}
}

// convertGrantType returns the class of Java's client that uses an OAuth grant.
func convertGrantType(grant string) (class, note string) {
	if strings.EqualFold(grant, javaconfig.JWTBearerGrant) {
		return javaconfig.JWTBearerRetriever, ""
	}
	return javaconfig.DefaultRetriever, ""
}

// convertClientCert combines the client's certificate and key, which librdkafka has in separate settings.
func (t *translation) convertClientCert() {
	certificate, key := t.given["ssl.certificate.location"], t.given["ssl.key.location"]
	certificateText, keyText := t.given["ssl.certificate.pem"], t.given["ssl.key.pem"]
	t.setKeystoreFiles(certificate, key)
	switch {
	case certificate.Value+key.Value != "" && certificateText.Value+keyText.Value != "":
		t.addError(append(filterNonEmpty(certificateText), keyText)[0], "certificate and key are also given as files: set both with .location or both with .pem")
	case keyText.Value != "" && certificateText.Value == "":
		t.addError(keyText, "the certificate is missing (ssl.certificate.pem)")
	case certificateText.Value != "" && keyText.Value == "":
		t.addError(certificateText, "the key is missing (ssl.key.pem)")
	case keyText.Value != "":
		text, _ := inlinePEM(certificateText.Value)
		t.set("ssl.keystore.certificate.chain", text, certificateText)
		text, _ = inlinePEM(keyText.Value)
		t.set("ssl.keystore.key", text, keyText)
	}
}

// setKeystoreFiles sets the keystore to a certificate file and a key file, which may be the same file.
func (t *translation) setKeystoreFiles(certificate, key givenSetting) {
	store := t.given["ssl.keystore.location"]
	switch {
	case certificate.Value+key.Value == "":
	case store.Value != "":
		t.addError(store, "certificate and key are also given as separate files (%s): remove one of the settings", append(filterNonEmpty(certificate), key)[0].Name)
	case certificate.Value == "":
		t.addError(key, "the certificate is missing")
	case key.Value == "":
		t.addError(certificate, "the key is missing")
	case certificate.Value == key.Value:
		t.set("ssl.keystore.location", key.Value, certificate, key)
	default:
		t.set("ssl.keystore.location", certificate.Value+","+key.Value, certificate, key)
	}
}
