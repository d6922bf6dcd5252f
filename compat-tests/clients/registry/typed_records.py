"""Seeded records of Confluent's serializers, and what its deserializers make of their copies.

usage: typed_records.py write REGISTRY_URL SEEDS    prints the cases as JSON
       typed_records.py read REGISTRY_URL FILE      prints the copies that differ from their originals
"""
import base64
import datetime
import decimal
import functools
import json
import random
import sys
import uuid

from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import any_pb2, descriptor_pb2, descriptor_pool, field_mask_pb2, message_factory, struct_pb2, timestamp_pb2

action, url, argument = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
Field = descriptor_pb2.FieldDescriptorProto
WELL_KNOWN = [any_pb2, field_mask_pb2, struct_pb2, timestamp_pb2]
UTC = datetime.timezone.utc


@functools.cache
def messages(seed, version):
    """Two messages whose fields have the same names and other numbers. Version 2 adds a field, and swaps the messages."""
    rng = random.Random(seed)
    pool = descriptor_pool.DescriptorPool()
    for each in WELL_KNOWN:
        pool.AddSerializedFile(each.DESCRIPTOR.serialized_pb)
    money = descriptor_pb2.FileDescriptorProto(name="money.proto", package="shop", syntax="proto3")
    money.message_type.add(name="Money").field.add(name="cents", number=1, type=Field.TYPE_SINT64, label=1)
    pool.AddSerializedFile(money.SerializeToString())
    imports = [each.DESCRIPTOR.name for each in WELL_KNOWN] + [money.name]
    syntax = rng.choice(["proto2", "proto3"])
    file = descriptor_pb2.FileDescriptorProto(name="events.proto", package="shop", syntax=syntax, dependency=imports)
    types = {"price": ".shop.Money", "data": ".google.protobuf.Any", "at": ".google.protobuf.Timestamp"}
    types |= {"mask": ".google.protobuf.FieldMask", "extra": ".google.protobuf.Value"}
    numbers = {name: rng.sample(range(1, 20), 9) for name in ["Order", "Cancellation"]}
    for name in ["Order", "Cancellation"] if version == 1 or rng.random() < 0.5 else ["Cancellation", "Order"]:
        message, free = file.message_type.add(name=name), iter(numbers[name])
        for each in ["sender", "receiver"]:
            message.field.add(name=each, number=next(free), type=Field.TYPE_STRING, label=1)
        for each, type_name in types.items():
            message.field.add(name=each, number=next(free), type=Field.TYPE_MESSAGE, type_name=type_name, label=1)
        entry = message.nested_type.add(name="TagsEntry", options={"map_entry": True})
        entry.field.add(name="key", number=1, type=Field.TYPE_STRING, label=1)
        entry.field.add(name="value", number=2, type=Field.TYPE_INT64, label=1)
        message.field.add(name="tags", number=next(free), type=Field.TYPE_MESSAGE, type_name=f".shop.{name}.TagsEntry", label=3)
        if version == 2:
            message.field.add(name="note", number=next(free), type=Field.TYPE_STRING, label=1)
    added = pool.AddSerializedFile(file.SerializeToString())
    return {name: message_factory.GetMessageClass(each) for name, each in added.message_types_by_name.items()}


def protobuf_record(seed, version, rng, context, conf):
    name = rng.choice(["Order", "Cancellation"])
    # A service with the classes of version 1 may pass on a message of version 2.
    is_relayed = version == 1 and rng.random() < 0.3
    value = messages(seed, 2 if is_relayed else version)[name](sender="a", receiver="b", price={"cents": -rng.getrandbits(60)})
    value.tags["k"] = rng.getrandbits(62)
    value.at.seconds = rng.choice([1_800_000_000, 2**40])
    value.mask.paths.append(rng.choice(["user.name", "address_line_1"]))
    value.extra.SetInParent()
    if rng.random() < 0.5:
        value.extra.number_value = 1.5
    value.data.Pack(rng.choice([descriptor_pb2.EnumValueDescriptorProto(name="foreign"), value.price]))
    if version == 2 or is_relayed:
        value.note = "new"
    kind = messages(seed, version)[name]
    return ProtobufSerializer(kind, registry, conf)(kind.FromString(value.SerializeToString()), context)


