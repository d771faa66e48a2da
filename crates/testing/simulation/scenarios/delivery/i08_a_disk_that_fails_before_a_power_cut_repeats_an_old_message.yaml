bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":5,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":3,"max_entries":5,"max_in_flight":5,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"10.692s","lasts":"538.607s","trouble":{"SyncsFail":1}}
- {"at":"10.703s","lasts":"873.08s","trouble":"Kill"}
- {"at":"17.627s","lasts":"15.891s","trouble":"Halt"}
- {"at":"19.864s","lasts":"494.197s","trouble":{"TakenOver":"east"}}
- {"at":"883.792s","lasts":"1740.478s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 1928111426
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["2ms c/0 qos=2|2000000; 149ms c/0|2000001; 745ms c/1 qos=2|2000002; 1.394s c/0|2000003; 2.333s c/1|2000004; 2.468s c/0 qos=2|2000005; 2.655s c/0 qos=2|2000006; 2.669s c/1|2000007","3.214s c/0 qos=2|2000008; 3.368s c/1 qos=2|2000009; 3.553s c/1|2000010; 3.644s c/2|2000011; 3.776s c/2|2000012; 3.916s c/1 qos=2|2000013; 4.522s c/0 qos=2|2000014; 5.036s c/2 qos=2|2000015","5.19s c/1|2000016; 5.273s c/1 qos=2|2000017; 5.28s c/2|2000018; 5.736s c/2 qos=2|2000019; 5.854s c/1|2000020; 6.112s c/1|2000021; 6.175s c/2|2000022; 6.406s c/2 qos=2|2000023","6.438s c/0|2000024; 6.471s c/0 qos=2|2000025; 6.813s c/0|2000026; 6.814s c/1|2000027; 6.975s c/1|2000028; 7.137s c/0 qos=2|2000029; 7.464s c/1|2000030; 7.472s c/2 qos=2|2000031","7.636s c/2|2000032; 8.005s c/2|2000033; 9.048s c/2|2000034; 9.277s c/0|2000035; 9.587s c/1 qos=2|2000036; 10.136s c/0|2000037; 10.334s c/2 qos=2|2000038; 10.358s c/2 qos=2|2000039","10.369s c/0 qos=2|2000040; 10.419s c/2|2000041; 10.422s c/0 qos=2|2000042; 10.673s c/0 qos=2|2000043; 10.675s c/0 qos=2|2000044; 10.678s c/0|2000045; 10.684s c/0|2000046; 10.685s c/1|2000047","10.687s c/1 qos=2|2000048; 10.688s c/1 qos=2|2000049; 10.692s c/0|2000050; 10.693s c/0 qos=2|2000051; 10.697s c/2 qos=2|2000052; 10.801s c/2|2000053; 10.9s c/0 qos=2|2000054; 10.923s c/1|2000055","10.944s c/1|2000056; 11.095s c/2 qos=2|2000057; 11.141s c/2 qos=2|2000058; 11.829s c/2 qos=2|2000059; 12.399s c/1|2000060; 12.607s c/2|2000061; 12.782s c/2 qos=2|2000062; 13.083s c/0 qos=2|2000063","13.5s c/2|2000064; 14.161s c/1|2000065; 14.565s c/0|2000066; 16.408s c/2|2000067; 17.607s c/2|2000068; 17.61s c/1|2000069; 17.617s c/0|2000070; 17.62s c/1 qos=2|2000071","17.62s c/2 qos=2|2000072; 17.845s c/2 qos=2|2000073; 18.495s c/0 qos=2|2000074; 19.735s c/0|2000075; 19.844s c/0 qos=2|2000076; 19.845s c/1|2000077; 19.851s c/1 qos=2|2000078; 19.853s c/0|2000079","19.864s c/1|2000080; 20.006s c/2|2000081; 20.208s c/0 qos=2|2000082; 21.05s c/1 qos=2|2000083; 21.38s c/1 qos=2|2000084; 21.474s c/1|2000085; 21.67s c/2|2000086; 22.019s c/0 qos=2|2000087","22.977s c/0 qos=2|2000088; 23.128s c/1|2000089; 23.224s c/1|2000090; 23.289s c/1 qos=2|2000091; 23.399s c/0 qos=2|2000092; 23.422s c/0|2000093; 23.963s c/0|2000094; 24.216s c/2 qos=2|2000095","24.328s c/0|2000096; 24.504s c/2 qos=2|2000097; 24.772s c/2|2000098; 25.606s c/2 qos=2|2000099; 25.624s c/0|2000100; 26.215s c/1 qos=2|2000101; 26.754s c/0|2000102; 26.765s c/0|2000103","27.302s c/2|2000104; 27.323s c/1|2000105; 27.786s c/0 qos=2|2000106; 27.961s c/2|2000107; 883.774s c/0|2000108; 883.776s c/0|2000109; 883.786s c/1 qos=2|2000110; 883.788s c/0 qos=2|2000111","883.792s c/2|2000112"]}
messages:
- "2ms t/0 retain padding=20000; 149ms t/0 qos=2 padding=20000; 745ms t/0 qos=2 padding=20; 1.394s t/0 retain padding=20; 2.333s t/0 padding=20; 2.468s t/0 padding=20; 2.655s t/0 qos=2 padding=20; 2.669s t/0 retain padding=20000"
- "3.214s t/0 padding=20; 3.368s t/0 padding=20; 3.553s t/0 padding=20; 3.644s t/0 padding=20; 3.776s t/0 padding=20; 3.916s t/0 qos=2 retain padding=20; 4.522s t/0 qos=2 retain padding=20; 5.036s t/0 qos=2 padding=20"
- "5.19s t/0 padding=20; 5.273s t/0 retain padding=20; 5.28s t/0 padding=20; 5.736s t/0 qos=2 padding=20; 5.854s t/0 padding=20; 6.112s t/0 padding=20; 6.175s t/0 padding=20000; 6.406s t/0 qos=2 padding=20"
- "6.438s t/0 padding=20; 6.471s t/0 retain padding=20; 6.813s t/0 qos=2 retain padding=20; 6.814s t/0 retain padding=20; 6.975s t/0 padding=20000; 7.137s t/0 retain padding=20; 7.464s t/0 padding=20000; 7.472s t/0 retain padding=20"
- "7.636s t/0 retain padding=20; 8.005s t/0 padding=20; 9.048s t/0 padding=20; 9.277s t/0 retain padding=20; 9.587s t/0 qos=2 padding=20000; 10.136s t/0 padding=20; 10.334s t/0 padding=20; 10.358s t/0 qos=2 expiry=1564 padding=20"
- "10.369s t/0 qos=2 retain padding=20; 10.419s t/0 qos=2 expiry=531 padding=20; 10.422s t/0 padding=20; 10.801s t/0 padding=20; 10.9s t/0 padding=20; 10.923s t/0 padding=20; 10.944s t/0 retain padding=20; 11.095s t/0 padding=20"
- "11.141s t/0 padding=20; 11.829s t/0 padding=20; 12.399s t/0 expiry=2406 padding=20; 12.607s t/0 padding=20; 12.782s t/0 padding=20; 13.083s t/0 retain padding=20; 13.5s t/0 qos=2 padding=20; 14.161s t/0 padding=20"
- "14.565s t/0 retain padding=20; 16.408s t/0 retain padding=20; 17.845s t/0 qos=2 padding=20000; 18.495s t/0 padding=20000; 19.735s t/0 expiry=466 padding=20; 20.006s t/0 padding=20; 20.208s t/0 padding=20; 21.05s t/0 retain padding=20"
- "21.38s t/0 qos=2 padding=20; 21.474s t/0 qos=2 retain|; 21.67s t/0 qos=2 padding=20; 22.019s t/0 retain padding=20; 22.977s t/0 padding=20; 23.128s t/0 retain padding=20; 23.224s t/0 qos=2 retain padding=20; 23.289s t/0 padding=20"
- "23.399s t/0 padding=20; 23.422s t/0 padding=20; 23.963s t/0 qos=2 padding=20; 24.216s t/0 retain padding=20; 24.328s t/0 retain padding=20; 24.504s t/0 retain padding=20; 24.772s t/0 padding=20; 25.606s t/0 padding=20000"
- "25.624s t/0 padding=20; 26.215s t/0 qos=2 padding=20; 26.754s t/0 retain padding=20; 26.765s t/0 qos=2 padding=20; 27.302s t/0 qos=2 padding=20; 27.323s t/0 padding=20; 27.786s t/0 retain padding=20; 27.961s t/0 retain padding=20"
