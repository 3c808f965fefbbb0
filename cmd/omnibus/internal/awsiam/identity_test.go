package awsiam

import (
	"crypto/sha1"
	"fmt"
	"io"
	"os"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/javaconfig"
	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
)

const assumeRole = `awsRoleArn="` + awsmock.Role + `"`

func identity(options string) *Identity {
	return New(func() (*javaconfig.LoginModule, error) {
		return javaconfig.ParseJAAS("software.amazon.msk.auth.iam.IAMLoginModule required " + options + ";")
	})
}

// logIn returns the identity that MSK sees.
func logIn(t *testing.T, mock *awsmock.Mock, id *Identity) (arn string, err error) {
	_, message, err := id.Mechanism().Authenticate(t.Context(), "broker.test:9098")
	if err != nil {
		return "", err
	}
	accepted, err := mock.MSKLogin(message)
	return accepted.Principal, err
}

func keyVariables(key awsmock.Key) []string {
	return []string{"AWS_ACCESS_KEY_ID=" + key.ID, "AWS_SECRET_ACCESS_KEY=" + key.Secret}
}

func writeProfile(mock *awsmock.Mock, name string, key awsmock.Key) {
	mock.WriteFile("credentials", fmt.Sprintf("[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n", name, key.ID, key.Secret))
}

func TestEachSourceOfTheChainLogsIn(t *testing.T) {
	for name, test := range map[string]struct {
		options     string
		prepare     func(*awsmock.Mock) (variables []string)
		arn, origin string
	}{
		"variables": {"", func(m *awsmock.Mock) []string { return keyVariables(m.UserKey("ann")) }, "user/ann", "AWS_ACCESS_KEY_ID"},
		"container": {"", (*awsmock.Mock).Container, "assumed-role/task/1", "the container's credentials endpoint"},
		"web identity": {"", func(m *awsmock.Mock) []string { return append(m.WebIdentity(), m.Container()...) },
			"assumed-role/producer/omnibus", "the web identity in"},
		"a named profile before variables": {`awsProfileName="shop"`, func(m *awsmock.Mock) []string {
			writeProfile(m, "shop", m.UserKey("shop"))
			return keyVariables(m.UserKey("ann"))
		}, "user/shop", `the profile "shop"`},
		"a profile with a role": {"", func(m *awsmock.Mock) []string {
			writeProfile(m, "base", m.UserKey("ann"))
			m.WriteFile("config", "[profile shop]\nsource_profile = base\nrole_arn = "+awsmock.Role+"\n")
			return []string{"AWS_PROFILE=shop"}
		}, "assumed-role/producer/omnibus", `the profile "shop"`},
		"single sign-on": {`awsProfileName="shop"`, func(m *awsmock.Mock) []string {
			m.WriteFile("config", "[profile shop]\nsso_session = work\nsso_account_id = 123456789012\nsso_role_name = developer\n"+
				"[sso-session work]\nsso_region = eu-west-1\nsso_start_url = https://sso.invalid/start\n")
			m.WriteFile(fmt.Sprintf("sso/cache/%x.json", sha1.Sum([]byte("work"))), `{"accessToken":"`+awsmock.Token+`","expiresAt":"2999-01-01T00:00:00Z"}`)
			return nil
		}, "assumed-role/developer/person", "single sign-on"},
		"Java's role": {assumeRole, (*awsmock.Mock).Container, "assumed-role/producer/aws-msk-iam-auth", "assumed with the container's"},
	} {
		t.Run(name, func(t *testing.T) {
			mock := awsmock.Start(t, time.Hour)
			mock.Setenv(test.prepare(mock)...)
			id := identity(test.options)
			if arn, err := logIn(t, mock, id); err != nil || !strings.HasSuffix(arn, test.arn) {
				t.Fatalf("logged in as %q, %v, want %s", arn, err, test.arn)
			}

			if origin := id.Origin(t.Context()); !strings.Contains(origin, test.arn) || !strings.Contains(origin, test.origin) {
				t.Errorf("the origin is %q, want %s and %s", origin, test.arn, test.origin)
			}
			mock.SetDown(true)
			if origin := id.Origin(t.Context()); !strings.Contains(origin, test.origin) {
				t.Errorf("without STS the origin is %q, want %s", origin, test.origin)
			}
		})
	}
}

