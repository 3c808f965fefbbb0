package service

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/health"
)

func TestLog_HasEveryMessageWithTimeAndLevel(t *testing.T) {
	for flags, want := range map[LogFlags]string{
		{}: `T INFO listening
T WARN C:\logs\"a" is gone [lost]
T WARN slow outbox=shop error="linger.ms is 0" for=2s from=127.0.0.1:9
T ERROR first\nsecond\u001b
`,
		{Level: "error"}: `T ERROR first\nsecond\u001b` + "\n",
		{Level: "DEBUG", Format: "json"}: `{"time":"T","level":"INFO","msg":"listening"}
{"time":"T","level":"WARN","msg":"C:\\logs\\\"a\" is gone [lost]"}
{"time":"T","level":"DEBUG","msg":"metadata request failed"}
{"time":"T","level":"WARN","msg":"slow","outbox":"shop","error":"linger.ms is 0","for":"2s","from":"127.0.0.1:9"}
{"time":"T","level":"ERROR","msg":"first\nsecond\u001b"}
`,
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			f := &cli.Factory{IO: &cli.IO{Err: &out}}
			h, err := flags.install(f)
			if err != nil {
				t.Fatal(err)
			}
			fmt.Fprintln(f.IO.Notes(), "omnibus: listening")
			fmt.Fprintln(f.IO.Err, `omnibus: warning: C:\logs\"a" is gone [lost]`)
			f.Logger().Warn("metadata request failed")
			f.Logger().With("outbox", "shop").Warn("slow", "error", errors.New("Config.Linger is 0"), "for", 2*time.Second,
				"from", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 9})
			f.PrintError("first\nsecond\x1b")
			got := strings.NewReplacer(time.Now().Format(timeLayout), "T", time.Now().Format(time.RFC3339), "T").Replace(out.String())
			if got != want {
				t.Errorf("%+v: got\n%swant\n%s", flags, got, want)
			}
			if warnings, errs := h.counts.warnings.Load(), h.counts.errors.Load(); warnings != 2 || errs != 1 {
				t.Errorf("%+v: counted %d warnings and %d errors", flags, warnings, errs)
			}
		})
	}
}

func TestLog_HasTheEndOfATroubleIfItHadTheBeginning(t *testing.T) {
	for level, want := range map[string]int{"info": 3, "warn": 2, "error": 0} {
		var out strings.Builder
		f := &cli.Factory{IO: &cli.IO{Err: &out}}
		if _, err := (LogFlags{Level: level}).install(f); err != nil {
			t.Fatal(err)
		}
		log := f.Logger()
		log.Warn("cannot use the database; retrying", "trouble", "database", "event", "began") // as package sqloutbox logs
		for _, change := range []health.Change{health.Began, health.Ended} {
			logEvent(log, health.Event{Trouble: health.Trouble{Subject: health.Subject{Kind: health.Database}}, Change: change})
		}
		log.Info("relaying")
		if strings.Count(out.String(), "\n") != want {
			t.Errorf("--log-level %s: want %d lines, got\n%s", level, want, &out)
		}
	}
}

func TestLog_RejectsUnknownValues(t *testing.T) {
	for flags, want := range map[LogFlags]string{{Level: "loud"}: `--log-level is "loud"`, {Format: "xml"}: `--log-format is "xml"`} {
		if _, err := flags.install(&cli.Factory{IO: &cli.IO{}}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v", flags, err)
		}
	}
}

func TestAttemptMessages_AreThoseOfTheLibrary(t *testing.T) {
	missing := slices.Clone(attemptMessages)
	search := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		missing = slices.DeleteFunc(missing, func(message string) bool { return strings.Contains(string(source), strconv.Quote(message)) })
		return err
	}
	err := errors.Join(filepath.WalkDir("../../../../internal", search), filepath.WalkDir("../../../../sqloutbox", search))
	if err != nil || len(missing) > 0 {
		t.Errorf("the library does not log %q; error: %v", missing, err)
	}
}
