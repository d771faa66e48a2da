# The judge did not allow for a queue that a refused message and a dead letter had filled.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
disk_budget: 1589248
ephemeral: false
faults:
- {"at":"2.273s","lasts":"22.976s","trouble":{"Denied":["east",{"refusal":"Close","which":{"Topic":"3"}}]}}
- {"at":"3.359s","lasts":"88.592s","trouble":"Halt"}
- {"at":"3.863s","lasts":"384.258s","trouble":{"Silent":"source"}}
- {"at":"5.58s","lasts":"47.587s","trouble":{"DeniedForGood":["east",{"refusal":"Close","which":{"Topic":"1"}}]}}
- {"at":"9.542s","lasts":"9.77s","trouble":{"SyncsFail":5}}
- {"at":"10.325s","lasts":"928.368s","trouble":"Kill"}
- {"at":"11.623s","lasts":"27.534s","trouble":"Kill"}
- {"at":"39.521s","lasts":"866.902s","trouble":{"PowerCut":false}}
- {"at":"939.363s","lasts":"142.386s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "20ms"
max_packet_size: 10000
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 477005398
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "128ms t/0 padding=20; 529ms t/2 padding=20; 701ms t/2 qos=2 padding=20; 730ms t/0 qos=2 retain|; 778ms t/0 padding=20; 812ms t/2 retain padding=20; 862ms t/1 retain expiry=2006 padding=20; 1.104s t/3 retain|"
- "1.226s t/3 qos=2 retain padding=20; 1.255s t/1 retain padding=20; 1.393s t/1 padding=20; 2.205s t/3 retain padding=20; 2.21s t/2 padding=20; 2.224s t/1 padding=20; 2.342s t/1 padding=20; 3.065s t/3 padding=20"
- "3.437s t/0 padding=20000; 3.522s t/3 qos=2 padding=20; 3.864s t/0 qos=2 padding=20; 4.14s t/1 padding=20; 4.144s t/0 expiry=1113 padding=20; 4.169s t/3 retain padding=20; 4.444s t/0 retain padding=20; 4.589s t/0 padding=20"
- "4.591s t/0 retain padding=20; 4.613s t/2 qos=2 padding=20; 4.656s t/0 padding=20; 4.781s t/2 padding=20; 4.91s t/1 padding=20; 4.965s t/2 qos=2 padding=20; 4.986s t/2 padding=20; 5.021s t/2 qos=2 retain padding=20"
- "5.368s t/2 padding=20; 5.764s t/1 qos=2 retain padding=20; 5.866s t/3 qos=2 padding=20; 5.894s t/1 padding=20; 6.34s t/3 padding=20; 6.788s t/1 padding=20; 6.88s t/1 qos=2 retain padding=20; 7.126s t/0 padding=20"
- "7.591s t/1 padding=20; 7.768s t/0 padding=20; 7.882s t/2 padding=20; 7.977s t/1 padding=20; 8.341s t/0 padding=20; 8.406s t/0 padding=20; 8.441s t/2 padding=20; 8.456s t/0 padding=20"
- "8.739s t/0 qos=2 padding=20; 8.863s t/2 expiry=168 padding=20000; 9.107s t/0 retain padding=20; 9.419s t/0 retain padding=20; 9.754s t/3 padding=20; 9.861s t/1 padding=20; 10.161s t/1 padding=20; 10.55s t/2 padding=20"
