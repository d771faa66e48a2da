bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"167.458s","lasts":"0ns","trouble":"Kill"}
has_steps: true
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 4038299852
segment_bytes: 16384
shared: false
source_limit: 10
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "24s t/0 padding=23|23 1 ; 43s t/0 padding=23|40 1 ; 50s t/0 retain padding=23|43 1 ; 54s t/0 qos=2 retain padding=23|44 1 ; 87s t/0 qos=2 padding=20003|72 0 ; 88s t/0 padding=23|73 1 ; 90s t/0 padding=23|74 1 "
