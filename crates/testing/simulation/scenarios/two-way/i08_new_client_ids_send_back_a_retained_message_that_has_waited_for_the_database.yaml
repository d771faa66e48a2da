# I08: after 34.913s, the bridge has set p/t/east/b at east back from None to Some(7)
bindings: []
ephemeral: true
faults:
- {"at":"4.088s","lasts":"23.638s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"7.264s","lasts":"4.04s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"9.708s","lasts":"208ms","trouble":{"Denied":["source",{"refusal":{"Code":135},"which":{"Topic":"a"}}]}}
- {"at":"18.631s","lasts":"2.394s","trouble":{"TwoWayEdit":"NewClientIds"}}
- {"at":"26.587s","lasts":"6.126s","trouble":{"Denied":["source",{"refusal":{"Code":135},"which":{"Topic":"c"}}]}}
- {"at":"44.14s","lasts":"496ms","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"55.518s","lasts":"4.203s","trouble":{"DatabaseAway":"Refused"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7176142607
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "39ms t/east/b retain; 911ms t/source/b retain; 1.085s t/source/a retain; 4.473s t/source/a retain; 4.637s t/source/b; 6.016s t/east/b retain|; 7.449s t/source/a retain; 7.936s t/east/b retain"
- "13.758s t/east/a retain; 13.914s t/east/c retain|; 18.95s t/source/c; 20.265s t/source/b retain; 20.827s t/east/c; 21.276s t/east/a; 21.765s t/east/a; 24.045s t/east/c retain"
- "24.105s t/source/c retain; 24.146s t/source/b; 24.166s t/east/b retain|; 25.198s t/east/a retain; 25.34s t/east/b; 31.288s t/source/a; 34.409s t/source/a retain; 35.416s t/east/c retain"
- "37.656s t/source/c retain|; 38.657s t/east/c retain; 39.858s t/east/c retain; 40.307s t/source/b retain; 41.562s t/east/a retain; 43.511s t/source/b retain|; 44.127s t/source/a retain; 46.741s t/source/a"
- "47.093s t/east/a retain; 49.004s t/source/b retain; 49.107s t/east/a; 49.522s t/east/c retain; 49.565s t/source/b retain; 49.632s t/east/c; 51.363s t/east/a; 51.888s t/east/a"
- "57.451s t/source/c retain; 57.501s t/east/a; 58.283s t/east/c retain; 59.366s t/source/a retain"
