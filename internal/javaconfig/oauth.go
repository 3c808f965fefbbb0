package javaconfig

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/credential"
)

// A TokenSource requests access tokens from an identity provider, like Kafka (KIP-768, KIP-1139). The client proves who it is in
// one of three ways:
//
//	Authorization: Basic id:secret        grant_type=client_credentials
//	                                      grant_type=client_credentials&client_assertion=JWT&client_id=…
//	                                      grant_type=urn:ietf:params:oauth:grant-type:jwt-bearer&assertion=JWT
//
//	200 {"access_token": "…", "expires_in": 3600}
//	400 {"error": "invalid_client", "error_description": "…"}
//
// As in Kafka, the status 201 is accepted like 200, and spaces around id, secret, scope and token are removed, because they
// come from files.

const (
	// JWTBearerGrant is the grant whose proof is an assertion (RFC 7523, section 2.1).
	JWTBearerGrant = "urn:ietf:params:oauth:grant-type:jwt-bearer"
	// clientAssertionType marks an assertion in place of the client's secret (RFC 7523, section 2.2).
	clientAssertionType = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"
	// responseBytesMax bounds the size of a response. A token with many claims has a few KiB.
	responseBytesMax = 1 << 20
)

// OAuthCredentials identify the client at the identity provider.
type OAuthCredentials struct {
	// ID is the client's id. It may be empty with an assertion.
	ID string
	// Secret is the client's secret, or an assertion.
	Secret Secret
	// Proof says what Secret is.
	Proof OAuthProof
}

// OAuthProof is a way in which a client proves who it is.
type OAuthProof uint8

// The proofs.
const (
	ProofSecret          OAuthProof = iota // the client's secret
	ProofClientAssertion                   // an assertion in place of the secret
	ProofGrantAssertion                    // an assertion as the grant
)

// OAuthConfig configures a TokenSource.
type OAuthConfig struct {
	// Endpoint is the token endpoint's URL.
	Endpoint string
	// Credentials is called before each request, so that the credentials can change.
	Credentials func() (OAuthCredentials, error)
	// Scope and Audience are sent unless they are empty.
	Scope, Audience string
	// URLEncode encodes id and secret like values of a form before they are encoded for the header (RFC 6749, section 2.3.1).
	URLEncode bool
	// Client sends the requests. Redirects are not followed, because only the endpoint may get the secret.
	Client *http.Client
}

// TokenSource provides tokens. It is safe for concurrent use.
type TokenSource struct {
	config OAuthConfig
	tokens *credential.Cache[Secret]
}

// NewTokenSource returns a TokenSource without a token.
func NewTokenSource(config OAuthConfig) *TokenSource {
	client := *config.Client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	config.Client = &client

	s := &TokenSource{config: config}
	s.tokens = credential.NewCache(s.fetchToken)
	return s
}

// Token returns a valid token. If it is due, it requests one from the provider, until ctx ends. The error is an
// *OAuthRejectedError if the provider rejects the client.
func (s *TokenSource) Token(ctx context.Context) (Secret, error) {
	token, err := s.tokens.Get(ctx)
	if err != nil {
		return Secret{}, fmt.Errorf("no token from %s: %w", s.config.Endpoint, err)
	}
	return token, nil
}

