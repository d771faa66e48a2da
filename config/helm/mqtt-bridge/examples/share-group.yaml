# The source gives each message to one of the pods, so the order is not kept. Messages wait in PostgreSQL.
# You can add and remove pods at any time. For an autoscaler, set `replicas: null`.
replicas: 3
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
    # Each pod has its own session. A new pod has the name of the old one, and gets what the broker has kept for it.
    # If a pod stays away for 30 s, another pod fetches these messages.
    plant:
      url: mqtt://plant.example.com
      client_id: plant-7
      client_id_suffix: hostname
      session_mode: persistent
      assert_stable_client_identity: true
    cloud:
      url: mqtts://cloud.example.com
      client_id: plant-7-up
      client_id_suffix: hostname
      username: plant-7
      password_file: /run/secrets/mqtt-bridge/cloud-password
  routes:
    telemetry:
      from: { session: plant, topics: ["$share/plant-7/sensors/#"] }
      bindings:
        cloud: { session: cloud, topic: "plants/7/{topic}" }
