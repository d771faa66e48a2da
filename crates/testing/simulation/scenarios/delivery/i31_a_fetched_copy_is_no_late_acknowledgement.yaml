# A restore fetches a message again, five seconds after the bridge has acknowledged it.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"three","on_expired":"drop","on_full":"drop_oldest","own_session":false,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"12.32s","lasts":"1.407s","trouble":{"Restart":["west",false]}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 192469678
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "7.077s t/2 qos=2 retain padding=20|39 "
