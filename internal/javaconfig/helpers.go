package javaconfig

import (
	"context"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/omnibus-kafka/omnibus/internal/credential"
)

// Helpers are the sources of credentials that only the command has. No setting leads to them.
type Helpers struct {
	// Program has the passwords or tokens that a program prints. They replace those of the settings. It may be nil.
	Program *credential.Cache[Secret]
	// Amazon returns the mechanism AWS_MSK_IAM, with Amazon's SDK. The text of its error describes a correct login. It may be nil.
	Amazon func(login LoginFunc) (sasl.Mechanism, error)
}

// LoginFunc returns sasl.jaas.config, with the current values of what it refers to.
type LoginFunc func() (*LoginModule, error)

// WithHelpers returns s with the helpers.
func (s *Settings) WithHelpers(h Helpers) *Settings {
	if h.Program == nil && h.Amazon == nil {
		return s
	}

	next := s.clone()
	next.helpers = h
	return next
}

// program returns Helpers.Program.
func (s *Settings) program() *credential.Cache[Secret] {
	if s == nil {
		return nil
	}
	return s.helpers.Program
}

// secretSource is where a mechanism gets its password or token.
type secretSource struct {
	get func(context.Context) (Secret, error)
	// reject drops a secret that is kept between logins. It is nil if none is kept.
	reject func() (renews bool)
	// stopRenewal ends a renewal in the background. It is nil unless the source belongs to this mechanism alone.
	stopRenewal func()
	// origin describes the source for doctor. It is empty for a secret in the settings.
	origin string
}

// programSource returns Helpers.Program as a source.
func (s *Settings) programSource() secretSource {
	return secretSource{get: s.program().Get, reject: s.program().Reject, origin: "the secret is from a program"}
}

// Reject is called when a broker has rejected the login: see broker.RejectCredentials.
func (s secretSource) Reject() (renews bool) { return s.reject != nil && s.reject() }

// StopRenewal is called by ConnSecurity.StopRenewal.
func (s secretSource) StopRenewal() {
	if s.stopRenewal != nil {
		s.stopRenewal()
	}
}

// StopRenewal ends the renewal of a token that runs in the background. No login may be under way.
func (c *ConnSecurity) StopRenewal() {
	if renewer, ok := c.SASL.(interface{ StopRenewal() }); ok {
		renewer.StopRenewal()
	}
}

// Origin describes where the secret is from, or returns "".
func (s secretSource) Origin(context.Context) string { return s.origin }
