package kafkaapi

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/omnibus-kafka/omnibus/cmd/omnibus/internal/agent/intake"
)

// versionsMax has the requests that are served, with their latest versions. A client with a fixed version of Kafka sends those
// without asking. Clients choose their record format and codecs by Fetch and FindCoordinator, so these are listed too.
var versionsMax = map[kmsg.Key]int16{
	kmsg.Produce: 13, kmsg.Fetch: 11, kmsg.Metadata: 13, kmsg.FindCoordinator: 2, kmsg.ApiVersions: 4, kmsg.InitProducerID: 5,
}

// produceByID is the first version of Produce that has topic ids in place of names. It is served, but not advertised: by its name,
// a repeated batch is recognized even if the topic is no longer known, and a client needs no fresh metadata to send it.
const produceByID = 13

const (
	nodeID    = 1
	clusterID = "omnibus-agent"
	// controlBytesMax limits requests other than Produce.
	controlBytesMax = 64 << 10

	producersOnlyMessage = "omnibus agent serves only producers without transactions: connect this client to the cluster itself"
)

// handleRequest reads the rest of a request, and returns its response. An error ends the connection.
func (c *conn) handleRequest(key kmsg.Key, version int16, in *requestReader, r *response) (kmsg.Response, error) {
	versionMax, advertised := versionsMax[key]
	switch {
	case key == kmsg.ApiVersions:
		in.skip(in.remaining)
		return apiVersions(version), in.err
	case !advertised || key == kmsg.Fetch:
		return nil, fmt.Errorf("the request %s is not supported: %s", key.Name(), producersOnlyMessage)
	case version < 0 || version > versionMax:
		return nil, fmt.Errorf("version %d of %s is not supported, want at most %d", version, key.Name(), versionMax)
	}
	request := key.Request()
	request.SetVersion(version)
	in.flexible, r.flexible = request.IsFlexible(), request.IsFlexible()
	in.skipTags() // of the header
	switch {
	case key == kmsg.Produce:
		return c.handleProduce(version, in, r)
	case in.remaining > controlBytesMax:
		return nil, fmt.Errorf("the request %s has %d bytes, and the limit is %d", key.Name(), in.remaining, controlBytesMax)
	case in.err != nil:
		return nil, in.err
	}
	if err := cmp.Or(request.ReadFrom(in.readFull(make([]byte, in.remaining))), in.err); err != nil {
		return nil, fmt.Errorf("the request %s cannot be read: %w", key.Name(), cmp.Or(in.err, err))
	}
	switch request := request.(type) {
	case *kmsg.MetadataRequest:
		return c.handleMetadata(request), nil
	case *kmsg.InitProducerIDRequest:
		return initProducerID(request), nil
	}
	return findCoordinator(request.(*kmsg.FindCoordinatorRequest)), nil
}

func apiVersions(version int16) kmsg.Response {
	response := kmsg.NewPtrApiVersionsResponse()
	if response.Version = version; version < 0 || version > versionsMax[kmsg.ApiVersions] {
		response.Version, response.ErrorCode = 0, kerr.UnsupportedVersion.Code // the client tries again with a listed version
	}
	for key, versionMax := range versionsMax {
		if key == kmsg.Produce {
			versionMax = produceByID - 1
		}
		response.ApiKeys = append(response.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: key.Int16(), MaxVersion: versionMax})
	}
	return response
}

// initProducerID returns a random id, so that no counter has to be stored.
func initProducerID(request *kmsg.InitProducerIDRequest) kmsg.Response {
	response := request.ResponseKind().(*kmsg.InitProducerIDResponse)
	if request.TransactionalID != nil {
		response.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
	} else {
		response.ProducerID = rand.Int64()
	}
	return response
}

// findCoordinator rejects consumer groups and transactions with errors that clients do not retry.
func findCoordinator(request *kmsg.FindCoordinatorRequest) kmsg.Response {
	const transactionCoordinator = 1
	response := request.ResponseKind().(*kmsg.FindCoordinatorResponse)
	response.ErrorCode, response.ErrorMessage, response.NodeID = kerr.GroupAuthorizationFailed.Code, new(producersOnlyMessage), -1
	if request.CoordinatorType == transactionCoordinator {
		response.ErrorCode = kerr.TransactionalIDAuthorizationFailed.Code
	}
	return response
}

func (c *conn) handleMetadata(request *kmsg.MetadataRequest) kmsg.Response {
	response := request.ResponseKind().(*kmsg.MetadataResponse)
	host, portText, _ := net.SplitHostPort(cmp.Or(c.Advertise, c.socket.LocalAddr().String()))
	port, _ := strconv.Atoi(portText)
	response.Brokers = []kmsg.MetadataResponseBroker{{NodeID: nodeID, Host: host, Port: int32(port)}}
	response.ClusterID, response.ControllerID = new(clusterID), nodeID
	replicas := []int32{nodeID}
	topics, unknownIDs := c.requestedTopics(request)
	for _, id := range unknownIDs {
		t := kmsg.NewMetadataResponseTopic()
		t.TopicID, t.ErrorCode = id, kerr.UnknownTopicID.Code
		response.Topics = append(response.Topics, t)
	}
	for _, topic := range topics {
		t := kmsg.NewMetadataResponseTopic()
		t.Topic = &topic.Name
		if err := topic.Err(); err != nil {
			t.ErrorCode = intake.ReasonOf(err).Kafka.Code
			c.Store.Log.Warn("a Kafka client cannot use a topic", "client", c.clientID, "error", err)
		} else {
			t.TopicID = topic.ID()
		}
		for partition := range topic.Partitions {
			t.Partitions = append(t.Partitions, kmsg.MetadataResponseTopicPartition{
				Partition: partition, Leader: nodeID, LeaderEpoch: -1, Replicas: replicas, ISR: replicas,
			})
		}
		response.Topics = append(response.Topics, t)
	}
	return response
}

func (c *conn) requestedTopics(request *kmsg.MetadataRequest) (topics []*intake.Topic, unknownIDs []intake.TopicID) {
	if request.Topics == nil || request.Version == 0 && len(request.Topics) == 0 { // version 0 has no null
		return c.Store.Topics.All(), nil
	}
	var names []string
	for _, t := range request.Topics {
		if t.Topic != nil && t.TopicID == (intake.TopicID{}) {
			names = append(names, *t.Topic)
		} else if name, found := c.Store.Topics.NameOf(t.TopicID); found {
			names = append(names, name)
		} else {
			unknownIDs = append(unknownIDs, t.TopicID)
		}
	}
	slices.Sort(names)
	return c.Store.Topics.Topics(slices.Compact(names)), unknownIDs
}
