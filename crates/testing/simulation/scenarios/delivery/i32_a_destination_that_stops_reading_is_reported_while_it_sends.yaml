bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":50,"max_in_flight":1,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"129.099s","lasts":"1.99s","trouble":"Stop"}
- {"at":"155.529s","lasts":"185.878s","trouble":{"Held":["east","ToBroker"]}}
- {"at":"169.674s","lasts":"1305.253s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"4"}}]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 1358189996
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["4.238s c/0|2000000; 6.588s c/2|2000001; 7.039s c/0|2000002; 14.607s c/1|2000003; 14.964s c/2|2000004; 15.049s c/2|2000005; 18.765s c/2 qos=2|2000006; 21.059s c/1 qos=2|2000007","21.682s c/1 qos=2|2000008; 23.202s c/2 qos=2|2000009; 26.343s c/1|2000010; 30.507s c/0 qos=2|2000011; 31.894s c/2|2000012; 39.463s c/2 qos=2|2000013; 42.923s c/0 qos=2|2000014; 42.941s c/0 qos=2|2000015","43.082s c/1|2000016; 43.989s c/1 qos=2|2000017; 46.462s c/0 qos=2|2000018; 60.326s c/0 qos=2|2000019; 63.124s c/0 qos=2|2000020; 65.076s c/2|2000021; 67.322s c/2 qos=2|2000022; 67.525s c/2 qos=2|2000023","71.773s c/1 qos=2|2000024; 75.756s c/2|2000025; 77.421s c/0 qos=2|2000026; 77.945s c/2|2000027; 83.884s c/1|2000028; 84.522s c/0 qos=2|2000029; 84.632s c/2 qos=2|2000030; 89.17s c/2|2000031","107.02s c/2|2000032; 112.438s c/0|2000033; 113.885s c/2 qos=2|2000034; 125.291s c/0|2000035; 125.87s c/2|2000036; 129.084s c/1 qos=2|2000037; 129.086s c/1|2000038; 129.086s c/0 qos=2|2000039","129.087s c/0|2000040; 129.099s c/1|2000041; 131.094s c/1 qos=2|2000042; 133.572s c/0|2000043; 137.065s c/1 qos=2|2000044; 138.119s c/0|2000045; 143.075s c/0 qos=2|2000046; 146.717s c/0|2000047","147.202s c/1|2000048; 152.473s c/0|2000049; 153.194s c/2 qos=2|2000050; 155.512s c/2 qos=2|2000051; 155.514s c/0 qos=2|2000052; 155.517s c/2|2000053; 155.522s c/0|2000054; 155.529s c/2|2000055","156.004s c/1 qos=2|2000056; 157.486s c/1 qos=2|2000057; 158.238s c/2|2000058; 164.071s c/2|2000059; 164.451s c/1|2000060; 166.091s c/0 qos=2|2000061; 167.425s c/1|2000062; 169.657s c/2 qos=2|2000063","169.66s c/0|2000064; 169.664s c/1 qos=2|2000065; 169.666s c/0|2000066; 169.669s c/2 qos=2|2000067; 174.651s c/2 qos=2|2000068; 176.422s c/0|2000069; 177.518s c/2 qos=2|2000070; 180.589s c/0|2000071","183.038s c/0 qos=2|2000072; 185.545s c/2|2000073; 189.19s c/1|2000074; 190.555s c/2|2000075; 197.512s c/0 qos=2|2000076; 200.93s c/0|2000077; 203.277s c/0|2000078; 206.796s c/0|2000079","208.472s c/2 qos=2|2000080; 208.574s c/0 qos=2|2000081; 211.309s c/1 qos=2|2000082; 213.424s c/0 qos=2|2000083; 214.256s c/0|2000084; 221.49s c/1|2000085; 224.113s c/2 qos=2|2000086; 228.546s c/2|2000087","228.922s c/0 qos=2|2000088; 235s c/0|2000089; 243.705s c/2 qos=2|2000090; 244.093s c/0 qos=2|2000091; 248.371s c/2|2000092; 253.029s c/0|2000093; 258.753s c/0|2000094; 261.056s c/1 qos=2|2000095","264.994s c/2|2000096; 266.431s c/2|2000097; 266.894s c/1|2000098; 267.146s c/1 qos=2|2000099; 274.916s c/2 qos=2|2000100"]}
messages:
- "4.238s t/2 qos=2 retain padding=20; 6.588s t/5 padding=20; 7.039s t/1 padding=20; 14.607s t/1 qos=2 retain padding=20; 14.964s t/0 qos=2 padding=20000; 15.049s t/1 qos=2 padding=20; 18.765s t/5 qos=2 padding=20; 21.059s t/4 retain padding=20"
- "21.682s t/5 padding=20; 23.202s t/1 retain padding=20; 26.343s t/5 qos=2 retain padding=20; 30.507s t/0 retain padding=20; 31.894s t/3 padding=20000; 39.463s t/5 padding=20; 42.923s t/5 qos=2 padding=20; 42.941s t/5 padding=20"
- "43.082s t/0 qos=2 padding=20; 43.989s t/5 retain padding=20; 46.462s t/1 qos=2 padding=20; 60.326s t/0 padding=20; 63.124s t/3 padding=20; 65.076s t/3 retain padding=20; 67.322s t/5 retain padding=20; 67.525s t/0 qos=2 retain padding=20"
- "71.773s t/4 expiry=572 padding=20; 75.756s t/1 retain padding=20; 77.421s t/3 padding=20; 77.945s t/5 padding=20; 83.884s t/1 padding=20; 84.522s t/3 padding=20; 84.632s t/4 retain padding=20; 89.17s t/2 qos=2 padding=20"
- "107.02s t/0 retain padding=20; 112.438s t/2 retain|; 113.885s t/0 qos=2 padding=20; 125.291s t/4 padding=20000; 125.87s t/0 qos=2 padding=20; 131.094s t/4 qos=2 padding=20; 133.572s t/1 qos=2 padding=20; 137.065s t/0 padding=20"
- "138.119s t/1 expiry=3038 padding=20; 143.075s t/2 padding=20; 146.717s t/4 retain padding=20; 147.202s t/2 padding=20; 152.473s t/3 padding=20; 153.194s t/1 retain padding=20; 156.004s t/1 padding=20; 157.486s t/5 qos=2 padding=20"
- "158.238s t/5 padding=20; 164.071s t/2 retain padding=20; 164.451s t/5 retain padding=20; 166.091s t/1 retain padding=20; 167.425s t/5 retain padding=20; 174.651s t/0 padding=20; 176.422s t/1 padding=20; 177.518s t/0 qos=2 padding=20"
- "180.589s t/4 padding=20; 183.038s t/2 padding=20; 185.545s t/1 retain padding=20; 189.19s t/0 retain padding=20; 190.555s t/3 padding=20; 197.512s t/4 padding=20; 200.93s t/3 padding=20; 203.277s t/0 expiry=390 padding=20"
- "206.796s t/4 padding=20; 208.472s t/0 padding=20; 208.574s t/1 padding=20000; 211.309s t/5 padding=20; 213.424s t/3 padding=20; 214.256s t/0 padding=20; 221.49s t/1 padding=20; 224.113s t/2 qos=2 padding=20"
- "228.546s t/0 retain padding=20; 228.922s t/5 padding=20000; 235s t/2 qos=2 padding=20; 243.705s t/1 qos=2 padding=20000; 244.093s t/5 padding=20; 248.371s t/3 retain padding=20; 253.029s t/1 padding=20; 258.753s t/5 qos=2 retain padding=20"
- "261.056s t/5 padding=20000; 264.994s t/1 qos=2 padding=20; 266.431s t/4 padding=20; 266.894s t/4 padding=20000; 267.146s t/3 padding=20; 274.916s t/2 qos=2 padding=20"
