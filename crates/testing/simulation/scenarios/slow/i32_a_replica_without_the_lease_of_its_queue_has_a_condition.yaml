# A replica that never got the lease of its queue had no condition.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"drop_oldest","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"dead_letter","on_full":"drop_newest","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"5.581s","lasts":"852.902s","trouble":{"Denied":["east",{"refusal":"Close","which":{"Topic":"0"}}]}}
- {"at":"8.169s","lasts":"2.822s","trouble":"Kill"}
- {"at":"12.689s","lasts":"1.565s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"40.86s","lasts":"3.008s","trouble":"Halt"}
- {"at":"43.211s","lasts":"1070.073s","trouble":{"Denied":["east",{"refusal":{"CodeThenClose":135},"which":{"Topic":"0"}}]}}
- {"at":"43.734s","lasts":"83.734s","trouble":"Kill"}
- {"at":"51.028s","lasts":"1222.866s","trouble":"LeaseAway"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 10
seed: 931639694
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "1.721s t/1 qos=2 padding=20; 2.33s t/0 expiry=55 padding=20; 2.677s t/0 qos=2 retain padding=20; 3.883s t/1 qos=2 padding=20; 4.79s t/1 qos=2 padding=20; 5.051s t/0 padding=20; 5.114s t/0 qos=2 padding=20; 6.151s t/0 qos=2 retain padding=20"
- "6.504s t/1 retain|; 8.593s t/0 qos=2 padding=20; 8.594s t/0 padding=20; 9.634s t/1 padding=20000; 10.604s t/0 padding=20; 11.791s t/0 qos=2 padding=20; 11.791s t/0 retain padding=20; 12.816s t/0 padding=20"
- "19.909s t/0 qos=2 retain padding=20000; 20.516s t/1 padding=20; 20.519s t/1 qos=2 padding=20; 23.283s t/1 qos=2 padding=20; 24.425s t/0 retain padding=20; 27.677s t/1 retain padding=20000; 27.689s t/1 qos=2 padding=20; 28.471s t/1 qos=2 retain padding=20"
- "29.108s t/1 padding=20; 29.779s t/1 padding=20; 33.438s t/1 qos=2 retain padding=20; 35.757s t/0 padding=20; 37.235s t/1 retain padding=20; 38.038s t/0 qos=2 retain|; 40.235s t/0 qos=2 retain padding=20; 43.165s t/1 qos=2 padding=20"
- "44.141s t/1 padding=20; 46.354s t/1 padding=20; 50.708s t/1 qos=2 retain padding=20"
