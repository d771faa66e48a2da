# After a restart, a close was always blamed on the release of old packet ids.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"drop_oldest","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"73.912s","lasts":"102.006s","trouble":"Halt"}
- {"at":"152.945s","lasts":"28.337s","trouble":"DiskFull"}
- {"at":"153.136s","lasts":"536ms","trouble":{"PowerCut":true}}
- {"at":"190.213s","lasts":"1117.926s","trouble":"DiskFull"}
- {"at":"190.218s","lasts":"61.328s","trouble":{"PowerCut":true}}
- {"at":"227.755s","lasts":"1768.404s","trouble":{"DeniedForGood":["west",{"refusal":"Close","which":{"Topic":"3"}}]}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 100
seed: 1255228840
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"west","messages":["1.438s c/1|2000000; 1.81s c/0 qos=2|2000001; 3.847s c/1 qos=2|2000002; 11.626s c/2|2000003; 16.746s c/2 qos=2|2000004; 18.037s c/2 qos=2|2000005; 25.555s c/1|2000006; 32.836s c/1 qos=2|2000007","34.157s c/0 qos=2|2000008; 35.427s c/2|2000009; 38.519s c/1 qos=2|2000010; 43.625s c/0|2000011; 44.672s c/0 qos=2|2000012; 48.783s c/0 qos=2|2000013; 49.076s c/1|2000014; 51.007s c/1 qos=2|2000015","62.502s c/0|2000016; 66.826s c/0 qos=2|2000017; 69.667s c/2|2000018; 70.165s c/1 qos=2|2000019; 71.265s c/1 qos=2|2000020; 71.516s c/0 qos=2|2000021; 72.272s c/0|2000022; 73.892s c/2 qos=2|2000023","73.897s c/0|2000024; 73.899s c/1|2000025; 73.906s c/0 qos=2|2000026; 73.912s c/0|2000027; 73.912s c/1|2000028; 83.039s c/1|2000029; 84.382s c/1|2000030; 88.873s c/2|2000031","92.027s c/1|2000032; 97.698s c/2 qos=2|2000033; 98.555s c/2 qos=2|2000034; 98.781s c/1|2000035; 103.838s c/1|2000036; 104.543s c/1 qos=2|2000037; 104.75s c/2|2000038; 106.193s c/1|2000039","123.398s c/0|2000040; 132.767s c/0 qos=2|2000041; 133.019s c/0|2000042; 135.601s c/0 qos=2|2000043; 136.402s c/0 qos=2|2000044; 137.165s c/1|2000045; 140.996s c/2 qos=2|2000046; 146.55s c/2|2000047","151.983s c/0|2000048; 152.93s c/1|2000049; 152.931s c/2|2000050; 152.938s c/1 qos=2|2000051; 152.94s c/1 qos=2|2000052; 152.945s c/1|2000053; 153.118s c/1|2000054; 153.122s c/0|2000055","153.123s c/0 qos=2|2000056; 153.124s c/2|2000057; 153.125s c/0|2000058; 154.011s c/0 qos=2|2000059; 154.521s c/0 qos=2|2000060; 156.7s c/2|2000061; 157.741s c/2 qos=2|2000062; 167.326s c/2 qos=2|2000063","172.541s c/1|2000064; 175.453s c/2 qos=2|2000065; 178.014s c/0 qos=2|2000066; 178.892s c/0|2000067; 180.326s c/2 qos=2|2000068; 182.528s c/1|2000069; 184.424s c/0|2000070; 190.196s c/1|2000071","190.198s c/1 qos=2|2000072; 190.199s c/2|2000073; 190.201s c/1 qos=2|2000074; 190.201s c/1|2000075; 190.202s c/2|2000076; 190.203s c/1 qos=2|2000077; 190.21s c/1|2000078; 190.212s c/0|2000079","190.218s c/0 qos=2|2000080; 197.372s c/0 qos=2|2000081; 204.45s c/1 qos=2|2000082; 205.317s c/1|2000083; 207.374s c/2|2000084; 208.493s c/1|2000085; 209.792s c/2 qos=2|2000086; 218.214s c/1 qos=2|2000087","219.945s c/2|2000088; 221.042s c/1 qos=2|2000089; 221.285s c/2 qos=2|2000090; 223.572s c/0 qos=2|2000091; 227.735s c/2 qos=2|2000092; 227.738s c/1|2000093; 227.74s c/0|2000094; 227.741s c/0 qos=2|2000095","227.744s c/2 qos=2|2000096; 230.085s c/2 qos=2|2000097"]}
messages:
- "1.438s t/5 padding=20; 1.81s t/5 qos=2 retain|; 3.847s t/1 padding=20; 11.626s t/0 qos=2 padding=20; 16.746s t/5 retain padding=20; 18.037s t/1 padding=20; 25.555s t/4 retain padding=20; 32.836s t/2 qos=2 padding=20"
- "34.157s t/1 qos=2 padding=20; 35.427s t/4 retain padding=20; 38.519s t/4 padding=20; 43.625s t/2 retain padding=20; 44.672s t/3 qos=2 expiry=2064 padding=20; 48.783s t/4 padding=20; 49.076s t/5 padding=20000; 51.007s t/5 retain padding=20"
- "62.502s t/0 padding=20; 66.826s t/0 retain padding=20; 69.667s t/1 qos=2 padding=20; 70.165s t/4 retain padding=20; 71.265s t/2 retain padding=20; 71.516s t/0 retain padding=20; 72.272s t/4 padding=20; 73.897s t/5 padding=20"
- "83.039s t/3 expiry=851 padding=20; 84.382s t/2 padding=20; 88.873s t/0 padding=20; 92.027s t/5 retain padding=20; 97.698s t/5 padding=20; 98.555s t/4 padding=20000; 98.781s t/2 padding=20; 103.838s t/5 qos=2 padding=20"
- "104.543s t/4 retain|; 104.75s t/4 padding=20; 106.193s t/4 qos=2 padding=20; 123.398s t/5 padding=20; 132.767s t/0 qos=2 retain padding=20; 133.019s t/2 padding=20; 135.601s t/1 padding=20; 136.402s t/3 retain padding=20"
- "137.165s t/1 padding=20; 140.996s t/0 padding=20; 146.55s t/0 qos=2 retain padding=20; 151.983s t/0 expiry=550 padding=20; 154.011s t/2 retain padding=20; 154.521s t/1 padding=20; 156.7s t/3 retain padding=20; 157.741s t/1 padding=20"
- "167.326s t/0 padding=20; 172.541s t/1 padding=20; 175.453s t/0 padding=20; 178.014s t/1 padding=20; 178.892s t/0 padding=20; 180.326s t/5 retain padding=20; 182.528s t/2 padding=20000; 184.424s t/1 padding=20"
- "197.372s t/1 expiry=2576 padding=20000; 204.45s t/0 padding=20; 205.317s t/0 retain padding=20; 207.374s t/2 retain padding=20; 208.493s t/3 padding=20; 209.792s t/5 padding=20; 218.214s t/0 padding=20000; 219.945s t/0 padding=20"
- "221.042s t/3 padding=20; 221.285s t/2 retain padding=20; 223.572s t/0 qos=2 padding=20; 230.085s t/3 qos=2 padding=20"
