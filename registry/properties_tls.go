package registry

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const hostnameCheck = "ssl.endpoint.identification.algorithm"

// tlsSettings have the meaning that they have for a producer. For the registry they need the prefix "schema.registry.".
var tlsSettings = []string{
	"ssl.cipher.suites", "ssl.enabled.protocols", "ssl.key.password", "ssl.keystore.certificate.chain", "ssl.keystore.key",
	"ssl.keystore.location", "ssl.keystore.password", "ssl.keystore.type", "ssl.truststore.certificates", "ssl.truststore.location",
	"ssl.truststore.password", "ssl.truststore.type",
}

// readTLS reads schema.registry.ssl.*. It returns nil without these settings: the system's certificates are then trusted.
func (p *propertyReader) readTLS(stores KeyStore) *tls.Config {
	var settings *javaconfig.Settings
	for name, value := range p.tlsValues() {
		next, err := settings.With(name, value)
		if err != nil {
			p.addProblem("%s%s: want %v", clientPrefix, name, err)
			continue
		}
		settings = next
	}
	if settings == nil {
		return nil
	}

	if stores == nil {
		stores = rejectKeyStore
	}
	config, problems := settings.TLSConfig(javaconfig.Decoder(stores))
	for _, problem := range problems {
		p.addProblem("%s%s is %s: want %s", clientPrefix, problem.Name, problem.Value, problem.Want)
	}
	return config
}

// tlsValues returns the given settings of TLS by a producer's names.
func (p *propertyReader) tlsValues() map[string]string {
	values := make(map[string]string)
	for _, name := range tlsSettings {
		if value := p.get(clientPrefix + name); value != "" {
			values[name] = value
		}
	}

	if _, given := p.given[clientPrefix+hostnameCheck]; given { // an empty value turns the check off
		values[hostnameCheck] = p.get(clientPrefix + hostnameCheck)
	}
	if strings.EqualFold(values[hostnameCheck], "none") {
		values[hostnameCheck] = ""
	}

	// Clients of librdkafka have other names.
	if ca := p.get(clientPrefix + "ssl.ca.location"); ca != "" {
		values["ssl.truststore.location"] = cmp.Or(values["ssl.truststore.location"], ca)
	}
	certificate := p.get(clientPrefix + "ssl.certificate.location")
	key := p.get(clientPrefix + "ssl.key.location")
	if files := strings.Trim(certificate+","+key, ","); files != "" {
		values["ssl.keystore.location"] = cmp.Or(values["ssl.keystore.location"], files)
	}
	return values
}

// rejectKeyStore is the KeyStore of a program that has none.
func rejectKeyStore([]byte, string, string) ([]tls.Certificate, []*x509.Certificate, error) {
	return nil, nil, errors.New("for JKS, PKCS#12 and encrypted keys, pass keystore.Decode to Properties")
}
