package doctor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/internal/broker"
	"github.com/omnibus-kafka/omnibus/internal/syserr"
)

// checkBootstrap checks each bootstrap address. One working address is enough for a producer. If there is one, the
// failures of the others become warnings.
func (e *checker) checkBootstrap(ctx context.Context) []Finding {
	var findings []Finding
	for _, address := range e.bootstrapAddresses() {
		findings = append(findings, e.checkAddress(ctx, address)...)
	}
	if len(e.conns) > 0 {
		for i := range findings {
			if findings[i].Status == Fail {
				findings[i].Status = Warn
			}
		}
	}
	return findings
}

// checkAddress opens a connection step by step, until a step fails. The last finding shows whether it succeeded. If it did, the
// connection is in conns.
func (e *checker) checkAddress(ctx context.Context, address string) []Finding {
	if e.conns[address] != nil {
		return []Finding{passedFinding("api", address, "already checked")}
	}
	var findings []Finding
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return []Finding{diagnosis{err.Error(), "write it as host:port"}.asFailure("dns", address)}
	}
	addresses := []string{host}
	if net.ParseIP(host) == nil {
		finding, found := e.resolve(ctx, host)
		if findings = append(findings, finding); finding.Status == Fail {
			return findings
		}
		addresses = found
	}
	finding := e.dial(ctx, address, addresses, port)
	if findings = append(findings, finding); finding.Status == Fail {
		return findings
	}
	if e.network.TLS != nil {
		found := e.checkTLS(ctx, address)
		if findings = append(findings, found...); found[len(found)-1].Status == Fail {
			return findings
		}
	}
	return append(findings, e.checkHandshake(ctx, address)...)
}

// resolve looks up the host name.
func (e *checker) resolve(ctx context.Context, host string) (finding Finding, addresses []string) {
	ctx, cancel := context.WithTimeout(ctx, e.timeout)
	defer cancel()
	addresses, err := net.DefaultResolver.LookupHost(ctx, host)
	if err == nil {
		return passedFinding("dns", host, "%s", strings.Join(addresses, ", ")), addresses
	}
	what := diagnosis{err.Error(), "check this machine's DNS server (resolv.conf), or use an IP address"}
	dns, known := errors.AsType[*net.DNSError](err)
	switch {
	case known && dns.IsNotFound:
		what = diagnosis{"no such host", "check the spelling; host names inside Docker or Kubernetes do not resolve outside"}
	case known && dns.IsTimeout, ctx.Err() != nil:
		what.text = fmt.Sprintf("the DNS server did not respond within %s", cli.FormatDuration(e.timeout))
	}
	return what.asFailure("dns", host), nil
}

// dial tries each IP address of the name. One that accepts is enough for a producer.
func (e *checker) dial(ctx context.Context, subject string, addresses []string, port string) Finding {
	var accepted, refused []string
	var last error
	began := time.Now()
	for _, address := range addresses {
		dialer := net.Dialer{Timeout: e.timeout}
		conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(address, port))
		if err != nil {
			refused = append(refused, address)
			last = err
			continue
		}
		conn.Close()
		accepted = append(accepted, address)
	}
	switch {
	case len(accepted) == 0:
		return e.diagnoseDial(last, port).asFailure("tcp", subject)
	case len(refused) > 0:
		return passedFinding("tcp", subject, "%s accepts connections; %s does not, and is skipped", strings.Join(accepted, ", "), strings.Join(refused, ", "))
	}
	return passedFinding("tcp", subject, "accepts connections, after %s", cli.FormatDuration(time.Since(began)))
}

// otherPorts has ports that are often mistaken for a broker's port, and the services that use them.
var otherPorts = map[string]string{
	"2181": "ZooKeeper", "8081": "a schema registry", "8082": "a REST proxy", "8083": "Kafka Connect", "80": "web servers", "443": "web servers",
}

// diagnoseDial returns the reason why a connection to the port failed.
func (e *checker) diagnoseDial(err error, port string) diagnosis {
	hint := ""
	if whose, known := otherPorts[port]; known {
		hint = fmt.Sprintf("; %s is the usual port of %s", port, whose)
	}
	timeout, isNet := errors.AsType[net.Error](err)
	switch {
	case syserr.IsConnRefused(err):
		return diagnosis{"nothing is listening there (connection refused)",
			"start the broker, or check its port: listeners= in its server.properties, 9092 by default" + hint}
	case syserr.IsHostUnreachable(err):
		return diagnosis{"the host is unreachable: " + causeWithoutAddresses(err), "check the address, and the network or VPN"}
	case isNet && timeout.Timeout():
		return diagnosis{fmt.Sprintf("no response within %s", cli.FormatDuration(e.timeout)), "check the address; a firewall may be dropping the packets" + hint}
	}
	return diagnosis{causeWithoutAddresses(err), "check host and port" + hint}
}

