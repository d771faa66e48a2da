# I07: binding one: acknowledged changes are nowhere: 153
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"5.423s","lasts":"27.537s","trouble":{"SyncsFail":1}}
- {"at":"5.807s","lasts":"1755.682s","trouble":"Delete"}
- {"at":"5.869s","lasts":"2.287s","trouble":"Kill"}
has_steps: true
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 4699270772
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0 padding=24|153 0 "
