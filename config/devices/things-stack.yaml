# The Things Stack: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: things-stack }
data_dir: ./things-stack-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-things-stack, protocol: "3.1.1" }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["v3/+/devices/+/up"], qos: 0 }
    steps:
      - filter: '.uplink_message.decoded_payload | type == "object"'     # the application needs a payload formatter
      - time: .received_at
      # Many formatters give numbers as strings.
      - transform: |
          .uplink_message | .decoded_payload + {rssi: ([.rx_metadata[]?.rssi] | max)}
          | walk(if . == true then 1 elif . == false then 0 else (tonumber? // .) end)
      - filter: 'any(.. | numbers; true)'
      - split: 'paths(numbers) as $p | {device: $levels[3], name: ($p | join("_")), value: getpath($p)}'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: things_stack, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
tests:
  reading:
    messages:
      - topic: v3/farm@ttn/devices/soil-3/up
        payload: '{"end_device_ids":{"device_id":"soil-3"},"received_at":"2026-07-15T10:00:00.123456789Z","uplink_message":{"f_port":2,"frm_payload":"AYk=","decoded_payload":{"moisture":39.3},"rx_metadata":[{"rssi":-101},{"rssi":-87}]}}'
    expect:
      readings/history:
        - 'things_stack,device=soil-3 moisture=39.3 1784109600123000000'
        - 'things_stack,device=soil-3 rssi=-87 1784109600123000000'
