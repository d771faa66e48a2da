# Keeps telemetry in a bucket, as compressed JSON Lines in a folder for each day.
# A build from the sources needs `--features objects`. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./s3-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-s3 }
  lake:
    url: s3://my-bucket/telemetry
    # region: eu-central-1
    # endpoint: https://minio.example.com:9000
    # access_key_id: AKIAEXAMPLE        # by default, the credentials of the AWS tools
    # secret_access_key_file: /run/secrets/s3   # or secret_access_key

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-lake:
        session: lake
        path: "date={received|strftime('%Y-%m-%d')}"
        batch: { linger: 1m, max_bytes: 8 MiB }
