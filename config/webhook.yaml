# Tells a chat when a sensor is too hot, cool again, or silent. The recipe docs/src/alarms.md explains it.
bridge: { id: plant-7 }
data_dir: ./webhook-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-alarms }
  # The URL of a webhook is a secret, so it comes from the environment.
  chat: { url: "${WEBHOOK_URL:-http://localhost:8065/hooks/alarms}" }

routes:
  alarms:
    from: { session: plant, topics: ["sensors/+/temperature"], retained_replays: skip }
    steps:
      - alarm: { raise: '(.temp | tonumber) > 80', clear: '(.temp | tonumber) < 75', silent_after: 10m }
      - transform: |
          {text: ($levels[1] +
            if .cause == "silence" then (if .state == "raised" then " is silent" else " is back" end)
            elif .state == "raised" then " is at \(.reading.temp) °C"
            else " is cool again" end)}
    bindings:
      chat: { session: chat, headers: { Content-Type: application/json } }

# `mqtt-bridge check` runs these. Change them with the limits and times above.
tests:
  hot-cool-silent:
    messages:
      - { topic: sensors/boiler/temperature, payload: '{"temp": 90}' }
      - { topic: sensors/boiler/temperature, payload: '{"temp": 79}' }
      - { topic: sensors/boiler/temperature, payload: '{"temp": 70}', after: 1m }
    wait: 1h
    expect:
      alarms/chat:
        - '{"text": "boiler is at 90 °C"}'
        - '{"text": "boiler is cool again"}'
        - { payload: '{"text": "boiler is silent"}', at: 11m }
