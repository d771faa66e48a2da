# The bridge says itself when something is wrong. The book explains this file: docs/src/events.md.
bridge: { id: plant-7 }
data_dir: ./events-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  # The broker publishes the will, a retained 0, when the bridge dies.
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-events, will: { topic: bridges/plant-7/uplink } }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-events-up }
  chat: { url: "${WEBHOOK_URL:-http://localhost:8065/hooks/alarms}" }
  events: { url: "bridge://events" }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings: { cloud: { session: cloud } }

  # A chat message when messages stop moving or are refused, and one when that is over.
  trouble:
    from:
      session: events
      topics: ["conditions/critical/+", conditions/warning/dead_letters, conditions/warning/messages_deferred]
    steps:
      - transform: '{text}'
    bindings: { chat: { session: chat, headers: { Content-Type: application/json } } }

  # A retained 1 or 0 at the local broker.
  uplink:
    from: { session: events, topics: ["sessions/cloud"] }
    bindings: { plant: { session: plant, topic: bridges/plant-7/uplink } }

  # A copy of each new dead letter, for example on bridges/plant-7/dead-letters/telemetry/cloud/sensors/boiler.
  refused:
    from: { session: events, topics: ["dead-letters/#"] }
    bindings: { plant: { session: plant, topic: "bridges/plant-7/{topic}" } }
