# ESPHome: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: esphome }
data_dir: ./esphome-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-esphome }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["+/sensor/+/state", "+/binary_sensor/+/state", "+/number/+/state"], retained_replays: skip }
    steps:
      - filter: '$text | test("^(ON|OFF|-?(0|[1-9][0-9]*)([.][0-9]+)?([eE][-+]?[0-9]+)?)$")'     # not nan, and no text such as 007
      - transform: '{device: $levels[0], name: $levels[2], value: (if . == "ON" then 1 elif . == "OFF" then 0 end)}'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: esphome, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
tests:
  reading:
    messages:
      - { topic: garage/sensor/temperature/state, payload: "21.50" }
      - { topic: garage/sensor/humidity/state, payload: "nan" }
      - { topic: garage/sensor/last_card/state, payload: "0042" }
      - { topic: garage/binary_sensor/door/state, payload: "ON" }
    expect:
      readings/latest:
        - columns: { device: garage, name: temperature, value: 21.5, time: "2026-01-01T00:00:00.000Z" }
        - columns: { name: door, value: 1 }
