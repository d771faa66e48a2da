# Forwards all topics under sensors/ from the broker of a plant to another broker, where they are under plants/7/.
# While the other broker is disconnected, messages wait on disk, in order.
bridge: { id: plant-7 }
data_dir: ./minimal-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}" }
