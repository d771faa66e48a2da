# A slow destination answers after a stop has begun. These messages arrive twice, and no others.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"12.956s","lasts":"58.538s","trouble":{"Slow":["east","4.926s"]}}
- {"at":"48.72s","lasts":"13.35s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 10
seed: 784896924
segment_bytes: 16384
shared: false
source_limit: 10
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "30.858s t/4 padding=20|11 ; 34.994s t/1 padding=20|12 ; 35.767s t/1 qos=2 padding=20|13 ; 36.493s t/4 padding=20|14 ; 39.027s t/3 padding=20|15 ; 41.852s t/0 qos=2 retain padding=20|16 ; 43.08s t/2 padding=20|17 ; 44.604s t/1 qos=2 padding=20|18 "
- "45.515s t/4 padding=20000|19 "
