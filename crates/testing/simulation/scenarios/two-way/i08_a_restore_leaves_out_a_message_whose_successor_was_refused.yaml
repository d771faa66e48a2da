bindings: []
ephemeral: true
faults:
- {"at":"6.434s","lasts":"4.151s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"a"}}]}}
- {"at":"12.035s","lasts":"63ms","trouble":"Stop"}
- {"at":"15.467s","lasts":"22.312s","trouble":{"TwoWayEdit":"RenameRoute"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000005427
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"One","width":0}
unfenced: false
messages:
- "564ms t/east/a retain; 1.159s t/east/c retain; 1.534s t/source/b retain; 1.658s t/east/b retain; 1.819s t/source/a retain; 1.87s t/east/c; 2.347s t/east/a; 3.183s t/east/c retain"
- "3.839s t/east/b; 4.688s t/source/a retain; 4.788s t/east/c; 6.382s t/east/c retain; 7.636s t/source/a retain; 8.338s t/source/c retain|; 9.755s t/east/c retain; 9.935s t/east/c retain"
- "10.594s t/east/c retain; 11.355s t/east/a retain; 12.407s t/east/b retain; 12.737s t/east/a retain|; 15.498s t/source/b retain; 15.818s t/east/a retain; 16.074s t/source/b retain; 16.22s t/east/b retain"
- "17.152s t/source/c retain; 20.836s t/source/b retain; 22.387s t/source/b retain; 24.058s t/source/b; 25.357s t/east/a retain; 26.082s t/east/b retain; 26.568s t/source/b retain; 26.911s t/east/c"
- "27.988s t/east/b retain; 28.062s t/east/b retain; 29.656s t/source/a retain; 29.884s t/east/a retain; 31.704s t/source/b retain; 31.942s t/east/c; 32.009s t/source/b retain; 32.148s t/east/a retain"
- "32.185s t/source/b retain; 32.634s t/source/c retain; 33.617s t/east/b retain; 33.883s t/source/a retain; 34.217s t/source/c; 35.34s t/east/c retain; 35.423s t/east/b; 36.415s t/source/b retain"
- "36.863s t/source/c retain; 37.346s t/source/a retain; 37.38s t/source/b retain; 37.593s t/east/c retain; 37.751s t/east/a retain"
