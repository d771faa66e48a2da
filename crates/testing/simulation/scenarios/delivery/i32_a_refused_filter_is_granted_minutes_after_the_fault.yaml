# The bridge asks again two minutes after the broker allows the filter. While it subscribes, the status says so.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":5,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"5.274s","lasts":"32.993s","trouble":{"Held":["west","ToBroker"]}}
- {"at":"7.861s","lasts":"239.188s","trouble":{"Ungranted":false}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 1822519501
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"west","messages":["48ms c/2 qos=2|2000000; 294ms c/1 qos=2|2000001; 424ms c/2|2000002; 507ms c/0|2000003; 511ms c/1|2000004; 631ms c/0|2000005; 722ms c/0|2000006; 769ms c/0|2000007","809ms c/1|2000008; 855ms c/2 qos=2|2000009; 874ms c/0|2000010; 977ms c/1 qos=2|2000011; 1.026s c/0 qos=2|2000012; 1.1s c/2|2000013; 1.122s c/1 qos=2|2000014; 1.303s c/1 qos=2|2000015","1.57s c/1 qos=2|2000016; 1.68s c/2 qos=2|2000017; 2.035s c/0 qos=2|2000018; 2.099s c/2|2000019; 2.232s c/0|2000020; 2.43s c/1 qos=2|2000021; 2.828s c/2|2000022; 2.966s c/1 qos=2|2000023","3.015s c/0|2000024; 3.195s c/2 qos=2|2000025; 3.249s c/2|2000026; 3.465s c/2|2000027; 3.486s c/1|2000028; 3.603s c/1 qos=2|2000029; 3.724s c/0 qos=2|2000030; 3.743s c/1|2000031","3.769s c/1 qos=2|2000032; 3.915s c/2 qos=2|2000033; 3.945s c/1 qos=2|2000034; 4.081s c/1 qos=2|2000035; 4.295s c/2 qos=2|2000036; 4.428s c/1|2000037; 4.69s c/0|2000038; 4.748s c/1 qos=2|2000039","4.792s c/2 qos=2|2000040; 4.952s c/2|2000041; 5.037s c/2|2000042; 5.097s c/2 qos=2|2000043; 5.261s c/2|2000044; 5.262s c/1 qos=2|2000045; 5.264s c/1|2000046; 5.27s c/2 qos=2|2000047","5.274s c/0 qos=2|2000048; 5.29s c/1 qos=2|2000049; 5.378s c/2 qos=2|2000050; 5.629s c/1 qos=2|2000051; 5.691s c/0 qos=2|2000052; 5.883s c/2 qos=2|2000053; 6.047s c/1 qos=2|2000054; 6.098s c/1|2000055","6.265s c/2|2000056; 6.396s c/0 qos=2|2000057; 6.45s c/1 qos=2|2000058; 6.594s c/2 qos=2|2000059; 6.949s c/1|2000060; 6.956s c/1|2000061; 7.248s c/0|2000062; 7.433s c/2|2000063","7.785s c/2 qos=2|2000064; 7.846s c/0 qos=2|2000065; 7.847s c/0 qos=2|2000066; 7.85s c/0|2000067; 7.854s c/1 qos=2|2000068; 7.855s c/0 qos=2|2000069; 8.126s c/0|2000070; 8.16s c/2 qos=2|2000071","8.326s c/2|2000072; 8.593s c/1|2000073; 8.796s c/1 qos=2|2000074; 8.828s c/2 qos=2|2000075; 9.018s c/1|2000076; 9.082s c/1|2000077; 9.546s c/1 qos=2|2000078; 10.252s c/0|2000079","10.38s c/2|2000080"]}
messages:
- "10.38s t/2 expiry=1409 padding=20000|140 "
