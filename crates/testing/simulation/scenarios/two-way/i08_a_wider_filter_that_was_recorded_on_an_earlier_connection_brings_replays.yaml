bindings: []
ephemeral: false
faults:
- {"at":"1.479s","lasts":"15.45s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"4.064s","lasts":"37ms","trouble":{"TwoWayEdit":"Widen"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7812910842
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":2}
unfenced: false
messages:
- "694ms t/source/a retain; 4.57s t/source/a retain|2 "
