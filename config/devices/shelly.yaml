# Shelly, from the second generation on: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: shelly }
data_dir: ./shelly-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-shelly }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["+/events/rpc"] }
    steps:
      - filter: '.method | IN("NotifyStatus", "NotifyFullStatus")'
      - time: '.params.ts // $received'
      - transform: '.params | del(.ts) | walk(if type == "object" then del(.id) elif . == true then 1 elif . == false then 0 end)'
      - filter: 'any(.. | numbers; true)'
      - split: 'paths(numbers) as $p | {device: $levels[0], name: ($p | join("_")), value: getpath($p)}'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: shelly, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
tests:
  reading:
    start: 2026-07-15T10:00:01Z
    messages:
      - topic: shellyplus1pm-a8032ab1/events/rpc
        payload: '{"src":"shellyplus1pm-a8032ab1","method":"NotifyStatus","params":{"ts":1784109600.12,"switch:0":{"id":0,"output":true,"source":"button","aenergy":{"total":6.532,"by_minute":[45.2],"minute_ts":1784109600}}}}'
    expect:
      readings/history:
        - 'shelly,device=shellyplus1pm-a8032ab1 switch:0_output=1 1784109600120000000'
        - 'shelly,device=shellyplus1pm-a8032ab1 switch:0_aenergy_total=6.532 1784109600120000000'
        - 'shelly,device=shellyplus1pm-a8032ab1 switch:0_aenergy_by_minute_0=45.2 1784109600120000000'
        - 'shelly,device=shellyplus1pm-a8032ab1 switch:0_aenergy_minute_ts=1784109600 1784109600120000000'
