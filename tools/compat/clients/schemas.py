"""Confluent's Python serializers. Reads a job from standard input; see ../schemas.ts."""

import base64
import json
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

HEADER = "__value_schema_id"

job = json.load(sys.stdin)
registry = SchemaRegistryClient({"url": job["url"]})
pool = descriptor_pool.Default()
for file in job["descriptors"]["file"]:
    pool.Add(json_format.ParseDict(file, descriptor_pb2.FileDescriptorProto()))
Order = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def write(task):
    conf = {"schema.id.serializer": header_schema_id_serializer} if task["inHeader"] else {}
    value = job["value"]
    if task["type"] == "AVRO":
        serializer = AvroSerializer(registry, task["schema"], conf=conf)
    elif task["type"] == "JSON":
        serializer = JSONSerializer(task["schema"], registry, conf=conf)
    else:
        serializer = ProtobufSerializer(Order, registry, conf=conf)
        value = json_format.ParseDict(value, Order())
    context = SerializationContext(task["topic"], MessageField.VALUE, [])
    result = {"data": base64.b64encode(serializer(value, context)).decode()}
    for _, header in context.headers:
        result["header"] = base64.b64encode(header).decode()
    return result


def read(task):
    headers = [(HEADER, base64.b64decode(task["header"]))] if "header" in task else []
    context = SerializationContext(task["topic"], MessageField.VALUE, headers)
    data = base64.b64decode(task["data"])
    if task["type"] == "AVRO":
        return {"value": AvroDeserializer(registry)(data, context)}
    if task["type"] == "JSON":
        return {"value": JSONDeserializer(None, schema_registry_client=registry)(data, context)}
    message = ProtobufDeserializer(Order, schema_registry_client=registry)(data, context)
    return {"value": json_format.MessageToDict(message)}


def attempt(task):
    try:
        return read(task) if "data" in task else write(task)
    except Exception as error:
        return {"error": repr(error)}


json.dump([attempt(task) for task in job["tasks"]], sys.stdout)
