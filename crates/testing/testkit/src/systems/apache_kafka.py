"""A client of a Kafka cluster: ADDRESSES (create TOPIC REPLICAS | delete TOPIC | write TOPIC | read TOPIC | leader TOPIC | forget GROUP | allow KIND NAME RIGHT)."""

import sys
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AclBinding, AclOperation, AclPermissionType, AdminClient, NewTopic, ResourcePatternType, ResourceType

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


if action == "create":
    until(lambda: finish(admin.create_topics([NewTopic(name, 1, int(more[0]))], operation_timeout=30)))
    until(leader)
elif action == "delete":
    finish(admin.delete_topics([name], operation_timeout=30))
elif action == "leader":
    print(until(leader))
elif action == "forget":
    until(lambda: finish(admin.delete_consumer_groups([name])))
elif action == "allow":
    right = AclBinding(ResourceType[name], more[0], ResourcePatternType.LITERAL, "User:bridge", "*", AclOperation[more[1]], AclPermissionType.ALLOW)
    finish(admin.create_acls([right]))
elif action == "write":
    producer, errors = Producer({**settings, "enable.idempotence": True}), []
    for value in sys.stdin.read().split():
        producer.produce(name, value, on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(60) == 0 and not errors, errors
elif action == "read":
    until(leader)
    consumer = Consumer({**settings, "group.id": "test", "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(name, 0, 0)])
    while not (record := consumer.poll(60)).error():
        print(record.value().decode())
    assert record.error().code() == KafkaError._PARTITION_EOF, record.error()
