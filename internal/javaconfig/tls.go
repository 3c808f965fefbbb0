package javaconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// tlsSource provides the TLS configuration for each connection.
type tlsSource struct {
	// base is the part of the configuration that does not change.
	base *tls.Config
	// skipHostnameCheck is set if the brokers' names are not checked.
	skipHostnameCheck bool
	// trust is the pool of CAs for the brokers' certificates. Nil means the system's pool. keys are this client's certificates,
	// nil if there are none.
	trust *reloadable[caBundle]
	keys  *reloadable[[]tls.Certificate]
}

// caBundle are CA certificates.
type caBundle struct {
	pool *x509.CertPool
	all  []*x509.Certificate
}

// config returns the configuration for a new connection.
func (s *tlsSource) config(log *slog.Logger) *tls.Config {
	config := s.base
	if s.trust != nil || s.keys != nil {
		config = s.base.Clone()
	}
	if s.keys != nil {
		config.Certificates = s.keys.reload(log)
	}
	if s.trust != nil {
		config.RootCAs = s.trust.reload(log).pool
	}
	if s.skipHostnameCheck && !s.base.InsecureSkipVerify {
		config = config.Clone()
		config.InsecureSkipVerify = true
		config.VerifyConnection = broker.VerifyChain(config.RootCAs)
	}
	for _, note := range certExpiryNotes(keyStore, config.Certificates, time.Now()) {
		log.Warn("this client's certificate expires soon", "note", note.Text)
	}
	return config
}

// notes returns the warnings about the files, for the start.
func (s *tlsSource) notes(now time.Time) []ConfigNote {
	var notes []ConfigNote
	if s.keys != nil {
		notes = append(notes, certExpiryNotes(keyStore, s.keys.cached(), now)...)
		if s.keys.path != "" {
			files, _ := listFiles(s.keys.path)
			for _, file := range files {
				notes = append(notes, filePermissionNotes(keyStore, file)...)
			}
		}
	}
	if s.trust != nil {
		for _, ca := range s.trust.cached().all {
			if broker.CertificateExpiresSoon(ca, now) {
				notes = append(notes, certExpiryNote(trustStore, ca, now))
			}
		}
	}
	return notes
}

// certExpiryNotes returns warnings about certificates that expire soon. name is the setting that they come from.
func certExpiryNotes(name string, chains []tls.Certificate, now time.Time) []ConfigNote {
	var notes []ConfigNote
	for i := range chains {
		leaf := chains[i].Leaf
		if leaf == nil && len(chains[i].Certificate) > 0 {
			leaf, _ = x509.ParseCertificate(chains[i].Certificate[0])
		}
		if leaf != nil && broker.CertificateExpiresSoon(leaf, now) {
			notes = append(notes, certExpiryNote(name, leaf, now))
		}
	}
	return notes
}

func certExpiryNote(name string, certificate *x509.Certificate, now time.Time) ConfigNote {
	verb := "expires"
	if certificate.NotAfter.Before(now) {
		verb = "expired"
	}
	return ConfigNote{name, fmt.Sprintf("the certificate of %.200q %s on %s: renew it", certificate.Subject.String(), verb, certificate.NotAfter.Format(time.DateOnly))}
}

// filePermissionNotes returns a warning if other users can read a file with a secret.
func filePermissionNotes(name, path string) []ConfigNote {
	info, err := os.Stat(path)
	if err != nil || runtime.GOOS == "windows" || info.Mode().Perm()&0o007 == 0 {
		return nil
	}
	return []ConfigNote{{name, fmt.Sprintf("%s is readable by all users of this machine (mode %04o): remove that permission (chmod o=)", path, info.Mode().Perm())}}
}

// newTLSSource returns the TLS configuration for the settings.
func (s *Settings) newTLSSource(decode Decoder) (*tlsSource, []ConfigProblem) {
	source := &tlsSource{base: &tls.Config{MinVersion: tls.VersionTLS12}}
	source.skipHostnameCheck = s.has(nameCheck) && s.text(nameCheck) == ""
	if versions := splitList(s.text("ssl.enabled.protocols")); len(versions) > 0 {
		if !slices.Contains(versions, "TLSv1.2") {
			source.base.MinVersion = tls.VersionTLS13
		}
		if !slices.Contains(versions, "TLSv1.3") {
			source.base.MaxVersion = tls.VersionTLS12
		}
	}
	source.base.CipherSuites, _ = parseCipherSuites(s.text("ssl.cipher.suites"))
	var faults []ConfigProblem
	add := func(name string, err error) {
		if err != nil {
			faults = append(faults, fileProblem(name, s.text(name), err))
		}
	}
	add(s.loadTrustStore(decode, source))
	add(s.loadKeyStore(decode, source))
	return source, faults
}

