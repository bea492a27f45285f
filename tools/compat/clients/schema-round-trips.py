"""Confluent's Python serializers, for generated schemas. See ../schema-round-trips.ts."""

import base64
import datetime
import decimal
import functools
import importlib
import json
import os
import sys

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.serialization import MessageField, SerializationContext

EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
TAGS = {
    "int": int,
    "float": float,
    "bytes": bytes.fromhex,
    "decimal": decimal.Decimal,
    "millis": lambda text: EPOCH + datetime.timedelta(milliseconds=int(text)),
}

job = json.load(sys.stdin, object_hook=lambda it: TAGS[it["$tag"]](it["text"]) if "$tag" in it else it)
registry = SchemaRegistryClient({"url": job["url"]})


def module(name):
    return importlib.import_module(f"confluent_kafka.schema_registry.{name}")


def exactly(value):
    """Unlike ==, this tells 0.0 from -0.0 and 1 from True, and finds NaN equal to itself."""
    return json.dumps(value, sort_keys=True, default=repr)


@functools.cache
def compiled(index, schema):
    from grpc_tools import protoc

    name = f"generated{index}"
    with open(f"{name}.proto", "w", encoding="utf-8") as file:
        file.write(schema)
    well_known = os.path.join(os.path.dirname(protoc.__file__), "_proto")
    if protoc.main(["protoc", "-I.", f"-I{well_known}", "--python_out=.", f"{name}.proto"]) != 0:
        raise ValueError("protoc refuses the schema")
    importlib.invalidate_caches()
    return importlib.import_module(f"{name}_pb2")


def name_in_registry(data):
    """The message that a record's indexes name. Python's deserializer uses the class that it is given."""
    from google.protobuf.descriptor_pb2 import FileDescriptorProto

    schema = registry.get_schema(int.from_bytes(data[1:5], "big"), fmt="serialized")
    scope = FileDescriptorProto.FromString(base64.b64decode(schema.schema_str))
    names, messages = [scope.package], scope.message_type
    # Each index is small, so its zigzag varint is one byte.
    for byte in data[6 : 6 + data[5] // 2] or [0]:
        names.append(messages[byte // 2].name)
        messages = messages[byte // 2].nested_type
    return ".".join(names)


def protobuf(task, data, context):
    from google.protobuf import text_format

    path = task["messageName"].split(".")[1:]
    Message = functools.reduce(getattr, path, compiled(task["index"], task["schema"]))
    message = text_format.Parse(task["peer"]["text"], Message())
    message.MergeFromString(bytes.fromhex(task["peer"]["unknown"]))
    if data is None:
        # Half of the schemas are normalized, which must not move a message.
        conf = {"normalize.schemas": task["index"] // 4 % 2 == 1}
        return module("protobuf").ProtobufSerializer(Message, registry, conf)(message, context)
    expect(name_in_registry(data), task["messageName"])
    read = module("protobuf").ProtobufDeserializer(Message, schema_registry_client=registry)(data, context)
    expect(*[each.SerializeToString(deterministic=True) for each in (read, message)])


def avro(task, data, context):
    if data is None:
        return module("avro").AvroSerializer(registry, task["schema"])(task["peer"], context)
    expect(exactly(module("avro").AvroDeserializer(registry)(data, context)), exactly(task["peer"]))


def json_schema(task, data, context):
    if data is None:
        return module("json_schema").JSONSerializer(task["schema"], registry)(task["peer"], context)
    read = module("json_schema").JSONDeserializer(None, schema_registry_client=registry)(data, context)
    expect(exactly(read), exactly(task["peer"]))


def expect(actual, expected):
    if actual != expected:
        raise ValueError(f"got {actual}, expected {expected}")


def attempt(task):
    perform = {"AVRO": avro, "JSON": json_schema, "PROTOBUF": protobuf}[task["type"]]
    context = SerializationContext(f"python-{task['type']}-{task['index']}", MessageField.VALUE, [])
    try:
        data = perform(task, base64.b64decode(task["data"]) if "data" in task else None, context)
        return {} if data is None else {"data": base64.b64encode(data).decode()}
    except Exception as error:
        return {"error": repr(error)}


sys.path.insert(0, os.getcwd())
json.dump([attempt(task) for task in job["tasks"]], sys.stdout)
