# Adds telemetry to a Redis stream, and reads commands from another one.
# The chapter docs/src/redis.md explains it. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./redis-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-redis }
  redis:
    url: redis://localhost:6379/0       # rediss:// is TLS
    # username: plant-7
    # password_file: /run/secrets/redis     # or password, or oauth2
    # sentinel:                             # then `url` is a list of Sentinels
    #   master: mymaster
    #   username: plant-7
    #   password_file: /run/secrets/sentinel    # or password
    # min_replicas: 1
    # proxy: { url: "http://proxy.example.com:3128" }
    # payload_field: payload
    # group: plant-7.redis
    # start: earliest
    # claim_after: 30s
    # max_message_size: 16 MiB

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-redis:
        session: redis
        stream: telemetry
        headers: { topic: "{topic}" }
        # max_length: 1000000
  commands:
    from: { session: redis, topics: [commands] }
    bindings: { to-plant: { session: plant, topic: "plant/{topic}" } }
