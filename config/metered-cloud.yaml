# Runs beside the broker in the cloud. It unpacks the bundles of metered-plant.yaml, and publishes their messages there.
bridge: { id: unpacker }
data_dir: ./metered-cloud-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  cloud: { url: "mqtt://localhost:1884", client_id: unpacker }

routes:
  readings:
    # A bundle of this plant may contain only the topics in `unpack`.
    from: { session: cloud, topics: [bundles/plants/7], unpack: ["plants/7/#"] }
    bindings:
      cloud: { session: cloud }
