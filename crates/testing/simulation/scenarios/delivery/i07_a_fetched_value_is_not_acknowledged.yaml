# The judge took a value that was fetched with QoS 0, and lost in a kill, for an acknowledged message.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":5,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"1.1s","lasts":"944ms","trouble":{"DatabaseAway":"Silent"}}
- {"at":"4.201s","lasts":"14.041s","trouble":{"Ungranted":true}}
- {"at":"4.334s","lasts":"818.375s","trouble":{"Denied":["west",{"refusal":"NoAnswer","which":{"Number":131}}]}}
- {"at":"6.073s","lasts":"5.675s","trouble":"Kill"}
- {"at":"7.042s","lasts":"8.836s","trouble":{"Restart":["east",false]}}
- {"at":"9.12s","lasts":"1.094s","trouble":{"DatabaseAway":"Refused"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1000
seed: 1913758996
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["57ms c/1 qos=2|2000000; 206ms c/0 qos=2|2000001; 435ms c/0|2000002; 566ms c/1 qos=2|2000003; 633ms c/1 qos=2|2000004; 686ms c/1 qos=2|2000005; 737ms c/0|2000006; 1.053s c/0|2000007","1.08s c/1 qos=2|2000008; 1.082s c/1 qos=2|2000009; 1.082s c/0|2000010; 1.085s c/1 qos=2|2000011; 1.086s c/0 qos=2|2000012; 1.1s c/1|2000013; 1.245s c/1|2000014; 1.486s c/2 qos=2|2000015","1.579s c/2|2000016; 1.629s c/2 qos=2|2000017; 1.738s c/0|2000018; 1.855s c/1|2000019; 1.931s c/0 qos=2|2000020; 2.136s c/1 qos=2|2000021; 2.167s c/0 qos=2|2000022; 2.214s c/2|2000023","2.253s c/2|2000024; 2.305s c/2|2000025; 2.524s c/0|2000026; 2.735s c/2 qos=2|2000027; 2.796s c/0|2000028; 2.847s c/2 qos=2|2000029; 2.894s c/1|2000030; 2.944s c/2|2000031","3.133s c/2 qos=2|2000032; 3.258s c/0|2000033; 3.291s c/1|2000034; 3.384s c/2 qos=2|2000035; 3.447s c/0 qos=2|2000036; 3.522s c/1 qos=2|2000037; 3.627s c/0|2000038; 3.672s c/0|2000039","3.714s c/0 qos=2|2000040; 3.888s c/1 qos=2|2000041; 4.077s c/1|2000042; 4.112s c/1 qos=2|2000043; 4.16s c/0 qos=2|2000044; 4.189s c/2|2000045; 4.19s c/2 qos=2|2000046; 4.193s c/2|2000047","4.194s c/2 qos=2|2000048; 4.195s c/1 qos=2|2000049; 4.21s c/0 qos=2|2000050; 4.314s c/0 qos=2|2000051; 4.317s c/1 qos=2|2000052; 4.32s c/0 qos=2|2000053; 4.327s c/0 qos=2|2000054; 4.328s c/0|2000055","4.433s c/0|2000056; 4.524s c/2|2000057; 4.552s c/0 qos=2|2000058; 4.812s c/1 qos=2|2000059; 4.873s c/0|2000060; 4.966s c/1 qos=2|2000061; 5.118s c/1 qos=2|2000062; 5.18s c/0|2000063","5.459s c/0 qos=2|2000064; 5.551s c/1 qos=2|2000065; 5.563s c/0 qos=2|2000066; 5.788s c/1 qos=2|2000067; 5.818s c/0 qos=2|2000068; 6.036s c/1 qos=2|2000069; 6.054s c/2|2000070; 6.056s c/0|2000071","6.06s c/2|2000072; 6.062s c/1|2000073; 6.063s c/2|2000074; 6.075s c/1|2000075; 6.24s c/1 qos=2|2000076; 6.329s c/0 qos=2|2000077; 6.519s c/2|2000078; 6.595s c/0 qos=2|2000079","6.632s c/1|2000080; 6.779s c/1 qos=2|2000081; 6.836s c/2 qos=2|2000082; 6.928s c/0 qos=2|2000083; 7.029s c/1 qos=2|2000084; 7.033s c/1 qos=2|2000085; 7.041s c/2|2000086; 7.041s c/2|2000087","7.042s c/0 qos=2|2000088; 7.053s c/0 qos=2|2000089; 7.077s c/0|2000090; 7.166s c/0 qos=2|2000091; 7.285s c/2|2000092; 7.417s c/2|2000093; 7.577s c/2|2000094; 7.681s c/0 qos=2|2000095","7.755s c/2|2000096; 7.952s c/0 qos=2|2000097; 7.999s c/2 qos=2|2000098; 8.099s c/1 qos=2|2000099; 8.252s c/2|2000100; 8.344s c/0 qos=2|2000101; 8.386s c/0 qos=2|2000102; 8.461s c/1|2000103","8.57s c/0|2000104; 8.742s c/2|2000105; 8.823s c/2 qos=2|2000106; 8.944s c/0 qos=2|2000107; 9.018s c/0 qos=2|2000108; 9.042s c/0|2000109; 9.103s c/1 qos=2|2000110; 9.106s c/0|2000111","9.106s c/1|2000112; 9.113s c/1 qos=2|2000113; 9.117s c/0|2000114; 9.132s c/2 qos=2|2000115; 9.27s c/2|2000116; 9.314s c/2|2000117; 9.545s c/2 qos=2|2000118; 9.683s c/0|2000119","9.712s c/1 qos=2|2000120; 9.797s c/0|2000121; 9.88s c/1|2000122; 9.886s c/0|2000123; 9.977s c/2 qos=2|2000124; 10.205s c/1|2000125"]}
messages:
- "57ms t/4 padding=20000; 114ms t/3 retain|; 206ms t/4 padding=20000; 334ms t/1 retain padding=20; 435ms t/0 retain padding=20; 519ms t/3 padding=20000; 566ms t/2 qos=2 retain padding=20; 566ms t/3 retain padding=20"
- "633ms t/3 padding=20; 652ms t/0 qos=2 padding=20; 686ms t/4 retain padding=20; 719ms t/0 qos=2 padding=20; 737ms t/2 padding=20; 840ms t/3 retain padding=20; 1.053s t/2 padding=20; 1.062s t/0 retain padding=20"
- "1.082s t/0 padding=20; 1.136s t/0 padding=20; 1.245s t/1 qos=2 padding=20; 1.358s t/2 retain padding=20; 1.486s t/0 padding=20; 1.579s t/0 retain padding=20; 1.579s t/1 retain padding=20; 1.593s t/3 qos=2 padding=20"
- "1.629s t/2 padding=20; 1.729s t/1 padding=20; 1.738s t/2 retain|; 1.776s t/3 retain|; 1.855s t/2 padding=20; 1.897s t/0 qos=2 retain padding=20; 1.931s t/1 padding=20; 2.037s t/0 retain padding=20"
- "2.136s t/1 padding=20; 2.158s t/2 padding=20; 2.167s t/0 expiry=310 padding=20; 2.2s t/1 padding=20; 2.214s t/4 padding=20000; 2.222s t/3 qos=2 retain|; 2.253s t/4 qos=2 padding=20; 2.282s t/0 retain padding=20"
- "2.305s t/2 qos=2 retain padding=20; 2.41s t/4 retain padding=20; 2.524s t/1 qos=2 retain padding=20; 2.568s t/4 retain padding=20000; 2.735s t/4 padding=20; 2.755s t/3 qos=2 padding=20; 2.796s t/3 qos=2 retain|; 2.837s t/3 padding=20"
- "2.847s t/3 expiry=2551 padding=20; 2.878s t/3 padding=20000; 2.894s t/2 padding=20; 2.943s t/0 retain padding=20000; 2.944s t/2 qos=2 expiry=3165 padding=20; 2.999s t/2 qos=2 padding=20; 3.133s t/1 retain padding=20; 3.196s t/3 padding=20"
- "3.258s t/1 retain padding=20; 3.28s t/0 padding=20000; 3.291s t/4 qos=2 padding=20; 3.31s t/4 qos=2 padding=20; 3.384s t/4 retain|; 3.405s t/0 qos=2 padding=20000; 3.447s t/3 retain padding=20; 3.5s t/2 retain padding=20"
- "3.522s t/2 qos=2 retain padding=20; 3.574s t/0 padding=20; 3.627s t/2 qos=2 retain padding=20; 3.66s t/4 expiry=2412 padding=20; 3.672s t/4 retain padding=20; 3.695s t/2 padding=20; 3.714s t/2 padding=20; 3.761s t/2 qos=2 padding=20"
- "3.888s t/2 retain padding=20; 4.048s t/2 padding=20; 4.077s t/4 padding=20000; 4.081s t/0 padding=20; 4.112s t/4 qos=2 padding=20; 4.148s t/2 qos=2 padding=20; 4.16s t/3 qos=2 padding=20; 4.18s t/4 padding=20"
- "4.21s t/2 retain padding=20; 4.403s t/3 padding=20; 4.433s t/3 padding=20; 4.466s t/3 retain padding=20; 4.524s t/2 retain padding=20; 4.53s t/1 retain padding=20; 4.552s t/0 retain padding=20; 4.668s t/4 retain|"
- "4.812s t/3 qos=2 retain|; 4.815s t/3 padding=20; 4.873s t/3 qos=2 padding=20000; 4.913s t/2 retain padding=20; 4.966s t/4 padding=20; 5.006s t/4 padding=20; 5.118s t/4 retain padding=20; 5.165s t/0 qos=2 padding=20"
- "5.18s t/3 qos=2 padding=20; 5.284s t/2 retain expiry=2979 padding=20000; 5.459s t/0 padding=20; 5.51s t/2 qos=2 padding=20; 5.551s t/2 padding=20; 5.561s t/1 padding=20; 5.563s t/4 qos=2 padding=20; 5.776s t/0 padding=20"
- "5.788s t/2 retain padding=20; 5.815s t/4 padding=20; 5.818s t/0 qos=2 padding=20; 5.975s t/3 retain padding=20; 6.036s t/0 qos=2 padding=20; 6.058s t/4 retain padding=20000; 6.075s t/0 padding=20000; 6.203s t/1 padding=20"
- "6.24s t/3 qos=2 padding=20; 6.27s t/4 qos=2 padding=20; 6.329s t/3 qos=2 retain|; 6.389s t/3 padding=20000; 6.519s t/1 padding=20; 6.545s t/1 retain padding=20; 6.595s t/4 padding=20; 6.609s t/1 qos=2 retain padding=20"
- "6.632s t/2 qos=2 retain padding=20; 6.652s t/3 padding=20; 6.779s t/1 retain padding=20; 6.812s t/2 padding=20000; 6.836s t/3 expiry=3198 padding=20; 6.867s t/4 retain padding=20; 6.928s t/0 padding=20; 6.984s t/1 retain padding=20"
- "7.053s t/3 padding=20; 7.076s t/4 retain|; 7.077s t/2 qos=2 padding=20; 7.165s t/3 retain padding=20; 7.166s t/0 retain padding=20; 7.185s t/4 padding=20; 7.285s t/4 qos=2 padding=20; 7.403s t/4 padding=20"
- "7.417s t/4 retain padding=20000; 7.568s t/1 padding=20; 7.577s t/3 padding=20; 7.643s t/4 retain padding=20; 7.681s t/4 retain|; 7.712s t/1 padding=20; 7.755s t/2 padding=20; 7.774s t/0 padding=20000"
- "7.952s t/1 qos=2 padding=20; 7.967s t/0 padding=20; 7.999s t/2 padding=20; 8.017s t/0 padding=20; 8.099s t/1 padding=20; 8.155s t/0 padding=20; 8.252s t/0 padding=20; 8.283s t/4 qos=2 retain padding=20"
- "8.344s t/0 padding=20; 8.373s t/1 padding=20; 8.386s t/3 qos=2 padding=20; 8.409s t/0 retain padding=20; 8.461s t/4 retain padding=20; 8.486s t/0 padding=20; 8.57s t/3 qos=2 padding=20; 8.668s t/1 padding=20"
- "8.742s t/1 retain padding=20; 8.755s t/1 padding=20; 8.823s t/2 qos=2 padding=20000; 8.827s t/1 padding=20; 8.944s t/3 padding=20; 8.954s t/1 qos=2 retain expiry=1456 padding=20; 9.018s t/2 retain padding=20; 9.034s t/4 padding=20"
- "9.042s t/4 expiry=1408 padding=20; 9.044s t/3 qos=2 padding=20; 9.132s t/2 padding=20; 9.238s t/4 qos=2 padding=20; 9.27s t/4 qos=2 padding=20; 9.307s t/2 padding=20; 9.314s t/3 retain padding=20; 9.32s t/4 padding=20"
- "9.545s t/4 retain padding=20; 9.627s t/0 padding=20; 9.683s t/0 padding=20; 9.705s t/4 padding=20; 9.712s t/0 qos=2 padding=20; 9.783s t/2 retain padding=20; 9.797s t/3 padding=20; 9.799s t/1 padding=20"
- "9.88s t/4 retain padding=20; 9.881s t/0 padding=20; 9.886s t/0 padding=20; 9.941s t/1 padding=20; 9.977s t/1 retain padding=20000; 10.135s t/3 padding=20000; 10.205s t/3 retain padding=20"
