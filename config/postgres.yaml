# Inserts each reading as a row into PostgreSQL. `mqtt-bridge check --connect` prints a CREATE TABLE; adjust its types.
# The recipe docs/src/postgres.md explains it. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./postgres-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-postgres }
  database:
    url: postgres://bridge@localhost:5432/plant     # encrypted, unless the host is this machine
    # password_file: /run/secrets/database          # or password, or oauth2
    # ca_file: /etc/mqtt-bridge/database-ca.pem
    # crl_file: /etc/mqtt-bridge/database-crl.pem
    # certificate_file: /etc/mqtt-bridge/database.pem
    # key_file: /etc/mqtt-bridge/database.key
    # allow_plaintext_credentials: false
    # connect_timeout: 10s
    # answer_timeout: 20s
    # reconnect: { min: 1s, max: 1m }

routes:
  readings:                             # sensors/boiler  {"value": 21.5, "time": SECONDS_SINCE_1970}
    from: { session: plant, topics: ["sensors/+"], retained_replays: skip }
    # The time is a part of the key, so a reading with a wrong time gets no row.
    steps: [time: { from: .time, on_wrong_clock: dead_letter }]
    bindings:
      to-database:
        session: database
        table: readings
        columns:
          sensor: "{topic[1]}"
          measured: "{time}"
          value: "{.value}"
          received: "{received}"
          payload: "{payload}"
        # A repeated reading adds no row. With `key: [sensor]`, the table keeps only the latest one.
        upsert: { key: [sensor, measured], newest: measured }
        # id_column: id                 # in place of upsert, for messages with an identifier
        # order_by: "{topic}"
        # batch: { max_messages: 1000, max_bytes: 512 KiB, linger: 100ms }
