# Keeps telemetry in files, as compressed JSON Lines in a folder for each day.
# A build from the sources needs `--features objects`.
bridge: { id: plant-7 }
data_dir: ./folder-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-folder }
  disk: { url: "file://./telemetry" }

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-disk:
        session: disk
        path: "date={received|strftime('%Y-%m-%d')}"
        batch: { linger: 10s }
