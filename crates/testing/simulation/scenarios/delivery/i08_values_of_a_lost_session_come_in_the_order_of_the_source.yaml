# The source had lost the session, and replayed two retained messages in an order of its own. The judge blamed the bridge.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"89.314s","lasts":"1.146s","trouble":{"Silent":"source"}}
- {"at":"98.851s","lasts":"696.506s","trouble":{"Ungranted":false}}
has_steps: false
links: {}
longest_sync: "20ms"
max_packet_size: 10000
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 100
seed: 1272612140
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["2.196s c/2 qos=2|2000000; 16.79s c/2|2000001; 27.84s c/1 qos=2|2000002; 29.192s c/2|2000003; 30.752s c/2|2000004; 33.402s c/0|2000005; 38.95s c/0|2000006; 40.348s c/1 qos=2|2000007","44.69s c/1|2000008; 47.85s c/1|2000009; 58.527s c/0 qos=2|2000010; 59.036s c/1 qos=2|2000011; 60.121s c/2 qos=2|2000012; 64.252s c/0 qos=2|2000013; 65.929s c/1 qos=2|2000014; 68.551s c/0 qos=2|2000015","70.836s c/2 qos=2|2000016; 72.692s c/0|2000017; 76.407s c/1|2000018; 81.272s c/1|2000019; 85.278s c/2|2000020; 89.298s c/2|2000021; 89.302s c/1|2000022; 89.306s c/1|2000023","89.307s c/2 qos=2|2000024; 89.308s c/1 qos=2|2000025; 91.573s c/1|2000026; 97.095s c/2 qos=2|2000027; 98.831s c/2 qos=2|2000028; 98.832s c/2 qos=2|2000029; 98.838s c/1|2000030; 98.849s c/0 qos=2|2000031","98.849s c/0 qos=2|2000032; 99.22s c/2 qos=2|2000033; 102.662s c/2|2000034; 103.695s c/0 qos=2|2000035; 107.261s c/2 qos=2|2000036; 108.623s c/0|2000037; 113.114s c/2|2000038; 115.209s c/1 qos=2|2000039","123.162s c/2 qos=2|2000040; 124.957s c/2|2000041; 128.228s c/2 qos=2|2000042; 128.879s c/1 qos=2|2000043; 131.289s c/1 qos=2|2000044; 132.895s c/2|2000045; 137.397s c/0 qos=2|2000046; 138.586s c/1 qos=2|2000047","140.083s c/2 qos=2|2000048; 144.528s c/0|2000049; 147.067s c/1 qos=2|2000050; 151.182s c/2|2000051; 156.351s c/2|2000052; 160.789s c/2 qos=2|2000053; 168.292s c/0 qos=2|2000054; 170.034s c/0 qos=2|2000055","174.535s c/0 qos=2|2000056; 175.735s c/1 qos=2|2000057; 177.619s c/0|2000058; 185.301s c/0|2000059; 188.406s c/0 qos=2|2000060; 191.797s c/1|2000061; 199.3s c/1|2000062; 201.953s c/2 qos=2|2000063","203.171s c/1 qos=2|2000064; 204.587s c/1|2000065; 209.757s c/1 qos=2|2000066; 212.888s c/2|2000067; 214.362s c/2|2000068; 215.299s c/0 qos=2|2000069; 216.294s c/1 qos=2|2000070; 222.515s c/1 qos=2|2000071","226.752s c/1|2000072; 229.84s c/0|2000073; 232.979s c/0 qos=2|2000074; 234.208s c/2|2000075; 241.456s c/0 qos=2|2000076"]}
messages:
- "98.954s t/2 retain padding=20|45 ; 99.22s t/1 retain padding=20|46 "
