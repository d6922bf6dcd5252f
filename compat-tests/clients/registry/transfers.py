"""confluent-kafka's serializers fill one topic for each seed, and its deserializers read topics back.

usage: transfers.py write|read BOOTSTRAP REGISTRY_URL SEED...
"""
import json
import random
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    header_schema_id_serializer,
    record_subject_name_strategy,
    topic_record_subject_name_strategy,
    topic_subject_name_strategy,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

action, bootstrap, url, *seeds = sys.argv[1:]
registry = SchemaRegistryClient({"url": url})
Field = descriptor_pb2.FieldDescriptorProto
RECORDS = 4


class Case:
    """Two compatible versions of a schema with a reference. All fields are numbers, so a wrong schema decodes too."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.topic, self.package = f"t{seed}", f"p{seed}"
        self.kind = ["avro", "protobuf", "json"][seed // 3 % 3]
        self.fields = self.random.sample(["order", "cents", "count", "user"], 3)
        self.has_keys = self.random.random() < 0.4
        # Java's serializer registers Protobuf as text, and Python's as a descriptor.
        self.is_text = self.random.random() < 0.5
        strategies = [topic_subject_name_strategy] * 2
        strategies += [record_subject_name_strategy, topic_record_subject_name_strategy]
        self.conf = {"subject.name.strategy": self.random.choice(strategies)}
        if self.random.random() < 0.3:
            self.conf["schema.id.serializer"] = header_schema_id_serializer

    def names(self, version):
        return self.fields[: version + 1]

    def reference(self, name, text, kind):
        subject = name if kind == "PROTOBUF" else f"{self.package}.Money"
        registry.register_schema(subject, Schema(text, kind))
        return [SchemaReference(name, subject, 1)]

    def record(self, name, fields):
        return json.dumps({"type": "record", "name": name, "namespace": self.package, "fields": fields})

    def file(self, name, imports):
        return descriptor_pb2.FileDescriptorProto(name=name, package=self.package, syntax="proto3", dependency=imports)

    def avro(self, version):
        money = self.record("Money", [{"name": "units", "type": "long"}])
        fields = [{"name": name, "type": "long", "default": 0} for name in self.names(version)]
        fields.append({"name": "price", "type": f"{self.package}.Money"})
        return Schema(self.record("Order", fields), "AVRO", self.reference(f"{self.package}.Money", money, "AVRO"))

    def json(self, version):
        money = {"title": self.package, "type": "object", "properties": {"units": {"type": "integer"}}}
        properties = {name: {"type": "integer"} for name in self.names(version)} | {"price": {"$ref": "money.json"}}
        schema = {"title": f"{self.package}.Order", "type": "object", "properties": properties}
        schema["additionalProperties"] = False
        return Schema(json.dumps(schema), "JSON", self.reference("money.json", json.dumps(money), "JSON"))

    def message(self, version, name):
        """The second message has the fields of the first in reverse order."""
        pool = descriptor_pool.DescriptorPool()
        money = self.file(f"{self.package}/money.proto", [])
        money.message_type.add(name="Money").field.add(name="units", number=1, type=Field.TYPE_INT32, label=1)
        pool.AddSerializedFile(money.SerializeToString())
        file = self.file("order.proto", [money.name])
        for each in ["Order", "Cancellation"]:
            fields = file.message_type.add(name=each).field
            for field, number in self.numbers(version, each):
                fields.add(name=field, number=number, type=Field.TYPE_INT32, label=1)
            fields.add(name="price", number=9, type=Field.TYPE_MESSAGE, type_name=f".{self.package}.Money", label=1)
        messages = pool.AddSerializedFile(file.SerializeToString()).message_types_by_name
        return message_factory.GetMessageClass(messages[name])

    def numbers(self, version, message):
        return [(name, 1 + at if message == "Order" else 3 - at) for at, name in enumerate(self.names(version))]

    def register_text(self, version, name, context):
        head, money = f'syntax = "proto3"; package {self.package};', f"{self.package}/money.proto"
        references = self.reference(money, head + " message Money { int32 units = 1; }", "PROTOBUF")
        text = f'{head} import "{money}";'
        for each in ["Order", "Cancellation"]:
            fields = " ".join(f"int32 {field} = {number};" for field, number in self.numbers(version, each))
            text += f" message {each} {{ {fields} .{self.package}.Money price = 9; }}"
        subject = self.conf["subject.name.strategy"](context, f"{self.package}.{name}")
        registry.register_schema(subject, Schema(text, "PROTOBUF", references))

    def serialize(self, version, name, value, context):
        if self.kind == "avro":
            return AvroSerializer(registry, self.avro(version), conf=self.conf)(value, context)
        if self.kind == "json":
            return JSONSerializer(self.json(version), registry, conf=self.conf)(value, context)
        if self.is_text:
            self.register_text(version, name, context)
        message = self.message(version, name)
        conf = self.conf | {"auto.register.schemas": not self.is_text}
        return ProtobufSerializer(message, registry, conf)(message(**value), context)

    def deserialize(self, name, data, context):
        if self.kind == "avro":
            return AvroDeserializer(registry)(data, context)
        if self.kind == "json":
            return JSONDeserializer(None, schema_registry_client=registry)(data, context)
        return json_format.MessageToDict(ProtobufDeserializer(self.message(2, name), None, registry)(data, context))

    def write(self, producer):
        key_schema = self.record("Key", [{"name": "n", "type": "long"}])
        # The numbers are large, because the deserializers reject less than 6 bytes, also with a header.
        written = []
        for at in range(RECORDS):
            version, name = 1 + at * 2 // RECORDS, self.random.choice(["Order", "Cancellation"])
            value = {field: self.random.randrange(1, 10_000) for field in self.names(version)}
            value["price"] = {"units": 10**9 + at}
            key, headers = {"n": 10**12 + at} if self.has_keys else None, [("message", name.encode())]
            key_context = SerializationContext(self.topic, MessageField.KEY, headers)
            key_bytes = key and AvroSerializer(registry, key_schema, conf=self.conf)(key, key_context)
            context = SerializationContext(self.topic, MessageField.VALUE, key_context.headers)
            value_bytes = self.serialize(version, name, value, context)
            producer.produce(self.topic, value_bytes, key_bytes, headers=context.headers)
            written.append({"key": key, "value": value})
        return written

    def read(self, messages):
        read = []
        for message in (each for each in messages if each.topic() == self.topic):
            key_context = SerializationContext(self.topic, MessageField.KEY, message.headers())
            context = SerializationContext(self.topic, MessageField.VALUE, message.headers())
            try:
                key = message.key() and AvroDeserializer(registry)(message.key(), key_context)
                name = dict(message.headers())["message"].decode()
                read.append({"key": key, "value": self.deserialize(name, message.value(), context)})
            except Exception as error:
                read.append(repr(error))
        return read


cases = [Case(int(seed)) for seed in seeds]
if action == "write":
    producer = Producer({"bootstrap.servers": bootstrap})
    results = {case.topic: case.write(producer) for case in cases}
    assert producer.flush(60) == 0
else:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "fetch.wait.max.ms": 10})
    consumer.assign([TopicPartition(case.topic, 0, 0) for case in cases])
    messages = consumer.consume(RECORDS * len(cases), 60)
    results = {case.topic: case.read(messages) for case in cases}
    consumer.close()
print(json.dumps(results))
