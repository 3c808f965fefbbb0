package connect

import (
	"context"
	"crypto/tls"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

// ClientOptions returns options for franz-go's client that connect to the cluster of config in the same way as the
// producer. The error carries its exit code.
func ClientOptions(config omnibus.Config) ([]kgo.Opt, error) {
	encryption, mechanism, err := config.Security()
	if err != nil {
		return nil, cli.UsageError(err)
	}
	options := []kgo.Opt{kgo.MaxVersions(maxVersions()), kgo.SeedBrokers(seedBrokers(config)...)}
	if encryption != nil {
		options = append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			return dialTLS(ctx, network, address, encryption)
		}))
	}
	if mechanism != nil {
		options = append(options, kgo.SASL(mechanism), kgo.WithHooks(rejectionHook{mechanism}))
	}
	if config.Dial != nil {
		options = append(options, kgo.Dialer(config.Dial))
	}
	return options, nil
}

// dialTimeout is the same as in kgo.
const dialTimeout = 10 * time.Second

// dialTLS accepts the same certificates as the producer.
func dialTLS(ctx context.Context, network, address string, config *tls.Config) (net.Conn, error) {
	dialer := &tls.Dialer{NetDialer: &net.Dialer{Timeout: dialTimeout}, Config: config}
	conn, err := dialer.DialContext(ctx, network, address)
	if err == nil {
		return conn, nil
	}
	host, _, _ := net.SplitHostPort(address)
	if dialer.Config = broker.CommonNameConfig(config, host, err); dialer.Config == nil {
		return nil, err
	}
	return dialer.DialContext(ctx, network, address)
}

// isSecret reports whether a setting's value is secret. Java also declares certificates as PASSWORD, but they are public.
func isSecret(name string) bool {
	switch name {
	case "ssl.truststore.certificates", "ssl.keystore.certificate.chain":
		return false
	}
	return slices.ContainsFunc(knownSettings(), func(p omnibus.Property) bool { return p.Name == name && p.Type == "PASSWORD" })
}

// holdsSecret reports whether a configuration contains a secret.
func holdsSecret(config omnibus.Config) bool {
	return slices.ContainsFunc(config.Properties(), func(p omnibus.Property) bool { return p.Value != p.Default && isSecret(p.Name) })
}
