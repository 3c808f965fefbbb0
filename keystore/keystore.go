// Package keystore reads Java key stores. With it, a .properties file with ssl.keystore.location and
// ssl.truststore.location works unchanged. It is a separate package, so that programs with PEM files do not link its
// dependencies.
//
//	omnibus.Config{KeyStore: keystore.Decode}
//
// The type of a store is detected from its first bytes, because ssl.keystore.type often has a default that is wrong.
//
//	FE ED FE ED           JKS
//	30 82 …               PKCS#12, old (3DES, RC2) and new (PBES2 with AES), as keytool and openssl write it
//	-----BEGIN …          PEM, whose private key may be encrypted (PKCS#8, PBES2)
//	30 82 … 30 82         certificates alone, as Windows exports them (.cer, .p7b)
//
// JCEKS, BCFKS and hardware key stores are not supported; keytool -importkeystore converts them to PKCS#12.
package keystore

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"
)

// ErrPassword is wrapped by an error of Decode if the password of the store or of a private key is wrong.
var ErrPassword = errors.New("wrong password")

// Decode reads a key store. It returns the private keys with their certificate chains, and the trusted certificates.
// A key that is alone in a PEM file has no chain.
// password is the password of the store. If it is empty, the integrity of a JKS store is not checked, as in Java.
// keyPassword is the password of the private keys; if it is empty, password is used. Errors contain neither password.
func Decode(data []byte, password, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error) {
	if keyPassword == "" {
		keyPassword = password
	}
	if bytes.HasPrefix(data, []byte{0xFF, 0xFE}) || bytes.HasPrefix(data, []byte{0xFE, 0xFF}) { // UTF-16 PEM, from PowerShell
		data = bytes.ReplaceAll(data[2:], []byte{0}, nil)
	}
	switch {
	case bytes.HasPrefix(data, []byte{0xFE, 0xED, 0xFE, 0xED}):
		return decodeJKS(data, password, keyPassword)
	case bytes.HasPrefix(data, []byte{0xCE, 0xCE, 0xCE, 0xCE}):
		return nil, nil, errors.New("JCEKS is not supported: convert it with keytool -importkeystore -deststoretype PKCS12")
	case bytes.HasPrefix(data, []byte{0x30}):
		if trusted := parseCertificates(data); len(trusted) > 0 {
			return nil, trusted, nil
		}
		return decodePKCS12(data, password)
	case bytes.Contains(data, []byte("-----BEGIN ")):
		return decodePEM(data, keyPassword)
	}
	return nil, nil, errors.New("not a JKS, PKCS#12 or PEM file")
}

