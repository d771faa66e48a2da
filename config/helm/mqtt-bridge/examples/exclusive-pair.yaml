# One pod reads from the source, and the other one stands by. Messages wait in PostgreSQL, and keep their order.
replicas: 2
config: |
  bridge: { id: plant-7 }
  data_dir: /var/lib/mqtt-bridge
  monitor: { listen: "0.0.0.0:9090" }
  admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/mqtt-bridge/admin-token }
  store:
    postgres:
      url: postgres://bridge@postgres.example.com/bridge
      password_file: /run/secrets/mqtt-bridge/database-password
  sessions:
    # Only the pod that holds the lease connects, so all pods have the same client id.
    plant:
      url: mqtt://plant.example.com
      client_id: plant-7
      session_mode: exclusive
    # Each pod connects, with its own name in the client id.
    cloud:
      url: mqtts://cloud.example.com
      client_id: plant-7-up
      client_id_suffix: hostname
      username: plant-7
      password_file: /run/secrets/mqtt-bridge/cloud-password
  routes:
    telemetry:
      from: { session: plant, topics: ["sensors/#"] }
      bindings:
        cloud: { session: cloud, topic: "plants/7/{topic}" }
