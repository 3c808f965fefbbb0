package connect

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/embedded"
)

const (
	// ownerAddrTimeout is how long to wait for the address of another process's broker. That process may just be starting.
	ownerAddrTimeout = 3 * time.Second
	// ownerPollInterval is the polling interval for that.
	ownerPollInterval = 50 * time.Millisecond
	// writersPoll is the interval of checks whether other commands still write. writersNoticeAfter is the number of checks after
	// which the user is notified.
	writersPoll        = 20 * time.Millisecond
	writersNoticeAfter = 100
)

// startEmbedded starts the broker for the directory, or finds the broker that another process runs for it. The broker listens on
// the loopback interface without TLS and SASL, whatever the configuration has for other clusters.
func (t *Target) startEmbedded(ctx context.Context, dir string, factory *cli.Factory) error {
	if _, err := t.Config.Set("security.protocol", "PLAINTEXT"); err != nil {
		return cli.UsageError(err)
	}
	dir, err := DataDir(dir, factory.Getenv, runtime.GOOS)
	if err != nil {
		return cli.UsageError(err)
	}
	t.interrupted, t.stderr = ctx.Done(), factory.IO.Notes()
	config := embedded.Config{Dir: dir, Logger: factory.Logger()}
	broker, err := openEmbedded(ctx, config)
	if inUse, ok := errors.AsType[*embedded.InUseError](err); ok && inUse.Addr != "" {
		fmt.Fprintf(factory.IO.Notes(), "omnibus: using the embedded broker of process %d (%s)\n", inUse.PID, inUse.Addr)
		t.Config.Brokers = []string{inUse.Addr}
		t.Cluster = fmt.Sprintf("embedded broker at %s, of process %d", dir, inUse.PID)
		t.Attached = true
		t.failover = newFailoverDialer(config, inUse, factory.IO.Err)
		t.Config.Dial = t.failover.dial
		return nil
	}
	if err != nil {
		return cli.Fatal(err)
	}
	t.broker = broker
	t.Config.Brokers = []string{broker.Addr()}
	t.Cluster = "embedded broker at " + dir
	return nil
}

// waitForOtherProducers waits while other commands write to this process's broker, because the broker ends with the process. It does
// not wait for commands that pause, because such a command may be waiting for this one to close the pipe between them. When
// it continues, it runs the broker itself (failoverDialer).
func (t *Target) waitForOtherProducers() {
	ticker := time.NewTicker(writersPoll)
	defer ticker.Stop()
	for looks := 0; t.broker.Written(); looks++ {
		if looks == writersNoticeAfter {
			fmt.Fprintln(t.stderr, "omnibus: other commands are using this process's embedded broker: waiting until they finish, or for an interrupt")
		}
		select {
		case <-ticker.C:
		case <-t.interrupted:
			return
		case <-t.broker.Done():
			return
		}
	}
}

// openEmbedded opens the broker. If another process has the directory but has not published its address yet, openEmbedded
// retries until ownerAddrTimeout is over.
func openEmbedded(ctx context.Context, cfg embedded.Config) (*embedded.Broker, error) {
	ctx, cancel := context.WithTimeout(ctx, ownerAddrTimeout)
	defer cancel()
	ticker := time.NewTicker(ownerPollInterval)
	defer ticker.Stop()
	for {
		broker, err := embedded.Open(cfg)
		inUse, ok := errors.AsType[*embedded.InUseError](err)
		if !ok || inUse.Addr != "" {
			return broker, err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil, err
		}
	}
}

// DataDir returns the directory of the embedded broker: the one given with --data, or else omnibus/broker in the operating
// system's directory for user data. goos is the system's name as in runtime.GOOS.
func DataDir(given string, getenv func(string) string, goos string) (string, error) {
	if given != "" {
		return given, nil
	}
	var bases []string
	switch goos {
	case "windows":
		bases = []string{getenv("LocalAppData")}
	case "darwin":
		bases = []string{joinPathIfSet(getenv("HOME"), "Library", "Application Support")}
	default:
		bases = []string{getenv("XDG_DATA_HOME"), joinPathIfSet(getenv("HOME"), ".local", "share")}
	}
	for _, base := range bases {
		if base != "" {
			return filepath.Join(base, "omnibus", "broker"), nil
		}
	}
	return "", errors.New("no home directory is set in the environment: use --data to choose where the embedded broker stores its records")
}

// joinPathIfSet joins a path to its base. It returns "" if base is empty.
func joinPathIfSet(base string, path ...string) string {
	if base == "" {
		return ""
	}
	return filepath.Join(append([]string{base}, path...)...)
}
