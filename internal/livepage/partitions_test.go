package livepage

import (
	"testing"
	"time"

	"github.com/omnibus-kafka/omnibus"
	"github.com/omnibus-kafka/omnibus/internal/broker"
)

func TestPartitions_AreFoundByNumberAndTopic(t *testing.T) {
	inBubble(t, 250, omnibus.Config{}, func(r *rig) {
		for partition := range int32(250) { // before anybody watches
			r.enqueue(partition, 1)
		}
		time.Sleep(time.Second)
		for text, want := range map[string]int{
			"13": 1, "ord/13": 1, "orders/": 250, "rde": 250, "clicks/13": 0, "250": 0,
			"orders-13": 1, "clicks-13": 0, "orders-x": 0,
		} {
			found := get[foundPartitions](r, "partitions?find="+text)
			if found.Total != want || len(found.Partitions) != min(want, foundMax) || want == 1 && found.Partitions[0].Partition != 13 {
				t.Errorf("%s: got %d, of which %d are listed", text, found.Total, len(found.Partitions))
			}
		}
	})
}

func TestBusiestPartitions_StayLongEnoughToBeRead(t *testing.T) {
	inBubble(t, 2*namedMax, omnibus.Config{}, func(r *rig) {
		firstListed := func(from int32) int32 {
			for partition := range int32(namedMax) {
				r.enqueue(from+partition, 1+10*int(from))
			}
			time.Sleep(time.Second)
			return get[pageState](r, "state").Partitions.Busiest[0].Partition
		}
		get[pageState](r, "state")
		firstListed(0)
		for second := 2; second < 13; second++ {
			if first := firstListed(namedMax); second < 9 && first != 0 || second == 12 && first != namedMax {
				t.Errorf("after %d s, the list begins with partition %d", second, first)
			}
		}
	})
}

func TestPartitions_ADashMayBelongToTheTopic(t *testing.T) {
	at := broker.TopicPartition{Topic: "eu-orders-2", Partition: 13}
	for text, want := range map[string]bool{
		"eu-orders": true, "orders-2": true, "orders-2-13": true, "orders-2/13": true, "orders-2-1": false, "orders-3": false, "2": false,
	} {
		if got := partitionMatcher(text)(at); got != want {
			t.Errorf("%s: got %v", text, got)
		}
	}
}
