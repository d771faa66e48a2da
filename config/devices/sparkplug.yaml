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
      - decode: sparkplug_values
      - filter: '.value | type != "string"'
      - transform: 'if .value == true then .value = 1 elif .value == false then .value = 0 end'
      - time: { from: '.timestamp // $received', key: .source }
    bindings:
      latest:
        session: database
        steps: [filter: '.historical | not']
        table: latest_metrics
        columns: { device: "{.source}", name: "{.name}", value: "{.value}", quality: "{.quality}", time: "{time}", received: "{received}" }
        # A death has no time of its own, so the order is that of the arrival.
        upsert: { key: [device, name], newest: received }
      history:
        session: influx
        steps:
          # InfluxDB has no null. A value that is not good is in a field of its own, so that no mean has it.
          - influx_line:
              measurement: sparkplug
              tags: '{device: .source}'
              fields: |
                if .quality == "good" and .value != null then {(.name): .value}
                else {(.name): {quality: (if .quality == "good" then "null" else .quality end), doubtful: .value}} end
        batch: { linger: 100ms }
  # Without this route, the bridge never sends a command to a node.
  rebirth:
    from: { session: devices, topics: ["spBv1.0/#"], except: ["spBv1.0/STATE/#", "spBv1.0/+/NCMD/#", "spBv1.0/+/DCMD/#"] }
    steps: [sparkplug_rebirth: { every: 1m }]
    bindings: { node: { session: devices, topic: "spBv1.0/{topic[1]}/NCMD/{topic[3]}", qos: 0, retain: never } }
