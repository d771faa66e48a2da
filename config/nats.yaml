# Publishes telemetry to a stream of NATS JetStream, and reads commands from another one.
# A build from the sources needs `--features nats`. Fields in comments show their default, or an example.
bridge: { id: plant-7 }
data_dir: ./nats-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  plant: { url: "mqtt://localhost:1883", client_id: plant-7-nats }
  nats:
    url: nats://localhost:4222          # natss:// is TLS
    # credentials_file: /run/secrets/plant-7.creds
    # username: plant-7                 # or token, token_file or oauth2
    # password_file: /run/secrets/nats  # or password
    # tls_first: false
    # inbox_prefix: _INBOX
    # domain: hub
    # stream: commands
    # group: plant-7.nats
    # start: earliest
    # ack_wait: 10s

routes:
  telemetry:
    from: { session: plant, topics: ["sensors/#"] }
    bindings:
      to-nats:
        session: nats
        subject: "{topic|dotted}"
        # message_id: "{.order}"
        # strict_order: true            # for a stream with `discard: new`
  commands:
    from: { session: nats, topics: ["commands/#"] }     # the subjects commands.>
    bindings: { to-plant: { session: plant } }
