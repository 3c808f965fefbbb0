package connect

import (
	"errors"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/awsiam"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/secretcmd"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
	"github.com/omnibus-kafka/omnibus/kerberos"
	"github.com/omnibus-kafka/omnibus/keystore"
)

// AddLogins gives a configuration the logins that the library alone lacks: key stores, Kerberos, Amazon's SDK and the program of
// --sasl-password-command. All clients that are made from it share the program's secret, and Amazon's access key.
func (f *Flags) AddLogins(config *omnibus.Config, getenv func(string) string) {
	config.KeyStore = keystore.Decode
	config.Kerberos = kerberos.Login

	config.Internal.Logins = javaconfig.Helpers{Amazon: f.amazonMechanism}
	if command, origin := f.Login.command(getenv, f.Embedded); command != "" {
		config.Internal.Logins.Program = secretcmd.New(origin, command)
	}
}

// amazonMechanism is javaconfig.Helpers.Amazon. Its first call is in Open, so later ones only read f.
func (f *Flags) amazonMechanism(login javaconfig.LoginFunc) (sasl.Mechanism, error) {
	options, err := login()
	if err != nil {
		return nil, err
	}
	if err := awsiam.CheckOptions(options); err != nil {
		return nil, err
	}

	if f.amazon == nil {
		f.amazon = awsiam.New(login)
	}
	return f.amazon.Mechanism(), nil
}

// AmazonIdentity returns the identity of the login with AWS_MSK_IAM. With another login it returns that of the SDK's default chain.
// It needs no cluster.
func (f *Flags) AmazonIdentity(factory *cli.Factory) (*awsiam.Identity, error) {
	config, _, err := f.configure(factory.Getenv, nil)
	if err != nil {
		return nil, err
	}
	f.AddLogins(&config, factory.Getenv)
	if _, _, err := config.Security(); err != nil {
		return nil, err
	}

	if f.amazon == nil {
		return awsiam.Default(), nil
	}
	return f.amazon, nil
}

// rejectionHook tells the mechanism of franz-go's client when a broker has rejected it, as the producer does.
type rejectionHook struct{ mechanism sasl.Mechanism }

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (h rejectionHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if errors.Is(err, kerr.SaslAuthenticationFailed) {
		broker.RejectCredentials(h.mechanism)
	}
}
