# Brings commands from the cloud to a plant, but none that has become too old on the way.
# The recipe docs/src/commands.md explains it.
bridge: { id: plant-7 }
data_dir: ./commands-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-commands }
  cloud: { url: "mqtt://localhost:1884", client_id: plant-7-commands }

routes:
  commands:
    from: { session: cloud, topics: ["commands/#"] }
    steps:
      # The sender writes a deadline into each command, in seconds since 1970.
      - filter: '$received < (.valid_until | tonumber)'
    bindings:
      plant:
        session: plant
        queue: { max_age: 5s }          # for the wait in the bridge, if the plant's broker is down
