// Sends a record, then prints the topic as a member of a group. See docs/grpc-records.md.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	pb "example.com/records/ottla/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

func main() {
	address, _, _ := strings.Cut(cmp.Or(os.Getenv("OTTLA_BOOTSTRAP_SERVERS"), "127.0.0.1:9192"), ",")
	records := pb.NewRecordsClient(must(grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))))
	ctx := context.Background()

	hello := &pb.NewRecord{Key: []byte("go"), Value: []byte("Hello from Go")}
	if sent := must(records.Send(ctx, &pb.SendRequest{Topic: "greetings", Records: []*pb.NewRecord{hello}})); sent.Failed > 0 {
		log.Fatal(sent.Results[0].Error.Message)
	}

	// If a Send on the stream fails, the next Recv returns the reason.
	stream := must(records.Subscribe(ctx))
	stream.Send(&pb.SubscribeRequest{Start: &pb.SubscribeStart{GroupId: "greeters", Topics: []string{"greetings"}, FromBeginning: true}})
	for {
		for _, record := range must(stream.Recv()).Records {
			fmt.Println(string(record.Value))
			done := &pb.Acknowledgement{Topic: record.Topic, Partition: record.Partition, Offset: record.Offset}
			stream.Send(&pb.SubscribeRequest{Acknowledge: []*pb.Acknowledgement{done}})
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
