# Keeps the energy of each meter for each quarter of an hour and each day. The recipe docs/src/energy.md explains it.
bridge: { id: energy }
data_dir: ./energy-data
archive: { keep: 7d }    # `resend` computes windows again from it

sessions:
  meters: { url: "mqtt://localhost:1883", client_id: bridge-energy }
  database: { url: "postgres://bridge@localhost:5432/plant" }

routes:
  energy:                               # meters/4711  {"kwh": 1520.125, "time": 1784109600}
    from: { session: meters, topics: ["meters/+"], retained_replays: skip }
    steps: [time: .time]
    bindings:
      quarters:
        session: database
        steps: [aggregate: { every: 15m, lateness: 2h, value: .kwh, kind: counter, key: "$levels[1]" }]
        table: energy
        columns: { meter: "{.key}", period: quarter, start: "{time}", kwh: "{.increase}", resets: "{.resets}", computed: "{received}" }
        # A correction replaces the row of its window.
        upsert: { key: [meter, period, start], newest: computed }
      days:
        session: database
        steps: [aggregate: { every: 1d, zone: Europe/Berlin, idle: 1h, lateness: 2h, value: .kwh, kind: counter, key: "$levels[1]" }]
        table: energy
        columns: { meter: "{.key}", period: day, start: "{time}", kwh: "{.increase}", resets: "{.resets}", computed: "{received}" }
        upsert: { key: [meter, period, start], newest: computed }

# `mqtt-bridge check` runs these.
tests:
  midnight:
    start: 2026-07-15T22:20:00Z
    messages:
      - { topic: meters/4711, payload: '{"kwh": 1520.1, "time": "2026-07-15T23:50:00+02:00"}' }
      - { topic: meters/4711, payload: '{"kwh": 1520.4, "time": "2026-07-16T00:00:00+02:00"}' }
      - { topic: meters/4711, payload: '{"kwh": 1520.6, "time": "2026-07-16T00:15:00+02:00"}' }
    wait: 2h
    expect:
      energy/quarters:
        - columns: { meter: "4711", start: "2026-07-15T21:45:00.000Z", kwh: "0.3" }
        - columns: { meter: "4711", start: "2026-07-15T22:00:00.000Z", kwh: "0.2" }
