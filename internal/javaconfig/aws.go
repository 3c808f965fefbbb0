package javaconfig

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/aws"
)

// awsSDKAdvice describes the alternative for credentials that only Amazon's SDK can provide.
const awsSDKAdvice = "instance roles, container roles and single sign-on require Amazon's SDK, which only the command has: " +
	"set Config.SASL to aws.ManagedStreamingIAM of franz-go's sasl/aws with its credentials"

// awsMechanism is AWS_MSK_IAM with the access keys that it returns.
type awsMechanism func(context.Context) (aws.Auth, error)

// Name implements sasl.Mechanism.
func (awsMechanism) Name() string { return "AWS_MSK_IAM" }

// Authenticate implements sasl.Mechanism.
func (m awsMechanism) Authenticate(ctx context.Context, address string) (sasl.Session, []byte, error) {
	key, err := m(ctx)
	if err != nil {
		return nil, nil, err
	}

	session, message, err := key.AsManagedStreamingIAMMechanism().Authenticate(ctx, address)
	if err != nil && key.SecretKey != "" { // with a key, only the region can be missing
		err = fmt.Errorf("%w: set the variable AWS_REGION", err)
	}
	return session, message, err
}

// awsCredentials returns a function that gets the access key for each authentication: from the environment, or else from the
// file of Amazon's tools. It returns an error only if the login has options that are not supported here.
func awsCredentials(l *LoginModule) (func(context.Context) (aws.Auth, error), error) {
	for _, option := range []string{"awsRoleArn", "awsRoleSessionName", "awsRoleExternalId", "awsStsRegion"} {
		if l.Option(option) != "" {
			return nil, fmt.Errorf("no %s; %s", option, awsSDKAdvice)
		}
	}
	profile := l.Option("awsProfileName")
	return func(context.Context) (aws.Auth, error) {
		if key := os.Getenv("AWS_ACCESS_KEY_ID"); key != "" && profile == "" {
			return aws.Auth{AccessKey: key, SecretKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN")}, nil
		}
		return awsProfile(profile)
	}, nil
}

// awsProfile reads an access key from the file of Amazon's tools.
func awsProfile(profile string) (aws.Auth, error) {
	profile = cmp.Or(profile, os.Getenv("AWS_PROFILE"), "default")
	path := os.Getenv("AWS_SHARED_CREDENTIALS_FILE")
	if path == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return aws.Auth{}, err
		}
		path = filepath.Join(home, ".aws", "credentials")
	}
	data, err := readFile(path)
	if err != nil {
		return aws.Auth{}, fmt.Errorf("no AWS access key: AWS_ACCESS_KEY_ID is not set, and %w; %s", err, awsSDKAdvice)
	}
	values := iniSection(string(data), profile)
	auth := aws.Auth{AccessKey: values["aws_access_key_id"], SecretKey: values["aws_secret_access_key"], SessionToken: values["aws_session_token"]}
	if auth.AccessKey == "" || auth.SecretKey == "" {
		return aws.Auth{}, errors.New("no AWS access key: the profile " + profile + " in " + path + " has none; " + awsSDKAdvice)
	}
	return auth, nil
}

// iniSection returns the values in one section of an INI file.
func iniSection(text, name string) map[string]string {
	values := make(map[string]string)
	inside := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "[") {
			inside = strings.TrimSpace(strings.Trim(line, "[]")) == name
			continue
		}
		if key, value, ok := strings.Cut(line, "="); ok && inside && !strings.HasPrefix(line, "#") {
			values[strings.TrimSpace(key)] = strings.TrimSpace(value)
		}
	}
	return values
}
