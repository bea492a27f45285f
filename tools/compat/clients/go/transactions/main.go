// franz-go: one call of transactions.ts.
package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

const partitions = 3

var (
	ctx   = context.Background()
	topic = os.Args[2]
)

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func options(more ...kgo.Opt) []kgo.Opt {
	servers := kgo.SeedBrokers(strings.Split(os.Args[1], ",")...)
	return append(more, servers, kgo.RecordPartitioner(kgo.ManualPartitioner()))
}

func producer() *kgo.Client {
	client, err := kgo.NewClient(options(kgo.TransactionalID(topic))...)
	must(err)
	_, _, err = client.ProducerID(ctx)
	must(err)
	return client
}

func send(client *kgo.Client, value string) {
	for partition := range int32(partitions) {
		record := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value)}
		must(client.ProduceSync(ctx, record).FirstErr())
	}
}

func ending(outcome string) kgo.TransactionEndTry {
	return kgo.TransactionEndTry(strings.HasPrefix(outcome, "commit"))
}

func write(client *kgo.Client, value string, end kgo.TransactionEndTry) {
	must(client.BeginTransaction())
	send(client, value)
	must(client.EndTransaction(ctx, end))
}

func fence() {
	zombie := producer()
	must(zombie.BeginTransaction())
	send(zombie, "zombie")
	successor := producer()
	fmt.Println(zombie.EndTransaction(ctx, kgo.TryCommit))
	write(successor, "successor", kgo.TryCommit)
}

func transform(input, outcome string) {
	session, err := kgo.NewGroupTransactSession(options(
		kgo.TransactionalID(topic),
		kgo.ConsumerGroup(topic),
		kgo.ConsumeTopics(input),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
	)...)
	must(err)
	defer session.Close()
	var records []*kgo.Record
	for len(records) == 0 {
		fetches := session.PollRecords(ctx, 1)
		must(fetches.Err())
		records = fetches.Records()
	}
	must(session.Begin())
	send(session.Client(), outcome+"-"+string(records[0].Value))
	_, err = session.End(ctx, ending(outcome))
	must(err)
}

func read(isolation string) {
	level := kgo.ReadCommitted()
	if isolation == "read_uncommitted" {
		level = kgo.ReadUncommitted()
	}
	client, err := kgo.NewClient(options(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(level))...)
	must(err)
	for {
		fetches := client.PollFetches(ctx)
		must(fetches.Err())
		fetches.EachRecord(func(record *kgo.Record) { fmt.Println(record.Partition, string(record.Value)) })
	}
}

func main() {
	switch call, rest := os.Args[3], os.Args[4:]; call {
	case "write":
		client := producer()
		for _, value := range rest {
			write(client, value, ending(value))
		}
	case "fence":
		fence()
	case "transform":
		transform(rest[0], rest[1])
	case "read":
		read(rest[0])
	default:
		must(fmt.Errorf("unknown call %s", call))
	}
}
