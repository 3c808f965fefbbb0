// A client of clients_test.go: a sarama from before 1.46, which does not negotiate versions. It prints the values that it gives up on.
package main

import (
	"fmt"
	"io"
	"log"
	"math"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
)

func main() {
	address, topics, codecs := os.Args[1], strings.Split(os.Args[2], ","), strings.Split(os.Args[3], ",")
	producers := make(map[string]sarama.SyncProducer)
	for _, codec := range codecs {
		config := sarama.NewConfig()
		config.Version, config.Producer.Return.Successes = sarama.V2_8_0_0, true
		config.Producer.Idempotent, config.Producer.RequiredAcks, config.Net.MaxOpenRequests = true, sarama.WaitForAll, 1
		config.Producer.Retry.Max, config.Metadata.Retry.Max, config.Metadata.Retry.Backoff = 10_000, math.MaxInt32, 50*time.Millisecond
		err := config.Producer.Compression.UnmarshalText([]byte(codec))
		if err == nil {
			producers[codec], err = sarama.NewSyncProducer([]string{address}, config)
		}
		if err != nil {
			log.Fatal(err)
		}
	}
	var stopped atomic.Bool
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stopped.Store(true)
	}()
	n := 0
	for ; !stopped.Load(); n++ {
		for codec, producer := range producers {
			stream := "sarama-1.45/" + codec
			key, value := fmt.Sprint(stream, " ", n%24), fmt.Sprint(stream, " ", n, " ", strings.Repeat("x", 200))
			message := &sarama.ProducerMessage{Topic: topics[n%len(topics)], Key: sarama.StringEncoder(key), Value: sarama.StringEncoder(value)}
			if _, _, err := producer.SendMessage(message); err != nil {
				fmt.Println(value)
			}
		}
		time.Sleep(5 * time.Millisecond)
	}
	fmt.Println(n)
}
