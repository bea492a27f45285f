// A group member on franz-go: see group-members.ts.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	servers, topic, group, isShare := os.Args[1], os.Args[2], os.Args[3], os.Args[4] == "share"
	options := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(servers, ",")...),
		kgo.ConsumeTopics(topic),
		kgo.FetchMaxWait(500 * time.Millisecond),
		kgo.MetadataMinAge(500 * time.Millisecond),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	}
	if isShare {
		options = append(options, kgo.ShareGroup(group))
	} else {
		options = append(options, kgo.ConsumerGroup(group), kgo.ServerSideBalancer(), kgo.AutoCommitInterval(500*time.Millisecond))
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		log.Fatal(err)
	}
	for {
		fetches := client.PollFetches(context.Background())
		fetches.EachError(func(_ string, partition int32, err error) { log.Println(partition, err) })
		fetches.EachRecord(func(record *kgo.Record) {
			value := string(record.Value)
			switch {
			case !isShare:
				fmt.Println(value)
			case strings.HasPrefix(value, "reject"):
				record.Ack(kgo.AckReject)
			case strings.HasPrefix(value, "release") && record.DeliveryCount() == 1:
				record.Ack(kgo.AckRelease)
			default:
				fmt.Println(value)
				record.Ack(kgo.AckAccept)
			}
		})
	}
}
