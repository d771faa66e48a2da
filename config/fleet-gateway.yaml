# One file for all gateways of a fleet: set GATEWAY to the name of each. The recipe docs/src/fleet.md explains it.
bridge: { id: "${GATEWAY:-gateway-1}" }
data_dir: ./fleet-gateway-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: bridge }
  centre: { url: "mqtt://localhost:1884", client_id: "${GATEWAY:-gateway-1}", keep_alive: 15s, reconnect: { max: 10s } }
  events: { url: "bridge://events", status_interval: 10s }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings: { centre: { session: centre, topic: "sites/${GATEWAY:-gateway-1}/{topic}" } }
  status:
    from: { session: events, topics: [status] }
    bindings: { centre: { session: centre, topic: "fleet/${GATEWAY:-gateway-1}/status", qos: 0 } }
