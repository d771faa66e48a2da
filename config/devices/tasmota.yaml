# Tasmota: the latest values in PostgreSQL, and their history in InfluxDB. See docs/src/devices.md.
bridge: { id: tasmota }
data_dir: ./tasmota-data
archive: { keep: 24h }
sessions:
  devices: { url: "mqtt://localhost:1883", client_id: bridge-tasmota }
  database: { url: "postgres://bridge@localhost:5432/plant" }
  influx: { url: "http://localhost:8086/write?db=plant" }
routes:
  readings:
    from: { session: devices, topics: ["tele/+/SENSOR", "tele/+/STATE"] }
    steps:
      - decode: lenient_json                            # some sensors print nan
      - time: { from: '.Time // $received', zone: "+01:00" }      # a device has this offset all year, until you set its `Timezone`
      - transform: 'walk(if IN(true, "ON") then 1 elif IN(false, "OFF") then 0 end)'
      - filter: 'any(.. | numbers; true)'
      - split: 'paths(numbers) as $p | {device: $levels[1], name: ($p | join("_")), value: getpath($p)}'
    bindings:
      latest:
        session: database
        table: latest
        columns: { device: "{.device}", name: "{.name}", value: "{.value}", time: "{time}" }
        upsert: { key: [device, name], newest: time }
      history:
        session: influx
        steps: [influx_line: { measurement: tasmota, tags: '{device}', fields: '{(.name): .value}' }]
        batch: { linger: 100ms }
tests:
  reading:
    start: 2026-07-15T10:00:01Z
    messages:
      - topic: tele/plug/SENSOR
        payload: '{"Time":"2026-07-15T12:00:00+02:00","ENERGY":{"Power":45,"Factor":nan},"DS18B20":{"Id":"01144A0CB2AA","Temperature":-3.5},"TempUnit":"C"}'
    expect:
      readings/history:
        - 'tasmota,device=plug ENERGY_Power=45 1784109600000000000'
        - 'tasmota,device=plug DS18B20_Temperature=-3.5 1784109600000000000'
