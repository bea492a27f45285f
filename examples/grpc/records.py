"""Sends a record, then prints the topic as a member of a group. See docs/grpc-records.md."""
import os
import queue

import grpc
from ottla.v1 import ottla_pb2 as pb, ottla_pb2_grpc

address = os.environ.get("OTTLA_BOOTSTRAP_SERVERS", "127.0.0.1:9192").split(",")[0]
records = ottla_pb2_grpc.RecordsStub(grpc.insecure_channel(address))

sent = records.Send(pb.SendRequest(topic="greetings", records=[pb.NewRecord(key=b"python", value=b"Hello from Python")]))
if sent.failed:
    raise SystemExit(sent.results[0].error.message)

requests = queue.SimpleQueue()
requests.put(pb.SubscribeRequest(start=pb.SubscribeStart(group_id="greeters", topics=["greetings"], from_beginning=True)))
for response in records.Subscribe(iter(requests.get, None)):
    for record in response.records:
        print(record.value.decode(), flush=True)
        done = pb.Acknowledgement(topic=record.topic, partition=record.partition, offset=record.offset)
        requests.put(pb.SubscribeRequest(acknowledge=[done]))
