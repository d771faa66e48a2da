# `direct_hold` kept messages in the memory of a standby, without a condition.
bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":3,"max_entries":5,"max_in_flight":5,"name":"two","on_expired":"dead_letter","on_full":"drop_newest","own_session":true,"qos":2,"route":"route"}
cache_limit: 24000
ephemeral: true
faults:
- {"at":"20.932s","lasts":"6.051s","trouble":"Kill"}
- {"at":"27.016s","lasts":"2.938s","trouble":{"PowerCut":false}}
- {"at":"124.429s","lasts":"13.564s","trouble":"Halt"}
- {"at":"339.366s","lasts":"308.47s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: {"DirectHold":{"send_retry_budget":"14s"}}
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 1
seed: 1093497385
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["2.003s c/2|2000000; 9.846s c/1 qos=2|2000001; 13.519s c/0 qos=2|2000002; 15.865s c/1 qos=2|2000003; 17.805s c/0 qos=2|2000004; 20.917s c/2|2000005; 20.919s c/2 qos=2|2000006; 20.923s c/2 qos=2|2000007","20.924s c/1 qos=2|2000008; 20.924s c/2 qos=2|2000009; 23.521s c/1 qos=2|2000010; 26.999s c/0|2000011; 27.005s c/0|2000012; 27.005s c/2|2000013; 27.007s c/1|2000014; 27.016s c/2|2000015","33.034s c/1|2000016; 38.772s c/0 qos=2|2000017; 50.068s c/2|2000018; 56.783s c/1|2000019; 69.284s c/2 qos=2|2000020; 74.864s c/2 qos=2|2000021; 78.938s c/0|2000022; 82.412s c/2 qos=2|2000023","88.412s c/1 qos=2|2000024; 96.865s c/2|2000025; 99.641s c/2|2000026; 117.869s c/2 qos=2|2000027; 122.731s c/0 qos=2|2000028; 124.411s c/1 qos=2|2000029; 124.413s c/0 qos=2|2000030; 124.417s c/1|2000031","124.417s c/1|2000032; 124.418s c/0 qos=2|2000033; 127.612s c/1 qos=2|2000034; 143.468s c/1|2000035; 145.407s c/0|2000036; 150.403s c/0|2000037; 156.046s c/2 qos=2|2000038; 161.772s c/2 qos=2|2000039","162.823s c/0|2000040; 167.362s c/1 qos=2|2000041; 173.407s c/2|2000042; 180.363s c/2|2000043; 186.022s c/0|2000044; 193.247s c/2 qos=2|2000045; 196.329s c/0 qos=2|2000046; 198.327s c/2|2000047","198.867s c/0 qos=2|2000048; 224.954s c/1|2000049; 244.147s c/2 qos=2|2000050; 265.023s c/1 qos=2|2000051; 285.454s c/2 qos=2|2000052; 294.641s c/2 qos=2|2000053; 298.366s c/0 qos=2|2000054; 300.145s c/2|2000055","310.108s c/1|2000056; 321.857s c/0|2000057; 330.013s c/0|2000058; 332.324s c/1|2000059; 335.143s c/2|2000060; 339.357s c/2 qos=2|2000061; 339.358s c/2|2000062; 339.358s c/0|2000063","339.359s c/1 qos=2|2000064; 339.365s c/1 qos=2|2000065; 353.143s c/1|2000066; 361.609s c/0 qos=2|2000067; 370.039s c/2|2000068; 374.91s c/2 qos=2|2000069; 381.589s c/2 qos=2|2000070; 385.152s c/0|2000071","394.264s c/1|2000072; 400.508s c/2|2000073; 404.731s c/0 qos=2|2000074; 405.149s c/0 qos=2|2000075; 418.416s c/2 qos=2|2000076; 428.673s c/0|2000077"]}
messages:
- "2.003s t/3 qos=2 padding=20; 7.814s t/1 retain padding=20000; 9.846s t/2 retain padding=20; 13.514s t/3 padding=20000; 13.519s t/1 retain padding=20; 14.571s t/3 qos=2 retain|; 15.865s t/3 padding=20; 16.506s t/1 padding=20"
- "17.805s t/0 padding=20; 22.946s t/1 retain padding=20; 23.521s t/1 retain padding=20; 24.325s t/2 qos=2 retain padding=20; 33.034s t/3 padding=20; 37.358s t/2 retain expiry=2406 padding=20; 38.772s t/3 qos=2 padding=20; 49.799s t/1 padding=20"
- "50.068s t/1 qos=2 retain padding=20; 52.737s t/2 padding=20; 56.783s t/0 padding=20; 68.573s t/0 retain padding=20; 69.284s t/2 padding=20; 73.372s t/2 retain padding=20; 74.864s t/1 retain padding=20; 76.657s t/0 padding=20"
- "78.938s t/0 qos=2 retain padding=20000; 81.036s t/2 retain padding=20; 82.412s t/3 padding=20; 87.42s t/2 padding=20; 88.412s t/3 qos=2 retain padding=20000; 94.833s t/1 padding=20; 96.865s t/2 retain padding=20; 98.39s t/2 padding=20"
- "99.641s t/2 padding=20; 117.091s t/2 retain padding=20; 117.869s t/2 padding=20; 119.451s t/0 padding=20; 122.731s t/1 retain padding=20; 126.8s t/3 padding=20000; 127.612s t/3 qos=2 padding=20; 130.764s t/3 padding=20"
- "143.468s t/2 padding=20; 143.868s t/0 retain padding=20; 145.407s t/0 padding=20; 146.058s t/3 qos=2 retain padding=20; 150.403s t/3 retain|; 151.966s t/3 retain|; 156.046s t/1 retain|; 156.311s t/0 padding=20"
- "161.772s t/3 retain padding=20000; 161.844s t/0 retain padding=20000; 162.823s t/0 qos=2 retain padding=20; 163.636s t/3 retain padding=20; 167.362s t/0 qos=2 padding=20; 169.02s t/0 retain padding=20; 173.407s t/0 padding=20; 175.925s t/0 retain padding=20"
- "180.363s t/2 padding=20; 183.061s t/1 padding=20; 186.022s t/3 qos=2 retain padding=20; 186.402s t/0 padding=20; 193.247s t/1 retain padding=20; 194.894s t/0 retain expiry=3446 padding=20; 196.329s t/0 padding=20; 197.024s t/3 padding=20"
- "198.327s t/3 retain padding=20; 198.534s t/2 padding=20; 198.867s t/2 retain padding=20; 201.224s t/1 qos=2 retain padding=20; 224.954s t/1 padding=20; 243.417s t/0 qos=2 retain padding=20; 244.147s t/2 qos=2 padding=20; 249.172s t/2 padding=20"
- "265.023s t/3 padding=20; 276.975s t/2 retain padding=20; 285.454s t/3 padding=20; 292.363s t/3 retain padding=20; 294.641s t/0 padding=20000; 295.835s t/2 padding=20; 298.366s t/3 qos=2 retain padding=20; 298.599s t/0 padding=20"
- "300.145s t/1 retain|; 305.495s t/1 padding=20; 310.108s t/3 retain padding=20; 314.06s t/1 retain padding=20; 321.857s t/1 padding=20; 327.008s t/3 padding=20000; 330.013s t/0 qos=2 retain|; 332.176s t/3 padding=20"
- "332.324s t/1 qos=2 padding=20; 332.502s t/2 padding=20; 335.143s t/3 padding=20; 342.077s t/3 qos=2 expiry=140 padding=20; 353.143s t/1 padding=20; 354.454s t/2 retain|; 361.609s t/1 padding=20; 361.773s t/3 padding=20"
- "370.039s t/2 retain padding=20; 371.408s t/2 padding=20; 374.91s t/0 retain expiry=1762 padding=20; 375.461s t/2 retain padding=20; 381.589s t/0 retain padding=20; 384.907s t/0 qos=2 padding=20; 385.152s t/2 padding=20; 388.858s t/2 padding=20"
- "394.264s t/0 qos=2 retain padding=20; 400.024s t/2 padding=20; 400.508s t/0 retain padding=20; 403.646s t/1 qos=2 retain|; 404.731s t/1 padding=20; 404.918s t/1 qos=2 padding=20; 405.149s t/2 padding=20; 415.121s t/3 qos=2 padding=20"
- "418.416s t/0 padding=20; 420.315s t/1 padding=20; 428.673s t/0 retain padding=20"
