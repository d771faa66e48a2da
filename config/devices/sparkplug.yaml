# Sparkplug B: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: sparkplug }
data_dir: ./sparkplug-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-sparkplug }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["spBv1.0/#"], except: ["spBv1.0/STATE/#", "spBv1.0/+/NCMD/#", "spBv1.0/+/DCMD/#"] }
    steps:
      - decode: sparkplug
      - transform: '[.metrics[] | select(.name != "bdSeq") | .value |= (if . == true then 1 elif . == false then 0 end) | select(.value | type == "number")]'
      - filter: 'length > 0'
      - split: '.[] | {device: ([$levels[1, 3, 4] | values] | join("/")), name, value, timestamp}'
      - time: '.timestamp // $received'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: sparkplug, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
  # Without this route, the bridge never sends a command to a node.
  rebirth:
    from: { session: devices, topics: ["spBv1.0/+/NBIRTH/+", "spBv1.0/+/NDATA/+", "spBv1.0/+/DBIRTH/+/+", "spBv1.0/+/DDATA/+/+"] }
    steps: [sparkplug_rebirth: { every: 1m }]
    bindings: { node: { session: devices, topic: "spBv1.0/{topic[1]}/NCMD/{topic[3]}", qos: 0, retain: never } }
