// Package front makes brokers look like those of another vendor, which lack some requests or have another login. It is a proxy on the
// loopback interface that understands Kafka's frames. It does not support acks=0.
package front

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// Options are the differences from the brokers behind the front.
type Options struct {
	// Without lists requests that are not offered. Such a request closes the connection.
	Without []kmsg.Key
	// Oldest has the oldest version of some requests. An older one closes the connection.
	Oldest map[kmsg.Key]int16
	// WithoutProducerIDs removes the producer id and the sequence from fetched batches.
	WithoutProducerIDs bool
	// Login is required of each connection, unless it is nil.
	Login Login
}

// VersionsWithout returns the newest versions of all requests but one. With kfake.MaxVersions, a fake broker lacks it without a front.
func VersionsWithout(key kmsg.Key) *kversion.Versions {
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(key.Int16(), -1)
	return versions
}

// Front is a listener for each broker.
type Front struct {
	options   Options
	addresses []string
	// replacements has each broker's address and that of its listener, as they are encoded in responses.
	replacements [][2][]byte
}

// Start puts a front before brokers on 127.0.0.1, until the test ends.
func Start(t testing.TB, brokers []string, options Options) *Front {
	t.Helper()
	f := &Front{options: options}
	var listeners []net.Listener
	for _, broker := range brokers {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		listeners = append(listeners, listener)
		f.addresses = append(f.addresses, listener.Addr().String())
		f.replacements = append(f.replacements, [2][]byte{encodeAddress(broker), encodeAddress(listener.Addr().String())})
	}

	for i, listener := range listeners {
		go f.accept(listener, brokers[i])
	}
	return f
}

// Brokers returns the addresses for clients.
func (f *Front) Brokers() []string { return f.addresses }

func encodeAddress(address string) []byte {
	parsed := netip.MustParseAddrPort(address)
	return binary.BigEndian.AppendUint32([]byte(parsed.Addr().String()), uint32(parsed.Port()))
}

func (f *Front) accept(listener net.Listener, broker string) {
	for {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		go f.serve(client, broker)
	}
}

// exchange is a request that waits for its turn to be answered.
type exchange struct {
	key     kmsg.Key
	version int16
	own     []byte // the response, if the front gives it itself
}

// serve forwards the requests of one connection. What a client wrote before it died still reaches the broker.
func (f *Front) serve(client net.Conn, broker string) {
	defer client.Close()
	server, err := net.Dial("tcp", broker)
	if err != nil {
		return
	}
	defer server.Close()

	exchanges := make(chan exchange, 1024)
	var responding sync.WaitGroup
	responding.Go(func() { f.respond(client, server, exchanges) })
	defer responding.Wait()
	defer close(exchanges)

	var login session
	for {
		request, err := readFrame(client)
		if err != nil {
			return
		}
		e := exchange{key: kmsg.Key(binary.BigEndian.Uint16(request)), version: int16(binary.BigEndian.Uint16(request[2:]))}

		switch {
		case slices.Contains(f.options.Without, e.key) || e.version < f.options.Oldest[e.key]:
			return
		case f.options.Login == nil || e.key == kmsg.ApiVersions:
			writeFrame(server, request)
		case e.key == kmsg.SASLHandshake || e.key == kmsg.SASLAuthenticate:
			e.own = login.handle(f.options.Login, e, request)
		case login.isValid():
			writeFrame(server, request)
		default:
			return
		}

		exchanges <- e
		if login.rejected {
			return
		}
	}
}

// respond writes the responses in the order of the requests.
func (f *Front) respond(client, server net.Conn, exchanges <-chan exchange) {
	for e := range exchanges {
		if e.own != nil {
			writeFrame(client, e.own)
			continue
		}
		response, err := readFrame(server)
		if err != nil {
			client.Close()
			continue
		}
		writeFrame(client, f.rewrite(e, response))
	}
}

// rewrite returns a broker's response as the client is to see it.
func (f *Front) rewrite(e exchange, frame []byte) []byte {
	for _, r := range f.replacements {
		frame = bytes.ReplaceAll(frame, r[0], r[1])
	}

	response := e.key.Response()
	response.SetVersion(e.version)
	switch response := response.(type) {
	case *kmsg.ApiVersionsResponse:
		if response.ReadFrom(frame[4:]) == nil && response.ErrorCode == 0 {
			f.changeVersions(response)
			return encodeResponse(frame[:4], response)
		}
	case *kmsg.FetchResponse:
		if f.options.WithoutProducerIDs && response.ReadFrom(frame[headerBytes(response):]) == nil {
			removeProducerIDs(response)
			return encodeResponse(frame[:4], response)
		}
	}
	return frame
}

func (f *Front) changeVersions(response *kmsg.ApiVersionsResponse) {
	response.ApiKeys = slices.DeleteFunc(response.ApiKeys, func(api kmsg.ApiVersionsResponseApiKey) bool {
		return slices.Contains(f.options.Without, kmsg.Key(api.ApiKey))
	})
	for i := range response.ApiKeys {
		api := &response.ApiKeys[i]
		api.MinVersion = max(api.MinVersion, f.options.Oldest[kmsg.Key(api.ApiKey)])
	}
}

// removeProducerIDs sets producer id, epoch and sequence of each batch to -1. It leaves the checksums wrong.
func removeProducerIDs(response *kmsg.FetchResponse) {
	const producerFrom, producerTo = 43, 57
	for _, topic := range response.Topics {
		for _, partition := range topic.Partitions {
			for data := partition.RecordBatches; len(data) >= producerTo; {
				copy(data[producerFrom:producerTo], bytes.Repeat([]byte{0xFF}, producerTo-producerFrom))
				size := 12 + int(binary.BigEndian.Uint32(data[8:]))
				data = data[min(size, len(data)):]
			}
		}
	}
}

// headerBytes returns the size of a response's header without tags.
func headerBytes(response kmsg.Response) int {
	if response.IsFlexible() && response.Key() != kmsg.ApiVersions.Int16() {
		return 5
	}
	return 4
}

func encodeResponse(correlationID []byte, response kmsg.Response) []byte {
	header := make([]byte, headerBytes(response))
	copy(header, correlationID)
	return response.AppendTo(header)
}

func readFrame(from io.Reader) ([]byte, error) {
	var size uint32
	if err := binary.Read(from, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	frame := make([]byte, size)
	_, err := io.ReadFull(from, frame)
	return frame, err
}

// writeFrame ignores errors, because the next read finds them.
func writeFrame(to io.Writer, frame []byte) {
	to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
}
