# Sends telemetry to Kafka, and reads commands from it. A build from the sources needs `--features kafka`.
# The recipe docs/src/kafka.md explains it. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./kafka-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-kafka }
  cluster:
    url: ["kafka://localhost:9092"]     # kafkas:// is TLS
    # username: plant-7
    # password_file: /run/secrets/kafka     # or password
    # sasl_mechanism: PLAIN
    # token_file: /run/secrets/kafka        # OAUTHBEARER, in place of the three above; or token, or oauth2
    # group: plant-7.cluster
    # start: earliest
    # properties: { compression.type: zstd }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-kafka:
        session: cluster
        topic: telemetry
        # key: "{topic}"                # a record from Kafka keeps its record key and its timestamp
        # timestamp: "{received}"
        # partition: "0"
  commands:                             # the record key names the device
    from: { session: cluster, topics: [commands] }
    steps:                              # `max_age` does not count the time in Kafka
      - filter: '$received - ($headers["kafka-timestamp"] | tonumber) / 1000 < 300'
    bindings:
      to-plant:
        session: plant
        topic: "commands/{header[kafka-key]}"
        queue: { max_age: 5m }
        on_expired: dead_letter
