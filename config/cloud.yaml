# Two brokers in the cloud, with TLS. If the bridge cannot reach the first one, it uses the second one, and tries to
# return after ten minutes. The status topic shows whether the bridge is connected.
# Two secrets come from the environment: CLOUD_PASSWORD=… ADMIN_TOKEN=… mqtt-bridge run cloud.yaml
bridge: { id: plant-7 }
data_dir: ./cloud-data
archive: { keep: 24h }    # for `find --text` and `resend`
# For /readyz and /metrics.
monitor: { listen: "127.0.0.1:9090" }
# For the operator's page and for commands such as `mqtt-bridge status`. The token has at least 16 characters.
admin: { listen: "127.0.0.1:8080", token: "${ADMIN_TOKEN}" }

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-local }
  cloud:
    url: ["mqtts://one.example.com", "mqtts://two.example.com"]
    fail_back: 10m
    client_id: plant-7-remote
    username: plant-7
    # In production, use password_file: the bridge reads the file again when it changes.
    password: "${CLOUD_PASSWORD}"
    # For brokers with a certificate of a private authority, or brokers that ask for a client certificate:
    # tls: { ca_file: ca.pem, certificate_file: client.pem, key_file: client.key }
    status: { topic: plants/7/bridge }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}" }
