# A lane with little memory read a parked message and the queue in turn, without end.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
cache_limit: 64000
ephemeral: false
faults:
- {"at":"61.62s","lasts":"74.569s","trouble":{"SyncsFail":5}}
- {"at":"64.425s","lasts":"2.767s","trouble":"Kill"}
- {"at":"68.271s","lasts":"33.157s","trouble":{"PowerCut":false}}
- {"at":"89.556s","lasts":"220.916s","trouble":{"DeniedForGood":["east",{"refusal":"Close","which":{"Topic":"3"}}]}}
- {"at":"106.581s","lasts":"763ms","trouble":"DiskFull"}
- {"at":"106.587s","lasts":"1.43s","trouble":{"PowerCut":true}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1000
seed: 1162202961
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
way_back: {"binding":{"host":"source","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"back","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"back"},"host":"east","messages":["79ms c/1 qos=2|2000000; 2.809s c/0|2000001; 5.052s c/0|2000002; 6.71s c/1 qos=2|2000003; 7.845s c/1 qos=2|2000004; 8.637s c/0|2000005; 10.094s c/0 qos=2|2000006; 11.177s c/0|2000007","11.665s c/2 qos=2|2000008; 12.367s c/2|2000009; 14.131s c/2|2000010; 14.51s c/2 qos=2|2000011; 16.412s c/0|2000012; 17.888s c/2 qos=2|2000013; 19.523s c/1 qos=2|2000014; 23.093s c/2 qos=2|2000015","24.588s c/2|2000016; 31.489s c/1 qos=2|2000017; 31.855s c/0|2000018; 33.901s c/2 qos=2|2000019; 35.852s c/2 qos=2|2000020; 38.222s c/1 qos=2|2000021; 39.751s c/1 qos=2|2000022; 40.874s c/1|2000023","42.232s c/0|2000024; 43.424s c/2 qos=2|2000025; 45.025s c/0|2000026; 45.818s c/1|2000027; 48.407s c/2|2000028; 49.671s c/1 qos=2|2000029; 50.867s c/1|2000030; 51.805s c/1|2000031","52.025s c/2|2000032; 52.649s c/1|2000033; 54.479s c/0|2000034; 56.629s c/0|2000035; 57.849s c/0|2000036; 60.209s c/0|2000037; 61.602s c/2 qos=2|2000038; 61.603s c/1|2000039","61.612s c/1|2000040; 61.613s c/1|2000041; 61.619s c/0|2000042; 61.75s c/1|2000043; 63.307s c/2|2000044; 63.568s c/1|2000045; 64.227s c/0|2000046; 64.409s c/0 qos=2|2000047","64.414s c/0 qos=2|2000048; 64.42s c/0|2000049; 64.422s c/1 qos=2|2000050; 64.425s c/2|2000051; 65.231s c/1|2000052; 68.251s c/0 qos=2|2000053; 68.252s c/0|2000054; 68.254s c/2|2000055","68.258s c/0|2000056; 68.265s c/2 qos=2|2000057; 68.269s c/2|2000058; 71.052s c/0 qos=2|2000059; 71.773s c/2 qos=2|2000060; 73.786s c/2 qos=2|2000061; 76.099s c/0|2000062; 78.416s c/2 qos=2|2000063","79.085s c/0 qos=2|2000064; 80.187s c/2|2000065; 81.206s c/0 qos=2|2000066; 84.586s c/1|2000067; 85.719s c/1 qos=2|2000068; 87.641s c/2 qos=2|2000069; 89.548s c/2 qos=2|2000070; 89.548s c/1|2000071","89.551s c/1 qos=2|2000072; 89.552s c/2 qos=2|2000073; 89.556s c/2|2000074; 91.036s c/2 qos=2|2000075; 91.157s c/2 qos=2|2000076; 92.15s c/1|2000077; 93.968s c/0 qos=2|2000078; 97.051s c/1|2000079","98.101s c/0|2000080; 100.867s c/0 qos=2|2000081; 101.936s c/2|2000082; 103.975s c/1 qos=2|2000083; 105.512s c/2|2000084; 106.315s c/1 qos=2|2000085; 106.563s c/0 qos=2|2000086; 106.565s c/0|2000087","106.567s c/1|2000088; 106.57s c/0|2000089; 106.571s c/0 qos=2|2000090; 106.581s c/2 qos=2|2000091; 106.581s c/2 qos=2|2000092; 106.581s c/0 qos=2|2000093; 106.586s c/2 qos=2|2000094; 106.586s c/0 qos=2|2000095","107.036s c/1|2000096; 109.428s c/1|2000097; 112.961s c/1 qos=2|2000098; 114.133s c/0 qos=2|2000099; 114.852s c/0 qos=2|2000100; 115.521s c/1|2000101; 116.972s c/0 qos=2|2000102; 119.117s c/2|2000103","120.562s c/2|2000104; 121.548s c/1 qos=2|2000105"]}
messages:
- "79ms t/3 padding=20; 1.986s t/2 padding=20; 2.809s t/4 padding=20; 4.388s t/2 padding=20; 5.052s t/2 padding=20; 6.195s t/0 qos=2 padding=20; 6.71s t/2 padding=20; 7.411s t/2 padding=20"
- "7.845s t/3 qos=2 padding=20; 8.117s t/0 padding=20; 8.637s t/3 padding=20; 9.336s t/2 qos=2 expiry=1925 padding=20; 10.094s t/4 qos=2 padding=20; 11.042s t/4 qos=2 padding=20; 11.177s t/4 padding=20; 11.361s t/2 padding=20"
- "11.665s t/3 padding=20; 11.959s t/3 padding=20; 12.367s t/4 padding=20; 13.921s t/4 qos=2 padding=20; 14.131s t/3 padding=20; 14.177s t/2 padding=20; 14.51s t/4 expiry=2915 padding=20000; 14.957s t/2 padding=20"
- "16.412s t/4 padding=20; 17.564s t/2 padding=20; 17.888s t/2 qos=2 padding=20; 19.139s t/4 padding=20000; 19.523s t/4 padding=20; 22.211s t/2 padding=20; 23.093s t/1 padding=20; 23.913s t/2 padding=20"
- "24.588s t/0 padding=20; 25.503s t/4 padding=20; 31.489s t/2 qos=2 padding=20; 31.583s t/1 padding=20; 31.855s t/1 expiry=1135 padding=20; 33.147s t/0 qos=2 padding=20; 33.901s t/3 padding=20; 34.917s t/2 padding=20"
- "35.852s t/0 qos=2 padding=20000; 37.346s t/3 padding=20; 38.222s t/2 qos=2 padding=20; 38.486s t/2 padding=20; 39.751s t/2 padding=20; 40.551s t/4 padding=20; 40.874s t/0 padding=20; 41.542s t/4 padding=20"
- "42.232s t/0 expiry=809 padding=20; 42.379s t/2 padding=20; 43.424s t/4 qos=2 expiry=3434 padding=20; 43.949s t/2 padding=20; 45.025s t/2 qos=2 padding=20000; 45.381s t/0 padding=20; 45.818s t/0 padding=20; 45.981s t/1 padding=20"
- "48.407s t/1 padding=20; 48.747s t/0 padding=20000; 49.671s t/2 padding=20; 49.983s t/1 padding=20; 50.867s t/4 padding=20; 51.685s t/3 qos=2 padding=20000; 51.805s t/1 padding=20; 52.009s t/1 padding=20"
- "52.025s t/0 padding=20000; 52.606s t/3 padding=20; 52.649s t/1 padding=20; 54.446s t/2 padding=20; 54.479s t/0 padding=20; 56.372s t/4 qos=2 padding=20; 56.629s t/2 padding=20000; 57.525s t/0 qos=2 padding=20"
- "57.849s t/0 padding=20; 59.258s t/3 padding=20; 60.209s t/4 padding=20; 60.396s t/2 padding=20; 61.75s t/3 padding=20; 61.911s t/4 qos=2 expiry=3276 padding=20; 63.307s t/1 padding=20; 63.539s t/3 padding=20"
- "63.568s t/2 padding=20; 64.037s t/2 qos=2 padding=20; 64.227s t/2 qos=2 padding=20; 64.314s t/1 padding=20; 65.231s t/3 padding=20; 65.932s t/1 padding=20; 68.252s t/1 padding=20; 68.708s t/1 padding=20"
- "71.052s t/3 padding=20000; 71.473s t/3 padding=20; 71.773s t/4 padding=20; 72.821s t/0 expiry=366 padding=20; 73.786s t/2 padding=20; 74.132s t/0 qos=2 padding=20; 76.099s t/4 padding=20; 76.635s t/2 padding=20"
- "78.416s t/0 padding=20; 78.657s t/0 expiry=594 padding=20; 79.085s t/2 padding=20000; 79.414s t/2 padding=20; 80.187s t/3 padding=20; 81.082s t/3 padding=20; 81.206s t/1 qos=2 padding=20; 84.362s t/3 padding=20"
- "84.586s t/2 qos=2 padding=20; 84.851s t/3 padding=20; 85.719s t/1 padding=20; 87.264s t/2 padding=20000; 87.641s t/4 padding=20; 91.035s t/0 padding=20; 91.036s t/2 padding=20; 91.06s t/2 padding=20"
- "91.157s t/0 padding=20000; 91.174s t/2 expiry=2882 padding=20; 92.15s t/3 padding=20; 93.068s t/0 padding=20; 93.968s t/4 padding=20; 95.033s t/2 padding=20; 97.051s t/1 padding=20; 97.636s t/4 qos=2 padding=20"
- "98.101s t/4 padding=20; 100.254s t/3 qos=2 padding=20; 100.867s t/4 padding=20; 101.254s t/0 padding=20; 101.936s t/2 padding=20000; 103.867s t/4 padding=20; 103.975s t/4 qos=2 padding=20000; 104.885s t/1 padding=20"
- "105.512s t/1 padding=20; 105.945s t/2 padding=20; 106.315s t/2 padding=20; 106.704s t/2 padding=20; 107.036s t/1 qos=2 padding=20; 107.101s t/2 padding=20; 109.428s t/3 padding=20; 109.72s t/4 padding=20"
- "112.961s t/3 qos=2 padding=20; 113.797s t/3 padding=20; 114.133s t/4 expiry=3026 padding=20; 114.196s t/3 qos=2 padding=20; 114.852s t/3 padding=20; 114.908s t/2 padding=20; 115.521s t/1 padding=20; 115.746s t/4 qos=2 padding=20"
- "116.972s t/3 qos=2 padding=20000; 117.422s t/2 padding=20000; 119.117s t/4 padding=20; 119.874s t/4 padding=20; 120.562s t/3 padding=20000; 120.819s t/2 padding=20; 121.548s t/4 padding=20; 122.234s t/1 padding=20"
