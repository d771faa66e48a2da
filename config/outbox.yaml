# The bridge writes each order to disk before it sends it. So every order that the destination refuses as not authorized is
# retried for a while.
bridge: { id: line-3 }
data_dir: ./outbox-data
archive: { keep: 24h }    # for `find --text` and `resend`

sessions:
  line: { url: "mqtt://localhost:1883", client_id: line-3 }
  erp: { url: "mqtt://localhost:1884", client_id: line-3-erp }

routes:
  orders:
    from: { session: line, topics: ["orders/+/done"], qos: 2 }
    delivery: outbox
    bindings:
      erp:
        session: erp
        # orders/4711/done becomes erp/line-3/4711
        topic: "erp/line-3/{topic[1]}"
        retain: never
        # An order whose publisher has set a message expiry is kept as a dead letter if it expires in the queue.
        on_expired: dead_letter
