bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
disk_budget: 1835008
ephemeral: false
faults:
- {"at":"199ms","lasts":"313.889s","trouble":"Kill"}
- {"at":"4.47s","lasts":"166.072s","trouble":{"Ungranted":false}}
- {"at":"10.684s","lasts":"982.898s","trouble":"DiskFull"}
- {"at":"314.150s","lasts":"1662.226s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 100
seed: 1405853510
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["120ms c/1 qos=2|2000000; 184ms c/0|2000001; 184ms c/2 qos=2|2000002; 185ms c/1|2000003; 186ms c/2 qos=2|2000004; 186ms c/1|2000005; 187ms c/2|2000006; 190ms c/1|2000007","191ms c/1|2000008; 192ms c/2 qos=2|2000009; 196ms c/1 qos=2|2000010; 536ms c/1|2000011; 571ms c/0 qos=2|2000012; 1.151s c/0 qos=2|2000013; 1.48s c/0|2000014; 2.066s c/2|2000015","2.455s c/0|2000016; 2.51s c/2 qos=2|2000017; 3.088s c/1|2000018; 4.209s c/2 qos=2|2000019; 4.391s c/2 qos=2|2000020; 4.451s c/2 qos=2|2000021; 4.454s c/1|2000022; 4.456s c/2|2000023","4.467s c/0|2000024; 4.47s c/1 qos=2|2000025; 4.704s c/0|2000026; 5.419s c/1 qos=2|2000027; 5.539s c/2 qos=2|2000028; 5.901s c/1 qos=2|2000029; 5.95s c/2 qos=2|2000030; 6.024s c/2 qos=2|2000031","6.048s c/2 qos=2|2000032; 6.125s c/1 qos=2|2000033; 6.268s c/0 qos=2|2000034; 6.361s c/1|2000035; 6.529s c/0|2000036; 7.454s c/0|2000037; 7.505s c/2|2000038; 7.653s c/2|2000039","7.792s c/0|2000040; 7.926s c/1 qos=2|2000041; 8.207s c/1 qos=2|2000042; 8.24s c/0 qos=2|2000043; 8.684s c/1 qos=2|2000044; 8.909s c/0 qos=2|2000045; 9.539s c/2|2000046; 9.857s c/1 qos=2|2000047","10.13s c/2 qos=2|2000048; 10.225s c/2|2000049; 10.617s c/1|2000050; 10.665s c/0 qos=2|2000051; 10.667s c/0 qos=2|2000052; 10.67s c/1|2000053; 10.67s c/0|2000054; 10.677s c/2 qos=2|2000055","10.699s c/0 qos=2|2000056; 10.795s c/2 qos=2|2000057; 10.934s c/1 qos=2|2000058; 11.221s c/0 qos=2|2000059; 11.297s c/1 qos=2|2000060; 11.439s c/2|2000061; 11.537s c/2 qos=2|2000062; 12.459s c/1|2000063","12.546s c/1|2000064; 12.702s c/1 qos=2|2000065; 12.826s c/1 qos=2|2000066; 12.919s c/2 qos=2|2000067; 12.939s c/2|2000068; 12.942s c/1 qos=2|2000069; 12.944s c/2 qos=2|2000070; 12.951s c/0|2000071","12.952s c/0|2000072; 12.953s c/0 qos=2|2000073; 12.954s c/2|2000074; 12.956s c/2 qos=2|2000075; 12.962s c/2 qos=2|2000076; 12.965s c/0 qos=2|2000077; 12.986s c/0 qos=2|2000078; 13.015s c/1 qos=2|2000079","13.056s c/1|2000080; 13.159s c/2|2000081; 13.418s c/1 qos=2|2000082; 13.578s c/0|2000083; 14.375s c/0|2000084; 14.482s c/1 qos=2|2000085; 14.636s c/1 qos=2|2000086; 14.808s c/2 qos=2|2000087","314.101s c/2 qos=2|2000088; 314.104s c/1|2000089; 314.108s c/2|2000090; 314.111s c/2|2000091; 314.115s c/2|2000092"]}
messages:
- "14.482s t/3 retain padding=20|55 "
