# Publishes telemetry to Redis channels, and subscribes to commands. This is at most once.
bridge: { id: plant-7 }
data_dir: ./redis-pubsub-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-pubsub }
  redis:
    url: redis+pubsub://localhost:6379  # rediss+pubsub:// is TLS
    separator: ":"
    # username: plant-7
    # password_file: /run/secrets/redis     # or password, or oauth2
    # max_message_size: 16 MiB

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-redis: { session: redis, channel: "{topic|replace('/', ':')}" }
  commands:
    from: { session: redis, topics: ["commands/#"] }    # the channels commands:*
    bindings: { to-plant: { session: plant } }
