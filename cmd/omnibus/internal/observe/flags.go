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

	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// Flags holds --metrics and --live. Each is a port of this machine or host:port. Empty means that the page is not served.
type Flags struct{ Metrics, Live string }

// AddTo registers both flags, for a command with a producer.
func (f *Flags) AddTo(flags *pflag.FlagSet) {
	f.AddMetricsTo(flags)
	flags.StringVar(&f.Live, "live", "", "show the producer as it runs, on a page for a browser at this `address`; "+
		"--metrics may have the same")
}

// AddMetricsTo registers only --metrics.
func (f *Flags) AddMetricsTo(flags *pflag.FlagSet) {
	flags.StringVar(&f.Metrics, "metrics", "", "serve metrics for Prometheus at /metrics of this `address`: "+
		"a port, for this machine only, or host:port; port 0 is a free one, which is printed")
}

// Listen opens the addresses, prints them and starts to answer requests. Without an address it returns a nil Server, whose
// methods do nothing.
func (f *Flags) Listen(tell io.Writer) (*Server, error) {
	if f.Metrics == "" && f.Live == "" {
		return nil, nil
	}
	forMetrics, err := listen("--metrics", f.Metrics)
	if err != nil {
		return nil, err
	}
	forLive := forMetrics
	if forMetrics == nil || f.Live == "" || !f.same(forMetrics.Addr()) {
		if forLive, err = listen("--live", f.Live); err != nil {
			if forMetrics != nil {
				forMetrics.Close()
			}
			return nil, err
		}
	}
	if forMetrics != nil {
		fmt.Fprintf(tell, "omnibus: metrics are at http://%s%s\n", forMetrics.Addr(), metricsPath)
	}
	if forLive != nil {
		fmt.Fprintf(tell, "omnibus: the live page is at http://%s/\n", forLive.Addr())
	}
	host, _, _ := net.SplitHostPort(f.Live)
	return serve(forMetrics, forLive, host), nil
}

// same reports whether --live is the address of --metrics, perhaps written in another way.
func (f *Flags) same(metrics net.Addr) bool {
	if address(f.Live) == address(f.Metrics) {
		return true
	}
	at, err := net.ResolveTCPAddr("tcp", address(f.Live))
	return err == nil && at.String() == metrics.String()
}

// listen opens the address of a flag. For an empty address it returns a nil listener.
func listen(flag, text string) (net.Listener, error) {
	if text == "" {
		return nil, nil
	}
	where := address(text)
	if where == "" {
		return nil, fmt.Errorf("%s is %q, want a port from 0 to 65535, or host:port", flag, text)
	}
	listener, err := net.Listen("tcp", where)
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		err = cause.Err // without the address, which the message already has
	}
	if err != nil {
		hint := "name another port, or 0 for a free one"
		if _, unknown := errors.AsType[*net.DNSError](err); unknown || syserr.NotLocal(err) {
			hint = "name an address of this machine, or only a port"
		}
		return nil, &TakenError{fmt.Errorf("%s is %s, and nothing can listen on %s: %w: %s", flag, text, where, err, hint)}
	}
	return listener, nil
}

// TakenError is returned for a valid address that is not available now.
type TakenError struct{ error }

// address converts the flag's text to host:port, or returns "" if it is invalid. Without a host, the address is only for
// this machine.
func address(text string) string {
	if !strings.Contains(text, ":") {
		text = ":" + text
	}
	host, port, err := net.SplitHostPort(text)
	if _, wrong := strconv.ParseUint(port, 10, 16); err != nil || wrong != nil {
		return ""
	}
	return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port)
}