// fetchToken sends one request.
func (s *TokenSource) fetchToken(ctx context.Context) (token Secret, expires time.Time, err error) {
	credentials, err := s.config.Credentials()
	if err != nil {
		return token, expires, err
	}
	request, err := s.newRequest(ctx, credentials)
	if err != nil {
		return token, expires, err
	}

	response, err := s.config.Client.Do(request)
	if err != nil {
		return token, expires, errors.Unwrap(err) // without the method and the address, which the caller adds
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err != nil {
		return token, expires, err
	}

	token, expires, err = parseTokenResponse(response.StatusCode, body)
	if rejected, ok := errors.AsType[*OAuthRejectedError](err); ok {
		rejected.proof = credentials.Proof
		rejected.Description = strings.ReplaceAll(rejected.Description, credentials.Secret.Reveal(), "[hidden]") // providers may quote it
	}
	return token, expires, err
}

// newRequest returns the request for a token.
func (s *TokenSource) newRequest(ctx context.Context, credentials OAuthCredentials) (*http.Request, error) {
	form := url.Values{"grant_type": {"client_credentials"}}
	if scope := strings.TrimSpace(s.config.Scope); scope != "" {
		form.Set("scope", scope)
	}
	if s.config.Audience != "" {
		form.Set("audience", s.config.Audience)
	}

	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Accept": {"application/json"}}
	id, secret := strings.TrimSpace(credentials.ID), strings.TrimSpace(credentials.Secret.Reveal())
	switch credentials.Proof {
	case ProofSecret:
		if s.config.URLEncode {
			id, secret = url.QueryEscape(id), url.QueryEscape(secret)
		}
		header.Set("Authorization", "Basic "+base64.StdEncoding.EncodeToString([]byte(id+":"+secret)))
	case ProofClientAssertion:
		form.Set("client_assertion_type", clientAssertionType)
		form.Set("client_assertion", secret)
		if id != "" {
			form.Set("client_id", id)
		}
	case ProofGrantAssertion:
		form.Set("grant_type", JWTBearerGrant)
		form.Set("assertion", secret)
	}

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.config.Endpoint, strings.NewReader(form.Encode()))
	if err != nil {
		return nil, err
	}
	request.Header = header
	return request, nil
}

// tokenResponse is the JSON of a provider's response, with a token or an error.
type tokenResponse struct {
	AccessToken string      `json:"access_token"`
	ExpiresIn   json.Number `json:"expires_in"`
	Error       string      `json:"error"`
	Description string      `json:"error_description"`
}

func parseTokenResponse(status int, body []byte) (token Secret, expires time.Time, err error) {
	var resp tokenResponse
	good := status == http.StatusOK || status == http.StatusCreated
	if err := json.Unmarshal(body, &resp); err != nil && good {
		return token, expires, errors.New("the response is not JSON with an access_token: is this the token endpoint?")
	}
	resp.AccessToken = strings.TrimSpace(resp.AccessToken)
	switch {
	case good && resp.AccessToken != "":
		return NewSecret(resp.AccessToken), tokenExpiry(resp, time.Now()), nil
	case good:
		return token, expires, errors.New("the response has no access_token: is this the token endpoint?")
	case status/100 == 4 && status != http.StatusRequestTimeout && status != http.StatusTooManyRequests:
		return token, expires, &OAuthRejectedError{Status: status, Code: resp.Error, Description: resp.Description}
	}
	return token, expires, fmt.Errorf("the identity provider returned %d %s", status, http.StatusText(status))
}

// tokenExpiry returns the expiry of a token, from the response or, if it is a JWT, from the token itself. It returns now if neither
// has it. Then the token is used only once.
func tokenExpiry(resp tokenResponse, now time.Time) time.Time {
	if seconds, err := resp.ExpiresIn.Float64(); err == nil && seconds > 0 {
		return now.Add(time.Duration(min(seconds, 365*24*3600) * float64(time.Second)))
	}
	if expires := credential.ReadClaims(resp.AccessToken).Expires; !expires.IsZero() {
		return expires
	}
	return now
}

// OAuthRejectedError means that the identity provider rejected the request for a token.
type OAuthRejectedError struct {
	// Status is the HTTP status.
	Status int
	// Code and Description are the provider's error code and message. They may be empty.
	Code, Description string

	proof OAuthProof
}

// Error returns a text with the status, the provider's message and what to do.
func (e *OAuthRejectedError) Error() string {
	text := fmt.Sprintf("the identity provider returned %d %s", e.Status, http.StatusText(e.Status))
	if e.Code != "" {
		text += fmt.Sprintf(" (%.60q", e.Code)
		if e.Description != "" {
			text += fmt.Sprintf(": %.200q", e.Description)
		}
		text += ")"
	}
	if e.proof != ProofSecret {
		return text + "; check the scope, and that the provider trusts the assertion's issuer, subject, audience and key"
	}
	return text + "; check the client id, its secret and the scope"
}

// Permanent returns true, because another request would fail in the same way.
func (e *OAuthRejectedError) Permanent() bool { return true }
