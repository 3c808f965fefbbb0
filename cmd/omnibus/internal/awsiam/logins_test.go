package awsiam

import (
	"bytes"
	"encoding/json"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/internal/sim/awsmock"
)

// javaLogin is a line that testdata/Logins.java prints.
type javaLogin struct {
	Secret, Token string
	MSK           map[string]string
	RDS           string
}

func TestLoginsEqualThoseOfAmazonsJavaLibraries(t *testing.T) {
	lines, err := os.ReadFile("testdata/java-logins.jsonl")
	if err != nil || len(lines) == 0 {
		t.Fatal(err)
	}
	mock := awsmock.Start(t, time.Hour)
	for line := range bytes.Lines(lines) {
		var java javaLogin
		if err := json.Unmarshal(line, &java); err != nil {
			t.Fatal(err)
		}
		mock.Setenv("AWS_ACCESS_KEY_ID=AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY="+java.Secret, "AWS_SESSION_TOKEN="+java.Token)
		synctest.Test(t, func(t *testing.T) {
			if java.RDS != "" {
				compareRDS(t, java.RDS)
			} else {
				compareMSK(t, java.MSK)
			}
		})
	}
}

// sleepUntil sets the clock of the bubble to the time of a signature.
func sleepUntil(t *testing.T, date string) {
	at, err := time.Parse("20060102T150405Z", date)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(at))
}

func compareMSK(t *testing.T, java map[string]string) {
	sleepUntil(t, java["x-amz-date"])
	_, message, err := Default().Mechanism().Authenticate(t.Context(), java["host"]+":9098")
	if err != nil {
		t.Fatal(err)
	}

	var ours map[string]string
	if err := json.Unmarshal(message, &ours); err != nil {
		t.Fatal(err)
	}
	ours["user-agent"] = "java"
	if !maps.Equal(ours, java) {
		t.Errorf("got\n%v\nJava has\n%v", ours, java)
	}
}

func compareRDS(t *testing.T, token string) {
	java, err := url.Parse("https://" + token)
	if err != nil {
		t.Fatal(err)
	}
	sleepUntil(t, java.Query().Get("X-Amz-Date"))
	got, err := Default().DatabaseToken(t.Context(), java.Host, java.Query().Get("DBUser"))
	if err != nil {
		t.Fatal(err)
	}

	ours, err := url.Parse("https://" + got)
	if err != nil || ours.Host != java.Host || ours.Path != java.Path || ours.Query().Encode() != java.Query().Encode() {
		t.Errorf("got\n%s\nJava has\n%s", got, token)
	}
}

func TestADatabaseTokenNeedsARegion(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	mock.Setenv(append(mock.Container(), "AWS_REGION=")...)
	for host, want := range map[string]string{
		"db.proxy-abc.ap-southeast-2.rds.amazonaws.com": "%2Fap-southeast-2%2F",
		"db.abc.rds.cn-north-1.amazonaws.com.cn":        "%2Fcn-north-1%2F",
		"db.example":                                    "set the variable AWS_REGION",
	} {
		got, err := Default().DatabaseToken(t.Context(), host+":5432", "relay")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", host, got, want)
		}
	}
}

func TestABrokerWithANameOfItsOwnIsInTheProfilesRegion(t *testing.T) {
	mock := awsmock.Start(t, time.Hour)
	profiles := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(profiles, []byte("[default]\nregion = eu-north-1\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	logIn := func(variable string) (fields map[string]string, err error) {
		mock.Setenv("AWS_ACCESS_KEY_ID=AKIDEXAMPLE", "AWS_SECRET_ACCESS_KEY=secret", "AWS_SESSION_TOKEN=a+b/c =", "AWS_REGION=", variable)
		synctest.Test(t, func(t *testing.T) { // for the same time in each signature
			var message []byte
			if _, message, err = Default().Mechanism().Authenticate(t.Context(), "kafka.example.com:9098"); err == nil {
				err = json.Unmarshal(message, &fields)
			}
		})
		delete(fields, "user-agent")
		return fields, err
	}

	if _, err := logIn("AWS_DEFAULT_REGION="); err == nil || !strings.Contains(err.Error(), "AWS_REGION") {
		t.Errorf("without a region: %v", err)
	}

	want, err := logIn("AWS_REGION=eu-north-1")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := logIn("AWS_CONFIG_FILE=" + profiles); err != nil || !maps.Equal(got, want) {
		t.Errorf("got %v and\n%v\nwant, as with the variable,\n%v", err, got, want)
	}
}
