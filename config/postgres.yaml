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
  readings:                             # sensors/boiler  {"value": 21.5, "time": 1700000000123}
    from: { session: plant, topics: ["sensors/+"], retained_replays: skip }
    bindings:
      to-database:
        session: database
        table: readings
        columns:
          id: "{id}"
          sensor: "{topic[1]}"
          value: "{.value}"
          measured: "{.time|unix_time('ms')}"
          received: "{received}"
          unit: "{header[unit]}"
          payload: "{payload}"
        # id_column: id
        # upsert: { key: [sensor], newest: measured }     # in place of id_column, for a table whose key is the sensor
        # order_by: "{topic}"
        # batch: { max_messages: 1000, max_bytes: 512 KiB, linger: 100ms }
