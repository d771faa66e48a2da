bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":3,"max_entries":50,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"4.352s","lasts":"1006.872s","trouble":"DiskFull"}
- {"at":"9.41s","lasts":"1134.573s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1000
seed: 176139534
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.821s t/3 padding=20|47 ; 3.866s t/2 padding=20|48 ; 3.895s t/2 padding=20|49 ; 4.095s t/3 qos=2 padding=20|50 ; 4.301s t/2 padding=20|51 ; 4.311s t/2 retain padding=20|52 ; 4.398s t/0 padding=20|53 "
