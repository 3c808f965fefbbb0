package broker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
)

// Authentication: the SASL exchange in Kafka's own requests, and explanations for failures of SASL and TLS.
//
//	SaslHandshake(mechanism)  ->  error, mechanisms that the listener enables
//	SaslAuthenticate(message) ->  error, the broker's message, message, lifetime     as often as the mechanism needs
//
// A LoginAttempt does no I/O itself but uses a Roundtrip. So the same exchange works on a new connection and on one with requests
// in flight (KIP-368), and tests need no network. Invariants:
//
//  1. An exchange has succeeded when the mechanism says that it is done, not when the broker stops sending. A SCRAM server that
//     never proved that it knows the password is rejected.
//  2. Every exchange ends, whatever the mechanism does: saslRoundsMax limits its rounds, loginMessageBytesMax the size of each
//     message, and scramIterationsMax the work that a SCRAM server can demand.
//  3. Error texts contain no password, no token, and nothing that helps to guess one.
//  4. Errors that a retry cannot fix are marked as Permanent.
//
// Rejected: mechanisms of our own. Users have some that implement franz-go's interface, and franz-go's own work here.

const (
	// saslRoundsMax is the maximum number of rounds in an exchange. SCRAM has two, GSSAPI three or four.
	saslRoundsMax = 16
	// loginMessageBytesMax is the maximum size of a server's message in one round. A Kerberos ticket with many groups has some 64
	// KiB.
	loginMessageBytesMax = 256 << 10
)

// Roundtrip sends a request in a version that both sides support, and returns its response.
type Roundtrip func(request kmsg.Request) (kmsg.Response, error)

// LoginAttempt is an authentication that the mechanism has prepared and Run carries out.
type LoginAttempt struct {
	source    sasl.Mechanism
	mechanism string
	session   sasl.Session
	message   []byte // the mechanism's first message
	round     int
}

// BeginLogin lets the mechanism prepare, which may include fetching a token. It blocks until the mechanism returns; the mechanism
// should stop when ctx ends. address is the broker's "host:port". The error is a *LoginError.
func BeginLogin(ctx context.Context, mechanism sasl.Mechanism, address string) (a *LoginAttempt, err error) {
	a = &LoginAttempt{source: mechanism, mechanism: mechanism.Name()}
	err = recoverPanic(func() (err error) {
		a.session, a.message, err = mechanism.Authenticate(ctx, address)
		return err
	})
	if err == nil && a.session == nil {
		err = errors.New("the mechanism returned no session")
	}
	if err != nil {
		return nil, &LoginError{Mechanism: a.mechanism, Err: err}
	}
	return a, nil
}

// recoverPanic runs code of a mechanism, which may be the application's. It turns a panic into an error.
func recoverPanic(run func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the mechanism panicked: %v", p)
		}
	}()
	return run()
}

// Run authenticates to the broker. lifetime is how long the broker accepts requests before the client must authenticate again; 0
// means unlimited. The error is a *LoginError if the broker or the mechanism rejected, otherwise it is an error of measuredRTT.
func (a *LoginAttempt) Run(roundTrip Roundtrip) (lifetime time.Duration, err error) {
	if err := a.sendHandshake(roundTrip); err != nil {
		return 0, err
	}

	lifetime, err = a.exchange(roundTrip)
	if _, rejected := errors.AsType[*LoginError](err); rejected {
		RejectCredentials(a.source)
	}
	return lifetime, err
}

// RejectCredentials tells a mechanism that a broker has rejected its login. One that keeps a token or a password between logins has
// a method Reject, and gets a new one.
func RejectCredentials(mechanism sasl.Mechanism) {
	if keeper, ok := mechanism.(interface{ Reject() bool }); ok {
		keeper.Reject()
	}
}

