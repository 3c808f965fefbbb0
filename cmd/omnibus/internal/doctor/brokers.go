package doctor

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
)

// examineBrokers checks each address that the cluster advertises, because producers send records there, not to the
// bootstrap addresses. It then reads the settings of one broker.
func (e *examination) examineBrokers(ctx context.Context) []Finding {
	if e.cluster == nil {
		return nil
	}
	var findings []Finding
	for i := range e.cluster.Brokers {
		findings = append(findings, e.examineBroker(ctx, &e.cluster.Brokers[i]))
	}
	for i := range e.cluster.Brokers {
		b := &e.cluster.Brokers[i]
		if e.conns[addressOf(b)] != nil {
			e.readBrokerSettings(ctx, b)
			break
		}
	}
	return findings
}

// addressOf returns the address that a broker advertises.
func addressOf(b *kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// examineBroker checks one broker and returns one finding.
func (e *examination) examineBroker(ctx context.Context, b *kmsg.MetadataResponseBroker) Finding {
	address, subject := addressOf(b), subjectOf(b)
	elsewhere := e.elsewhere(b)
	steps := e.reach(ctx, address)
	if last := steps[len(steps)-1]; last.Status == Fail {
		if elsewhere {
			return e.unreachable(b, subject, fault{"the cluster tells its clients an address that is each client's own machine, and from here: " + last.Text, fixAdvertised(b)})
		}
		fix := fixAdvertised(b)
		if last.Check != "dns" && last.Check != "tcp" {
			fix = last.Fix
		}
		return e.unreachable(b, subject, fault{"the cluster tells its clients this address, and from here: " + last.Text, fix})
	}
	metadata, what := e.askMetadata(ctx, address)
	switch {
	case metadata == nil:
		return e.unreachable(b, subject, what)
	case clusterID(metadata) != clusterID(e.cluster):
		return e.unreachable(b, subject, fault{"another cluster answers there: " + clusterID(metadata), fixAdvertised(b)})
	case elsewhere:
		return fault{"reachable from here, and from no other machine: the cluster tells its clients an address that is each client's own", fixAdvertised(b)}.
			notes("advertised", subject)
	}
	return pass("advertised", subject, "reachable from here")
}

// elsewhere reports whether a broker advertises a loopback address, which is another machine for each client. Such an
// address is right on the machine of the broker, and for clients that reached the broker through a loopback address
// themselves, such as a tunnel.
func (e *examination) elsewhere(b *kmsg.MetadataResponseBroker) bool {
	return isLoopback(b.Host) && !slices.ContainsFunc(e.bootstrap(), func(a string) bool { return isLoopback(hostOf(a)) })
}

// subjectOf returns the broker's name for findings.
func subjectOf(b *kmsg.MetadataResponseBroker) string {
	return fmt.Sprintf("broker %d at %s", b.NodeID, addressOf(b))
}

// unreachable returns the finding for a broker that cannot be used. It is only a warning if the broker leads no partition
// of the topic.
func (e *examination) unreachable(b *kmsg.MetadataResponseBroker, subject string, what fault) Finding {
	if e.topic != "" && len(e.cluster.Topics) == 1 && e.cluster.Topics[0].ErrorCode == 0 {
		led := 0
		for _, p := range e.cluster.Topics[0].Partitions {
			if p.Leader == b.NodeID {
				led++
			}
		}
		if led == 0 {
			what.text += fmt.Sprintf("; it leads no partition of topic %s now", e.topic)
			return what.warns("advertised", subject)
		}
		what.text += fmt.Sprintf("; it leads %s of topic %s", cli.Plural(led, "partition"), e.topic)
	}
	return what.fails("advertised", subject)
}

func fixAdvertised(b *kmsg.MetadataResponseBroker) string {
	return fmt.Sprintf("set advertised.listeners of broker %d to a name and a port that clients can reach from where they run "+
		"(in Docker or Kubernetes: a listener of its own for clients outside), or start that broker", b.NodeID)
}

func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return address
	}
	return host
}

// isLoopback reports whether host is a loopback address. It does not resolve names.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return strings.EqualFold(host, "localhost") || ip != nil && ip.IsLoopback()
}

// brokerSettingsRead are the broker settings that later groups need.
var brokerSettingsRead = []string{
	"auto.create.topics.enable", "connections.max.idle.ms", "message.max.bytes", "num.partitions", "replica.lag.time.max.ms",
	"socket.receive.buffer.bytes", "socket.request.max.bytes",
}

// readBrokerSettings reads the settings of one broker. It ignores errors, because most clients neither may nor must read
// them.
func (e *examination) readBrokerSettings(ctx context.Context, b *kmsg.MetadataResponseBroker) {
	resource := kmsg.NewDescribeConfigsRequestResource()
	resource.ResourceType = kmsg.ConfigResourceTypeBroker
	resource.ResourceName = strconv.Itoa(int(b.NodeID))
	resource.ConfigNames = slices.Clone(brokerSettingsRead)
	e.brokerSettings, _ = e.readSettings(ctx, addressOf(b), resource)
}

// readSettings reads the settings of a topic or a broker. refused is the broker's error code, or 0.
func (e *examination) readSettings(
	ctx context.Context, address string, resource kmsg.DescribeConfigsRequestResource,
) (settings map[string]string, refused int16) {
	request := kmsg.NewPtrDescribeConfigsRequest()
	request.Resources = append(request.Resources, resource)
	if e.conns[address] == nil {
		if address = e.anyAddress(); address == "" {
			return nil, 0
		}
	}
	response, err := e.inquire(ctx, address, request)
	if err != nil {
		return nil, 0
	}
	settings = make(map[string]string)
	for _, answer := range response.(*kmsg.DescribeConfigsResponse).Resources {
		if answer.ErrorCode != 0 {
			return nil, answer.ErrorCode
		}
		for _, config := range answer.Configs {
			if config.Value != nil {
				settings[config.Name] = *config.Value
			}
		}
	}
	return settings, 0
}
