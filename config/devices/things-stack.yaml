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
      - time: .received_at
      # The application needs a payload formatter. If that gives a number as a text, add a step like
      # `transform: 'if .moisture then .moisture |= tonumber end'` behind this one. A serial number such as "0042" stays a text.
      - transform: |
          .uplink_message | {rssi: ([.rx_metadata[]?.rssi] | max)} + (.decoded_payload // {})
          | walk(if . == true then 1 elif . == false then 0 end)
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
    start: 2026-07-15T10:00:01Z
    messages:
      - topic: v3/farm@ttn/devices/soil-3/up
        payload: '{"end_device_ids":{"device_id":"soil-3"},"received_at":"2026-07-15T10:00:00.123456789Z","uplink_message":{"f_port":2,"frm_payload":"AYk=","decoded_payload":{"moisture":39.3,"serial":"0042"},"rx_metadata":[{"rssi":-101},{"rssi":-87}]}}'
    expect:
      readings/history:
        - 'things_stack,device=soil-3 rssi=-87 1784109600123456789'
        - 'things_stack,device=soil-3 moisture=39.3 1784109600123456789'
