bindings: []
ephemeral: false
faults:
- {"at":"1.355s","lasts":"21.547s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"4.663s","lasts":"445ms","trouble":{"Restart":["east",true]}}
- {"at":"8.87s","lasts":"54ms","trouble":{"Restart":["source",false]}}
- {"at":"18.826s","lasts":"222.55s","trouble":{"DatabaseAway":"Silent"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7415301134
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":3}
unfenced: false
messages:
- "1.639s t/source/b retain|; 8.76s t/east/a retain; 9.019s t/east/c retain; 10.152s t/source/c; 11.903s t/east/c retain; 17.408s t/east/c; 17.631s t/source/c; 21.465s t/source/a retain"
- "22.193s t/source/a retain; 47.121s t/east/c retain; 48.272s t/source/c retain; 54.507s t/source/b retain; 60.374s t/east/c; 60.879s t/source/c retain; 68.252s t/east/b retain; 79.587s t/east/c retain"
- "95.274s t/source/b retain; 110.682s t/source/b retain; 116.063s t/source/a retain|; 128.67s t/source/b retain; 144.015s t/east/a retain; 160.079s t/east/a retain; 176.756s t/east/c retain; 181.054s t/east/c retain"
- "213.694s t/east/b; 229.412s t/source/b retain"
