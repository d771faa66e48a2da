# Zigbee2MQTT: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: zigbee2mqtt }
data_dir: ./zigbee2mqtt-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-zigbee2mqtt }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["zigbee2mqtt/#"], except: ["zigbee2mqtt/bridge/#"], retained_replays: skip }
    steps:
      - filter: '$topic | test("/(availability|action)$|/(set|get)(/|$)") | not'    # these are no readings
      - filter: '$text | startswith("{")'
      - time: '.last_seen // $received'
      - transform: 'del(.last_seen) | walk(if IN(true, "ON") then 1 elif IN(false, "OFF") then 0 end)'
      - filter: 'any(.. | numbers; true)'
      - split: 'paths(numbers) as $p | {device: ($levels[1:] | join("/")), name: ($p | join("_")), value: getpath($p)}'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: zigbee2mqtt, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
tests:
  reading:
    start: 2026-07-15T10:00:01Z
    messages:
      - topic: zigbee2mqtt/hall/front door
        payload: '{"battery":97,"contact":false,"last_seen":"2026-07-15T12:00:00+02:00","update":{"state":"idle"},"voltage":null}'
    expect:
      readings/history:
        - 'zigbee2mqtt,device=hall/front\ door battery=97 1784109600000000000'
        - 'zigbee2mqtt,device=hall/front\ door contact=0 1784109600000000000'
