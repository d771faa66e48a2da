# One source and three destinations. Each destination has its own queue, order and limits. If one of them is
# disconnected, the others still get their messages. Only when the queue of `cloud` or `historian` is full, all have to
# wait, because no message may be lost there.
bridge: { id: plant-7 }
data_dir: ./fan-out-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-fan-out }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-cloud }
  historian: { url: "mqtt://localhost:1885", client_id: plant-7-historian }
  dashboard: { url: "mqtt://localhost:1886", client_id: plant-7-dashboard }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#", "alarms/#"] }
    bindings:
      # Gets every message. When its part of the disk or of the memory is used up, the bridge takes nothing more from the source.
      cloud:
        session: cloud
        topic: "plants/7/{topic}"
        qos: 1
      # Gets every message. With `max_in_flight: 1`, at most one message comes twice when a connection is lost. But the
      # bridge then sends only one message per round trip.
      historian:
        session: historian
        qos: 1
        max_in_flight: 1
        queue: { max_entries: 5000000, max_bytes: 8 GiB }
      # Needs only new values. When the queue is full, the oldest ones are dropped.
      dashboard:
        session: dashboard
        qos: 0
        queue: { max_entries: 1000, max_bytes: 1 MiB, on_full: drop_oldest }
