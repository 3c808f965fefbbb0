// Package awsiam logs in to Amazon MSK and RDS with an identity from Amazon's SDK. Only the command links it.
//
// Invariants:
//
//  1. Each renewal starts the SDK's chain anew. So changed files count, and a failure is not hidden by the SDK's own cache.
//  2. A role's session keeps its name. MSK closes a connection whose principal changes, and the name is a part of it.
//  3. If a role or a profile is named and fails, the login fails. Java's library would go on with another identity.
//  4. Settings cannot make the SDK run a program. Only the variable AWS_PROFILE selects a profile with credential_process.
package awsiam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/secretcmd"
	"github.com/omnibus-kafka/omnibus/internal/credential"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

const (
	// sessionName is the name of a session for which the environment or the profile has none.
	sessionName = "omnibus"
	// javaSessionName is the default of awsRoleSessionName. Policies may depend on it.
	javaSessionName = "aws-msk-iam-auth"
	// globalRegion selects the global endpoint of STS.
	globalRegion = "aws-global"
)

// Identity is a user or a role of AWS. It is safe for concurrent use.
type Identity struct {
	login    javaconfig.LoginFunc
	sessions *credential.Cache[*session]
	last     atomic.Pointer[session]
}

// session is an access key with the configuration that led to it.
type session struct {
	key    aws.Credentials
	config aws.Config
	// origin describes where the key is from.
	origin string
	// lastResort is set if the chain has found no source before the metadata service.
	lastResort bool
}

// New returns the identity that the options of Java's IAMLoginModule select, or without options that of the SDK's default chain.
// Nothing is read or requested before the first login.
func New(login javaconfig.LoginFunc) *Identity {
	id := &Identity{login: login}
	id.sessions = credential.NewCache(id.newSession)
	return id
}

// Default returns the identity of the SDK's default chain.
func Default() *Identity {
	return New(func() (*javaconfig.LoginModule, error) { return &javaconfig.LoginModule{}, nil })
}

// Reject records that a server has rejected the access key. It reports whether the next login gets a new one.
func (id *Identity) Reject() (renews bool) { return id.sessions.Reject() }

// Origin describes the identity of the last login, or returns "" if there was none. It asks STS for the name, until ctx ends.
func (id *Identity) Origin(ctx context.Context) string {
	s := id.last.Load()
	if s == nil {
		return ""
	}

	client := sts.NewFromConfig(s.config, func(o *sts.Options) {
		o.Credentials = credentials.StaticCredentialsProvider{Value: s.key}
		o.RetryMaxAttempts = 1
	})
	caller, err := client.GetCallerIdentity(ctx, nil)
	if err != nil { // a private network may have no way to STS
		return "the access key is from " + s.origin
	}
	return fmt.Sprintf("the identity is %s, from %s", aws.ToString(caller.Arn), s.origin)
}

func (id *Identity) newSession(ctx context.Context) (s *session, expires time.Time, err error) {
	login, err := id.login()
	if err != nil {
		return nil, expires, err
	}
	s, err = configure(ctx, login)
	if err != nil {
		return nil, expires, &keyError{err: fmt.Errorf("the configuration of AWS cannot be used: %w", err), permanent: true}
	}

	s.key, err = s.config.Credentials.Retrieve(ctx)
	if err != nil {
		return nil, expires, s.explain(ctx, err)
	}
	id.last.Store(s)
	if s.key.CanExpire {
		expires = s.key.Expires
	}
	return s, expires, nil
}

// configure returns a session without its key.
func configure(ctx context.Context, login *javaconfig.LoginModule) (*session, error) {
	cfg, err := config.LoadDefaultConfig(ctx, loadOptions(login)...)
	if err != nil {
		return nil, err
	}

	named := cmp.Or(login.Option("awsProfileName"), os.Getenv("AWS_PROFILE"), os.Getenv("AWS_DEFAULT_PROFILE"))
	if named != "" && passesProfile(cfg) {
		return nil, fmt.Errorf("the profile %q has no access key, role or single sign-on: give it one, or name no profile to use "+
			"the role of the container or the instance", named)
	}

	profile := cmp.Or(named, "default")
	if usesSource(cfg, aws.CredentialSourceProcess) && profile != os.Getenv("AWS_PROFILE") {
		return nil, fmt.Errorf("the profile %q runs a program (credential_process): set the variable AWS_PROFILE=%s to allow that", profile, profile)
	}

	s := &session{config: cfg, origin: describeSource(cfg, profile)}
	s.lastResort = passesProfile(cfg) && usesSource(cfg, aws.CredentialSourceIMDS)
	if usesSource(cfg, aws.CredentialSourceProcess) {
		s.config.Credentials = programChain(cfg, loadedProfile(cfg))
	}

	if role := login.Option("awsRoleArn"); role != "" {
		s.origin = fmt.Sprintf("the role %s, assumed with %s", role, s.origin)
		s.config.Credentials = stscreds.NewAssumeRoleProvider(sts.NewFromConfig(s.config, stsOptions(login)), role, func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = cmp.Or(login.Option("awsRoleSessionName"), javaSessionName)
			o.Duration = time.Hour // as in Java; the SDK would ask for 15 minutes
			if external := login.Option("awsRoleExternalId"); external != "" {
				o.ExternalID = &external
			}
		})
	}
	return s, nil
}