// causeWithoutAddresses returns the text of a network error without the addresses, which the finding already has.
func causeWithoutAddresses(err error) string {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Err != nil {
		return op.Err.Error()
	}
	return err.Error()
}

// checkHandshake opens the connection as a producer does, including the login if one is configured. It also determines the
// broker's version.
func (e *checker) checkHandshake(ctx context.Context, address string) []Finding {
	if _, err := e.connect(ctx, address); err != nil {
		if finding, ok := e.authFinding(ctx, address, err); ok {
			return []Finding{finding}
		}
		return []Finding{e.diagnoseHandshake(ctx, address, err).asFailure("api", address)}
	}
	findings := []Finding{passedFinding("api", address, "speaks the Kafka protocol%s", e.guessVersion(ctx, address))}
	if e.network.SASL == nil {
		return findings
	}
	return append(findings, passedFinding("sasl", address, "%s is enabled, and the login%s works%s",
		e.network.SASL.Name(), e.loginUserText(), e.loginOriginText(ctx)))
}

// guessVersion returns a text with the broker's probable Kafka version, guessed from the supported requests. Brokers do not send
// their version. The text is empty if no version fits, as for brokers that are not Apache Kafka.
func (e *checker) guessVersion(ctx context.Context, address string) string {
	request := kmsg.NewPtrApiVersionsRequest()
	request.ClientSoftwareName, request.ClientSoftwareVersion = "omnibus", "doctor" // brokers reject a request without them
	response, err := e.sendWithFallback(ctx, address, request)
	if err != nil {
		return ""
	}
	versions := kversion.FromApiVersionsResponse(response.(*kmsg.ApiVersionsResponse))
	newest, _ := versions.LookupMaxKeyVersion(kmsg.Produce.Int16())
	e.oldBroker = e.oldBroker || newest < 10 // KIP-951 came with Kafka 3.7
	guess := versions.VersionGuess()
	if !strings.HasPrefix(strings.TrimPrefix(guess, "at least "), "v") { // other guesses: not Apache Kafka
		return ""
	}
	return ", like Kafka " + strings.ReplaceAll(guess, "v", "")
}

const (
	fixPort = "use the port of the broker's Kafka listener: listeners= in its server.properties, 9092 by default"
	fixTLS  = "set security.protocol=SSL (SASL_SSL if the listener also requires authentication), or use the port of a PLAINTEXT listener"
)

// diagnoseHandshake returns the reason why the handshake failed on a port that accepts connections.
func (e *checker) diagnoseHandshake(ctx context.Context, address string, err error) diagnosis {
	failure, ok := errors.AsType[*broker.ConnectError](err)
	if !ok {
		return diagnosis{err.Error(), fixPort}
	}
	text := failure.Err.Error()
	switch {
	case failure.Phase == broker.PhaseTLS:
		return diagnosis{text, fixTLS}
	case errors.Is(err, broker.ErrUnsupported):
		return diagnosis{text, "connect to a broker of Kafka 2.1 or newer: not to a KRaft controller, nor through a proxy that speaks an older protocol"}
	case errors.Is(err, broker.ErrProtocol):
		return diagnosis{text, fixPort}
	}
	if spoken := e.probeTLS(ctx, address); spoken != "" {
		return diagnosis{"the port uses TLS (" + spoken + "), but TLS is not configured", fixTLS}
	}
	switch {
	case isTimeout(err):
		return diagnosis{fmt.Sprintf("it accepts connections, but does not respond within %s", cli.FormatDuration(e.timeout)),
			fixPort + "; if the port is right, the broker may be hung or starting: check its log and load"}
	case isConnClosed(err):
		return diagnosis{"it accepts connections, but closes them at the first request",
			fixPort + "; if the port is right, check the broker's log and max.connections.per.ip"}
	}
	return diagnosis{text, fixPort + "; if the port is right, check the broker's log"}
}

// isTimeout reports whether err is a timeout of any kind.
func isTimeout(err error) bool {
	timeout, isNet := errors.AsType[net.Error](err)
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, broker.ErrRequestTimeout) || isNet && timeout.Timeout()
}

// isConnClosed reports whether err means that the other side closed the connection.
func isConnClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || syserr.IsConnReset(err)
}
