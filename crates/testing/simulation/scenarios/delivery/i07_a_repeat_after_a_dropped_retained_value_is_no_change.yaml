# The judge took a repeat for a change: the source had dropped the retained message between them.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":5,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"15.385s","lasts":"7.58s","trouble":{"SyncsFail":1}}
- {"at":"15.402s","lasts":"153.426s","trouble":"Kill"}
- {"at":"169.397s","lasts":"112.5s","trouble":{"PowerCut":false}}
has_steps: true
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 4716961692
segment_bytes: 65536
shared: false
source_limit: 10
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0 padding=22|0 0 ; 0ns t/0 retain padding=22|1 1 ; 0ns t/0 retain padding=22|2 1 ; 0ns t/0 padding=22|3 1 ; 0ns t/1 padding=22|4 0 ; 0ns t/0 qos=2 padding=22|5 1 ; 0ns t/1 padding=22|6 1 ; 0ns t/0 qos=2 padding=22|7 1 "
- "0ns t/1 padding=22|8 1 ; 0ns t/0 padding=22|9 1 ; 0ns t/1 padding=23|10 1 ; 0ns t/0 retain padding=23|11 0 ; 0ns t/1 qos=2 padding=23|12 1 ; 0ns t/0 padding=23|13 0 ; 20s t/0 padding=23|14 1 ; 20s t/1 padding=23|15 1 "
- "20s t/0 padding=23|16 0 ; 20s t/0 padding=23|17 0 "
