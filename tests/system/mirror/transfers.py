"""Turns each order into a debit and a credit with librdkafka, exactly once, until standard input ends."""
import select
import sys

from confluent_kafka import Consumer, Producer

cluster = {"bootstrap.servers": sys.argv[1], "log_level": 0}
consumer = Consumer({**cluster, "group.id": "rdkafka", "enable.auto.commit": False, "auto.offset.reset": "earliest"})
producer = Producer({**cluster, "transactional.id": "rdkafka"})
producer.init_transactions()
consumer.subscribe(["orders"])
while not select.select([sys.stdin], [], [], 0)[0]:
    orders = [order for order in consumer.consume(500, 0.05) if order.error() is None]
    if not orders:
        continue
    producer.begin_transaction()
    for order in orders:
        for topic in ("rdkafka-debits", "rdkafka-credits"):
            producer.produce(topic, key=order.key(), value=order.value())
    producer.send_offsets_to_transaction(consumer.position(consumer.assignment()), consumer.consumer_group_metadata())
    producer.commit_transaction()
