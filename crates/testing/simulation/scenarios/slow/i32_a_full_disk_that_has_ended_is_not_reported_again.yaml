# A full disk that had ended was reported again at the next write.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"drop_newest","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"12.832s","lasts":"64.208s","trouble":{"DeniedForGood":["east",{"refusal":{"Code":153},"which":{"Topic":"1"}}]}}
- {"at":"17.488s","lasts":"790ms","trouble":"DiskFull"}
- {"at":"70.752s","lasts":"1.422s","trouble":{"SyncsFail":1}}
- {"at":"95.049s","lasts":"307.862s","trouble":"DiskFull"}
- {"at":"95.14s","lasts":"65.223s","trouble":{"PowerCut":true}}
- {"at":"103.31s","lasts":"438.664s","trouble":"LeaseAway"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 1294353380
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["1.069s c/2 qos=2|2000000; 1.143s c/0|2000001; 2.596s c/1 qos=2|2000002; 4.536s c/1 qos=2|2000003; 5.621s c/0 qos=2|2000004; 7.928s c/0 qos=2|2000005; 8.961s c/0|2000006; 12.163s c/0 qos=2|2000007","12.636s c/0|2000008; 12.813s c/1 qos=2|2000009; 12.813s c/0 qos=2|2000010; 12.817s c/1|2000011; 12.825s c/2|2000012; 12.832s c/1|2000013; 14.482s c/2 qos=2|2000014; 14.844s c/2|2000015","16.629s c/2|2000016; 17.39s c/0 qos=2|2000017; 17.469s c/2|2000018; 17.471s c/2 qos=2|2000019; 17.476s c/0 qos=2|2000020; 17.483s c/1 qos=2|2000021; 17.488s c/2 qos=2|2000022; 20.243s c/2|2000023","21.111s c/2|2000024; 23.637s c/2 qos=2|2000025; 26.025s c/1 qos=2|2000026; 27.716s c/0 qos=2|2000027; 28.899s c/2|2000028; 29.953s c/0 qos=2|2000029; 30.761s c/1 qos=2|2000030; 31.525s c/1|2000031","34.21s c/1 qos=2|2000032; 36.231s c/1 qos=2|2000033; 37.084s c/2 qos=2|2000034; 38.862s c/2 qos=2|2000035; 40.283s c/2 qos=2|2000036; 40.428s c/0 qos=2|2000037; 41.749s c/1 qos=2|2000038; 45.138s c/0 qos=2|2000039","49.655s c/2 qos=2|2000040; 50.547s c/2|2000041; 51.411s c/2|2000042; 51.577s c/0|2000043; 52.982s c/0|2000044; 54.891s c/0|2000045; 56.502s c/2|2000046; 59.393s c/2 qos=2|2000047","60.022s c/2|2000048; 61.895s c/1 qos=2|2000049; 63.971s c/1 qos=2|2000050; 64.007s c/0|2000051; 67.728s c/0|2000052; 70.685s c/1 qos=2|2000053; 70.736s c/0|2000054; 70.736s c/1|2000055","70.746s c/1|2000056; 70.749s c/0 qos=2|2000057; 70.75s c/0 qos=2|2000058; 72.5s c/0 qos=2|2000059; 73.906s c/1 qos=2|2000060; 75.038s c/0|2000061; 76.394s c/1|2000062; 77.07s c/1|2000063","78.895s c/2 qos=2|2000064; 80.167s c/0|2000065; 84.032s c/1 qos=2|2000066; 84.903s c/1|2000067; 86.445s c/2|2000068; 87.49s c/2 qos=2|2000069; 88.479s c/2 qos=2|2000070; 91.47s c/1|2000071","92.232s c/2 qos=2|2000072; 93.601s c/2 qos=2|2000073; 94.768s c/0|2000074; 95.039s c/1 qos=2|2000075; 95.039s c/2 qos=2|2000076; 95.041s c/2 qos=2|2000077; 95.042s c/1|2000078; 95.045s c/1|2000079","95.121s c/1 qos=2|2000080; 95.126s c/2 qos=2|2000081; 95.131s c/0 qos=2|2000082; 95.138s c/1 qos=2|2000083; 95.14s c/2 qos=2|2000084; 97.196s c/2|2000085; 99.689s c/0|2000086; 100.857s c/0|2000087","102.289s c/2|2000088; 102.843s c/2 qos=2|2000089; 103.29s c/0|2000090; 103.297s c/0|2000091; 103.299s c/1|2000092; 103.299s c/0 qos=2|2000093; 103.304s c/2|2000094; 105.507s c/0|2000095","109.177s c/2|2000096; 111.026s c/2 qos=2|2000097; 113.378s c/2|2000098; 113.802s c/2 qos=2|2000099; 114.656s c/0 qos=2|2000100"]}
messages:
- "1.069s t/1 padding=20; 1.07s t/1 retain padding=20; 1.143s t/0 padding=20; 1.307s t/1 retain padding=20; 2.596s t/0 padding=20; 3.482s t/0 padding=20; 4.536s t/0 padding=20; 5.003s t/1 qos=2 padding=20"
- "5.621s t/0 padding=20; 6.458s t/0 padding=20; 7.928s t/1 qos=2 retain padding=20; 8.288s t/1 expiry=154 padding=20; 8.961s t/0 padding=20; 10.849s t/1 qos=2 padding=20; 12.163s t/1 qos=2 padding=20; 12.436s t/1 padding=20"
- "12.636s t/1 retain padding=20; 14.283s t/1 qos=2 padding=20; 14.482s t/0 qos=2 padding=20000; 14.593s t/0 qos=2 retain padding=20; 14.844s t/0 expiry=420 padding=20; 15.673s t/0 padding=20; 16.629s t/0 retain padding=20000; 17.162s t/0 padding=20"
- "17.39s t/0 padding=20; 19.43s t/1 qos=2 retain padding=20; 20.243s t/1 padding=20; 20.271s t/0 padding=20; 21.111s t/1 padding=20; 22.983s t/1 padding=20; 23.637s t/0 padding=20; 24.867s t/0 padding=20"
- "26.025s t/0 qos=2 padding=20; 27.596s t/1 retain padding=20; 27.716s t/0 qos=2 padding=20; 28.289s t/1 retain padding=20; 28.899s t/0 padding=20; 29.439s t/1 padding=20; 29.953s t/0 padding=20; 30.212s t/1 padding=20"
- "30.761s t/0 padding=20; 31.45s t/0 qos=2 padding=20; 31.525s t/0 expiry=772 padding=20000; 32.466s t/0 retain padding=20; 34.21s t/1 retain padding=20; 34.631s t/0 qos=2 padding=20; 36.231s t/0 padding=20; 36.473s t/1 padding=20"
- "37.084s t/0 retain|; 38.087s t/1 padding=20; 38.862s t/1 retain expiry=2847|; 39.088s t/1 padding=20000; 40.283s t/1 padding=20; 40.411s t/0 expiry=916 padding=20; 40.428s t/0 retain padding=20; 41.27s t/1 padding=20"
- "41.749s t/0 qos=2 retain padding=20; 44.095s t/1 qos=2 padding=20; 45.138s t/0 padding=20; 48.819s t/0 retain padding=20; 49.655s t/0 retain padding=20; 49.772s t/1 retain padding=20; 50.547s t/0 qos=2 padding=20; 50.665s t/0 padding=20"
- "51.411s t/0 padding=20; 51.539s t/1 padding=20; 51.577s t/1 qos=2 padding=20; 51.951s t/0 padding=20; 52.982s t/1 padding=20; 54.554s t/0 padding=20; 54.891s t/1 padding=20000; 56.095s t/0 qos=2 retain expiry=142 padding=20000"
- "56.502s t/0 padding=20; 56.737s t/0 padding=20; 59.393s t/1 retain padding=20; 59.572s t/1 retain|; 60.022s t/0 padding=20; 61.609s t/0 padding=20; 61.895s t/0 retain padding=20; 63.339s t/1 retain padding=20"
- "63.971s t/1 padding=20; 64.002s t/1 qos=2 padding=20; 64.007s t/1 retain|; 66.193s t/1 padding=20; 67.728s t/1 qos=2 padding=20; 69.685s t/0 padding=20; 70.685s t/1 padding=20; 71.561s t/1 retain padding=20"
- "72.5s t/0 padding=20; 73.463s t/0 padding=20; 73.906s t/1 padding=20; 74.865s t/1 retain padding=20; 75.038s t/0 padding=20; 75.169s t/0 qos=2 padding=20; 76.394s t/0 retain padding=20; 76.5s t/0 qos=2 padding=20"
- "77.07s t/1 padding=20; 77.744s t/0 retain padding=20; 78.895s t/0 padding=20; 79.361s t/0 padding=20; 80.167s t/0 qos=2 padding=20000; 82.795s t/1 qos=2 padding=20; 84.032s t/0 padding=20000; 84.531s t/0 padding=20"
- "84.903s t/1 retain padding=20000; 85.082s t/0 retain padding=20; 86.445s t/0 retain padding=20; 86.505s t/1 retain padding=20; 87.49s t/1 qos=2 retain padding=20; 88.454s t/0 qos=2 retain padding=20; 88.479s t/0 retain padding=20; 90.17s t/0 padding=20"
- "91.47s t/0 padding=20; 92.023s t/1 qos=2 retain padding=20; 92.232s t/1 padding=20; 92.238s t/1 padding=20; 93.601s t/0 padding=20; 94.432s t/0 padding=20; 94.768s t/1 expiry=3130 padding=20; 96.657s t/1 padding=20"
- "97.196s t/0 padding=20; 98.734s t/0 qos=2 retain padding=20; 99.689s t/1 padding=20; 100.299s t/0 padding=20; 100.857s t/0 qos=2 padding=20; 102.08s t/1 padding=20; 102.289s t/0 padding=20; 102.473s t/0 padding=20"
- "102.843s t/0 padding=20; 104.105s t/1 qos=2 retain padding=20; 105.507s t/0 qos=2 padding=20; 107.392s t/1 qos=2 padding=20; 109.177s t/0 padding=20; 109.551s t/1 expiry=3171 padding=20; 111.026s t/1 retain padding=20; 112.662s t/1 padding=20"
- "113.378s t/1 padding=20; 113.427s t/0 padding=20; 113.802s t/1 padding=20000; 114.142s t/0 qos=2 padding=20; 114.656s t/1 retain padding=20; 114.687s t/1 padding=20"
