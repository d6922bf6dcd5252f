"""As `produce` of Load.java, with librdkafka. Under the name "group" it consumes instead, and prints each offset that it has committed.
Under the name "reader" it consumes with automatic commits, and prints each record."""
import select
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer

_, _, servers, topic, partitions, name, per_second, *more = sys.argv
settings = {"bootstrap.servers": servers, "reconnect.backoff.max.ms": 1000, **dict(each.split("=", 1) for each in more)}


def running():
    return not select.select([sys.stdin], [], [], 0)[0]


def report(outcome, partition, offset, value, last=0):
    print(outcome, partition, offset, value, int(time.time() * 1000), last, flush=True)


def delivered(error, message):
    outcome, last = ("f", error) if error else ("a", 1000 * (message.latency() or 0))
    offset = -1 if message.offset() is None else message.offset()
    report(outcome, message.partition(), offset, message.value().decode(), last)


def produce():
    producer = Producer({"enable.idempotence": True, "message.timeout.ms": 600000, **settings})
    number = 0
    while running():
        producer.produce(topic, f"{name}:{number}", partition=number % int(partitions), on_delivery=delivered)
        number += 1
        producer.poll(0)
        time.sleep(1 / int(per_second))
    producer.flush()


def consume():
    consumer = Consumer({"group.id": name, "enable.auto.commit": False, "auto.offset.reset": "earliest", **settings})
    consumer.subscribe([topic])
    committed = {}
    while running():
        messages = [each for each in consumer.consume(1000, 0.1) if not each.error()]
        for message in messages:
            if message.offset() < committed.get(message.partition(), 0):
                report("f", message.partition(), message.offset(), "-", "delivered again after its commit")
        try:
            for each in consumer.commit(asynchronous=False) if messages else []:
                if not each.error and each.offset > committed.get(each.partition, 0):
                    committed[each.partition] = each.offset
                    report("a", each.partition, each.offset, "-")
        except KafkaException:
            continue  # The next commit includes these messages.
    consumer.close()


def read():
    consumer = Consumer({"auto.offset.reset": "earliest", **settings})
    consumer.subscribe([topic])
    while running():
        for message in consumer.consume(1000, 0.1):
            if message.error():
                report("f", message.partition(), -1, "-", message.error())
            else:
                report("a", message.partition(), message.offset(), message.value().decode())
    consumer.close()


{"group": consume, "reader": read}.get(name, produce)()
