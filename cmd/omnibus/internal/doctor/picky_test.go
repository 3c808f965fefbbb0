package doctor_test

import (
	"encoding/binary"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/cli"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/clitest"
	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/doctor"
	"github.com/omnibus-kafka/omnibus/embedded"
	"github.com/omnibus-kafka/omnibus/internal/testutil"
)

// pickyBroker runs a broker that reports support for the newest version of every request. But it closes the connection at a
// request with a higher version than in known. pickyBroker returns its address.
func pickyBroker(t *testing.T, known map[kmsg.Key]int16) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	behind := testutil.FreeAddr(t)
	broker, err := embedded.Open(embedded.Config{Listen: behind, Advertise: listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { broker.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go pick(client, behind, known)
		}
	}()
	return listener.Addr().String()
}

// pick forwards requests until it reads one with an unknown version.
func pick(client net.Conn, broker string, known map[kmsg.Key]int16) {
	defer client.Close()
	server, err := net.Dial("tcp", broker)
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		io.Copy(client, server)
		client.Close()
	}()
	for {
		head := make([]byte, 8) // length, key, version
		if _, err := io.ReadFull(client, head); err != nil {
			return
		}
		key, version := kmsg.Key(binary.BigEndian.Uint16(head[4:])), int16(binary.BigEndian.Uint16(head[6:]))
		if highest, limited := known[key]; limited && version > highest {
			return
		}
		server.Write(head)
		if _, err := io.CopyN(server, client, int64(binary.BigEndian.Uint32(head))-4); err != nil {
			return
		}
	}
}

func TestABrokerThatHangsUpAtANewerRequestIsWorkedWith(t *testing.T) {
	for name, known := range map[string]map[kmsg.Key]int16{
		"DescribeConfigs":                  {kmsg.DescribeConfigs: 3},
		"DescribeConfigs and ApiVersions":  {kmsg.DescribeConfigs: 3, kmsg.ApiVersions: 3},
		"no DescribeConfigs whatsoever":    {kmsg.DescribeConfigs: -1},
		"what Kafka 2.3 knows of settings": {kmsg.DescribeConfigs: 2, kmsg.ApiVersions: 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			address := pickyBroker(t, known)
			for _, step := range []struct{ line, out string }{
				{"topic create orders", "orders"},
				{"produce orders", ""},
				{"consume orders --from-beginning --exit-at-end", "one\n"},
				{"topic list", "orders"},
				{"topic describe orders", "PARTITION"},
			} {
				if strings.HasPrefix(step.line, "topic describe") && known[kmsg.DescribeConfigs] < 0 {
					continue // this broker cannot return settings
				}
				r := clitest.Command{Stdin: "one\n"}.Run(t.Context(), t, append(strings.Fields(step.line), "-b", address)...)
				if r.Code != cli.ExitOK || !strings.Contains(r.Out, step.out) {
					t.Errorf("%s: exit code %d, %s%s", step.line, r.Code, r.Out, r.Err)
				}
			}
			findings, result := examine(t, "orders", "-b", address)
			for _, f := range findings {
				if f.Status == doctor.Fail {
					t.Errorf("a producer would be stopped, and is not: %+v", f)
				}
			}
			if result.Code != cli.ExitOK {
				t.Errorf("doctor: exit code %d, %s", result.Code, result.Err)
			}
		})
	}
}
