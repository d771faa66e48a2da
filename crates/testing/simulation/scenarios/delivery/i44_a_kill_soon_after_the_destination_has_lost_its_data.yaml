bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"85ms","lasts":"8ms","trouble":{"Restart":["west",false]}}
- {"at":"1.107s","lasts":"493ms","trouble":{"PowerCut":false}}
- {"at":"4.531s","lasts":"15ms","trouble":{"Restart":["west",false]}}
- {"at":"4.633s","lasts":"19ms","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 9000102144
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/15 retain; 5ms t/5 qos=0 retain; 17ms t/19 qos=0 retain; 26ms t/15 qos=0 retain; 27ms t/12 retain; 30ms t/19 qos=0 retain; 46ms t/17 qos=0 retain; 46ms t/3 retain"
- "55ms t/20 retain; 58ms t/3 retain; 85ms t/28 qos=0 retain; 87ms t/29 retain; 87ms t/23 retain; 88ms t/18 qos=0 retain; 88ms t/27 qos=0 retain; 90ms t/21 qos=0 retain"
- "90ms t/11 qos=0 retain; 90ms t/13 qos=0 retain; 92ms t/1 retain; 92ms t/24 qos=0 retain; 1.035s t/29 retain; 1.036s t/13 qos=0 retain; 1.088s t/19 retain|56 ; 1.089s t/25 qos=0 retain|57 "
- "1.09s t/6 qos=0 retain|58 ; 1.092s t/29 retain|59 ; 1.134s t/17 qos=0 retain|60 ; 1.145s t/7 retain|61 ; 1.152s t/16 retain|62 ; 1.161s t/10 retain|63 ; 1.176s t/28 qos=0 retain|64 ; 1.182s t/15 retain|65 "
- "1.212s t/2 retain|66 ; 1.247s t/29 qos=0 retain|67 ; 1.259s t/5 qos=0 retain|68 ; 1.261s t/21 qos=0 retain|69 ; 1.263s t/30 qos=0 retain|70 ; 1.285s t/23 qos=0 retain|71 ; 1.312s t/17 retain|72 ; 1.316s t/15 qos=0 retain|73 "
- "1.328s t/14 retain|74 ; 1.345s t/25 qos=0 retain|75 ; 1.38s t/17 retain|76 ; 1.381s t/16 qos=0 retain|77 ; 1.394s t/19 qos=0 retain|78 ; 1.399s t/13 retain|79 ; 1.404s t/2 qos=0 retain|80 ; 1.411s t/4 retain|81 "
- "1.413s t/7 retain|82 ; 1.428s t/26 qos=0 retain|83 ; 1.447s t/26 qos=0 retain|84 ; 1.471s t/28 qos=0 retain|85 ; 1.474s t/7 retain|86 ; 1.481s t/30 qos=0 retain|87 ; 1.481s t/15 retain|88 ; 1.511s t/1 qos=0 retain|89 "
- "4.642s t/14 qos=0 retain|184 ; 4.65s t/28 retain|185 "
