# I08: binding two: 64 arrived after 82 at two/t/0
# I08: binding two: 66 arrived after 82 at two/t/0
# I08: binding two: 69 arrived after 82 at two/t/0
# I08: binding two: 71 arrived after 82 at two/t/0
# I08: binding two: 73 arrived after 82 at two/t/0
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"97.541s","lasts":"2.335s","trouble":{"PowerCut":false}}
- {"at":"114.402s","lasts":"1667.509s","trouble":"Kill"}
- {"at":"1781.919s","lasts":"13.4s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 1156307876
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["4.069s c/0 qos=2|2000000; 6.951s c/0|2000001; 11.204s c/0|2000002; 15.297s c/0|2000003; 18.605s c/1|2000004; 23.588s c/2 qos=2|2000005; 26.376s c/2|2000006; 30.341s c/0|2000007","35.343s c/1 qos=2|2000008; 37.225s c/2|2000009; 38.349s c/2 qos=2|2000010; 41.684s c/0|2000011; 43.825s c/0|2000012; 43.834s c/2 qos=2|2000013; 43.836s c/2 qos=2|2000014; 43.837s c/1 qos=2|2000015","43.837s c/0 qos=2|2000016; 45.788s c/0 qos=2|2000017; 52.963s c/1|2000018; 62.953s c/1 qos=2|2000019; 66.394s c/0 qos=2|2000020; 70.437s c/0 qos=2|2000021; 73.554s c/1 qos=2|2000022; 78.628s c/2 qos=2|2000023","80.578s c/0|2000024; 87.075s c/1 qos=2|2000025; 88.526s c/1|2000026; 92.617s c/1 qos=2|2000027; 93.556s c/1 qos=2|2000028; 97.527s c/0 qos=2|2000029; 97.536s c/0|2000030; 97.539s c/2|2000031","97.539s c/0|2000032; 97.541s c/0|2000033; 97.754s c/2|2000034; 101.479s c/2|2000035; 107.891s c/1 qos=2|2000036; 114.356s c/1 qos=2|2000037; 114.362s c/1 qos=2|2000038; 114.365s c/1 qos=2|2000039","114.365s c/1 qos=2|2000040; 114.366s c/1 qos=2|2000041; 114.382s c/1 qos=2|2000042; 114.384s c/1|2000043; 114.388s c/2|2000044; 114.393s c/0 qos=2|2000045; 114.399s c/1 qos=2|2000046; 115.02s c/2|2000047","115.707s c/2|2000048; 116.795s c/2 qos=2|2000049; 120.465s c/1|2000050; 123.609s c/0 qos=2|2000051; 130.437s c/1|2000052; 133.803s c/2 qos=2|2000053; 134.738s c/0|2000054; 135.519s c/2|2000055","137.669s c/1 qos=2|2000056; 139.505s c/0 qos=2|2000057; 140.522s c/1|2000058; 141.714s c/0 qos=2|2000059; 141.721s c/1 qos=2|2000060; 141.722s c/2|2000061; 141.727s c/2 qos=2|2000062; 141.73s c/0|2000063","142.551s c/1|2000064; 142.555s c/2 qos=2|2000065; 142.556s c/0 qos=2|2000066; 142.556s c/1|2000067; 142.558s c/0 qos=2|2000068; 144.723s c/1|2000069; 145.874s c/1|2000070; 146.804s c/0 qos=2|2000071","147.219s c/0 qos=2|2000072; 149.652s c/2|2000073; 150.317s c/1 qos=2|2000074; 156.819s c/0|2000075; 160.941s c/0|2000076; 163.401s c/2 qos=2|2000077; 164.358s c/2|2000078; 172.536s c/2 qos=2|2000079","182.94s c/1 qos=2|2000080; 184.889s c/1 qos=2|2000081; 188.825s c/0|2000082; 188.83s c/0|2000083; 188.837s c/0 qos=2|2000084; 188.838s c/2 qos=2|2000085; 188.839s c/2|2000086; 190.25s c/0 qos=2|2000087","193.397s c/2|2000088; 195.704s c/2|2000089; 198.724s c/0|2000090; 200.316s c/1 qos=2|2000091; 1781.9s c/0 qos=2|2000092; 1781.904s c/2|2000093; 1781.912s c/0|2000094; 1781.916s c/0 qos=2|2000095","1781.917s c/0|2000096"]}
messages:
- "39.083s t/0 padding=20|21 ; 41.684s t/1 padding=20|22 ; 41.696s t/0 qos=2 padding=20|23 ; 45.788s t/0 padding=20|24 ; 46.187s t/1 padding=20|25 ; 52.963s t/1 padding=20|26 ; 59.767s t/0 padding=20|27 ; 115.707s t/1 retain padding=20|56 "
- "116.041s t/1 qos=2 padding=20|57 ; 116.795s t/0 retain padding=20|58 ; 117.001s t/0 qos=2 padding=20|59 ; 120.465s t/1 retain padding=20|60 ; 121.163s t/0 padding=20|61 ; 127.33s t/1 padding=20|63 ; 130.437s t/0 qos=2 padding=20|64 ; 133.018s t/1 padding=20000|65 "
- "133.803s t/0 retain padding=20|66 ; 133.983s t/1 padding=20|67 ; 134.738s t/0 padding=20|69 ; 135.519s t/1 retain|; 136.936s t/0 retain padding=20|71 ; 137.669s t/1 qos=2 padding=20|72 ; 138.556s t/0 retain padding=20|73 ; 139.505s t/0 retain padding=20|74 "
- "139.965s t/0 padding=20|75 ; 140.522s t/0 retain padding=20|76 ; 143.807s t/1 padding=20|77 ; 144.723s t/1 retain padding=20|78 ; 145.659s t/0 retain padding=20|79 ; 145.874s t/1 padding=20|80 ; 146.177s t/0 padding=20|81 ; 146.804s t/0 qos=2 padding=20|82 "