// parseCertificates returns the certificates from DER data or from a PKCS#7 bundle, or nil if there is anything else.
func parseCertificates(der []byte) []*x509.Certificate {
	var bundle struct {
		Type   asn1.ObjectIdentifier
		Signed struct {
			Version, Digests, Content asn1.RawValue
			Certificates              asn1.RawValue `asn1:"optional,tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &bundle); err == nil && bundle.Type.String() == "1.2.840.113549.1.7.2" {
		der = bundle.Signed.Certificates.Bytes
	}
	certificates, err := x509.ParseCertificates(der)
	if err != nil {
		return nil
	}
	return certificates
}

// decodeJKS reads Java's own format.
func decodeJKS(data []byte, password, keyPassword string) (keys []tls.Certificate, trusted []*x509.Certificate, err error) {
	store := jks.New(jks.WithOrderedAliases())
	err = store.Load(bytes.NewReader(data), []byte(password))
	tampered := err != nil && strings.Contains(err.Error(), "invalid digest") // the library has no error value for this
	switch {
	case tampered && password != "":
		return nil, nil, fmt.Errorf("%w, or the store was tampered with", ErrPassword)
	case err != nil && !tampered:
		return nil, nil, err
	}
	for _, alias := range store.Aliases() {
		if store.IsTrustedCertificateEntry(alias) {
			entry, err := store.GetTrustedCertificateEntry(alias)
			if err != nil {
				return nil, nil, fmt.Errorf("entry %q: %w", alias, err)
			}
			certificate, err := x509.ParseCertificate(entry.Certificate.Content)
			if err != nil {
				return nil, nil, fmt.Errorf("entry %q: %w", alias, err)
			}
			trusted = append(trusted, certificate)
			continue
		}
		key, err := readJKSKey(store, alias, keyPassword)
		if err != nil {
			return nil, nil, fmt.Errorf("entry %q: %w", alias, err)
		}
		keys = append(keys, key)
	}
	return keys, trusted, nil
}

func readJKSKey(store jks.KeyStore, alias, password string) (tls.Certificate, error) {
	entry, err := store.GetPrivateKeyEntry(alias, []byte(password))
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%w of the private key (%w)", ErrPassword, err)
	}
	key, err := x509.ParsePKCS8PrivateKey(entry.PrivateKey)
	if err != nil {
		return tls.Certificate{}, err
	}
	var chain [][]byte
	for _, certificate := range entry.CertificateChain {
		chain = append(chain, certificate.Content)
	}
	return newKeyPair(key, chain)
}

// decodePKCS12 reads a store with either one private key or trusted certificates.
func decodePKCS12(data []byte, password string) ([]tls.Certificate, []*x509.Certificate, error) {
	trusted, trustErr := pkcs12.DecodeTrustStore(data, password)
	if trustErr == nil && len(trusted) > 0 {
		return nil, trusted, nil
	}
	key, certificate, authorities, err := pkcs12.DecodeChain(data, password)
	switch {
	case errors.Is(err, pkcs12.ErrIncorrectPassword):
		return nil, nil, ErrPassword
	case err != nil:
		return nil, nil, fmt.Errorf("neither a key with its certificates (%w) nor certificates that Java would trust (%w)", err, trustErr)
	}
	chain := [][]byte{certificate.Raw}
	for _, authority := range authorities {
		chain = append(chain, authority.Raw)
	}
	made, err := newKeyPair(key, chain)
	return []tls.Certificate{made}, nil, err
}

// decodePEM reads PEM data, whose private key may be encrypted.
func decodePEM(data []byte, keyPassword string) ([]tls.Certificate, []*x509.Certificate, error) {
	var key any
	var chain [][]byte
	var trusted []*x509.Certificate
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		var err error
		switch block.Type {
		case "CERTIFICATE":
			var certificate *x509.Certificate
			if certificate, err = x509.ParseCertificate(block.Bytes); err == nil {
				chain, trusted = append(chain, block.Bytes), append(trusted, certificate)
			}
		case "PKCS7":
			trusted = append(trusted, parseCertificates(block.Bytes)...)
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "ENCRYPTED PRIVATE KEY":
			key, err = pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(keyPassword))
			if err != nil && strings.Contains(err.Error(), "only PBES2") { // the library has no error value for this
				err = errors.New("the private key uses legacy PEM encryption: convert it with openssl pkcs8 -in old.pem -topk8 -v2 aes256 -out new.pem")
			} else if err != nil {
				err = fmt.Errorf("%w of the private key (%w)", ErrPassword, err)
			}
		}
		if err != nil {
			return nil, nil, fmt.Errorf("PEM block %q: %w", block.Type, err)
		}
	}
	if key == nil {
		return nil, trusted, nil
	}
	if len(chain) == 0 {
		return []tls.Certificate{{PrivateKey: key}}, trusted, nil
	}
	made, err := newKeyPair(key, chain)
	return []tls.Certificate{made}, trusted, err
}

// newKeyPair combines a private key with its certificate chain. The first certificate must belong to the key.
func newKeyPair(key any, chain [][]byte) (tls.Certificate, error) {
	if len(chain) == 0 {
		return tls.Certificate{}, errors.New("a private key without a certificate")
	}
	leaf, err := x509.ParseCertificate(chain[0])
	if err != nil {
		return tls.Certificate{}, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return tls.Certificate{}, fmt.Errorf("a private key of type %T, which TLS cannot use", key)
	}
	if public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool }); !ok || !public.Equal(leaf.PublicKey) {
		return tls.Certificate{}, errors.New("the first certificate does not match the private key")
	}
	return tls.Certificate{Certificate: chain, PrivateKey: key, Leaf: leaf}, nil
}