// exchange does the rounds after the handshake.
func (a *LoginAttempt) exchange(roundTrip Roundtrip) (lifetime time.Duration, err error) {
	message, done := a.message, false
	for a.round = 1; a.round <= saslRoundsMax; a.round++ {
		resp, err := a.send(roundTrip, message)
		if err != nil {
			return 0, err
		}
		lifetime = sessionLifetime(resp)
		if done {
			return lifetime, nil
		}
		if done, message, err = a.handleChallenge(resp.SASLAuthBytes); err != nil {
			return 0, err
		}
		if done && len(message) == 0 {
			return lifetime, nil
		}
	}
	return 0, &LoginError{Mechanism: a.mechanism, Fatal: true, Err: fmt.Errorf("not complete after %d rounds", saslRoundsMax)}
}

// sendHandshake sends the name of the mechanism to the broker.
func (a *LoginAttempt) sendHandshake(roundTrip Roundtrip) error {
	request := kmsg.NewPtrSASLHandshakeRequest()
	request.Mechanism = a.mechanism
	_, err := saslRequest[*kmsg.SASLHandshakeResponse](a, roundTrip, request)
	return err
}

// send does one round of the exchange.
func (a *LoginAttempt) send(roundTrip Roundtrip, message []byte) (*kmsg.SASLAuthenticateResponse, error) {
	request := kmsg.NewPtrSASLAuthenticateRequest()
	request.SASLAuthBytes = message
	resp, err := saslRequest[*kmsg.SASLAuthenticateResponse](a, roundTrip, request)
	if err == nil && len(resp.SASLAuthBytes) > loginMessageBytesMax {
		return nil, &LoginError{Mechanism: a.mechanism, Fatal: true,
			Err: fmt.Errorf("the broker's message has %d bytes, the limit is %d", len(resp.SASLAuthBytes), loginMessageBytesMax)}
	}
	return resp, err
}

// saslRequest sends a request. If the broker rejects it, it returns an error.
func saslRequest[R kmsg.Response](a *LoginAttempt, roundTrip Roundtrip, request kmsg.Request) (resp R, err error) {
	response, err := roundTrip(request)
	if err != nil {
		return resp, err
	}
	resp, ok := response.(R)
	if !ok {
		return resp, fmt.Errorf("%s got a response of type %T", kmsg.NameForKey(request.Key()), response)
	}
	if refusal := LoginErrorOf(a.mechanism, response); refusal != nil {
		return resp, refusal
	}
	return resp, nil
}

// LoginErrorOf returns the rejection in a broker's response, or nil if the exchange continues.
func LoginErrorOf(mechanism string, response kmsg.Response) *LoginError {
	refusal := &LoginError{Mechanism: mechanism}
	switch resp := response.(type) {
	case *kmsg.SASLHandshakeResponse:
		refusal.Code, refusal.Enabled = resp.ErrorCode, resp.SupportedMechanisms
	case *kmsg.SASLAuthenticateResponse:
		refusal.Code = resp.ErrorCode
		if resp.ErrorMessage != nil {
			refusal.Message = *resp.ErrorMessage
		}
	}
	if refusal.Code == 0 {
		return nil
	}
	refusal.Fatal = !kerr.IsRetriable(kerr.ErrorForCode(refusal.Code))
	return refusal
}

// handleChallenge checks the broker's message and passes it to the mechanism, which returns the reply.
func (a *LoginAttempt) handleChallenge(message []byte) (done bool, reply []byte, err error) {
	if err := a.checkServerMessage(message); err != nil {
		return false, nil, &LoginError{Mechanism: a.mechanism, Fatal: true, Err: err}
	}
	err = recoverPanic(func() (err error) {
		done, reply, err = a.session.Challenge(message)
		return err
	})
	if err != nil {
		return false, nil, &LoginError{Mechanism: a.mechanism, Fatal: true, Err: a.redactError(err)}
	}
	return done, reply, nil
}

// sessionLifetime returns the lifetime in a broker's response: its connections.max.reauth.ms or the rest of a token's lifetime. 0
// means that there is none.
func sessionLifetime(resp *kmsg.SASLAuthenticateResponse) time.Duration {
	const longest = 365 * 24 * time.Hour // so that no sum with it overflows
	if ms := resp.SessionLifetimeMillis; ms > 0 {
		return time.Duration(min(ms, longest.Milliseconds())) * time.Millisecond
	}
	return 0
}
