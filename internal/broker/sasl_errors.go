package broker

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// LoginError is the reason why SASL authentication failed.
type LoginError struct {
	// Mechanism is the mechanism that was used.
	Mechanism string
	// Code is the broker's error code, or 0 if the failure is on this side.
	Code int16
	// Message is the broker's explanation of the code.
	Message string
	// Enabled are the mechanisms that the listener supports, if the broker named them.
	Enabled []string
	// Fatal means that the same attempt would fail again.
	Fatal bool
	// Err is the failure on this side, or nil if the broker rejected.
	Err error
}

// Error returns the mechanism, the cause and advice.
func (e *LoginError) Error() string {
	cause, fix := e.Explain()
	if fix == "" {
		return cause
	}
	return cause + "; " + fix
}

// Explain returns the cause, and how to fix it. fix is empty if there is no advice.
func (e *LoginError) Explain() (cause, fix string) {
	switch {
	case e.Err != nil:
		return fmt.Sprintf("SASL %s: %v", e.Mechanism, e.Err), ""
	case e.Code == kerr.UnsupportedSaslMechanism.Code:
		return e.explainMechanismNotEnabled()
	case e.Code == kerr.IllegalSaslState.Code:
		return fmt.Sprintf("the broker's listener does not use SASL (%s): its protocol is PLAINTEXT or SSL", e.Mechanism),
			"use the port of a SASL listener, or disable SASL (security.protocol)"
	case e.Code == kerr.SaslAuthenticationFailed.Code:
		return fmt.Sprintf("the broker rejected this client (%s%s)", e.Mechanism, e.brokerMessage()), e.advice()
	}
	return fmt.Sprintf("SASL %s: %v%s", e.Mechanism, kerr.ErrorForCode(e.Code), e.brokerMessage()), ""
}

// explainMechanismNotEnabled explains that the listener does not enable the mechanism.
func (e *LoginError) explainMechanismNotEnabled() (cause, fix string) {
	cause = "the broker's listener does not enable " + e.Mechanism
	if len(e.Enabled) == 0 {
		return cause, "ask the broker's operator which mechanisms are enabled (sasl.enabled.mechanisms)"
	}
	enabled := strings.ToValidUTF8(strings.Join(e.Enabled, ", "), "?")
	return fmt.Sprintf("%s, it enables %.200s", cause, enabled),
		"set sasl.mechanism to one of these, or add " + e.Mechanism + " to the broker's sasl.enabled.mechanisms"
}

// brokerMessage returns the broker's message for the error text.
func (e *LoginError) brokerMessage() string {
	if e.Message == "" {
		return ""
	}
	return fmt.Sprintf("; broker message: %.300q", e.Message)
}

func (e *LoginError) advice() string {
	if strings.Contains(e.Message, "Cannot change principals") { // SaslServerAuthenticator
		return "a connection cannot change its principal; the next connection logs in with the new one"
	}
	switch e.Mechanism {
	case "OAUTHBEARER":
		return "check the token's issuer, audience and expiry against the broker's sasl.oauthbearer.expected.*"
	case "GSSAPI":
		return "check the principal and sasl.kerberos.service.name"
	case "AWS_MSK_IAM":
		return "check the AWS identity, the clock, and the role's kafka-cluster:Connect permission"
	}
	return "check the user name and the password"
}

// Unwrap returns the failure on this side, or the *kerr.Error of the code.
func (e *LoginError) Unwrap() error {
	return cmp.Or(e.Err, kerr.ErrorForCode(e.Code))
}

// Permanent reports whether the same attempt would fail again.
func (e *LoginError) Permanent() bool { return e.Fatal || IsPermanent(e.Err) }

// IsPermanent reports whether err, or an error that it wraps, has a method Permanent that returns true. Such a method exists on
// the SASL and TLS errors of this package, and on errors of mechanisms, for instance if a password is missing or an identity
// provider does not know the client.
func IsPermanent(err error) bool {
	var says interface{ Permanent() bool }
	return errors.As(err, &says) && says.Permanent()
}
