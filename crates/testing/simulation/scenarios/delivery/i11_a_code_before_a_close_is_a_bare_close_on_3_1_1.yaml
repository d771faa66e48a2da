# A broker refuses a topic by closing. The small queue stays full during the search, and the other binding waits for minutes.
bindings:
- {"host":"west","max_dead_letters":3,"max_deferred":3,"max_entries":50,"max_in_flight":5,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"27.236s","lasts":"121.407s","trouble":{"Held":["source","ToBroker"]}}
- {"at":"63.048s","lasts":"3.406s","trouble":{"DeniedForGood":["west",{"refusal":{"CodeThenClose":135},"which":{"Topic":"0"}}]}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 1784895460
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"west","messages":["456ms c/2|2000000; 1.073s c/0 qos=2|2000001; 1.42s c/2 qos=2|2000002; 4.752s c/1|2000003; 7.816s c/2|2000004; 9.767s c/2|2000005; 9.872s c/0|2000006; 11.065s c/2|2000007","14.399s c/0|2000008; 15.119s c/2 qos=2|2000009; 17.63s c/2|2000010; 21.6s c/0 qos=2|2000011; 23.28s c/1|2000012; 24.572s c/2 qos=2|2000013; 25.166s c/1 qos=2|2000014; 25.78s c/2 qos=2|2000015","27.218s c/1 qos=2|2000016; 27.22s c/1 qos=2|2000017; 27.226s c/0 qos=2|2000018; 27.233s c/0|2000019; 27.235s c/0|2000020; 30.287s c/2|2000021; 32.533s c/2|2000022; 33.916s c/2 qos=2|2000023","34.722s c/0|2000024; 36.28s c/0|2000025; 36.929s c/2 qos=2|2000026; 40.906s c/1 qos=2|2000027; 45.475s c/2|2000028; 45.899s c/0 qos=2|2000029; 49.293s c/1 qos=2|2000030; 50.944s c/1 qos=2|2000031","54.777s c/0 qos=2|2000032; 60.035s c/1|2000033; 60.778s c/2|2000034; 62.365s c/1 qos=2|2000035; 63.03s c/2 qos=2|2000036; 63.043s c/1|2000037; 63.046s c/1 qos=2|2000038; 63.046s c/0 qos=2|2000039","63.048s c/1|2000040; 63.284s c/1 qos=2|2000041; 67.517s c/1|2000042; 68.901s c/1 qos=2|2000043; 69.223s c/1|2000044; 70.554s c/2 qos=2|2000045; 71.271s c/2|2000046; 71.864s c/2 qos=2|2000047","74.294s c/0|2000048; 76.54s c/1|2000049; 77.544s c/2 qos=2|2000050; 78.454s c/2 qos=2|2000051; 81.183s c/2|2000052; 81.872s c/0 qos=2|2000053; 82.202s c/2 qos=2|2000054; 83.62s c/0|2000055","84.664s c/0 qos=2|2000056; 84.88s c/1 qos=2|2000057; 89.437s c/0 qos=2|2000058; 90.687s c/1|2000059; 91.072s c/0 qos=2|2000060; 91.976s c/0 qos=2|2000061; 93.502s c/1 qos=2|2000062; 94.936s c/2 qos=2|2000063","97.281s c/0|2000064; 97.412s c/2 qos=2|2000065; 97.421s c/1|2000066; 97.422s c/1 qos=2|2000067; 97.424s c/1|2000068; 97.424s c/1|2000069; 98.224s c/2|2000070; 101.834s c/2 qos=2|2000071","103.975s c/0|2000072; 108.07s c/0 qos=2|2000073; 108.923s c/0 qos=2|2000074; 110.079s c/1 qos=2|2000075; 113.939s c/1|2000076"]}
messages:
- "63.284s t/0 padding=20|62 ; 64.744s t/0 padding=20|63 ; 67.517s t/0 qos=2 retain padding=20|64 ; 68.432s t/0 retain padding=20|65 ; 68.901s t/0 expiry=1885 padding=20|66 ; 69.194s t/0 padding=20|67 ; 69.223s t/0 qos=2 padding=20|68 ; 70.364s t/0 qos=2 padding=20|69 "
- "70.554s t/0 retain|; 70.844s t/0 qos=2 padding=20000|71 ; 71.271s t/0 retain padding=20|72 ; 71.826s t/0 padding=20|73 ; 71.864s t/0 padding=20|74 ; 72.13s t/0 padding=20000|75 ; 74.294s t/0 retain padding=20|76 ; 75.157s t/0 expiry=1462 padding=20|77 "
- "76.54s t/0 padding=20|78 ; 76.918s t/0 padding=20|79 ; 77.544s t/0 retain padding=20|80 ; 78.121s t/0 retain|; 78.454s t/0 qos=2 padding=20|82 ; 80.117s t/0 qos=2 padding=20|83 ; 81.183s t/0 padding=20|84 ; 81.767s t/0 padding=20|85 "
- "81.872s t/0 padding=20|86 ; 82.157s t/0 padding=20|87 ; 82.202s t/0 padding=20|88 ; 83.587s t/0 retain padding=20|89 ; 83.62s t/0 qos=2 padding=20|90 ; 84.397s t/0 qos=2 retain padding=20|91 ; 84.664s t/0 padding=20|92 ; 84.87s t/0 padding=20|93 "
- "84.88s t/0 retain padding=20000|94 ; 87.942s t/0 padding=20|95 ; 89.437s t/0 retain padding=20|96 ; 90.089s t/0 padding=20|97 ; 90.687s t/0 padding=20|98 ; 90.87s t/0 qos=2 padding=20|99 ; 91.072s t/0 qos=2 retain padding=20|100 ; 91.57s t/0 retain padding=20|101 "
- "91.976s t/0 padding=20|102 ; 92.292s t/0 retain|; 93.502s t/0 retain padding=20|104 ; 94.367s t/0 qos=2 expiry=2301 padding=20|105 ; 94.936s t/0 retain padding=20|106 ; 96.338s t/0 qos=2 retain padding=20|107 ; 97.281s t/0 qos=2 retain padding=20|108 ; 97.763s t/0 padding=20|109 "
- "98.224s t/0 padding=20|110 ; 99.02s t/0 qos=2 padding=20|111 ; 101.834s t/0 padding=20|112 ; 102.769s t/0 padding=20|113 ; 103.975s t/0 padding=20000|114 ; 105.331s t/0 qos=2 retain padding=20000|115 ; 108.07s t/0 padding=20|116 ; 108.132s t/0 padding=20|117 "
- "108.923s t/0 retain padding=20|118 ; 108.926s t/0 padding=20|119 ; 110.079s t/0 qos=2 padding=20|120 ; 113.574s t/0 padding=20|121 ; 113.939s t/0 retain expiry=1480 padding=20|122 "
