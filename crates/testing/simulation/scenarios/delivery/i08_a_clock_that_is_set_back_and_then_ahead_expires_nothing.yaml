# I08: binding one: 8 expired, although it is valid until 2832.587s
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"352ms","lasts":"420.97s","trouble":{"Denied":["west",{"refusal":"Close","which":{"Topic":"1"}}]}}
- {"at":"1.592s","lasts":"561.275s","trouble":{"Jump":-6357}}
- {"at":"8.747s","lasts":"1.411s","trouble":{"Jump":11957}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 284287517
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "587ms t/1 expiry=2832 padding=20|8 "
