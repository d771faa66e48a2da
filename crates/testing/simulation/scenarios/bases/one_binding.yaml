# One binding with a journal, on a line with 50 ms of latency. Tests add the messages and the faults.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults: []
has_steps: false
links: {"east":{"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 0
segment_bytes: 65536
shared: false
source_limit: 1000
source_protocol: "V5"
spare: false
unfenced: false
messages: []
