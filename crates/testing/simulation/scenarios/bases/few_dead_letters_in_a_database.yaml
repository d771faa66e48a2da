# A shared queue, whose second binding keeps three dead letters. Tests replace its faults.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":5,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":3,"max_entries":5,"max_in_flight":50,"name":"two","on_expired":"dead_letter","on_full":"drop_newest","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":5,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"119ms","lasts":"205.366s","trouble":{"Ungranted":false}}
- {"at":"1.065s","lasts":"2.284s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"3.616s","lasts":"20.373s","trouble":{"Denied":["east",{"refusal":{"CodeThenClose":135},"which":{"Topic":"0"}}]}}
- {"at":"3.966s","lasts":"3.905s","trouble":"Kill"}
- {"at":"7.88s","lasts":"10.299s","trouble":{"SessionChanges":"source"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 1189
segment_bytes: 16384
shared: true
source_limit: 10
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4ms t/0 padding=20; 730ms t/0 qos=2 padding=20; 763ms t/0 padding=20; 1.004s t/0 expiry=1081 padding=20000; 1.043s t/0 padding=20; 1.385s t/0 padding=20000; 1.583s t/0 padding=20; 1.625s t/0 qos=2 padding=20"
- "1.641s t/0 padding=20000; 2.036s t/0 padding=20; 2.446s t/0 padding=20; 2.98s t/0 padding=20; 3.551s t/0 padding=20; 4.4s t/0 padding=20; 4.771s t/0 qos=2 padding=20; 5.206s t/0 qos=2 padding=20"
- "5.406s t/0 padding=20; 5.775s t/0 padding=20; 6.474s t/0 padding=20; 6.797s t/0 expiry=1117 padding=20; 6.874s t/0 padding=20; 6.968s t/0 padding=20; 7.266s t/0 padding=20; 8.196s t/0 qos=2 padding=20"
- "8.2s t/0 padding=20; 8.254s t/0 padding=20; 8.347s t/0 padding=20; 9.155s t/0 padding=20; 9.208s t/0 padding=20; 9.288s t/0 qos=2 padding=20; 9.31s t/0 qos=2 expiry=2885 padding=20; 11.035s t/0 qos=2 padding=20000"
- "11.463s t/0 padding=20; 11.642s t/0 padding=20"
