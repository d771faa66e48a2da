"""PORT (declare QUEUE [ARGUMENTS] | delete QUEUE | bind QUEUE KEY | count QUEUE | write QUEUE [PROPERTIES] | write-odd QUEUE | write-each QUEUE | read-slowly QUEUE COUNT | show QUEUE)"""

import itertools
import json
import sys
import time

import pika

port, action, queue, *more = sys.argv[1:]


def connect():
    parameters = pika.ConnectionParameters("127.0.0.1", int(port), stack_timeout=60, socket_timeout=60, blocked_connection_timeout=1)
    channel = pika.BlockingConnection(parameters).channel()
    channel.confirm_delivery()
    return channel


def write(channel, payload, properties='{"headers":{"unit":"K"}}'):
    channel.basic_publish("", queue, payload, pika.BasicProperties(delivery_mode=2, **json.loads(properties)), mandatory=True)


def count():
    return channel.queue_declare(queue, passive=True).method.message_count


def take(missing):
    """Takes exactly this many messages. A further one would return to the queue, and perhaps change its place."""
    while missing:
        channel.basic_qos(prefetch_count=min(missing, 1000))
        part = list(itertools.islice(channel.consume(queue), min(missing, 1000)))
        channel.cancel()
        channel.basic_ack(part[-1][0].delivery_tag, multiple=True)
        missing -= len(part)
        yield from part


channel = None if action == "write-each" else connect()
if action == "declare":
    channel.queue_declare(queue, durable=True, arguments={"x-queue-type": "quorum", **json.loads(more[0] if more else "{}")})
elif action == "delete":
    channel.queue_delete(queue)
elif action == "bind":
    channel.queue_bind(queue, "amq.topic", more[0])
elif action == "count":
    print(count())
elif action == "write":
    for payload in sys.stdin.read().split():
        write(channel, payload, *more)
elif action == "write-odd":
    class Nested(pika.BasicProperties):
        def encode(self):
            table = bytes(4)
            for _ in range(100):
                table = (len(table) + 3).to_bytes(4, "big") + b"\x01aF" + table
            return [b"\x20\x00", table]

    channel.queue_bind(queue, "amq.headers")
    channel.basic_publish("amq.headers", b"caf\xe9", "key")
    channel.basic_publish("", queue, "id", pika.BasicProperties(correlation_id=b"\xff\xfe\x01"))
    channel.basic_publish("", queue, "nested", Nested())
elif action == "write-each":
    for line in sys.stdin:
        try:
            channel = channel or connect()
            write(channel, line.strip())
        except Exception:
            channel = None
        print("y" if channel else "n", end="", flush=True)
elif action == "read-slowly":
    channel.basic_qos(prefetch_count=1)
    for method, _, body in itertools.islice(channel.consume(queue), int(more[0])):
        print(body.decode())
        time.sleep(0.005)
        channel.basic_ack(method.delivery_tag)
elif action == "show":
    for method, properties, body in take(count()):
        fields = {name: value for name, value in vars(properties).items() if value is not None}
        headers = {name: value if isinstance(value, str) else repr(value) for name, value in (properties.headers or {}).items()}
        print(json.dumps({**fields, "routing_key": method.routing_key, "payload": body.decode("latin-1"), "headers": headers}))
    channel.connection.close()
