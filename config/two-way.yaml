# Keeps the same topics at two brokers. A message that is published at one of them appears once at the other.
# The recipe docs/src/two-way.md explains it.
bridge: { id: plant-7 }
data_dir: ./two-way-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-sync }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-sync }

routes:
  # devices/pump at the plant is plants/7/devices/pump in the cloud. The way back is the route devices-back.
  devices:
    direction: both
    from: { session: plant, topics: ["devices/#"] }
    bindings:
      cloud: { session: cloud, add_prefix: "plants/7/" }
