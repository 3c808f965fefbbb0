package embedded

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// corrected returns the frame of kfake's answer, or a new one if Kafka would answer otherwise.
func corrected(request outstanding, frame []byte) []byte {
	switch request.key {
	case keyDescribeConfigs:
		return rewritten(frame, request.version, kmsg.NewPtrDescribeConfigsResponse(), correctConfigs)
	case keyDescribeTopicPartitions:
		return rewritten(frame, request.version, kmsg.NewPtrDescribeTopicPartitionsResponse(), correctPartitions)
	case keyShareFetch:
		return rewritten(frame, request.version, kmsg.NewPtrShareFetchResponse(), correctShares)
	}
	return frame
}

// rewritten reads a frame into response, and returns a frame of the response after correct has changed it.
func rewritten[R kmsg.Response](frame []byte, version int16, response R, correct func(R)) []byte {
	response.SetVersion(version)
	bodyAt := answerHeadBytes
	if response.IsFlexible() {
		bodyAt++ // no tagged fields
	}
	if len(frame) < bodyAt || response.ReadFrom(frame[bodyAt:]) != nil {
		return frame
	}
	correct(response)
	mended := response.AppendTo(append([]byte(nil), frame[:bodyAt]...))
	binary.BigEndian.PutUint32(mended, uint32(len(mended)-sizeBytes))
	return mended
}

// correctPartitions replaces null lists with empty ones. Kafka's AdminClient fails at null with a NullPointerException.
func correctPartitions(response *kmsg.DescribeTopicPartitionsResponse) {
	for i := range response.Topics {
		for j := range response.Topics[i].Partitions {
			partition := &response.Topics[i].Partitions[j]
			partition.EligibleLeaderReplicas, partition.LastKnownELR = []int32{}, []int32{}
		}
	}
}

// correctShares replaces null records with empty ones, at which Java's share consumer stops, and marks append times in Kafka's way.
func correctShares(response *kmsg.ShareFetchResponse) {
	for i := range response.Topics {
		for j := range response.Topics[i].Partitions {
			partition := &response.Topics[i].Partitions[j]
			if partition.Records == nil {
				partition.Records = []byte{}
			}
			separateAll(partition.Records, 0)
		}
	}
}
