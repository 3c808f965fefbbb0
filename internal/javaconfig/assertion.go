package javaconfig

import (
	"cmp"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"time"
)

// An assertion is a JWT with which a client proves to the identity provider who it is, without a shared secret (RFC 7523, KIP-1139).
// Another program writes it to a file, as Kubernetes does, or it is signed here. All files are read again for each request.

const (
	assertionFile       = "sasl.oauthbearer.assertion.file"
	assertionKeyFile    = "sasl.oauthbearer.assertion.private.key.file"
	assertionPassphrase = "sasl.oauthbearer.assertion.private.key.passphrase"
	assertionTemplate   = "sasl.oauthbearer.assertion.template.file"
	assertionAlgorithm  = "sasl.oauthbearer.assertion.algorithm"
	assertionClaim      = "sasl.oauthbearer.assertion.claim."

	// Retriever is the setting that selects the grant.
	Retriever = "sasl.oauthbearer.jwt.retriever.class"
	// JWTBearerRetriever sends the assertion as the grant. Kafka's other retrievers send it in place of the client's secret.
	JWTBearerRetriever = retrieverPackage + "JwtBearerJwtRetriever"
	// DefaultRetriever is the default of Retriever.
	DefaultRetriever = retrieverPackage + "DefaultJwtRetriever"

	retrieverPackage = "org.apache.kafka.common.security.oauthbearer."
)

// IsKafkasRetriever reports whether a class for Retriever is one of Kafka's own.
func IsKafkasRetriever(class string) bool {
	switch class {
	case DefaultRetriever, JWTBearerRetriever, retrieverPackage + "ClientCredentialsJwtRetriever", retrieverPackage + "FileJwtRetriever":
		return true
	}
	return false
}

// usesAssertion reports whether tokens are requested with an assertion. The rule is that of Java's
// ClientCredentialsRequestFormatterFactory.
func (s *Settings) usesAssertion() bool {
	return s.text(Retriever) == JWTBearerRetriever || s.has(assertionFile) || s.has(assertionClaim+"iss")
}

// assertionOrigin describes where assertions come from.
func (s *Settings) assertionOrigin() string {
	if s.has(assertionFile) {
		return "the assertion in " + s.text(assertionFile)
	}
	return "an assertion signed with " + s.text(assertionKeyFile)
}

// newAssertion returns an assertion for one request. Errors are of the type *settingError.
func (s *Settings) newAssertion(decode Decoder) (Secret, error) {
	if s.has(assertionFile) {
		return s.readAssertion()
	}
	if !s.has(assertionKeyFile) {
		return Secret{}, &settingError{ConfigProblem{Name: assertionKeyFile, Value: "not set", Want: "the key that signs assertions, or " + assertionFile}}
	}

	content, err := s.assertionContent(time.Now())
	if err != nil {
		return Secret{}, s.fileError(assertionTemplate, err)
	}
	key, err := s.assertionKey(decode)
	if err != nil {
		return Secret{}, s.fileError(assertionKeyFile, err)
	}
	signature, err := signJWT(s.signingAlgorithm(), key, content)
	if err != nil {
		return Secret{}, s.fileError(assertionKeyFile, err)
	}
	return NewSecret(content + "." + base64.RawURLEncoding.EncodeToString(signature)), nil
}

// fileError returns the error for the file that a setting names. The text of want describes a correct file.
func (s *Settings) fileError(name string, want error) error {
	return &settingError{ConfigProblem{Name: name, Value: strconv.Quote(s.text(name)), Want: want.Error()}}
}

// readTextFile returns the text of the file that a setting names. The text of an error describes a correct file.
func (s *Settings) readTextFile(name string) (string, error) {
	data, err := readFile(s.text(name))
	if err != nil {
		return "", fmt.Errorf("a file that can be read (%w)", err)
	}
	text, _, err := Decode(data)
	if err != nil {
		return "", fmt.Errorf("a text file (%w)", err)
	}
	return strings.TrimSpace(text), nil
}

func (s *Settings) readAssertion() (Secret, error) {
	text, err := s.readTextFile(assertionFile)
	if err != nil {
		return Secret{}, s.fileError(assertionFile, err)
	}
	if strings.Count(text, ".") != 2 || strings.ContainsAny(text, " \n") { // whatever else the file has must not be sent
		return Secret{}, s.fileError(assertionFile, errors.New("a file with one JWT and nothing else"))
	}
	return NewSecret(text), nil
}

