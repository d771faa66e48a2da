# The judge took new messages on the kept connection for messages of the adopted queue.
bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"0ns","lasts":"300s","trouble":{"Throttled":["east","1s"]}}
- {"at":"0ns","lasts":"300s","trouble":{"Throttled":["west","1s"]}}
- {"at":"3s","lasts":"22s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 1819876626
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: true
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["0ns c/1|2000000; 0ns c/1|2000001; 0ns c/2 qos=2|2000002; 0ns c/0 qos=2|2000003; 0ns c/0 qos=2|2000004; 0ns c/1|2000005; 0ns c/0|2000006; 0ns c/2|2000007","0ns c/1 qos=2|2000008; 0ns c/2 qos=2|2000009; 0ns c/0|2000010; 0ns c/0|2000011; 0ns c/0|2000012; 0ns c/1|2000013; 0ns c/0|2000014; 0ns c/2|2000015","0ns c/0 qos=2|2000016; 0ns c/2|2000017; 0ns c/1|2000018; 0ns c/1 qos=2|2000019; 0ns c/1|2000020; 0ns c/1|2000021; 0ns c/0 qos=2|2000022; 0ns c/0|2000023","0ns c/1|2000024; 0ns c/1|2000025; 0ns c/2|2000026; 0ns c/2 qos=2|2000027; 0ns c/0|2000028; 0ns c/0 qos=2|2000029; 0ns c/1 qos=2|2000030; 0ns c/2 qos=2|2000031","0ns c/2 qos=2|2000032; 0ns c/2 qos=2|2000033; 0ns c/2 qos=2|2000034; 0ns c/0|2000035; 0ns c/1 qos=2|2000036; 0ns c/1 qos=2|2000037; 0ns c/0 qos=2|2000038; 0ns c/2 qos=2|2000039","0ns c/2|2000040; 0ns c/2|2000041; 0ns c/0|2000042; 0ns c/0|2000043; 0ns c/0|2000044; 0ns c/2 qos=2|2000045; 0ns c/1 qos=2|2000046; 0ns c/0|2000047","0ns c/0|2000048; 0ns c/1 qos=2|2000049; 0ns c/0 qos=2|2000050; 0ns c/1|2000051; 0ns c/2 qos=2|2000052; 0ns c/1 qos=2|2000053; 0ns c/0|2000054; 0ns c/2 qos=2|2000055","0ns c/2|2000056; 0ns c/0 qos=2|2000057; 0ns c/1 qos=2|2000058; 0ns c/0 qos=2|2000059; 0ns c/2|2000060; 0ns c/2|2000061; 0ns c/0 qos=2|2000062; 0ns c/1 qos=2|2000063","0ns c/1 qos=2|2000064; 0ns c/0|2000065; 0ns c/2|2000066; 0ns c/1|2000067; 0ns c/2 qos=2|2000068; 0ns c/2|2000069; 0ns c/0|2000070; 0ns c/1 qos=2|2000071","0ns c/0 qos=2|2000072; 0ns c/2 qos=2|2000073; 0ns c/1 qos=2|2000074; 0ns c/1|2000075; 0ns c/1 qos=2|2000076; 0ns c/2|2000077; 0ns c/0 qos=2|2000078; 0ns c/1 qos=2|2000079","0ns c/0 qos=2|2000080; 0ns c/2 qos=2|2000081; 0ns c/2 qos=2|2000082; 0ns c/0 qos=2|2000083; 0ns c/2|2000084; 0ns c/1|2000085; 0ns c/2|2000086; 0ns c/1|2000087","0ns c/0|2000088; 0ns c/0 qos=2|2000089; 0ns c/2|2000090; 2.98s c/0|2000091; 2.983s c/1|2000092; 2.985s c/1 qos=2|2000093; 2.994s c/1|2000094; 2.998s c/1 qos=2|2000095"]}
messages:
- "0ns t/1 padding=20000; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 qos=2 padding=20"
- "0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20000; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20"
- "0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 expiry=1808 padding=20"
- "0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 expiry=264 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20"
- "0ns t/0 expiry=2463 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 expiry=2645 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20"
- "0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20000; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20"
- "0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 expiry=2337 padding=20; 0ns t/0 expiry=2941 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20"
- "0ns t/1 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20000; 0ns t/0 padding=20"
- "0ns t/0 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 expiry=1241 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20"
- "0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20"
- "0ns t/1 expiry=1662 padding=20000; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20000; 0ns t/0 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/0 qos=2 padding=20"
- "0ns t/0 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20000"
- "0ns t/0 qos=2 padding=20000; 0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/1 qos=2 expiry=2035 padding=20000; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 qos=2 padding=20"
- "0ns t/0 expiry=3488 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/0 expiry=1260 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 padding=20"
- "0ns t/0 padding=20; 0ns t/0 qos=2 padding=20000; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20"
- "0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/0 padding=20; 0ns t/0 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/0 padding=20"
- "0ns t/1 qos=2 padding=20; 0ns t/0 qos=2 expiry=1021 padding=20; 0ns t/1 padding=20; 0ns t/1 qos=2 padding=20; 0ns t/0 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20; 0ns t/1 padding=20"
- "0ns t/0 padding=20000; 0ns t/1 padding=20000"
