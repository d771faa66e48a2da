# The source gives each message to one of the pods, so the order is not kept. Messages wait on the volume of that pod.
replicas: 3
config: |
  bridge: { id: plant-7 }
  data_dir: /var/lib/mqtt-bridge
  monitor: { listen: "0.0.0.0:9090" }
  admin: { listen: "127.0.0.1:8080", token_file: /run/secrets/mqtt-bridge/admin-token }
  sessions:
    # Each pod has its own session. A new pod has the name of the old one, and gets what the broker has kept for it.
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
