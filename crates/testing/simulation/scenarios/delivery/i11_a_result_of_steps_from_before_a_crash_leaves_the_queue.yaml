# A result of the steps from before a crash was taken for the new one, and stayed in the queue.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
cache_limit: 8000
ephemeral: true
faults:
- {"at":"0ns","lasts":"4.439666666s","trouble":{"Refused":"east"}}
- {"at":"5.314s","lasts":"180.168s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.268s","lasts":"3.872s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"10.907s","lasts":"2.197s","trouble":"AnswersLost"}
- {"at":"29.965s","lasts":"0ns","trouble":"Redrive"}
- {"at":"30.014s","lasts":"0ns","trouble":"Kill"}
- {"at":"115.957s","lasts":"0ns","trouble":"Redrive"}
- {"at":"115.983s","lasts":"0ns","trouble":"Kill"}
- {"at":"313.319s","lasts":"60s","trouble":{"Cut":"east"}}
has_steps: true
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 4033990819
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "151ms t/1 qos=2 padding=20002|0 0 ; 364ms t/1 padding=22|1 0 ; 591ms t/3 qos=2 padding=22|2 1 ; 708ms t/2 padding=20002|3 0 ; 783ms t/0 padding=22|4 0 ; 976ms t/4 padding=22|5 0 ; 1.268s t/2 padding=22|6 1 ; 1.644s t/1 qos=2 padding=22|7 0 "
- "1.742s t/0 padding=22|8 0 ; 1.851s t/4 padding=22|9 1 ; 2.141s t/3 padding=23|10 1 ; 2.155s t/0 padding=23|11 0 ; 2.189s t/0 padding=23|12 1 ; 3.198s t/4 padding=23|13 1 ; 3.629s t/0 padding=23|14 0 ; 3.712s t/3 padding=23|15 1 "
- "3.754s t/3 padding=23|16 0 ; 3.867s t/0 padding=23|17 0 ; 4.06s t/3 padding=23|18 0 ; 4.106s t/0 padding=23|19 0 ; 4.706s t/4 padding=23|20 1 ; 4.795s t/0 padding=23|21 0 ; 5.117s t/1 padding=23|22 1 ; 5.176s t/3 qos=2 padding=23|23 0 "
- "5.313s t/0 qos=2 padding=20003|24 0 ; 5.946s t/4 qos=2 padding=23|25 1 ; 6.546s t/2 padding=23|26 0 ; 6.972s t/2 padding=23|27 1 ; 7.052s t/1 padding=23|28 0 ; 7.142s t/1 padding=23|29 0 ; 7.303s t/0 padding=23|30 0 ; 7.673s t/2 padding=23|31 1 "
- "8.381s t/2 padding=23|32 1 ; 8.759s t/4 padding=20003|33 0 ; 9.165s t/2 padding=23|34 1 ; 9.533s t/3 padding=23|35 0 ; 9.833s t/3 padding=23|36 0 ; 10.216s t/1 qos=2 padding=23|37 1 ; 10.272s t/4 padding=23|38 0 ; 10.477s t/1 qos=2 padding=23|39 1 "
- "10.78s t/0 padding=23|40 1 ; 10.932s t/3 padding=20003|41 1 ; 11.053s t/3 padding=23|42 0 ; 11.205s t/4 padding=23|43 0 ; 11.555s t/2 qos=2 padding=23|44 1 ; 11.636s t/1 padding=20003|45 0 ; 11.692s t/4 padding=23|46 0 ; 12.339s t/2 qos=2 padding=23|47 1 "
- "12.554s t/4 padding=23|48 0 ; 12.556s t/2 padding=23|49 0 ; 12.831s t/2 padding=23|50 0 "