// loadOptions returns the options for the SDK's chain.
func loadOptions(login *javaconfig.LoginModule) []func(*config.LoadOptions) error {
	options := []func(*config.LoadOptions) error{
		config.WithLogger(logging.Nop{}),
		config.WithSharedConfigProfile(login.Option("awsProfileName")),
		config.WithDefaultRegion(globalRegion),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
		}),
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			o.RoleSessionName = cmp.Or(o.RoleSessionName, sessionName)
		}),
	}

	if keyID := login.Option("awsRoleAccessKeyId"); keyID != "" && login.Option("awsRoleArn") != "" {
		key := credentials.NewStaticCredentialsProvider(keyID, login.Option("awsRoleSecretAccessKey"), login.Option("awsRoleSessionToken"))
		options = append(options, config.WithCredentialsProvider(key))
	}
	return options
}

// stsOptions returns the options of the client that assumes awsRoleArn.
func stsOptions(login *javaconfig.LoginModule) func(*sts.Options) {
	return func(o *sts.Options) {
		o.Region = cmp.Or(login.Option("awsStsRegion"), o.Region)
		if login.Option("awsShouldUseFips") == "true" {
			o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateEnabled
		}
	}
}

// loadedProfile returns the profile that the SDK has read. It is empty if there is none.
func loadedProfile(cfg aws.Config) *config.SharedConfig {
	for _, source := range cfg.ConfigSources {
		if profile, ok := source.(config.SharedConfig); ok {
			return &profile
		}
	}
	return &config.SharedConfig{}
}

// usesSource reports whether the SDK's chain has chosen a source.
func usesSource(cfg aws.Config, source aws.CredentialSource) bool {
	chain, ok := cfg.Credentials.(aws.CredentialProviderSource)
	return ok && slices.Contains(chain.ProviderSources(), source)
}

// passesProfile reports whether the SDK's chain has found nothing in the profile, and takes the role of the container or the instance.
func passesProfile(cfg aws.Config) bool {
	usesMachine := usesSource(cfg, aws.CredentialSourceHTTP) || usesSource(cfg, aws.CredentialSourceIMDS)
	return usesMachine && loadedProfile(cfg).RoleARN == ""
}

// describeSource returns the source that the SDK's chain has chosen, in words.
func describeSource(cfg aws.Config, profile string) string {
	switch {
	case usesSource(cfg, aws.CredentialSourceCode):
		return "awsRoleAccessKeyId"
	case usesSource(cfg, aws.CredentialSourceEnvVars):
		return "the variable AWS_ACCESS_KEY_ID"
	case usesSource(cfg, aws.CredentialSourceEnvVarsSTSWebIDToken):
		return "the web identity in " + os.Getenv("AWS_WEB_IDENTITY_TOKEN_FILE")
	case usesSource(cfg, aws.CredentialSourceSSO), usesSource(cfg, aws.CredentialSourceSSOLegacy):
		return fmt.Sprintf("the single sign-on of the profile %q", profile)
	case !passesProfile(cfg):
		return fmt.Sprintf("the profile %q", profile)
	case usesSource(cfg, aws.CredentialSourceHTTP):
		return "the container's credentials endpoint"
	}
	return "the metadata service of EC2"
}

// explain returns the error for a key that the SDK could not get.
func (s *session) explain(ctx context.Context, err error) error {
	if s.lastResort {
		err = fmt.Errorf("no AWS access key: there is none in the variables or the profile, no web identity and no container's role; "+
			"the last attempt was %s: %w", s.origin, err)
		return &keyError{err: err, permanent: ctx.Err() == nil}
	}

	mayPass := ctx.Err() != nil || errors.Is(err, secretcmd.ErrStopped) || retry.NewStandard().IsErrorRetryable(err)
	return &keyError{err: fmt.Errorf("no AWS access key from %s: %w", s.origin, err), permanent: !mayPass}
}

// keyError is the reason why there is no access key.
type keyError struct {
	err       error
	permanent bool
}

// Error implements error.
func (e *keyError) Error() string { return e.err.Error() }

// Permanent reports whether the next attempt would fail too: see broker.IsPermanent.
func (e *keyError) Permanent() bool { return e.permanent }

// Unwrap returns the failure of a credential_process, if that is the cause. Other causes would be taken for those of the broker's connection.
func (e *keyError) Unwrap() error {
	if failure, ok := errors.AsType[*secretcmd.Error](e.err); ok {
		return failure
	}
	return nil
}
