"""A Kafka client for tests: ADDRESS TOPIC (write | write-each | write-keys | show | time-write N | time-read N)."""

import json
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

address, topic, action, *count = sys.argv[1:]
settings = {"bootstrap.servers": address}


def write(values, **more):
    producer = Producer({**settings, "queue.buffering.max.messages": 0, **more})
    errors = []
    producer.list_topics(topic, 60)
    for number, value in enumerate(values):
        producer.produce(topic, value, "key", headers={"unit": "K"}, on_delivery=lambda error, _: error and errors.append(error))
        if number == 0:
            producer.flush(60)
            began = time.monotonic()
    assert producer.flush(60) == 0 and not errors, errors
    return time.monotonic() - began


def read():
    consumer = Consumer({**settings, "group.id": "test", "enable.auto.commit": False, "fetch.queue.backoff.ms": 10, "fetch.wait.max.ms": 100})
    for number in consumer.list_topics(topic, 60).topics[topic].partitions:
        partition = TopicPartition(topic, number, 0)
        consumer.assign([partition])
        # The record END marks the end of the partition.
        while (record := consumer.poll(60)).value() != END:
            assert not record.error(), record.error()
            yield record


END = f"-{time.time_ns()}".encode()
if action in ("show", "time-read"):
    producer = Producer(settings)
    for number in producer.list_topics(topic, 60).topics[topic].partitions:
        producer.produce(topic, END, partition=number)
    assert producer.flush(60) == 0

if action == "write":
    write(sys.stdin.read().split(), **{"max.in.flight": 1})
elif action == "write-keys":
    # Each line is a JSON list: the key in hexadecimal or null, the timestamp, the payload.
    producer = Producer(settings)
    for key, timestamp, value in map(json.loads, sys.stdin):
        producer.produce(topic, value, None if key is None else bytes.fromhex(key), timestamp=timestamp)
        assert producer.flush(60) == 0
elif action == "show":
    for record in read():
        if record.headers():
            headers = {name: value.decode(errors="replace") for name, value in record.headers()}
            key = None if record.key() is None else record.key().decode("latin-1")
            fields = {"partition": record.partition(), "key": key, "timestamp": record.timestamp()[1]}
            print(json.dumps({**fields, "payload": record.value().decode(), "headers": headers}))
elif action == "write-each":
    producer = Producer({**settings, "retries": 0, "message.timeout.ms": 3000, "reconnect.backoff.max.ms": 500, "log_level": 0})
    for line in sys.stdin:
        producer.produce(topic, line.strip(), on_delivery=lambda error, _: print("n" if error else "y", end="", flush=True))
        producer.flush()
elif action == "time-write":
    print(write([b"1" * 256] * int(count[0]), **{"enable.idempotence": True, "delivery.report.only.error": True}))
elif action == "time-read":
    records = read()
    next(records)
    began = time.monotonic()
    assert 1 + sum(1 for _ in records) == int(count[0])
    print(time.monotonic() - began)
