# Publishes telemetry to an exchange of RabbitMQ, and reads commands from a queue.
# A build from the sources needs `--features amqp`. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./rabbitmq-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-rabbitmq }
  rabbitmq:
    url: amqp://localhost:5672          # amqps:// is TLS; a path names the virtual host
    # username: plant-7                 # the default is guest
    # password_file: /run/secrets/rabbitmq      # or password, or oauth2
    # max_message_size: 16 MiB

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-rabbitmq:
        session: rabbitmq
        exchange: amq.topic
        routing_key: "{topic|dotted}"
        # strict_order: true            # for a queue with `overflow: reject-publish`
  commands:
    from: { session: rabbitmq, topics: [commands] }     # the name of a queue
    bindings:
      to-plant: { session: plant, topic: "commands/{header[amqp-routing-key]|replace('.', '/')}" }
