// franz-go's registry client and wire format. Reads a job from standard input; see schemas.ts.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

type task struct {
	Topic      string
	Type       sr.SchemaType
	Schema     string
	References []sr.SchemaReference
	Data       []byte
}

type order struct {
	ID       string   `avro:"id" json:"id"`
	Quantity int32    `avro:"quantity" json:"quantity"`
	Tags     []string `avro:"tags" json:"tags"`
	Total    struct {
		Cents int32 `avro:"cents" json:"cents"`
	} `avro:"total" json:"total"`
}

var (
	job struct {
		URL         string
		Descriptors json.RawMessage
		Value       json.RawMessage
		Tasks       []task
	}
	client  *sr.Client
	message protoreflect.MessageDescriptor
	header  sr.ConfluentHeader
)

func main() {
	check(json.NewDecoder(os.Stdin).Decode(&job))
	client = must(sr.NewClient(sr.URLs(job.URL)))
	var set descriptorpb.FileDescriptorSet
	check(protojson.Unmarshal(job.Descriptors, &set))
	found := must(must(protodesc.NewFiles(&set)).FindDescriptorByName("shop.Order"))
	message = found.(protoreflect.MessageDescriptor)
	results := []map[string]any{}
	for _, each := range job.Tasks {
		results = append(results, attempt(each))
	}
	check(json.NewEncoder(os.Stdout).Encode(results))
}

func attempt(t task) (result map[string]any) {
	defer func() {
		if failure := recover(); failure != nil {
			result = map[string]any{"error": fmt.Sprint(failure)}
		}
	}()
	if t.Data == nil {
		return map[string]any{"data": write(t)}
	}
	return map[string]any{"value": read(t)}
}

func write(t task) []byte {
	schema := sr.Schema{Schema: t.Schema, Type: t.Type, References: t.References}
	id := must(client.CreateSchema(context.Background(), t.Topic+"-value", schema)).ID
	payload := []byte(job.Value)
	var index []int
	switch t.Type {
	case sr.TypeAvro:
		var value order
		check(json.Unmarshal(job.Value, &value))
		payload = must(avro.Marshal(avro.MustParse(t.Schema), value))
	case sr.TypeProtobuf:
		value := dynamicpb.NewMessage(message)
		check(protojson.Unmarshal(job.Value, value))
		payload, index = must(proto.Marshal(value)), []int{0}
	}
	return append(must(header.AppendEncode(nil, id, index)), payload...)
}

func read(t task) any {
	id, payload, err := header.DecodeID(t.Data)
	check(err)
	schema := must(client.SchemaByID(context.Background(), id))
	switch schema.Type {
	case sr.TypeAvro:
		var value order
		check(avro.Unmarshal(avro.MustParse(schema.Schema), payload, &value))
		return value
	case sr.TypeProtobuf:
		_, payload, err = header.DecodeIndex(payload, 1)
		check(err)
		value := dynamicpb.NewMessage(message)
		check(proto.Unmarshal(payload, value))
		return json.RawMessage(must(protojson.Marshal(value)))
	}
	return json.RawMessage(payload)
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}
