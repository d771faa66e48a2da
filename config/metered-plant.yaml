# Sends only changed readings over a metered line, in compressed bundles. metered-cloud.yaml unpacks them.
# The recipe docs/src/lines.md explains both.
bridge: { id: plant-7 }
data_dir: ./metered-plant-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-metered }
  # Pings cost bytes too.
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-metered-up, keep_alive: 5m }

routes:
  readings:
    from: { session: plant, topics: ["sensors/#"] }
    steps:
      - on_change: { ignore: [.time], deadband: 0.2, heartbeat: 15m }
    bindings:
      cloud:
        session: cloud
        add_prefix: "plants/7/"
        qos: 1
        batch: { topic: bundles/plants/7, max_messages: 100, linger: 5s }
