# Sends one average for each sensor and quarter of an hour. The page docs/src/time.md explains it.
bridge: { id: plant-7 }
data_dir: ./averages-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-averages }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-averages-up }

routes:
  averages:                             # sensors/boiler  {"value": 21.5, "time": SECONDS_SINCE_1970}
    from: { session: plant, topics: ["sensors/+"], retained_replays: skip }
    steps:
      - time: .time
      - aggregate: { every: 15m, value: .value }
      - transform: '{start, revision, mean, min, max}'    # of two results for one window, the higher revision is right
    bindings:
      cloud: { session: cloud, topic: "plants/7/{topic}/15m" }

# `mqtt-bridge check` runs these.
tests:
  one-window:
    messages:
      - { topic: sensors/boiler, payload: '{"value": 20, "time": "2025-12-31T23:50:00Z"}' }
      - { topic: sensors/boiler, payload: '{"value": 23, "time": "2025-12-31T23:59:00Z"}' }
    wait: 1h
    expect:
      averages/cloud:
        - { at: 30m, topic: plants/7/sensors/boiler/15m, payload: '{"start": "2025-12-31T23:45:00.000Z", "revision": 2, "mean": 21.5, "min": 20, "max": 23}' }
