package produce_test

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// cronRecipe returns the command of the cron job in the manual, with /var moved to root, and the file that it sends.
func cronRecipe(t *testing.T, root string) (line, path string) {
	t.Helper()
	manual, err := os.ReadFile("../../../../docs/recipes.md")
	if err != nil {
		t.Fatal(err)
	}
	job := regexp.MustCompile(`(?m)^\*/5 \* \* \* \* omnibus (.*)$`).FindSubmatch(manual)
	if job == nil {
		t.Fatal("the manual has no cron job")
	}
	line = strings.NewReplacer("/var/spool", root, "/var/lib", root, " --brokers kafka:9092", "").Replace(string(job[1]))
	return line, strings.Fields(line)[2]
}

func TestCronRecipe_SendsCompleteLinesOverRotations(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 3))
	line, path := cronRecipe(t, t.TempDir())
	if r := follow(t, c, line).wait(); r.code != cli.ExitUsage || !strings.Contains(r.stderr, path) {
		t.Errorf("without the file: code %d: %s", r.code, r.stderr)
	}
	rename := func(from, to string) {
		if err := os.Rename(path+from, path+to); err != nil {
			t.Fatal(err)
		}
	}
	for i, step := range []struct {
		happens func()
		want    string
	}{
		{func() { appended(t, path, "") }, ""},
		{func() { appended(t, path, "a\nb") }, "a"},
		{func() {}, "a"},
		{func() { appended(t, path, "b\nc") }, "a bb"},
		{func() { rename("", ".1") }, "a bb"},
		{func() { appended(t, path+".1", "c\n"); appended(t, path, "") }, "a bb cc"},
		{func() {
			appended(t, path, "d\n")
			rename(".1", ".2")
			rename("", ".1")
			appended(t, path, "e\nf")
		}, "a bb cc d e"},
		{func() {
			rename(".2", ".3")
			rename(".1", ".2")
			appended(t, path+".1", "e\nff\n") // as copytruncate leaves it
			if err := os.WriteFile(path, []byte("g\n"), 0o600); err != nil {
				t.Fatal(err)
			}
		}, "a bb cc d e ff g"},
	} {
		step.happens()
		r := follow(t, c, line).wait()
		warns := strings.HasSuffix(step.want, "g") // after the truncation
		if got := valuesOf(c, "orders"); r.code != 0 || (r.stderr != "") != warns || !slices.Equal(got, strings.Fields(step.want)) {
			t.Fatalf("run %d: the topic has %q, want %q; code %d: %s", i, got, step.want, r.code, r.stderr)
		}
	}
}

func TestExitAtEnd_ExitCodes(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
	path := filepath.Join(t.TempDir(), "orders.csv")
	appended(t, path, "key,value\n1,tea\n2,\"mug\n")
	line := "produce orders " + path + " --format csv --csv-header --resume --exit-at-end"
	if r := follow(t, c, line).wait(); r.code != cli.ExitUsage || !strings.Contains(r.stderr, "--exit-at-end requires --follow") {
		t.Errorf("without --follow: code %d: %s", r.code, r.stderr)
	}
	line += " --follow"
	ctx, end := context.WithCancelCause(t.Context())
	end(cli.ErrInterrupted)
	if r := onClusterUntil(ctx, t, c, nil, line); r.code != cli.ExitInterrupted {
		t.Errorf("after a signal: code %d: %s", r.code, r.stderr)
	}
	for _, want := range [][]string{{"tea"}, {"mug\nand cup", "tea"}} { // the second row is incomplete at first
		if r := follow(t, c, line).wait(); r.code != 0 || !slices.Equal(valuesOf(c, "orders"), want) {
			t.Errorf("the topic has %q, want %q; code %d: %s", valuesOf(c, "orders"), want, r.code, r.stderr)
		}
		appended(t, path, "and cup\"\n")
	}
}

func TestFollow_KeepsColumnNamesOverRotationsAndRuns(t *testing.T) {
	t.Parallel()
	c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
	path := filepath.Join(t.TempDir(), "orders.csv")
	line := "produce orders " + path + " --format csv --value-json --resume --follow --exit-at-end"
	var want []string
	run := func(id, flags string) {
		t.Helper()
		appended(t, path, id+";tea\n")
		want = append(want, `{"id":"`+id+`","item":"tea"}`)
		if r := follow(t, c, line+flags).wait(); r.code != 0 || !slices.Equal(valuesOf(c, "orders"), want) {
			t.Fatalf("the topic has %q, want %q; code %d: %s", valuesOf(c, "orders"), want, r.code, r.stderr)
		}
	}
	appended(t, path, "id;item\n")
	run("1", "")
	if err := os.Rename(path, path+".1"); err != nil {
		t.Fatal(err)
	}
	run("2", "")
	if err := os.Remove(path + ".1"); err != nil {
		t.Fatal(err)
	}
	run("3", "")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	run("4", " --on-doubt again")
}

// logrotate also rotates empty logs, and so deletes the last file that had lines.
func TestCronRecipe_ContinuesAfterTheLastFileOfAQuietLogIsDeleted(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		late, want string
	}{
		"quiet":                       {"", "a c"},
		"the logger has not reopened": {"b\n", "a b c"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1))
			line, path := cronRecipe(t, t.TempDir())
			appendAndRun := func(path, text string) {
				appended(t, path, text)
				if r := follow(t, c, line).wait(); r.code != 0 || r.stderr != "" {
					t.Fatalf("code %d: %s", r.code, r.stderr)
				}
			}
			appendAndRun(path, "a\n")
			if err := os.Rename(path, path+".1"); err != nil {
				t.Fatal(err)
			}
			appendAndRun(path, "")
			appendAndRun(path+".1", test.late)
			if err := os.Rename(path, path+".1"); err != nil {
				t.Fatal(err)
			}
			appended(t, path, "c\n")
			r := follow(t, c, line).wait()
			if got := valuesOf(c, "orders"); r.code != 0 || !strings.Contains(r.stderr, "missing") || !slices.Equal(got, strings.Fields(test.want)) {
				t.Errorf("the topic has %q, want %q; code %d: %s", got, test.want, r.code, r.stderr)
			}
		})
	}
}
