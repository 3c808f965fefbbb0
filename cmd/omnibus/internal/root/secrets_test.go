package root_test

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/root"
	"github.com/omnibus-kafka/omnibus/kafkatest"
)

// The password has characters that messages quote. Its two ends are searched for, in any case.
const passwordHead, passwordTail, password = "s3cr", "zq9x", `S3cr"e<t/Zq9x`

// secretArguments returns arguments with the password. All of them name the same server.
func secretArguments(host, port string) []string {
	address := net.JoinHostPort(host, port)
	return []string{
		"postgres://shop:" + password + "@" + address + "/db",
		"https://shop:" + password + "@" + address,
		"shop:" + password + "@tcp(" + address + ")/db",
		"mysql://shop@" + address + "/db?password=" + password,
		"host=" + host + " port=" + port + " password='" + password + "'",
		"sasl.password=" + password,
		`sasl.jaas.config=x.PlainLoginModule required username="shop" password=` + strconv.Quote(password) + ";",
	}
}

// isolate keeps the commands of a test from every address but that of a server which closes each connection, and returns that address.
func isolate(t *testing.T) (host, port string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()

	resolver := net.DefaultResolver
	t.Cleanup(func() { net.DefaultResolver = resolver })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no name server in this test")
	}}

	host, port, _ = net.SplitHostPort(listener.Addr().String())
	t.Setenv("PGHOST", host)
	t.Setenv("PGPORT", port)
	t.Chdir(t.TempDir())
	return host, port
}

// validLine returns a command line that gets past the checks of a command's arguments, as far as that is easy.
func validLine(cmd *cobra.Command, broker, database string) []string {
	line := strings.Fields(cmd.CommandPath())[1:]
	words := strings.NewReplacer("[", "", "]", "", "…", "").Replace(cmd.Use)
	for _, word := range strings.Fields(words)[1:] {
		value := map[string]string{"TOPIC": "orders", "FILE": "in.txt", "DIR": "journal", "DATABASE": database}[word]
		if value != "" {
			line = append(line, value)
		}
	}

	for flag, value := range map[string]string{"brokers": broker, "bootstrap-server": broker, "listen": "127.0.0.1:0", "dir": "journal", "topics": "orders"} {
		if found := cmd.Flags().Lookup(flag); found != nil && found.Name == flag {
			line = append(line, "--"+flag+"="+value)
		}
	}
	return line
}

// linesWithSecret returns command lines that have the secret in each position of a valid one, and as the value of each flag.
func linesWithSecret(cmd *cobra.Command, valid []string, secret string) (lines [][]string) {
	for at := range len(valid) + 1 {
		inserted := slices.Insert(slices.Clone(valid), at, secret)
		lines = append(lines, inserted, append(slices.Clone(inserted), "--log-formt=json"))
		if at < len(valid) && !strings.HasPrefix(valid[at], "--") {
			lines = append(lines, slices.Delete(slices.Clone(inserted), at+1, at+2))
		}
	}

	cmd.Flags().VisitAll(func(flag *pflag.Flag) {
		lines = append(lines, append(slices.Clone(valid), "--"+flag.Name+"="+secret))
	})
	return lines
}

func allCommands(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range cmd.Commands() {
		all = append(all, allCommands(sub)...)
	}
	return all
}

func TestASecretInAnyArgumentIsInNoOutput(t *testing.T) {
	broker := kafkatest.Start(t, kafkatest.Nodes(1), kafkatest.Topic("orders", 1)).Brokers()[0]
	host, port := isolate(t)
	secrets := secretArguments(host, port)
	if err := os.WriteFile("in.txt", []byte("a\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	var lines [][]string
	for _, cmd := range allCommands(root.NewCmdRoot(&cli.Factory{IO: &cli.IO{}})) {
		valid := validLine(cmd, broker, "postgres://"+net.JoinHostPort(host, port)+"/db")
		for i, secret := range secrets {
			for j, line := range linesWithSecret(cmd, valid, secret) {
				if !testing.Short() || j%len(secrets) == i { // each position still gets one of the secrets
					lines = append(lines, line)
				}
			}
		}
		lines = append(lines, append(slices.Clone(valid), "-X", "sasl.password", password))
	}
	lines = append(lines, []string{"relay", "-p" + password})

	var running sync.WaitGroup
	slots := make(chan struct{}, 16)
	command := clitest.Command{Env: map[string]string{"HOME": ".", "LocalAppData": "."}}
	for _, line := range lines {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			ctx, cancel := context.WithTimeoutCause(t.Context(), 200*time.Millisecond, cli.ErrInterrupted) // services do not end by themselves
			defer cancel()

			got := command.Run(ctx, t, line...)
			if printsRecords(line) {
				got.Out = ""
			}
			if output := strings.ToLower(got.Out + got.Err); strings.Contains(output, passwordHead) || strings.Contains(output, passwordTail) {
				t.Errorf("%q prints the password:\n%.600s", line, got.Out+got.Err)
			}
		})
	}
	running.Wait()
}

// printsRecords reports whether standard output has records, of which the secret may have been made a part.
func printsRecords(line []string) bool {
	switch flag, _, _ := strings.Cut(line[len(line)-1], "="); line[0] + " " + flag {
	case "explain --fixed-key", "explain --fixed-header", "explain --line", "produce --output":
		return true
	}
	return line[0] == "consume" || line[0] == "partition-of"
}
