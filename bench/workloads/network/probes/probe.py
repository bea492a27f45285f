"""The probe of `../vanished-host.ts` on librdkafka: probe.py SERVERS TOPIC GROUPS [KEY=VALUE]..."""
import sys
import threading
import time

from confluent_kafka import Consumer, Producer

servers, topic, groups, *pairs = sys.argv[1:]
settings = {"bootstrap.servers": servers, "log_level": 0, **dict(pair.split("=") for pair in pairs)}
PERIOD_SECONDS = 0.5


def report(role, group):
    sys.stdout.write(f"{role} {group}\n")
    sys.stdout.flush()


def produce(group):
    def delivered(error, _message):
        if error is None:
            report("producer", group)

    producer = Producer(settings)
    while True:
        producer.produce(topic, b"probe", on_delivery=delivered)
        producer.flush()
        time.sleep(PERIOD_SECONDS)


def consume(group):
    consumer = Consumer({**settings, "group.id": group})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is not None and message.error() is None:
            report("consumer", group)


for each in groups.split(","):
    for role in (produce, consume):
        threading.Thread(target=role, args=(each,)).start()
