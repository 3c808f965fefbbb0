package observe

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/health"
	"github.com/omnibus-kafka/omnibus/internal/livepage"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Flags holds --metrics and --live. Each is a port of this machine or host:port. Empty means that the page is not served.
type Flags struct {
	Metrics, Live string

	command *pflag.FlagSet // all flags of a command with a live page, or nil
}

// AddTo registers both flags, for a command with a producer.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.command = flags
	f.AddMetricsTo(flags)
	flags.StringVar(&f.Live, "live", "", "serve a live web page of the producer at this `address`; --metrics may use the same address")
}

// AddMetricsTo registers only --metrics.
func (f *Flags) AddMetricsTo(flags *pflag.FlagSet) {
	flags.StringVar(&f.Metrics, "metrics", "", "serve Prometheus metrics at /metrics on this `address`: "+
		"a port (localhost only) or host:port; port 0 picks a free port and prints it")
}

// IsEmpty reports whether neither flag has an address.
func (f *Flags) IsEmpty() bool { return f.Metrics == "" && f.Live == "" }

// Listen opens the addresses, prints them and starts serving. Without an address it returns a nil Server, whose
// methods do nothing. The live page shows the report of a service. If report is nil, it has only what the producer knows.
func (f *Flags) Listen(stderr io.Writer, report func() health.Report) (*Server, error) {
	if f.IsEmpty() {
		return nil, nil
	}
	forMetrics, err := listen("--metrics", f.Metrics)
	if err != nil {
		return nil, err
	}
	forLive := forMetrics
	if forMetrics == nil || f.Live == "" || !f.liveSharesMetricsAddress(forMetrics.Addr()) {
		if forLive, err = listen("--live", f.Live); err != nil {
			if forMetrics != nil {
				forMetrics.Close()
			}
			return nil, err
		}
	}
	if forMetrics != nil {
		fmt.Fprintf(stderr, "omnibus: metrics are at http://%s%s\n", forMetrics.Addr(), metricsPath)
	}
	if forLive != nil {
		fmt.Fprintf(stderr, "omnibus: the live page is at http://%s/\n", forLive.Addr())
	}
	host, _, _ := net.SplitHostPort(f.Live)
	return serve(forMetrics, forLive, host, livepage.Config{Report: report, Rewrite: f.ErrorRewriter()}), nil
}

// ErrorRewriter returns the function that puts the command's names into the errors that are served.
func (f *Flags) ErrorRewriter() func(string) string {
	rewrite := new(cli.ErrorRewriter).Rewrite
	if f.command == nil || f.command.Lookup("bytes-max") == nil {
		return rewrite
	}
	return func(text string) string { return strings.ReplaceAll(rewrite(text), "BytesMax", "--bytes-max") }
}

// liveSharesMetricsAddress reports whether --live is the address of --metrics, perhaps written in another way.
func (f *Flags) liveSharesMetricsAddress(metrics net.Addr) bool {
	if normalizeAddress(f.Live) == normalizeAddress(f.Metrics) {
		return true
	}
	at, err := net.ResolveTCPAddr("tcp", normalizeAddress(f.Live))
	return err == nil && at.String() == metrics.String()
}

// listen opens the address of a flag. For an empty address it returns a nil listener.
func listen(flag, text string) (net.Listener, error) {
	if text == "" {
		return nil, nil
	}
	where := normalizeAddress(text)
	if where == "" {
		return nil, fmt.Errorf("%s is %q, want a port from 0 to 65535, or host:port", flag, text)
	}
	listener, err := net.Listen("tcp", where)
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		err = cause.Err // without the address, which the message already has
	}
	if err != nil {
		hint := "choose another port, or 0 for a free one"
		if _, unknown := errors.AsType[*net.DNSError](err); unknown || syserr.IsAddrNotAvailable(err) {
			hint = "use an address of this machine, or only a port"
		}
		return nil, &AddrInUseError{fmt.Errorf("%s is %s, but omnibus cannot listen on %s: %w: %s", flag, text, where, err, hint)}
	}
	return listener, nil
}

// AddrInUseError is returned for a valid address that is not available now.
type AddrInUseError struct{ error }

// normalizeAddress converts the flag's text to host:port, or returns "" if it is invalid. Without a host, the address is only for
// this machine.
func normalizeAddress(text string) string {
	if !strings.Contains(text, ":") {
		text = ":" + text
	}
	host, port, err := net.SplitHostPort(text)
	if _, wrong := strconv.ParseUint(port, 10, 16); err != nil || wrong != nil {
		return ""
	}
	return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
}
