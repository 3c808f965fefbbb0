package awsiam

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
)

var (
	// roleOptions have a meaning only together with awsRoleArn.
	roleOptions = []string{"awsRoleSessionName", "awsRoleExternalId", "awsRoleAccessKeyId", "awsRoleSecretAccessKey", "awsRoleSessionToken"}
	// usedOptions are all options of Java's IAMLoginModule that have an effect.
	usedOptions   = append([]string{"awsProfileName", "awsRoleArn", "awsStsRegion", "awsShouldUseFips"}, roleOptions...)
	secretOptions = []string{"awsRoleSecretAccessKey", "awsRoleSessionToken"}
	// ignoredOptions tune the logs, the retries and the fallback of Java's library.
	ignoredOptions = []string{"awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs", "awsAddDefaultProviders"}
)

// CheckOptions returns an error that describes a correct login, if the options could lead to another identity than they mean.
func CheckOptions(login *javaconfig.LoginModule) error {
	hasRole := login.Option("awsRoleArn") != ""
	for _, name := range slices.Sorted(maps.Keys(login.Options)) {
		if !isKnownOption(name) && strings.HasPrefix(strings.ToLower(name), "aws") {
			return fmt.Errorf("no option %.40s: the options are %s", name, strings.Join(usedOptions, ", "))
		}

		needsRole := slices.Contains(roleOptions, name) && login.Option(name) != ""
		if needsRole && !hasRole {
			return fmt.Errorf("awsRoleArn, because %s is set", name)
		}
	}

	switch {
	case hasRole && login.Option("awsProfileName") != "":
		return errors.New("awsProfileName or awsRoleArn, not both: Java takes the profile, and the role only if that fails; " +
			"to assume the role with a profile, set the variable AWS_PROFILE")
	case (login.Option("awsRoleAccessKeyId") == "") != (login.Option("awsRoleSecretAccessKey") == ""):
		return errors.New("both awsRoleAccessKeyId and awsRoleSecretAccessKey, or neither")
	}
	return nil
}

// IsPublicLogin reports whether a value of sasl.jaas.config only names an identity of AWS, and so has no secret.
func IsPublicLogin(text string) bool {
	login, err := javaconfig.ParseJAAS(text)
	if err != nil {
		return false
	}
	for name := range login.Options {
		if !isKnownOption(name) || slices.Contains(secretOptions, name) {
			return false
		}
	}
	return true
}

func isKnownOption(name string) bool {
	return slices.Contains(usedOptions, name) || slices.Contains(ignoredOptions, name)
}
