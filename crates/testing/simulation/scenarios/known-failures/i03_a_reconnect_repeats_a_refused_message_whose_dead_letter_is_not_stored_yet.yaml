# I03: binding one: 53 was sent again after it was refused for good
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"drop_newest","own_session":false,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"1.352s","lasts":"1.659s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"4.041s","lasts":"790.978s","trouble":{"DeniedForGood":["east",{"refusal":{"Code":153},"which":{"Topic":"1"}}]}}
- {"at":"9.421s","lasts":"27.152s","trouble":"AnswersLost"}
- {"at":"13.002s","lasts":"99.733s","trouble":{"SessionChanges":"east"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 933495884
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "4.871s t/1 padding=20|24 ; 4.915s t/1 padding=20|25 ; 6.347s t/1 qos=2 padding=20|30 ; 7.137s t/1 padding=20|33 ; 7.246s t/1 expiry=2308 padding=20|34 ; 8.231s t/1 padding=20|38 ; 9.793s t/1 qos=2 padding=20000|43 ; 10.181s t/1 expiry=661 padding=20|45 "
- "11.274s t/1 padding=20|50 ; 11.687s t/3 padding=20|52 ; 11.782s t/1 padding=20|53 "
