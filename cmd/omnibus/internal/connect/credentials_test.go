//go:build unix

package connect

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

func TestPasswordCommand_FlagsAndVariables(t *testing.T) {
	const command = "echo printed"
	file := writeFile(t, "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n"+
		`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="file";`+"\n")
	for _, test := range []struct {
		flags Flags
		env   map[string]string
		want  string // a part of the login's first message, or of the error
	}{
		{Flags{Login: Login{TLS: true, User: "u", Mechanism: "plain", Command: command}}, map[string]string{passwordVariable: "old"}, "\x00u\x00printed"},
		{Flags{ConfigFile: file}, map[string]string{commandVariable: command}, "\x00file\x00printed"},
		{Flags{Login: Login{TLS: true, Mechanism: "OAUTHBEARER", Command: command}}, nil, "auth=Bearer printed"},
		{Flags{Login: Login{Mechanism: "OAUTHBEARER", Command: command}}, nil, "add --tls"},
		{Flags{Login: Login{TLS: true, Mechanism: "PLAIN", Command: command}}, nil, "add --sasl-username"},
		{Flags{Login: Login{TLS: true, Mechanism: "AWS_MSK_IAM", Command: command}}, nil, "a mechanism with a password or a token"},
		{Flags{ConfigFile: file, Login: Login{Command: "exit 3"}}, nil, commandFlag + ": the program failed"},
	} {
		f, _ := factory(test.env)
		test.flags.Brokers = "k.test:9093"
		var message []byte
		target, err := test.flags.Open(t.Context(), f)
		if err == nil {
			_, mechanism, _ := target.Config.Security()
			_, message, err = mechanism.Authenticate(t.Context(), "k.test:9093")
		}
		if err != nil {
			message = []byte(err.Error())
		}
		if !strings.Contains(string(message), test.want) {
			t.Errorf("%+v: got %q, want %q", test.flags, message, test.want)
		}
	}
}

func TestPasswordCommand_IsNoSetting(t *testing.T) {
	ran := filepath.Join(t.TempDir(), "ran")
	login := "bootstrap.servers=k.test:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nsasl.username=u\nsasl.password=p\n"
	for _, name := range []string{"sasl.password.command", "omnibus.sasl.password.command", "sasl-password-command", commandVariable} {
		f, _ := factory(nil)
		flags := Flags{ConfigFile: writeFile(t, login+name+"=touch "+ran+"\n")}
		if target, err := flags.Open(t.Context(), f); err == nil {
			_, mechanism, _ := target.Config.Security()
			mechanism.Authenticate(t.Context(), "k.test:9093")
		}
		if _, err := os.Stat(ran); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("%s has run a program", name)
		}
	}
}

// acceptOnly makes a broker accept one message of PLAIN. At a wrong password, kfake itself would close the connection without an error code.
func acceptOnly(cluster *kfake.Cluster, message string) {
	cluster.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := request.ResponseKind()
		if login, ok := request.(*kmsg.SASLAuthenticateRequest); ok && string(login.SASLAuthBytes) != message {
			response.(*kmsg.SASLAuthenticateResponse).ErrorCode = kerr.SaslAuthenticationFailed.Code
		}
		isLogin := request.Key() == kmsg.SASLHandshake.Int16() || request.Key() == kmsg.SASLAuthenticate.Int16()
		return response, nil, isLogin
	})
}

func TestPasswordCommand_RunsAgainAfterARejection(t *testing.T) {
	producerPing := func(t *testing.T, config omnibus.Config) error {
		p, err := omnibus.Open(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		return p.Ping(t.Context())
	}
	clientPing := func(t *testing.T, config omnibus.Config) error {
		options, _ := ClientOptions(config)
		client, err := kgo.NewClient(options...)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		return client.Ping(t.Context())
	}

	for name, ping := range map[string]func(*testing.T, omnibus.Config) error{"producer": producerPing, "franz-go": clientPing} {
		password := writeFile(t, "old")
		synctest.Test(t, func(t *testing.T) {
			cluster := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.InMemory())
			acceptOnly(cluster.Kfake(), "\x00u\x00new")
			f, _ := factory(nil)
			flags := Flags{
				Brokers: cluster.Brokers()[0], Settings: []string{"security.protocol=SASL_PLAINTEXT"},
				Login: Login{User: "u", Mechanism: "PLAIN", Command: "cat " + password},
			}
			target, err := flags.Open(t.Context(), f)
			if err != nil {
				t.Fatal(err)
			}
			target.Config.Dial = cluster.Dial

			if err := ping(t, target.Config); err == nil || name == "producer" && !broker.IsPermanent(err) {
				t.Fatalf("%s, with the old password: %v", name, err)
			}
			os.WriteFile(password, []byte("new"), 0o600)
			time.Sleep(time.Second)
			if err := ping(t, target.Config); err != nil {
				t.Errorf("%s, with the new password: %v", name, err)
			}
		})
	}
}

func TestAssertions_InAFileOfLibrdkafka(t *testing.T) {
	login := "bootstrap.servers=k.test:9093\nsecurity.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.method=oidc\n" +
		"sasl.oauthbearer.token.endpoint.url=https://idp.test/token\nsasl.oauthbearer.assertion.file=" + writeFile(t, "a.b.c") + "\n"
	for grant, want := range map[string]string{"urn:ietf:params:oauth:grant-type:jwt-bearer": "<nil>", "jwt-bearer": "want client_credentials or"} {
		f, _ := factory(nil)
		flags := Flags{Keyless: true, ConfigFile: writeFile(t, login+"sasl.oauthbearer.grant.type="+grant+"\n")}
		if _, err := flags.ProducerConfig(f); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", grant, err, want)
		}
	}
}

func TestAmazon_OnlyAFileWithAKeyMustBePrivate(t *testing.T) {
	const role = `awsRoleArn="r"`
	for options, warns := range map[string]bool{"": false, role: false, role + ` awsRoleAccessKeyId="k" awsRoleSecretAccessKey="s"`: true} {
		flags := Flags{ConfigFile: writeFile(t, "security.protocol=SASL_SSL\nsasl.mechanism=AWS_MSK_IAM\n"+
			"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required "+options+";\n")}
		if err := os.Chmod(flags.ConfigFile, 0o644); err != nil {
			t.Fatal(err)
		}
		_, notes, err := flags.configure(func(string) string { return "" }, nil)
		if err != nil || strings.Contains(fmt.Sprint(notes), "contains a secret") != warns {
			t.Errorf("%s: got %q, %v", options, notes, err)
		}
	}
}
