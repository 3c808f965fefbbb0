package javaconfig

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// A login callback handler that is not Kafka's own decides how OAUTHBEARER gets its token. Java classes cannot run here, so the
// well-known ones are translated, or rejected with a way that works.

// LoginHandler is the setting that names the class.
const LoginHandler = "sasl.login.callback.handler.class"

const (
	strimziHandler = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"
	amazonHandler  = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler"
	googleHandler  = "com.google.cloud.hosted.kafka.auth.GcpLoginCallbackHandler"
)

// LoginHandlerHint returns what replaces a class, or "" if it is not one of the well-known ones.
func LoginHandlerHint(class string) string {
	switch class {
	case strimziHandler:
		return "Java classes cannot run here; Strimzi's oauth.* options are read without it"
	case amazonHandler:
		return "Java classes cannot run here; the mechanism AWS_MSK_IAM is used instead, with the same identity"
	case googleHandler:
		return "Java classes cannot run here; remove this setting, and log in with PLAIN, or with a token from " + tokenEndpoint
	}
	return ""
}

// noEndpointError returns the error for OAUTHBEARER without a source of tokens.
func (s *Settings) noEndpointError() error {
	if s.text(LoginHandler) == googleHandler {
		return &settingError{ConfigProblem{Name: LoginHandler, Value: "Google's GcpLoginCallbackHandler", Want: "sasl.mechanism=PLAIN instead, with the " +
			"principal's e-mail address as the user and the output of `gcloud auth print-access-token` as the password (--sasl-password-command); or Google's local auth " +
			"server, with " + tokenEndpoint + `=http://localhost:14293 and clientId="admin" clientSecret="unused" in the login`}}
	}
	return &settingError{ConfigProblem{Name: tokenEndpoint, Value: "not set", Want: "the address of the identity provider's token endpoint, " +
		"or file:///… for a token in a file; a Go program can also set Config.SASL"}}
}

// These options have no name in Kafka's own login.
const (
	endpointOption  = "oauth.token.endpoint.uri"
	audienceOption  = "oauth.audience"
	tokenOption     = "oauth.access.token"
	tokenFileOption = "oauth.access.token.location"
)

// strimziOptions has the options of Strimzi's login, with Kafka's names for them.
var strimziOptions = map[string]string{
	"oauth.client.id": "clientId", "oauth.client.secret": "clientSecret", "oauth.scope": "scope",
	"oauth.ssl.truststore.location": trustStore, "oauth.ssl.truststore.certificates": trustInline,
	"oauth.ssl.truststore.password": "ssl.truststore.password", "oauth.ssl.truststore.type": "ssl.truststore.type",
	endpointOption: endpointOption, audienceOption: audienceOption, tokenOption: tokenOption, tokenFileOption: tokenFileOption,
}

// unsupportedGrantPrefixes begin the names of Strimzi's options for grants other than client credentials.
var unsupportedGrantPrefixes = []string{"oauth.refresh.token", "oauth.password.grant.", "oauth.client.assertion"}

// oauthBearerLogin returns the login of OAUTHBEARER, with Strimzi's options under Kafka's names. Like Strimzi's handler, it also takes
// them from variables such as OAUTH_CLIENT_SECRET.
func (s *Settings) oauthBearerLogin() (*LoginModule, error) {
	l, err := s.parseLogin()
	if err != nil {
		return nil, err
	}
	options := make(map[string]Secret)
	maps.Copy(options, l.Options)
	for name, value := range l.Options {
		if extension, ok := strings.CutPrefix(name, "oauth.sasl.extension."); ok {
			options[extensionPrefix+extension] = value
		}
		if slices.ContainsFunc(unsupportedGrantPrefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			return nil, fmt.Errorf("no %s: only the client credentials grant is supported; or specify a file with a token in %s", name, tokenFileOption)
		}
	}
	for name, own := range strimziOptions {
		value, given := l.Options[name]
		if !given && s.text(LoginHandler) == strimziHandler {
			value = NewSecret(os.Getenv(strings.ToUpper(strings.ReplaceAll(name, ".", "_"))))
		}
		if value.Reveal() != "" {
			options[own] = value
		}
	}
	return &LoginModule{Module: l.Module, Options: options}, nil
}
