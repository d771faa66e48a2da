# A route with one binding and no queue on disk. The source broker keeps each message until the destination has accepted
# it. While the destination is disconnected, the bridge holds a message for `send_retry_budget`. Then it leaves the
# message with the source, which delivers it again. Use this only if the source keeps unacknowledged messages. Messages
# that are published with QoS 0 are lost after `send_retry_budget`.
bridge: { id: gateway }
data_dir: ./direct-hold-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  field: { url: "mqtt://localhost:1883", client_id: gateway }
  control: { url: "mqtt://localhost:1884", client_id: gateway-up }

routes:
  alarms:
    from: { session: field, topics: ["alarms/#"], qos: 1 }
    delivery: direct_hold
    send_retry_budget: 2m
    bindings:
      control: { session: control, qos: 1 }
