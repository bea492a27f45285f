"""Writes one payment with version 1, 2 or 3 of its schema, through Confluent's Avro serializer."""

import os
import sys
from pathlib import Path

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import MessageField, SerializationContext

PAYMENTS = {
    "1": {"id": "payment-1", "cents": 450},
    "2": {"id": "payment-2", "cents": 1200, "currency": "USD"},
    "3": {"id": "payment-3", "cents": 99, "currency": "GBP", "payer": "customer-7"},
}

if len(sys.argv) != 2 or sys.argv[1] not in PAYMENTS:
    sys.exit("usage: producer.py 1|2|3")
version = sys.argv[1]
payment = PAYMENTS[version]

url = os.environ.get("OTTLA_REGISTRY_URL", "http://127.0.0.1:9292")
schema = Path(__file__).with_name(f"payment-v{version}.avsc").read_text()
serializer = AvroSerializer(SchemaRegistryClient({"url": url}), schema)
try:
    # The first call registers the schema under the subject payments-value.
    value = serializer(payment, SerializationContext("payments", MessageField.VALUE))
except SchemaRegistryError as error:
    sys.exit(f"the registry refused version {version}: {error}")

producer = Producer({"bootstrap.servers": os.environ.get("BOOTSTRAP_SERVERS", "127.0.0.1:9092")})
errors = []
producer.produce("payments", value, payment["id"], on_delivery=lambda error, _: errors.append(error))
if producer.flush(60) or any(errors):
    sys.exit(f"the payment was not delivered: {errors}")
print(f"wrote {payment['id']} with version {version}")
