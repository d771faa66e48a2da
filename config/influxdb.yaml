# Writes each reading as a point to InfluxDB. The recipe docs/src/to-influxdb.md explains it.
bridge: { id: plant-7 }
data_dir: ./influxdb-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-influxdb }
  influx: { url: "http://localhost:8086/write?db=plant" }

routes:
  readings:
    from: { session: plant, topics: ["sensors/+"], retained_replays: skip }
    steps:
      - time: .time
      - influx_line: { measurement: readings, tags: '{sensor: $levels[1]}', fields: '{value: (.value | tonumber)}' }
    bindings:
      influx: { session: influx, batch: { linger: 100ms }, compression: gzip }

# `mqtt-bridge check` runs these.
tests:
  point:
    start: 2023-11-14T22:14:00Z
    messages: [{ topic: sensors/boiler 2, payload: '{"value": 21.5, "time": 1700000000123}' }]
    expect: { readings/influx: ['readings,sensor=boiler\ 2 value=21.5 1700000000123000000'] }
  no-number:
    messages: [{ topic: sensors/boiler, payload: '{"value": "warm", "time": 1700000000123}' }]
    expect: { readings/influx: [step_failed] }
