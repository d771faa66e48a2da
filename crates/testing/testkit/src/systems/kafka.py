"""A client of a Kafka cluster: ADDRESSES ACTION NAME …

Topics: create TOPIC REPLICAS [SETTING=VALUE …] | delete TOPIC | leader TOPIC | set-full TOPIC (true | false)
Records: write TOPIC | write-each TOPIC | read TOPIC | show TOPIC | time-write TOPIC COUNT | time-read TOPIC COUNT
Others: forget GROUP | allow KIND NAME RIGHT
"""

import json
import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclOperation,
    AclPermissionType,
    AdminClient,
    AlterConfigOpType,
    ConfigEntry,
    ConfigResource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)

addresses, action, name, *more = sys.argv[1:]
settings = {"bootstrap.servers": addresses, "log_level": 0}
admin = AdminClient(settings)


def until(attempt):
    """Repeats an attempt until its result is not None. The caller of the script limits the time."""
    while True:
        try:
            if (result := attempt()) is not None:
                return result
        except KafkaException as error:
            print(error, file=sys.stderr)
        time.sleep(0.2)


def finish(futures):
    return [future.result() for future in futures.values()]


def leader():
    """The leader of the only partition, as soon as all its replicas are in sync."""
    partition = admin.list_topics(name, 5).topics[name].partitions.get(0)
    return partition.leader if partition and partition.leader >= 0 and len(partition.isrs) == len(partition.replicas) else None


def write(values, **options):
    """Returns the seconds from the answer for the first record to that for the last one."""
    producer, errors = Producer({**settings, "enable.idempotence": True, "queue.buffering.max.messages": 0, **options}), []
    for number, value in enumerate(values):
        producer.produce(name, value, "key", headers={"unit": "K"}, on_delivery=lambda error, _: error and errors.append(error))
        if number == 0:
            producer.flush(60)
            began = time.monotonic()
    assert producer.flush(60) == 0 and not errors, errors
    return time.monotonic() - began


def write_once(producer, value):
    """Returns the error for a record without headers, or None."""
    errors = []
    producer.produce(name, value, on_delivery=lambda error, _: errors.append(error))
    producer.flush()
    return errors[0]


def without_retries():
    return Producer({**settings, "retries": 0, "message.timeout.ms": 3000, "reconnect.backoff.max.ms": 500})


def read():
    """The records that are there at the start. While a producer writes, Kafka may never report the end."""
    until(leader)
    waits = {"fetch.queue.backoff.ms": 10, "fetch.wait.max.ms": 100}
    consumer = Consumer({**settings, **waits, "group.id": "test", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(name, 0, 0)])
    _, end = until(lambda: consumer.get_watermark_offsets(TopicPartition(name, 0), 5))
    while not (record := consumer.poll(60)).error():
        yield record
        if record.offset() + 1 >= end:
            return
    assert record.error().code() == KafkaError._PARTITION_EOF, record.error()


if action == "create":
    topic = NewTopic(name, 1, int(more[0]), config=dict(setting.split("=") for setting in more[1:]))
    until(lambda: finish(admin.create_topics([topic], operation_timeout=30)))
    until(leader)
elif action == "delete":
    finish(admin.delete_topics([name], operation_timeout=30))
elif action == "leader":
    print(until(leader))
elif action == "set-full":
    # A topic with one replica stores nothing while it needs two. The broker applies the change a little later.
    is_full, producer = more[0] == "true", without_retries()
    replicas = ConfigEntry("min.insync.replicas", "2" if is_full else "1", incremental_operation=AlterConfigOpType.SET)
    finish(admin.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, name, incremental_configs=[replicas])]))
    until(lambda: (write_once(producer, "probe") is not None) == is_full or None)
elif action == "forget":
    until(lambda: finish(admin.delete_consumer_groups([name])))
elif action == "allow":
    right = AclBinding(ResourceType[name], more[0], ResourcePatternType.LITERAL, "User:bridge", "*", AclOperation[more[1]], AclPermissionType.ALLOW)
    finish(admin.create_acls([right]))
elif action == "write":
    write(sys.stdin.read().split())
elif action == "write-each":
    producer = without_retries()
    for line in sys.stdin:
        print("y" if write_once(producer, line.strip()) is None else "n", end="", flush=True)
elif action == "read":
    for record in read():
        print(record.value().decode())
elif action == "show":
    for record in read():
        if record.headers():
            headers = {name: value.decode(errors="replace") for name, value in record.headers()}
            print(json.dumps({"payload": record.value().decode(), "headers": headers}))
elif action == "time-write":
    print(write([b"1" * 256] * int(more[0]), **{"delivery.report.only.error": True}))
elif action == "time-read":
    records = read()
    next(records)
    began = time.monotonic()
    assert 1 + sum(1 for _ in records) == int(more[0])
    print(time.monotonic() - began)
else:
    sys.exit(__doc__)