// TLSConfig returns the configuration of the ssl.* settings for another service than Kafka. Their files are read only now.
func (s *Settings) TLSConfig(decode Decoder) (*tls.Config, []ConfigProblem) {
	source, problems := s.newTLSSource(decode)
	if len(problems) > 0 {
		return nil, problems
	}
	return source.config(slog.New(slog.DiscardHandler)), nil
}

// fileProblem returns the problem for an unusable file, or for an unusable text that is set instead of a file.
func fileProblem(name, path string, err error) ConfigProblem {
	value := "unusable"
	if strings.HasSuffix(name, ".location") {
		value = ShownPath(path)
	}
	want := WithShownPath(err).Error()
	if errors.Is(err, fs.ErrNotExist) {
		want = "a file that exists; a relative path is resolved against the working directory"
	}
	return ConfigProblem{Name: name, Value: value, Want: want}
}

// loadTrustStore reads the CAs for the brokers' certificates. name is the setting that they come from.
func (s *Settings) loadTrustStore(decode Decoder, source *tlsSource) (name string, err error) {
	parse := func(data []byte) (caBundle, error) {
		_, all, err := s.decodeKeyStore(decode, data, "ssl.truststore.password", "")
		if err == nil && len(all) == 0 {
			err = errors.New("at least one CA certificate, but found none")
		}
		made := caBundle{x509.NewCertPool(), all}
		for _, certificate := range all {
			made.pool.AddCert(certificate)
		}
		return made, err
	}
	switch {
	case s.has(trustInline):
		source.trust, err = newReloadable(trustInline, "", s.text(trustInline), parse)
		return trustInline, err
	case s.has(trustStore):
		source.trust, err = newReloadable(trustStore, s.text(trustStore), "", parse)
		return trustStore, err
	}
	return "", nil
}

// loadKeyStore reads this client's certificates. name is the setting that they come from.
func (s *Settings) loadKeyStore(decode Decoder, source *tlsSource) (name string, err error) {
	parse := func(data []byte) ([]tls.Certificate, error) {
		keys, _, err := s.decodeKeyStore(decode, data, "ssl.keystore.password", "ssl.key.password")
		if err == nil && (len(keys) == 0 || len(keys[0].Certificate) == 0) {
			err = errors.New("a private key with its certificate, but found none")
		}
		return keys, err
	}
	switch {
	case s.has(keyInline) != s.has(keyChain):
		return keyInline, fmt.Errorf("both %s and %s, or neither", keyInline, keyChain)
	case s.has(keyInline):
		source.keys, err = newReloadable(keyInline, "", s.text(keyInline)+"\n"+s.text(keyChain), parse)
		return keyInline, err
	case s.has(keyStore):
		source.keys, err = newReloadable(keyStore, s.text(keyStore), "", parse)
		return keyStore, err
	}
	return "", nil
}

// checkTLSVersions validates ssl.enabled.protocols.
func checkTLSVersions(text string) error {
	for _, version := range splitList(text) {
		switch version {
		case "TLSv1.2", "TLSv1.3":
		case "TLSv1", "TLSv1.1", "SSLv3", "SSLv2Hello":
			return errors.New("TLSv1.2, TLSv1.3 or both: older versions are insecure")
		default:
			return errors.New("TLSv1.2, TLSv1.3 or both")
		}
	}
	return nil
}

func checkCipherSuites(text string) error {
	_, err := parseCipherSuites(text)
	return err
}

// parseCipherSuites returns the ids of cipher suites, whose names are the same in Java and Go. Suites of TLS 1.3 are always enabled.
func parseCipherSuites(text string) ([]uint16, error) {
	var ids []uint16
	known := tls.CipherSuites()
	for _, name := range splitList(text) {
		i := slices.IndexFunc(known, func(suite *tls.CipherSuite) bool { return suite.Name == name })
		if i < 0 {
			return nil, fmt.Errorf("names of suites that crypto/tls supports and considers secure, such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, not %.60q", name)
		}
		ids = append(ids, known[i].ID)
	}
	return ids, nil
}
