//go:build unix

package secretcmd

import (
	"context"
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

func TestTheSecretIsTheLineThatIsPrinted(t *testing.T) {
	for command, want := range map[string]string{
		`echo canary`:                      "canary",
		`printf ' a "b" \r\n'`:             ` a "b" `,
		`echo note >&2; echo x | tr x y`:   "y",
		`cat; echo without standard input`: "without standard input",
	} {
		if got, err := New("--flag", command).Get(t.Context()); err != nil || got.Reveal() != want {
			t.Errorf("%s: %q, %v, want %q", command, got.Reveal(), err, want)
		}
	}
}

func TestAFailureIsExplainedWithoutSecrets(t *testing.T) {
	for command, want := range map[string]string{
		`exit 7 # canary`:                          "--flag: the program failed (exit status 7): run it by hand",
		`set -x; token=canary; test "$token" = ""`: "the program failed",
		`echo canary >&2`:                          "printed no secret",
		`no-such-program --token canary`:           "exit status 127",
		`true`:                                     "printed no secret",
		`echo canary; echo canary`:                 "several lines",
		`yes canary | head -c 100000`:              "more than 65536 bytes",
	} {
		_, err := New("--flag", command).Get(t.Context())
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") || !broker.IsPermanent(err) {
			t.Errorf("%s: %v, want %q", command, err, want)
		}
	}
}

func TestTheProgramRunsAgainWhenItsTokenHasExpired(t *testing.T) {
	for claims, want := range map[string]int{`{"exp":1}`: 2, `{"exp":99999999999}`: 1, `{}`: 1} {
		runs := filepath.Join(t.TempDir(), "runs")
		tokens := New("--flag", "echo >>"+runs+"; echo e30."+base64.RawURLEncoding.EncodeToString([]byte(claims))+".c2ln")
		for range 2 {
			if _, err := tokens.Get(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(runs); len(got) != want {
			t.Errorf("%s: %d runs, want %d", claims, len(got), want)
		}
	}
}

func TestAProgramThatHangsEndsWithTheLogin(t *testing.T) {
	started := filepath.Join(t.TempDir(), "started")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() {
		_, err := New("--flag", "touch "+started+"; sleep 3600 | cat").Get(ctx)
		ended <- err
	}()

	testutil.Eventually(t, "the program runs", func() bool {
		_, err := os.Stat(started)
		return err == nil
	})
	cancel()
	if err := <-ended; err == nil || !strings.Contains(err.Error(), "was stopped") || broker.IsPermanent(err) {
		t.Errorf("got %v", err)
	}
}
