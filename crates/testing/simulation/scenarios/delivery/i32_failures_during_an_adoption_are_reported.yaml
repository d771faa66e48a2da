# While the outcome of an adoption was unknown, failures of the database had no condition.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
cache_limit: 24000
ephemeral: false
faults:
- {"at":"0ns","lasts":"4.404333333s","trouble":{"Refused":"east"}}
- {"at":"0ns","lasts":"613.213s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"0"}}]}}
- {"at":"225ms","lasts":"549.055s","trouble":"AnswersLost"}
- {"at":"9.751s","lasts":"790ms","trouble":{"DatabaseAway":"Refused"}}
- {"at":"313.213s","lasts":"60s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 1827296131
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["0ns c/0|2000000; 0ns c/2 qos=2|2000001; 0ns c/1 qos=2|2000002; 0ns c/0 qos=2|2000003; 0ns c/2 qos=2|2000004; 0ns c/2 qos=2|2000005; 0ns c/2 qos=2|2000006; 0ns c/1 qos=2|2000007","0ns c/0|2000008; 0ns c/1|2000009; 105ms c/1|2000010; 198ms c/0|2000011; 211ms c/1|2000012; 223ms c/0|2000013; 224ms c/1 qos=2|2000014; 225ms c/2 qos=2|2000015","225ms c/1|2000016; 994ms c/0|2000017; 1.461s c/1 qos=2|2000018; 2.528s c/2 qos=2|2000019; 2.964s c/2 qos=2|2000020; 3.929s c/2|2000021; 4.288s c/0 qos=2|2000022; 4.728s c/1 qos=2|2000023","5.61s c/0|2000024; 6.401s c/2|2000025; 7.526s c/0|2000026; 9.731s c/2|2000027; 9.732s c/1|2000028; 9.735s c/1 qos=2|2000029; 9.746s c/2|2000030; 9.749s c/1|2000031","10.092s c/0 qos=2|2000032; 10.734s c/1|2000033; 12.004s c/2|2000034; 12.402s c/1|2000035; 313.194s c/2 qos=2|2000036; 313.198s c/0 qos=2|2000037; 313.2s c/0 qos=2|2000038; 313.201s c/2 qos=2|2000039","313.202s c/0 qos=2|2000040"]}
messages:
- "105ms t/1 qos=2 retain padding=20; 198ms t/0 padding=20; 994ms t/1 padding=20; 1.461s t/3 padding=20; 2.528s t/3 padding=20; 2.964s t/3 padding=20; 3.929s t/0 qos=2 retain padding=20000; 4.288s t/3 qos=2 padding=20"
- "4.728s t/1 retain padding=20; 5.61s t/2 retain padding=20; 6.401s t/0 padding=20; 7.526s t/2 retain padding=20; 10.092s t/3 qos=2 padding=20; 10.734s t/3 qos=2 retain padding=20; 12.004s t/3 retain expiry=621 padding=20; 12.402s t/1 padding=20000"
