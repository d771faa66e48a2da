# I32: binding two: nothing has moved for 6 s after 22.996s, and no condition says why
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"16.431s","lasts":"10.148s","trouble":{"Held":["east","ToBroker"]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 605654332
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "17.881s t/0 padding=20000|2 "
