"""confluent-kafka for Python: one call of transactions.ts."""
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

PARTITIONS = 3
WAIT_S = 60
SERVERS, TOPIC, CALL, *REST = sys.argv[1:]


def new_producer():
    producer = Producer({"bootstrap.servers": SERVERS, "transactional.id": TOPIC})
    producer.init_transactions(WAIT_S)
    return producer


def new_consumer(isolation):
    return Consumer({
        "bootstrap.servers": SERVERS,
        "group.id": TOPIC,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": isolation,
    })


def next_message(consumer):
    while True:
        message = consumer.poll(0.2)
        if message is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        return message


def begin_and_send(producer, value):
    producer.begin_transaction()
    for partition in range(PARTITIONS):
        producer.produce(TOPIC, value, partition=partition)
    producer.flush(WAIT_S)


def end(producer, outcome):
    if outcome.startswith("commit"):
        producer.commit_transaction(WAIT_S)
    else:
        producer.abort_transaction(WAIT_S)


def write(*values):
    producer = new_producer()
    for value in values:
        begin_and_send(producer, value)
        end(producer, value)


def fence():
    zombie = new_producer()
    begin_and_send(zombie, "zombie")
    successor = new_producer()
    try:
        zombie.commit_transaction(WAIT_S)
    except KafkaException as error:
        print(error)
    begin_and_send(successor, "successor")
    successor.commit_transaction(WAIT_S)


def transform(source, outcome):
    producer = new_producer()
    consumer = new_consumer("read_committed")
    consumer.subscribe([source])
    message = next_message(consumer)
    begin_and_send(producer, f"{outcome}-{message.value().decode()}")
    offsets = [TopicPartition(source, 0, message.offset() + 1)]
    producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), WAIT_S)
    end(producer, outcome)
    consumer.close()


def read(isolation):
    consumer = new_consumer(isolation)
    consumer.assign([TopicPartition(TOPIC, partition, 0) for partition in range(PARTITIONS)])
    while True:
        message = next_message(consumer)
        print(message.partition(), message.value().decode(), flush=True)


{"write": write, "fence": fence, "transform": transform, "read": read}[CALL](*REST)