func (s *Settings) signingAlgorithm() string {
	return strings.ToUpper(cmp.Or(s.text(assertionAlgorithm), "RS256"))
}

// jwtParts are the header and the claims of a JWT, as in a template file.
type jwtParts struct {
	Header  map[string]any `json:"header"`
	Payload map[string]any `json:"payload"`
}

// assertionContent returns the part of an assertion that is signed. As in Java, the template overrides the claims of the settings,
// and the algorithm and the times override the template.
func (s *Settings) assertionContent(now time.Time) (string, error) {
	template, err := s.readTemplate()
	if err != nil {
		return "", err
	}

	header := make(map[string]any)
	maps.Copy(header, template.Header)
	header["alg"] = s.signingAlgorithm()
	header["typ"] = "JWT"

	claims := make(map[string]any)
	for _, name := range []string{"aud", "iss", "sub"} {
		if s.has(assertionClaim + name) {
			claims[name] = s.text(assertionClaim + name)
		}
	}
	maps.Copy(claims, template.Payload)
	claims["iat"] = now.Unix()
	claims["exp"] = now.Unix() + s.claimSeconds("exp", 300)
	claims["nbf"] = now.Unix() - s.claimSeconds("nbf", 60)
	if strings.EqualFold(s.text(assertionClaim+"jti.include"), "true") {
		claims["jti"] = rand.Text()
	}
	return jwtSegment(header) + "." + jwtSegment(claims), nil
}

func (s *Settings) readTemplate() (template jwtParts, err error) {
	if !s.has(assertionTemplate) {
		return template, nil
	}
	text, err := s.readTextFile(assertionTemplate)
	if err != nil {
		return template, err
	}

	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&template); err != nil {
		return template, fmt.Errorf(`JSON such as {"header": {"kid": "…"}, "payload": {…}} (%w)`, err)
	}
	return template, nil
}

// claimSeconds returns the setting for the claim exp or nbf, which was checked.
func (s *Settings) claimSeconds(claim string, def int64) int64 {
	seconds, err := strconv.ParseInt(s.text(assertionClaim+claim+".seconds"), 10, 32)
	if err != nil {
		return def
	}
	return seconds
}

func jwtSegment(fields map[string]any) string {
	text, _ := json.Marshal(fields) // the values are strings, integers or decoded JSON
	return base64.RawURLEncoding.EncodeToString(text)
}

// assertionKey reads the private key. The text of an error describes a correct file.
func (s *Settings) assertionKey(decode Decoder) (crypto.PrivateKey, error) {
	text, err := s.readTextFile(assertionKeyFile)
	if err != nil {
		return nil, err
	}
	blocks, err := pemBlocks([]byte(text))
	if err != nil {
		return nil, err
	}

	for _, block := range blocks {
		var key crypto.PrivateKey
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "ENCRYPTED PRIVATE KEY":
			return s.decryptAssertionKey(decode, block)
		default:
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("a valid private key (%w)", err)
		}
		return key, nil
	}
	return nil, errors.New("a private key in PEM, but found none")
}

func (s *Settings) decryptAssertionKey(decode Decoder, block *pem.Block) (crypto.PrivateKey, error) {
	if !s.has(assertionPassphrase) {
		return nil, errors.New("a key that is not encrypted, or " + assertionPassphrase)
	}
	keys, _, err := s.decodeKeyStore(decode, pem.EncodeToMemory(block), "", assertionPassphrase)
	if err != nil {
		return nil, err
	}
	if len(keys) == 0 {
		return nil, errors.New("a private key that Config.KeyStore can decode")
	}
	return keys[0].PrivateKey, nil
}

// signJWT returns the signature of RFC 7518, section 3. The text of an error describes a correct key.
func signJWT(algorithm string, key crypto.PrivateKey, content string) ([]byte, error) {
	hash := sha256.Sum256([]byte(content))
	if key, ok := key.(*rsa.PrivateKey); ok && algorithm == "RS256" {
		return rsa.SignPKCS1v15(nil, key, crypto.SHA256, hash[:])
	}

	if key, ok := key.(*ecdsa.PrivateKey); ok && algorithm == "ES256" && key.Curve == elliptic.P256() {
		r, s, err := ecdsa.Sign(rand.Reader, key, hash[:])
		if err != nil {
			return nil, err
		}
		return append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...), nil
	}
	return nil, fmt.Errorf("a key for %s=%s: RS256 needs an RSA key, and ES256 one on the curve P-256", assertionAlgorithm, algorithm)
}
