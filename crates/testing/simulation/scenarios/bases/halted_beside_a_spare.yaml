# A replica with a backlog is halted for longer than its lease.
bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":5,"name":"one","on_expired":"drop","on_full":"drop_oldest","own_session":true,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":5,"name":"two","on_expired":"dead_letter","on_full":"drop_oldest","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"0ns","lasts":"300s","trouble":{"Throttled":["east","1s"]}}
- {"at":"0ns","lasts":"300s","trouble":{"Throttled":["west","1s"]}}
- {"at":"8s","lasts":"68s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1
seed: 18
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: true
unfenced: false
messages:
- "0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 padding=20000; 0ns t/0 qos=2 retain padding=20; 0ns t/1 retain padding=20; 0ns t/0 retain padding=20; 0ns t/1 qos=2 retain padding=20; 0ns t/0 qos=2 retain padding=20000"
- "0ns t/1 padding=20; 0ns t/0 retain|; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/1 padding=20; 0ns t/0 expiry=2410 padding=20; 0ns t/0 retain padding=20"
- "0ns t/0 padding=20; 0ns t/0 retain padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 retain padding=20"
- "0ns t/1 retain padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20"
- "0ns t/1 padding=20; 0ns t/1 retain expiry=2187|; 0ns t/0 qos=2 retain padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 expiry=1195 padding=20; 0ns t/1 retain padding=20"
- "0ns t/1 retain padding=20; 0ns t/0 qos=2 retain padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 retain padding=20000; 0ns t/1 padding=20; 0ns t/0 retain padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 retain padding=20"
- "0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 retain padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/0 qos=2 retain padding=20"
- "0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 retain|; 0ns t/0 qos=2 padding=20; 0ns t/0 retain|; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 retain padding=20"
- "0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 retain padding=20; 0ns t/1 retain|; 0ns t/0 padding=20; 0ns t/0 padding=20"
- "0ns t/0 qos=2 padding=20000; 0ns t/1 retain padding=20000; 0ns t/0 padding=20; 0ns t/1 retain padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 retain padding=20; 0ns t/1 qos=2 retain padding=20"
- "0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 retain padding=20; 0ns t/0 retain padding=20"
- "0ns t/0 qos=2 retain padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 retain padding=20; 0ns t/1 padding=20"
- "0ns t/1 retain|; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 retain padding=20; 0ns t/1 retain padding=20; 0ns t/1 retain padding=20; 0ns t/1 retain padding=20"
- "0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 padding=20; 0ns t/1 retain expiry=2038 padding=20000"
- "0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/1 retain padding=20; 0ns t/0 retain padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 retain padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 retain padding=20"
- "0ns t/1 qos=2 padding=20000; 0ns t/1 qos=2 expiry=2568 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 retain padding=20000; 0ns t/0 retain padding=20; 0ns t/1 padding=20; 0ns t/0 retain padding=20; 0ns t/1 retain|"
- "0ns t/0 expiry=444 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/0 padding=20; 0ns t/1 retain padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 retain padding=20000; 0ns t/1 padding=20; 0ns t/0 expiry=2229 padding=20"
- "0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 retain padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20000; 0ns t/0 qos=2 retain padding=20000; 0ns t/0 padding=20; 0ns t/0 retain padding=20; 0ns t/0 retain padding=20; 0ns t/0 padding=20"
- "0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 retain padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 retain padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 retain padding=20000; 0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 qos=2 retain padding=20; 0ns t/0 padding=20000; 0ns t/0 retain padding=20"
- "0ns t/0 retain padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 retain padding=20; 0ns t/0 padding=20; 0ns t/1 retain padding=20; 0ns t/0 padding=20; 0ns t/1 expiry=2109 padding=20"
- "0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 retain padding=20"
