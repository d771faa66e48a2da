# The configuration of both replicas in docker-compose.yml. The replicas differ only in their hostnames, and in the
# folders that are mounted at data_dir.
bridge: { id: plant-7 }
data_dir: /var/lib/mqtt-bridge
drain_timeout: 20s
monitor: { listen: "0.0.0.0:9090" }
# Docker cannot publish a port of 127.0.0.1 in a container. docker-compose.yml publishes this one only to its own machine.
admin: { listen: "0.0.0.0:8080", token: "${ADMIN_TOKEN}", allow_plaintext_credentials: true }

sessions:
  # Both replicas read from this session. Each one has its own client id, which contains its hostname, and after a
  # restart it gets the messages that the broker has kept for it. The hostnames are set in docker-compose.yml and do
  # not change.
  plant:
    url: mqtt://plant:1883
    client_id: bridge
    client_id_suffix: hostname
    session_mode: persistent
    assert_stable_client_identity: true

  # Only the replica that holds the lease connects this session, so both have the same client id.
  plant-alarms:
    url: mqtt://plant:1883
    client_id: bridge-alarms
    session_mode: exclusive

  # The destination. Each replica sends the messages that wait in its own folder, whether it holds the lease or not.
  cloud:
    url: mqtt://cloud:1883
    client_id: bridge
    client_id_suffix: hostname

# Decides which replica connects the exclusive sessions.
lease:
  store: postgres
  url: postgres://bridge@lease:5432/bridge?sslmode=disable
  password: "${LEASE_PASSWORD}"
  # The password only goes from one container to another on the same machine.
  allow_plaintext_credentials: true

routes:
  # Many messages, and the order between topics does not matter: each message goes to one of the replicas.
  telemetry:
    from: { session: plant, topics: ["$share/bridge/sensors/#"] }
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}" }

  # Few messages, which must stay in order.
  alarms:
    from: { session: plant-alarms, topics: ["alarms/#"] }
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}" }
