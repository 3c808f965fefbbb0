package connect

import (
	"os"
	"slices"
	"strings"
	"testing"
)

func TestSourcesComeFromTheWeakestToTheStrongest(t *testing.T) {
	file := writeFile(t, "# first\nlinger.ms = 1\n\nnonsense:2\nacks=\\\n  all\n")
	flags := Flags{ConfigFile: file, Brokers: "flag:1", Settings: []string{"linger.ms=3", "broken", "acks=1"}}
	env := map[string]string{"OMNIBUS_BROKERS": "env:1", "OMNIBUS_BATCH_SIZE": "7", "OMNIBUS_CONFIG": "/not/this/file"}
	got, err := flags.Sources(func(name string) string { return env[name] })
	want := []Setting{
		{Name: "linger.ms", Value: "1", Origin: file + ":2", Line: 2},
		{Name: "acks", Value: "all", Origin: file + ":5", Line: 5},
		{Name: "batch.size", Value: "7", Origin: "OMNIBUS_BATCH_SIZE"},
		{Name: "bootstrap.servers", Value: "env:1", Origin: "OMNIBUS_BROKERS"},
		{Name: "linger.ms", Value: "3", Origin: "-X"},
		{Name: "acks", Value: "1", Origin: "-X"},
		{Name: "bootstrap.servers", Value: "flag:1", Origin: "--brokers"},
	}
	if stray := file + ":4: nonsense: "; !strings.Contains(strings.Join(got.Notes, "\n"), stray) {
		t.Errorf("no note begins with %s: %q", stray, got.Notes)
	}
	if !slices.Equal(got.Settings, want) {
		t.Errorf("sources %v, want %v", got, want)
	}
	if err == nil || !strings.Contains(err.Error(), `"broken"`) {
		t.Errorf("error %v, want one about the -X without a value", err)
	}
}

func TestSourcesNameTheLineOfAMistake(t *testing.T) {
	flags := Flags{ConfigFile: writeFile(t, "acks=1\nb=\\u00\nlinger.ms=3\n")}
	got, err := flags.Sources(func(string) string { return "" })
	if len(got.Settings) != 2 || err == nil || !strings.Contains(err.Error(), flags.ConfigFile+":2") {
		t.Errorf("sources %v, error %v; want two, and the second line named", got, err)
	}
}

// A shell's <(…) is a pipe, which can be read only once.
func TestTheFileIsReadOnce(t *testing.T) {
	flags := Flags{ConfigFile: writeFile(t, "bootstrap.servers=k1:9092\n")}
	f, _ := factory(nil)
	if _, err := flags.Sources(f.Getenv); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(flags.ConfigFile); err != nil {
		t.Fatal(err)
	}
	if target, err := flags.Open(t.Context(), f); err != nil || target.Cluster != "k1:9092" {
		t.Errorf("target %v, error %v", target, err)
	}
}
