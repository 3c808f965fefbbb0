//go:build unix

package produce_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// copyBehindLogins copies a record between two clusters that ask for a login.
func copyBehindLogins(t *testing.T, source, target front.Login, flags ...string) {
	t.Helper()
	p := &copyPair{t: t, from: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)), to: kafkatest.Start(t, kafkatest.Nodes(1))}
	p.writer = clientOf(t, p.from)
	p.writeValues(0, "a")

	args := []string{
		"copy", "t",
		"--from-brokers", front.Start(t, p.from.Brokers(), front.Options{Login: source}).Brokers()[0],
		"--brokers", front.Start(t, p.to.Brokers(), front.Options{Login: target}).Brokers()[0],
		"--from-set", "security.protocol=SASL_PLAINTEXT", "--set", "security.protocol=SASL_PLAINTEXT",
	}
	checkCopy(t, clitest.Run(t, append(args, flags...)...), cli.ExitOK)
	p.wantValues("a")
}

func TestCopy_EachClusterGetsTheSecretOfItsOwnProgram(t *testing.T) {
	t.Parallel()
	only := func(password string) front.Login {
		return func(message []byte) (front.Accepted, error) {
			if string(message) != "\x00u\x00"+password {
				t.Errorf("the %s got %q", password, message)
				return front.Accepted{}, errors.New("wrong password")
			}
			return front.Accepted{Principal: "u"}, nil
		}
	}
	copyBehindLogins(t, only("source"), only("target"),
		"--from-sasl-mechanism", "PLAIN", "--from-sasl-username", "u", "--from-sasl-password-command", "echo source",
		"--sasl-mechanism", "PLAIN", "--sasl-username", "u", "--sasl-password-command", "echo target")
}

func TestCopy_EachClusterGetsItsOwnIdentityOfAWS(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(mock.Container()...)
	only := func(identity string) front.Login {
		return func(message []byte) (front.Accepted, error) {
			accepted, err := mock.MSKLogin(message)
			if !strings.HasSuffix(accepted.Principal, identity) {
				t.Errorf("logged in as %q, %v, want %s", accepted.Principal, err, identity)
			}
			return accepted, err
		}
	}
	role := fmt.Sprintf("sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required awsRoleArn=%q;", awsmock.Role)
	settings := mock.WriteFile("target.properties", role)
	copyBehindLogins(t, only("task/1"), only("producer/aws-msk-iam-auth"),
		"--from-sasl-mechanism", "AWS_MSK_IAM", "--sasl-mechanism", "AWS_MSK_IAM", "--config", settings)
}

func TestCopyFollow_LogsInAgainWhenTheSourcesPasswordChanges(t *testing.T) {
	t.Parallel()
	p := &copyPair{t: t, from: kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("t", 1)), to: kafkatest.Start(t, kafkatest.Nodes(1)), dir: t.TempDir()}
	p.writer = clientOf(t, p.from)
	p.to.CreateTopic("t", 1, nil)

	file := filepath.Join(t.TempDir(), "password")
	setPassword := func(password string) { must(t, os.WriteFile(file, []byte(password), 0o600)) }
	source := front.Start(t, p.from.Brokers(), front.Options{Login: func(message []byte) (front.Accepted, error) {
		if password, _ := os.ReadFile(file); string(message) != "\x00u\x00"+string(password) {
			return front.Accepted{}, errors.New("wrong password")
		}
		return front.Accepted{Principal: "u"}, nil
	}})

	setPassword("first")
	p.writeValues(0, "a")
	wait, interrupt := p.start(p.resume(), "--follow", "--from-brokers", source.Brokers()[0], "--from-set", "security.protocol=SASL_PLAINTEXT",
		"--from-sasl-mechanism", "PLAIN", "--from-sasl-username", "u", "--from-sasl-password-command", "cat "+file)
	awaitValues(t, p.to, "t", 1)

	setPassword("second")
	p.from.DisconnectAll(0)
	p.writeValues(0, "b")
	awaitValues(t, p.to, "t", 2)
	interrupt()
	checkCopy(t, wait(), cli.ExitOK)
}