def avro_schema(seed, version):
    rng = random.Random(f"{seed} {version}")
    fields = {
        "at": {"type": "long", "logicalType": rng.choice(["timestamp-millis", "timestamp-micros"])},
        "total": {"type": "bytes", "logicalType": "decimal", "precision": 12, "scale": rng.choice([2, 4])},
        "id": {"type": "string", "logicalType": "uuid"},
        "count": "int" if version == 1 else "long",
    }
    listed = [{"name": name, "type": type} for name, type in rng.sample(list(fields.items()), len(fields))]
    return json.dumps({"type": "record", "name": "Order", "namespace": "shop", "fields": listed})


def avro_record(seed, version, rng, context, conf):
    at = datetime.datetime(2027, 1, 9, microsecond=rng.choice([0, 123_000, 123_456]), tzinfo=UTC)
    value = {"at": at, "total": decimal.Decimal("12.50"), "id": uuid.UUID(int=rng.getrandbits(128)), "count": rng.getrandbits(30)}
    return AvroSerializer(registry, avro_schema(seed, version), conf=conf)(value, context)


def json_record(seed, version, rng, context, conf):
    money = json.dumps({"$id": "https://example.com/money.json", "type": "integer"})
    registry.register_schema("money", Schema(money, "JSON"))
    properties = {"hash": {"type": "integer"}, "total": {"$ref": "money.json"}} | ({"note": {"type": "string"}} if version == 2 else {})
    text = json.dumps({"title": f"Order{seed}", "type": "object", "properties": properties, "additionalProperties": False})
    schema = Schema(text, "JSON", [SchemaReference("money.json", "money", 1)])
    value = {"hash": rng.getrandbits(64), "total": 9900} | ({"note": "new"} if version == 2 else {})
    return JSONSerializer(schema, registry, conf=conf)(value, context)


def write(kind, seed):
    topic, rng, records = f"{kind}-{seed}", random.Random(seed), []
    for version in [1, 1, 1, 2, 2, 2]:
        context = SerializationContext(topic, MessageField.VALUE, [])
        conf = {"schema.id.serializer": header_schema_id_serializer} if rng.random() < 0.3 else None
        value = {"PROTOBUF": protobuf_record, "AVRO": avro_record, "JSON": json_record}[kind](seed, version, rng, context, conf)
        records.append({"value": value.hex(), "headers": {name: each.hex() for name, each in context.headers}})
    return {"kind": kind, "seed": seed, "topic": topic, "records": records}


def meaning(kind, seed, topic, record):
    headers = [(name, bytes.fromhex(each)) for name, each in record["headers"].items()]
    context, value = SerializationContext(topic, MessageField.VALUE, headers), bytes.fromhex(record["value"])
    if kind == "AVRO":
        try:
            return AvroDeserializer(registry)(value, context)
        except OverflowError:
            return "a time out of range"
    if kind == "JSON":
        return JSONDeserializer(None, schema_registry_client=registry)(value, context)
    # The deserializer takes its class from the caller, so the message is looked up as a generic consumer does.
    prefix = headers[0][1] if headers else value
    if headers:
        schema = registry.get_schema_by_guid(str(uuid.UUID(bytes=prefix[1:17])), fmt="serialized")
    else:
        schema = registry.get_schema(int.from_bytes(prefix[1:5]), fmt="serialized")
    indexes = prefix[17 if headers else 5 :]
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(schema.schema_str))
    name = file.message_type[0 if indexes[0] == 0 else indexes[1] // 2].name
    read = ProtobufDeserializer(messages(seed, 2)[name], None, registry)(value, context)
    return name, read.SerializeToString(deterministic=True).hex()


if action == "write":
    print(json.dumps([write(kind, seed) for seed in range(int(argument)) for kind in ["AVRO", "PROTOBUF", "JSON"]]))
else:
    with open(argument, encoding="utf-8") as file:
        copies = json.load(file)
    pairs = [(each, *(meaning(each["kind"], each["seed"], each["topic"], each[side]) for side in ["original", "copy"])) for each in copies]
    print(json.dumps([f"{each['topic']} through {each['path']}: {before} became {after}" for each, before, after in pairs if before != after]))
