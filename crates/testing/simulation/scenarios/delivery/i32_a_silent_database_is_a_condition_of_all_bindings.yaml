# A silent database was a condition only of the bindings that had tried to use it.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":3,"max_entries":5,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"16.754s","lasts":"321.205s","trouble":{"Paused":"two"}}
- {"at":"36.009s","lasts":"1.446s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"58.522s","lasts":"560.914s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"65.89s","lasts":"135.181s","trouble":{"Paused":"one"}}
- {"at":"69.627s","lasts":"88.315s","trouble":{"Denied":["west",{"refusal":"NoAnswer","which":{"Number":35}}]}}
- {"at":"86.494s","lasts":"6.879s","trouble":{"Silent":"west"}}
- {"at":"93.077s","lasts":"19.185s","trouble":"Halt"}
- {"at":"98.713s","lasts":"397.275s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 1723325520
segment_bytes: 65536
shared: true
source_limit: 10
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"west","messages":["835ms c/0 qos=2|2000000; 3.421s c/0 qos=2|2000001; 3.797s c/0 qos=2|2000002; 4.316s c/2 qos=2|2000003; 4.782s c/0|2000004; 7.948s c/0 qos=2|2000005; 9.281s c/0|2000006; 10.36s c/0 qos=2|2000007","13.228s c/1|2000008; 15.283s c/2 qos=2|2000009; 16.739s c/2 qos=2|2000010; 16.739s c/0|2000011; 16.742s c/2|2000012; 16.743s c/2|2000013; 16.752s c/2 qos=2|2000014; 18.162s c/1|2000015","21.466s c/1|2000016; 23.124s c/0 qos=2|2000017; 24.549s c/2|2000018; 28.607s c/2|2000019; 30.965s c/1|2000020; 32.715s c/1|2000021; 33.828s c/1 qos=2|2000022; 35.994s c/0|2000023","35.996s c/1 qos=2|2000024; 35.997s c/0|2000025; 36.008s c/2 qos=2|2000026; 36.008s c/0 qos=2|2000027; 36.502s c/1|2000028; 36.662s c/2 qos=2|2000029; 38.072s c/2 qos=2|2000030; 38.829s c/2 qos=2|2000031","40.73s c/2|2000032; 40.932s c/1|2000033; 43.005s c/0 qos=2|2000034; 48.323s c/0|2000035; 49.156s c/1 qos=2|2000036; 50.166s c/2|2000037; 52.504s c/2|2000038; 54.25s c/2 qos=2|2000039","54.885s c/2|2000040; 55.788s c/0|2000041; 58.503s c/2 qos=2|2000042; 58.504s c/0 qos=2|2000043; 58.507s c/2 qos=2|2000044; 58.515s c/0 qos=2|2000045; 58.52s c/2|2000046; 59.289s c/2|2000047","60.268s c/1|2000048; 60.509s c/0|2000049; 63.205s c/1|2000050; 64.366s c/1|2000051; 65.875s c/0 qos=2|2000052; 65.88s c/1 qos=2|2000053; 65.885s c/2 qos=2|2000054; 65.886s c/2|2000055","65.888s c/2|2000056; 67.007s c/1|2000057; 67.928s c/0|2000058; 68.317s c/1 qos=2|2000059; 69.268s c/0|2000060; 69.61s c/1|2000061; 69.611s c/0|2000062; 69.615s c/0 qos=2|2000063","69.621s c/1|2000064; 69.623s c/2|2000065; 70.235s c/2 qos=2|2000066; 73.367s c/1|2000067; 75.825s c/1 qos=2|2000068; 77.083s c/0 qos=2|2000069; 78.304s c/1 qos=2|2000070; 80.95s c/0 qos=2|2000071","83.02s c/0|2000072; 85.696s c/2|2000073; 86.479s c/1|2000074; 86.485s c/1 qos=2|2000075; 86.488s c/0|2000076; 86.491s c/2|2000077; 86.493s c/0 qos=2|2000078; 86.543s c/0 qos=2|2000079","88.142s c/1 qos=2|2000080; 89.551s c/1 qos=2|2000081; 91.399s c/0 qos=2|2000082; 93.048s c/1 qos=2|2000083; 93.064s c/1|2000084; 93.068s c/1 qos=2|2000085; 93.069s c/1 qos=2|2000086; 93.07s c/0 qos=2|2000087","93.077s c/2 qos=2|2000088; 95.401s c/1 qos=2|2000089; 97.94s c/2|2000090; 98.698s c/0 qos=2|2000091; 98.703s c/1 qos=2|2000092; 98.707s c/0|2000093; 98.709s c/1 qos=2|2000094; 98.71s c/0 qos=2|2000095","99.829s c/1 qos=2|2000096; 101.232s c/2 qos=2|2000097; 105.854s c/2 qos=2|2000098; 106.562s c/2|2000099; 106.726s c/2 qos=2|2000100; 107.04s c/2 qos=2|2000101"]}
messages:
- "835ms t/0 qos=2 padding=20; 1.93s t/5 padding=20; 3.421s t/5 padding=20000; 3.639s t/2 padding=20; 3.797s t/1 padding=20; 4.312s t/3 padding=20; 4.316s t/1 padding=20; 4.436s t/4 padding=20"
- "4.782s t/5 padding=20; 7.175s t/2 padding=20; 7.948s t/4 padding=20; 9.148s t/3 qos=2 padding=20; 9.281s t/1 padding=20; 9.514s t/0 padding=20; 10.36s t/5 padding=20; 12.032s t/3 padding=20"
- "13.228s t/2 qos=2 padding=20000; 13.735s t/4 padding=20; 15.283s t/5 padding=20; 15.709s t/1 padding=20; 18.162s t/2 qos=2 padding=20; 21.122s t/3 padding=20000; 21.466s t/2 qos=2 padding=20; 22.673s t/5 padding=20"
- "23.124s t/5 padding=20; 23.149s t/5 padding=20; 24.549s t/4 qos=2 padding=20; 26.021s t/4 padding=20; 28.607s t/2 padding=20000; 30.761s t/0 padding=20; 30.965s t/0 padding=20; 32.71s t/4 qos=2 padding=20"
- "32.715s t/4 qos=2 padding=20; 33.409s t/1 padding=20; 33.828s t/4 qos=2 padding=20000; 35.679s t/5 padding=20; 36.502s t/4 padding=20; 36.515s t/5 qos=2 padding=20; 36.662s t/5 padding=20; 37.398s t/2 padding=20"
- "38.072s t/1 padding=20; 38.196s t/5 padding=20; 38.829s t/2 qos=2 padding=20; 40.29s t/4 padding=20; 40.73s t/3 padding=20; 40.792s t/2 padding=20000; 40.932s t/0 padding=20000; 41.357s t/3 qos=2 padding=20"
- "43.005s t/2 padding=20000; 43.247s t/3 qos=2 expiry=2215 padding=20; 48.323s t/1 qos=2 padding=20000; 48.919s t/3 padding=20000; 49.156s t/0 padding=20; 49.681s t/5 padding=20000; 50.166s t/1 padding=20; 51.877s t/2 padding=20"
- "52.504s t/4 padding=20; 53.17s t/5 qos=2 padding=20; 54.25s t/0 padding=20; 54.716s t/4 padding=20; 54.885s t/2 qos=2 padding=20000; 54.952s t/3 padding=20000; 55.788s t/5 padding=20; 58.342s t/2 padding=20"
- "59.289s t/4 padding=20000; 59.527s t/3 padding=20; 60.268s t/4 padding=20; 60.321s t/2 padding=20; 60.509s t/3 padding=20; 62.874s t/2 qos=2 padding=20000; 63.205s t/3 padding=20; 63.749s t/2 padding=20"
- "64.366s t/5 padding=20; 66.443s t/3 padding=20; 67.007s t/0 padding=20; 67.039s t/2 qos=2 padding=20; 67.928s t/4 qos=2 padding=20; 67.939s t/4 padding=20; 68.317s t/3 padding=20; 69.058s t/0 qos=2 padding=20"
- "69.268s t/2 padding=20; 70.008s t/1 padding=20; 70.235s t/0 padding=20; 72.741s t/1 padding=20; 73.367s t/1 padding=20; 74.193s t/1 padding=20; 75.825s t/3 qos=2 padding=20; 75.912s t/4 padding=20"
- "77.083s t/2 padding=20; 77.421s t/4 qos=2 padding=20; 78.304s t/3 padding=20; 79.076s t/1 padding=20000; 80.95s t/0 padding=20; 82.736s t/4 padding=20; 83.02s t/0 padding=20000; 84.5s t/2 padding=20"
- "85.696s t/4 padding=20; 85.792s t/2 qos=2 padding=20; 86.543s t/5 padding=20; 86.758s t/0 padding=20; 88.142s t/2 padding=20; 89.392s t/4 padding=20; 89.551s t/4 padding=20; 91.218s t/2 padding=20"
- "91.399s t/1 padding=20; 91.811s t/3 padding=20; 93.048s t/4 padding=20; 94.72s t/1 padding=20; 95.401s t/5 padding=20; 97.86s t/3 padding=20; 97.94s t/4 padding=20; 99.734s t/1 padding=20"
- "99.829s t/1 padding=20; 100.063s t/0 qos=2 padding=20; 101.232s t/2 padding=20; 104.067s t/0 qos=2 padding=20; 105.854s t/5 padding=20; 106.125s t/4 qos=2 padding=20; 106.562s t/4 padding=20; 106.697s t/0 padding=20"
- "106.726s t/3 expiry=1917 padding=20; 106.994s t/1 qos=2 padding=20; 107.04s t/1 padding=20; 108.457s t/4 padding=20"
