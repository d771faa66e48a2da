bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"72ms","lasts":"706ms","trouble":{"Restart":["east",false]}}
- {"at":"6.898s","lasts":"1.925s","trouble":{"Cut":"east"}}
- {"at":"14.568s","lasts":"11.437s","trouble":{"PowerCut":false}}
- {"at":"41.27s","lasts":"280ms","trouble":{"PowerCut":false}}
- {"at":"44.985s","lasts":"84ms","trouble":{"OlderSave":"east"}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1
seed: 9314022664
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/9 qos=0 retain|1 ; 1ms t/27 qos=0 retain|0 ; 2ms t/22 retain|0 ; 5ms t/20 qos=0 retain|0 ; 6ms t/10 qos=0 retain|1 ; 10ms t/8 qos=0 retain|0 ; 10ms t/4 retain|1 ; 12ms t/2 qos=0 retain|1 "
- "12ms t/18 qos=0 retain|1 ; 14ms t/21 retain|1 ; 15ms t/12 retain|1 ; 15ms t/16 retain|1 ; 16ms t/13 retain|1 ; 17ms t/9 qos=0 retain|0 ; 19ms t/12 qos=0 retain|1 ; 21ms t/15 retain|1 "
- "22ms t/29 qos=0 retain|1 ; 23ms t/2 retain|0 ; 28ms t/9 retain|0 ; 28ms t/19 qos=0 retain|1 ; 29ms t/3 qos=0 retain|0 ; 29ms t/9 qos=0 retain|1 ; 30ms t/8 retain|1 ; 32ms t/9 retain|1 "
- "33ms t/6 qos=0 retain|1 ; 37ms t/10 qos=0 retain|0 ; 41ms t/18 qos=0 retain|0 ; 42ms t/26 qos=0 retain|0 ; 42ms t/30 qos=0 retain|1 ; 45ms t/15 qos=0 retain|1 ; 52ms t/30 qos=0 retain|1 ; 53ms t/18 qos=0 retain|1 "
- "53ms t/14 qos=0 retain|1 ; 54ms t/4 retain|1 ; 54ms t/13 retain|0 ; 56ms t/2 retain|0 ; 56ms t/19 retain|1 ; 57ms t/1 qos=0 retain|1 ; 57ms t/10 qos=0 retain|1 ; 59ms t/3 retain|0 "
- "78ms t/19 qos=0 retain|1 ; 134ms t/23 retain|1 ; 152ms t/21 qos=0 retain|0 ; 180ms t/29 retain|0 ; 181ms t/26 retain|1 ; 187ms t/27 retain|1 ; 260ms t/28 qos=0 retain|0 ; 264ms t/10 retain|1 "
- "277ms t/2 qos=0 retain|1 ; 283ms t/7 retain|1 ; 292ms t/17 retain|1 ; 336ms t/30 retain|1 ; 341ms t/6 retain|0 ; 359ms t/7 retain|0 ; 390ms t/2 retain|0 ; 448ms t/30 qos=0 retain|0 "
- "455ms t/3 retain|1 ; 458ms t/18 qos=0 retain|1 ; 482ms t/1 qos=0 retain|1 ; 499ms t/5 retain|0 ; 543ms t/14 retain|1 ; 543ms t/13 retain|1 ; 548ms t/21 retain|0 ; 556ms t/9 qos=0 retain|1 "
- "574ms t/21 qos=0 retain|1 ; 575ms t/7 retain|1 ; 606ms t/23 qos=0 retain|1 ; 637ms t/22 qos=0 retain|1 ; 642ms t/18 retain|0 ; 668ms t/28 qos=0 retain|0 ; 672ms t/23 retain|0 ; 703ms t/29 retain|0 "
- "703ms t/16 retain|0 ; 717ms t/12 retain|1 ; 720ms t/5 qos=0 retain|0 ; 730ms t/13 qos=0 retain|0 ; 734ms t/10 retain|1 ; 738ms t/18 qos=0 retain|0 ; 747ms t/28 qos=0 retain|1 ; 754ms t/24 qos=0 retain|1 "
- "6.875s t/27 retain|1 ; 6.885s t/13 qos=0 retain|1 ; 6.902s t/19 qos=0 retain|1 ; 6.902s t/29 retain|1 ; 6.904s t/12 retain|0 ; 6.909s t/25 qos=0 retain|0 ; 6.917s t/11 qos=0 retain|0 ; 6.921s t/14 retain|1 "
- "6.923s t/30 qos=0 retain|0 ; 6.923s t/21 qos=0 retain|1 ; 6.924s t/18 qos=0 retain|1 ; 6.999s t/8 qos=0 retain|1 ; 7.622s t/14 retain|1 ; 7.813s t/23 retain|0 ; 7.902s t/5 retain|0 ; 8.426s t/4 qos=0 retain|1 "
- "8.468s t/28 retain|0 ; 8.552s t/25 retain|1 ; 8.69s t/19 qos=0 retain|0 ; 8.713s t/17 retain|1 ; 14.55s t/25 retain|0 ; 15.322s t/30 qos=0 retain|1 ; 41.208s t/30 qos=0 retain|0 ; 41.218s t/2 retain|1 "
- "41.223s t/27 retain|0 ; 41.23s t/28 retain|0 ; 41.235s t/29 qos=0 retain|0 ; 41.245s t/27 retain|1 ; 41.246s t/27 retain|0 ; 41.246s t/19 retain|1 ; 41.247s t/10 qos=0 retain|0 ; 41.249s t/5 retain|1 "
- "41.316s t/8 qos=0 retain|1 ; 41.318s t/26 qos=0 retain|1 ; 41.363s t/4 retain|1 ; 41.365s t/4 qos=0 retain|1 ; 41.379s t/24 qos=0 retain|1 ; 41.391s t/9 retain|0 ; 41.402s t/4 qos=0 retain|1 ; 41.435s t/25 retain|1 "
- "41.439s t/27 qos=0 retain|0 ; 41.539s t/4 qos=0 retain|1 ; 44.948s t/2 retain|0 ; 44.951s t/12 retain|1 ; 44.967s t/11 retain|1 ; 45.014s t/28 retain|1 ; 45.019s t/26 retain|0 ; 45.066s t/8 qos=0 retain|1 "
