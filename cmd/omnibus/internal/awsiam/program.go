package awsiam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/secretcmd"
)

// programChain returns the provider of a profile whose source is a credential_process, with the roles on the way to it. It replaces
// the SDK's, which gives the program the standard input, and so the records.
func programChain(cfg aws.Config, profile *config.SharedConfig) aws.CredentialsProvider {
	cfg.Credentials = program(profile.CredentialProcess)
	if profile.Source != nil {
		cfg.Credentials = programChain(cfg, profile.Source)
	}
	if profile.RoleARN == "" {
		return cfg.Credentials
	}

	return stscreds.NewAssumeRoleProvider(sts.NewFromConfig(cfg), profile.RoleARN, func(o *stscreds.AssumeRoleOptions) {
		o.RoleSessionName = cmp.Or(profile.RoleSessionName, sessionName)
		o.Duration = max(aws.ToDuration(profile.RoleDurationSeconds), stscreds.DefaultDuration)
		if profile.ExternalID != "" {
			o.ExternalID = &profile.ExternalID
		}
	})
}

// program is the command line of a credential_process.
type program string

// Retrieve implements aws.CredentialsProvider. Its errors do not contain the program's output.
func (p program) Retrieve(ctx context.Context) (aws.Credentials, error) {
	output, err := secretcmd.Output(ctx, string(p))
	if err != nil {
		return aws.Credentials{}, fmt.Errorf("credential_process: %w", err)
	}

	var key processcreds.CredentialProcessResponse
	err = json.Unmarshal([]byte(output), &key)
	complete := key.Version == 1 && key.AccessKeyID != "" && key.SecretAccessKey != ""
	if err != nil || !complete {
		return aws.Credentials{}, errors.New("credential_process did not print JSON with Version 1, AccessKeyId and SecretAccessKey")
	}
	return aws.Credentials{
		AccessKeyID: key.AccessKeyID, SecretAccessKey: key.SecretAccessKey, SessionToken: key.SessionToken,
		CanExpire: key.Expiration != nil, Expires: aws.ToTime(key.Expiration),
	}, nil
}
