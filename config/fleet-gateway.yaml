# A gateway of a fleet. The variable GATEWAY is its name, which no other gateway may have.
# The recipe docs/src/fleet.md explains it.
bridge: { id: "${GATEWAY}" }
data_dir: ./fleet-gateway-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: "${GATEWAY}-plant" }
  centre: { url: "mqtt://localhost:1884", client_id: "${GATEWAY}", keep_alive: 15s, reconnect: { max: 10s } }
  events: { url: "bridge://events", status_interval: 10s }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings: { centre: { session: centre, topic: "sites/${GATEWAY}/{topic}" } }
  status:
    from: { session: events, topics: [status] }
    bindings: { centre: { session: centre, topic: "fleet/${GATEWAY}/status", qos: 0 } }
