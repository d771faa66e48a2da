# Telemetry goes up, and commands come down. The two directions use different topics, so no message can come back.
# `mqtt-bridge check` refuses a file in which a message could come back.
bridge: { id: plant-7 }
data_dir: /var/lib/bridge

sessions:
  # Each session is read from and written to, on one connection.
  plant: { url: "mqtt://localhost:1883", client_id: plant-7 }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-up }

routes:
  up:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      cloud: { session: cloud, add_prefix: "plants/7/" }
  down:
    from: { session: cloud, topics: ["plants/7/commands/#"] }
    bindings:
      plant: { session: plant, strip_prefix: "plants/7/" }
