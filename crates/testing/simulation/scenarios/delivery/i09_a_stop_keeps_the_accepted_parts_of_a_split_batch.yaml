# The bridge stops while it sends a refused batch again in halves.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"46ms","lasts":"50ms","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 3927929838
segment_bytes: 65536
server: {"batch":{"linger":"500ms","max_bytes":524288,"max_messages":20},"capacity":3,"fixed_address":true,"is_parallel":true,"keeps_up":false,"latency":"400ms"}
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "15ms t/0|66 good; 16ms t/1|67 good; 16ms t/0|68 rejected"
