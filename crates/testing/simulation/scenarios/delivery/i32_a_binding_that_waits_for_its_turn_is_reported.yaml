bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":50,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"drop_newest","own_session":false,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"0ns","lasts":"300s","trouble":{"Throttled":["east","1s"]}}
- {"at":"8s","lasts":"31s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1
seed: 358185682
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: true
unfenced: false
messages:
- "0ns t/5 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/2 padding=20; 0ns t/2 padding=20000; 0ns t/5 padding=20; 0ns t/2 padding=20; 0ns t/3 padding=20000"
- "0ns t/2 padding=20; 0ns t/3 padding=20; 0ns t/2 padding=20; 0ns t/4 qos=2 padding=20; 0ns t/5 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/3 padding=20"
- "0ns t/5 padding=20; 0ns t/4 padding=20000; 0ns t/3 padding=20; 0ns t/2 padding=20; 0ns t/5 padding=20; 0ns t/5 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/4 padding=20; 0ns t/3 padding=20; 0ns t/4 padding=20; 0ns t/5 padding=20; 0ns t/3 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/3 padding=20; 0ns t/0 padding=20"
- "0ns t/1 padding=20; 0ns t/4 qos=2 padding=20; 0ns t/4 padding=20; 0ns t/2 padding=20; 0ns t/0 padding=20; 0ns t/2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/3 padding=20"
- "0ns t/2 qos=2 padding=20; 0ns t/4 padding=20; 0ns t/5 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/3 qos=2 padding=20"
