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
      # The sender writes this time into each command: since 1970, or as in RFC 3339.
      - deadline: .valid_until
    bindings:
      plant: { session: plant }
