package front

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Login checks the only message of a SASL mechanism, such as PLAIN or AWS_MSK_IAM.
type Login func(message []byte) (Accepted, error)

// Accepted is the result of a login.
type Accepted struct {
	Principal string
	// Expires is when the client must have logged in again (KIP-368). Zero means never.
	Expires time.Time
	// Response is the broker's message.
	Response []byte
}

// session is the login of one connection. As in Kafka, a request after its end closes the connection, and so does a rejection.
type session struct {
	Accepted
	rejected bool
}

func (s *session) isValid() bool {
	return s.Principal != "" && (s.Expires.IsZero() || time.Now().Before(s.Expires))
}

// handle returns the response to a SaslHandshake or a SaslAuthenticate request.
func (s *session) handle(login Login, e exchange, frame []byte) []byte {
	request := e.key.Request()
	request.SetVersion(e.version)
	response := request.ResponseKind()

	if request, ok := request.(*kmsg.SASLAuthenticateRequest); ok {
		clientIDBytes := max(int16(binary.BigEndian.Uint16(frame[8:])), 0)
		body := frame[10+clientIDBytes:]
		if request.IsFlexible() {
			body = body[1:] // the header has no tags
		}
		request.ReadFrom(body) // after an error the message is empty, and is rejected
		s.authenticate(login, request.SASLAuthBytes, response.(*kmsg.SASLAuthenticateResponse))
	}
	return encodeResponse(frame[4:8], response)
}

func (s *session) authenticate(login Login, message []byte, response *kmsg.SASLAuthenticateResponse) {
	next, err := login(message)
	if err == nil && s.Principal != "" && s.Principal != next.Principal {
		err = fmt.Errorf("%s from %s to %s", "Cannot change principals during re-authentication", s.Principal, next.Principal)
	}
	if err != nil {
		s.rejected = true
		response.ErrorCode = kerr.SaslAuthenticationFailed.Code
		response.ErrorMessage = new(err.Error())
		return
	}

	s.Accepted = next
	response.SASLAuthBytes = next.Response
	if !next.Expires.IsZero() {
		response.SessionLifetimeMillis = max(time.Until(next.Expires).Milliseconds(), 1)
	}
}