func TestJavasOptionsReachSTS(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(mock.Container()...)
	key := mock.UserKey("ann")
	options := fmt.Sprintf(`%s awsRoleSessionName="shop" awsRoleExternalId="e1" awsStsRegion="us-east-2" awsRoleAccessKeyId=%q awsRoleSecretAccessKey=%q`,
		assumeRole, key.ID, key.Secret)
	id := identity(options)
	if _, err := logIn(t, mock, id); err != nil {
		t.Fatal(err)
	}

	form := mock.Requests()[0]
	for name, want := range map[string]string{"RoleSessionName": "shop", "ExternalId": "e1", "Scope": "us-east-2/sts/aws4_request", "Caller": key.ARN} {
		if form.Get(name) != want {
			t.Errorf("%s is %q, want %q", name, form.Get(name), want)
		}
	}
	if origin := id.Origin(t.Context()); !strings.Contains(origin, "assumed with awsRoleAccessKeyId") {
		t.Errorf("the origin is %q", origin)
	}
}

// withEmptyProfile prepares a container with a role, and a profile with only a region.
func withEmptyProfile(mock *awsmock.Mock) (variables []string) {
	mock.WriteFile("config", "[profile shop]\nregion = eu-west-1\n")
	return mock.Container()
}

func TestOptionsThatWouldBeLostAreRejected(t *testing.T) {
	for options, want := range map[string]string{
		`awsRoleARN="r"`: "no option awsRoleARN",
		`awsRoleAccessKeyId="k" awsRoleSecretAccessKey="s"`:       "awsRoleArn, because awsRoleAccessKeyId is set",
		assumeRole + ` awsRoleSessionName="n" awsDebugCreds=true`: "<nil>",
	} {
		login, err := identity(options).login()
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(CheckOptions(login)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
	}
}

func TestAFailureNamesItsSource(t *testing.T) {
	for name, test := range map[string]struct {
		options   string
		prepare   func(*awsmock.Mock) (variables []string)
		want      string
		permanent bool
	}{
		"nothing":          {"", func(*awsmock.Mock) []string { return nil }, "no web identity and no container's role", true},
		"no profile":       {`awsProfileName="shop"`, (*awsmock.Mock).Container, "shop", true},
		"a denied role":    {`awsRoleArn="arn:aws:iam::1:role/admin"`, (*awsmock.Mock).Container, "from the role arn:aws:iam::1:role/admin", true},
		"an empty profile": {`awsProfileName="shop"`, withEmptyProfile, `the profile "shop" has no access key`, true},
		"an empty AWS_PROFILE": {"", func(m *awsmock.Mock) []string { return append(withEmptyProfile(m), "AWS_PROFILE=shop") },
			`the profile "shop" has no access key`, true},
		"STS is down": {"", func(m *awsmock.Mock) []string {
			m.SetDown(true)
			return m.WebIdentity()
		}, "from the web identity in", false},
	} {
		t.Run(name, func(t *testing.T) {
			mock := awsmock.Start(t, time.Hour)
			mock.Setenv(test.prepare(mock)...)
			_, err := logIn(t, mock, identity(test.options))
			if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), awsmock.SecretMark) {
				t.Fatalf("got %v, want %q", err, test.want)
			}
			if broker.IsPermanent(err) != test.permanent {
				t.Errorf("permanent is not %v: %v", test.permanent, err)
			}
		})
	}
}

