# Keeps the latest status report of each gateway in PostgreSQL, and notices silent ones. The recipe docs/src/fleet.md explains it.
bridge: { id: fleet }
data_dir: ./fleet-centre-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  centre: { url: "mqtt://localhost:1884", client_id: fleet, reconnect: { max: 5s } }
  database: { url: "postgres://bridge@localhost:5432/fleet", reconnect: { max: 5s } }

routes:
  # A retained status report may be days old, so it must not count as a new one.
  status:
    from: { session: centre, topics: ["fleet/+/status"], retained_replays: skip }
    steps:
      - filter: 'has("health")'
    bindings:
      database:
        session: database
        table: gateways
        columns: { gateway: "{topic[1]}", seen: "{received}", status: "{payload}" }
        upsert: { key: [gateway], newest: seen }

  # A gateway is silent when it has missed three reports. This route takes the retained status reports too,
  # so that it also watches a gateway that fell silent before this bridge first started.
  silence:
    from: { session: centre, topics: ["fleet/+/status"] }
    steps:
      - alarm: { silent_after: 35s }
    bindings:
      database:
        session: database
        table: silences
        columns: { gateway: "{topic[1]}", state: "{.state}", since: "{time}" }
        upsert: { key: [gateway], newest: since }
