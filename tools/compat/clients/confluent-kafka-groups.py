"""A group member on librdkafka: see group-members.ts."""
import sys

from confluent_kafka import AcknowledgeType, Consumer, ShareConsumer

servers, topic, group, protocol = sys.argv[1:]
config = {"bootstrap.servers": servers, "group.id": group}


def consume() -> None:
    consumer = Consumer(
        {**config, "group.protocol": protocol, "auto.offset.reset": "earliest", "auto.commit.interval.ms": 500}
    )
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(0.2)
        if message is None:
            continue
        if message.error():
            print(message.error(), file=sys.stderr)
        else:
            print(message.value().decode(), flush=True)


def share() -> None:
    consumer = ShareConsumer({**config, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    while True:
        for message in consumer.poll(0.2):
            value = message.value().decode()
            if value.startswith("reject"):
                consumer.acknowledge(message, AcknowledgeType.REJECT)
            elif value.startswith("release") and message.delivery_count() == 1:
                consumer.acknowledge(message, AcknowledgeType.RELEASE)
            else:
                print(value, flush=True)
                consumer.acknowledge(message, AcknowledgeType.ACCEPT)


if protocol == "share":
    share()
else:
    consume()
