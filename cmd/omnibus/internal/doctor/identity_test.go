package doctor_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/doctor"
	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
	"github.com/omnibus-kafka/omnibus/internal/sim/front"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestTheIdentityOfAWSIsNamed(t *testing.T) {
	mock, otherAccount := awsmock.Start(t, time.Hour), awsmock.Start(t, time.Hour)
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	const identity = "the identity is arn:aws:sts::123456789012:assumed-role/producer/omnibus, from the web identity in "

	for name, test := range map[string]struct {
		variables []string
		login     front.Login
		status    doctor.Status
		text      string
	}{
		"accepted": {mock.WebIdentity(), mock.MSKLogin, doctor.Pass, "the login works; " + identity},
		"rejected": {mock.WebIdentity(), otherAccount.MSKLogin, doctor.Fail, `"access denied: unknown key"); ` + identity},
		"denied":   {append(mock.WebIdentity(), "AWS_ROLE_ARN="+awsmock.Role+"2"), mock.MSKLogin, doctor.Fail, "not authorized to perform sts:AssumeRoleWithWebIdentity"},
	} {
		mock.Setenv(test.variables...)
		msk := front.Start(t, cluster.Brokers(), front.Options{Login: test.login})
		findings, result := examine(t, "-b", msk.Brokers()[0], "--sasl-mechanism", "AWS_MSK_IAM")

		named := false
		for _, f := range findings {
			named = named || f.Check == "sasl" && f.Status == test.status && strings.Contains(f.Text, test.text)
		}
		if !named || strings.Contains(result.Out+result.Err, awsmock.SecretMark) {
			t.Errorf("%s: want %q in\n%s%s", name, test.text, result.Out, result.Err)
		}
	}
}

func TestASlowProgramIsNamed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the program is sleep")
	}
	t.Parallel()
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))
	_, result := examine(t, "-b", cluster.Brokers()[0], "--timeout", "2s", "-X", "security.protocol=SASL_PLAINTEXT",
		"--sasl-mechanism", "OAUTHBEARER", "--sasl-password-command", "sleep 60")
	if !strings.Contains(result.Out, "the secret is from a program") || !strings.Contains(result.Out, "raise --timeout") {
		t.Errorf("got %s%s", result.Out, result.Err)
	}
}

func TestOnlyDoctorShowsWhatAFailedProgramPrints(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the program needs sh")
	}
	const program = "echo vault is $((6*7)) days sealed >&2; exit 7"
	mock := awsmock.Start(t, time.Hour)
	profiles := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(profiles, []byte("[profile p]\ncredential_process = sh -c 'echo vault is $((6*7)) days sealed >&2 && exit 7'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	mock.Setenv("AWS_CONFIG_FILE="+profiles, "AWS_PROFILE=p")
	cluster := kafkatest.Start(t, kafkatest.Nodes(1))

	for _, login := range [][]string{{"--sasl-mechanism", "OAUTHBEARER", "--sasl-password-command", program}, {"--sasl-mechanism", "AWS_MSK_IAM"}} {
		login = append(login, "-b", cluster.Brokers()[0], "-X", "security.protocol=SASL_PLAINTEXT")

		_, result := examine(t, login...)
		if !strings.Contains(result.Out, "vault is 42 days sealed") {
			t.Errorf("doctor %q: got %s%s", login, result.Out, result.Err)
		}

		result = clitest.Command{}.Run(t.Context(), t, append([]string{"perf", "t", "--records=1"}, login...)...)
		if said := result.Out + result.Err; strings.Contains(said, "42 days") || !strings.Contains(said, "exit status 7") {
			t.Errorf("perf %q: got %s", login, said)
		}
	}
}
