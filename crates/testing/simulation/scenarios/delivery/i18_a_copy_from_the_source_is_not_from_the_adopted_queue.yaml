# I18: from-source published after 25.051s, when its queue had been adopted
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"drop_newest","own_session":false,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"2s","lasts":"23s","trouble":"Halt"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1000
seed: 1284290546
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: true
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["0ns c/0 qos=2|2000000; 0ns c/2 qos=2|2000001; 0ns c/2|2000002; 0ns c/0|2000003; 0ns c/2|2000004; 0ns c/2|2000005; 0ns c/2 qos=2|2000006; 0ns c/1|2000007","0ns c/2 qos=2|2000008; 0ns c/1|2000009; 0ns c/2|2000010; 0ns c/2|2000011; 0ns c/0 qos=2|2000012; 0ns c/0 qos=2|2000013; 0ns c/2|2000014; 0ns c/0|2000015","0ns c/1 qos=2|2000016; 0ns c/1|2000017; 0ns c/1 qos=2|2000018; 0ns c/1|2000019; 0ns c/2 qos=2|2000020; 0ns c/1|2000021; 0ns c/2|2000022; 0ns c/2 qos=2|2000023","0ns c/2 qos=2|2000024; 0ns c/0 qos=2|2000025; 0ns c/1|2000026; 0ns c/1|2000027; 0ns c/0 qos=2|2000028; 0ns c/2|2000029; 0ns c/2|2000030; 0ns c/1|2000031","0ns c/1|2000032; 0ns c/0 qos=2|2000033; 0ns c/1|2000034; 0ns c/2 qos=2|2000035; 0ns c/1 qos=2|2000036; 0ns c/1|2000037; 0ns c/2|2000038; 0ns c/2 qos=2|2000039","0ns c/1 qos=2|2000040; 0ns c/0|2000041; 0ns c/0 qos=2|2000042; 0ns c/2 qos=2|2000043; 0ns c/2 qos=2|2000044; 0ns c/2|2000045; 0ns c/0 qos=2|2000046; 0ns c/1 qos=2|2000047","0ns c/0 qos=2|2000048; 0ns c/0 qos=2|2000049; 0ns c/1 qos=2|2000050; 0ns c/1|2000051; 0ns c/1|2000052; 0ns c/1 qos=2|2000053; 0ns c/0 qos=2|2000054; 0ns c/2|2000055","0ns c/0 qos=2|2000056; 0ns c/0 qos=2|2000057; 0ns c/1 qos=2|2000058; 0ns c/1|2000059; 0ns c/2 qos=2|2000060; 0ns c/0 qos=2|2000061; 0ns c/0|2000062; 0ns c/1|2000063","0ns c/1|2000064; 0ns c/1 qos=2|2000065; 0ns c/2 qos=2|2000066; 0ns c/1|2000067; 0ns c/1|2000068; 0ns c/0 qos=2|2000069; 0ns c/2 qos=2|2000070; 0ns c/0 qos=2|2000071","0ns c/0 qos=2|2000072; 0ns c/0 qos=2|2000073; 0ns c/0 qos=2|2000074; 0ns c/0|2000075; 1.982s c/1 qos=2|2000076; 1.987s c/1 qos=2|2000077; 1.991s c/0|2000078; 1.992s c/0|2000079","1.996s c/1|2000080"]}
messages:
- "0ns t/0 padding=20|130 "