func TestOnlyTheEnvironmentSelectsAProfileWithAProgram(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the profile runs cat")
	}
	mock := awsmock.Start(t, time.Hour)
	key := mock.UserKey("ann")
	output := mock.WriteFile("output", fmt.Sprintf(`{"Version":1,"AccessKeyId":%q,"SecretAccessKey":%q}`, key.ID, key.Secret))
	mock.WriteFile("config", "[default]\ncredential_process = cat "+output+"\n[profile shop]\ncredential_process = cat "+output+"\n"+
		"[profile indirect]\nsource_profile = shop\nrole_arn = "+awsmock.Role+"\n")

	mock.Setenv()
	for _, options := range []string{"", `awsProfileName="shop"`, `awsProfileName="indirect"`, assumeRole} {
		if _, err := logIn(t, mock, identity(options)); err == nil || !strings.Contains(err.Error(), "set the variable AWS_PROFILE=") {
			t.Errorf("%s: got %v", options, err)
		}
	}

	mock.Setenv("AWS_PROFILE=shop")
	if arn, err := logIn(t, mock, identity("")); arn != key.ARN {
		t.Errorf("with AWS_PROFILE: %q, %v", arn, err)
	}
	mock.WriteFile("output", "secret: "+key.Secret)
	if _, err := logIn(t, mock, identity("")); err == nil || strings.Contains(err.Error(), key.Secret) {
		t.Errorf("with an output that is not JSON: %v", err)
	}
}

func TestAChangedFileCountsAfterARejectionOrAMinute(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv()
	synctest.Test(t, func(t *testing.T) {
		id := Default()
		expect := func(user string) {
			t.Helper()
			writeProfile(mock, "default", mock.UserKey(user))
			if arn, err := logIn(t, mock, id); !strings.HasSuffix(arn, "/"+user) {
				t.Fatalf("logged in as %q, %v, want %s", arn, err, user)
			}
		}

		expect("first")
		time.Sleep(time.Minute)
		expect("second")
		time.Sleep(time.Second)
		broker.RejectCredentials(id.Mechanism())
		expect("third")
	})
}

func TestAProfilesProgramGetsNeitherTheRecordsNorTheLog(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the profile runs cat")
	}
	mock := awsmock.Start(t, time.Hour)
	key := mock.UserKey("ann")
	output := mock.WriteFile("output", fmt.Sprintf("{\n\"Version\":1,\n\"AccessKeyId\":%q,\n\"SecretAccessKey\":%q\n}\n", key.ID, key.Secret))
	mock.WriteFile("config", "[profile shop]\ncredential_process = cat >/dev/null && echo chatter >&2 && cat "+output+"\n"+
		"[profile indirect]\nsource_profile = shop\nexternal_id = e1\nrole_arn = "+awsmock.Role+"\n")

	replace := func(stream **os.File, name, text string) *os.File {
		file, err := os.OpenFile(mock.WriteFile(name, text), os.O_RDWR, 0)
		if err != nil {
			t.Fatal(err)
		}
		original := *stream
		*stream = file
		t.Cleanup(func() {
			*stream = original
			file.Close()
		})
		return file
	}
	records := replace(&os.Stdin, "records", "a record\n")
	log := replace(&os.Stderr, "log", "")

	for _, test := range []struct{ profile, options, arn string }{
		{"shop", "", "user/ann"}, {"shop", assumeRole, "producer/aws-msk-iam-auth"}, {"indirect", "", "producer/omnibus"},
	} {
		mock.Setenv("AWS_PROFILE=" + test.profile)
		if arn, err := logIn(t, mock, identity(test.options)); !strings.HasSuffix(arn, test.arn) {
			t.Errorf("%+v: logged in as %q, %v", test, arn, err)
		}
	}
	if requests := mock.Requests(); requests[len(requests)-1].Get("ExternalId") != "e1" {
		t.Errorf("the profile's external id is missing: %v", requests)
	}

	left, _ := io.ReadAll(records)
	logged, _ := os.ReadFile(log.Name())
	if string(left) != "a record\n" || len(logged) > 0 {
		t.Errorf("the standard input has %q left, and the log has %q", left, logged)
	}
}
