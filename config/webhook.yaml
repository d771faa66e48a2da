# Sends one message to a chat when a temperature rises above 80 °C. The recipe docs/src/alarms.md explains it.
bridge: { id: plant-7 }
data_dir: /var/lib/bridge
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-alarms }
  # The URL of a webhook is a secret, so it comes from the environment.
  chat: { url: "${WEBHOOK_URL:-http://localhost:8065/hooks/alarms}" }

routes:
  alarms:
    from: { session: plant, topics: ["sensors/+/temperature"], retained_replays: skip }
    steps:
      # Passes a reading when its sensor crosses the limit, and otherwise once an hour.
      - on_change: { value: '(.temp | numbers) > 80', heartbeat: 1h }
      - filter: '.temp > 80'
      - transform: '{text: "\($levels[1]) is at \(.temp) °C"}'
    bindings:
      chat: { session: chat, headers: { Content-Type: application/json } }

# `mqtt-bridge check` runs these.
tests:
  one-alarm:
    messages:
      - { topic: sensors/boiler/temperature, payload: '{"temp": 70}' }
      - { topic: sensors/boiler/temperature, payload: '{"temp": 90}' }
      - { topic: sensors/boiler/temperature, payload: '{"temp": 91}' }
    expect: { alarms/chat: ['{"text": "boiler is at 90 °C"}'] }
