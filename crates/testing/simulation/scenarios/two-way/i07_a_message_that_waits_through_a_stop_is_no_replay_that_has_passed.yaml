bindings: []
ephemeral: false
faults:
- {"at":"5.504s","lasts":"26ms","trouble":{"Held":["source","ToBridge"]}}
- {"at":"15.763s","lasts":"13.933s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7314021346
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"One","width":3}
unfenced: false
messages:
- "292ms t/source/c retain; 658ms t/east/a retain; 871ms t/source-both/b retain; 1.572s t/source/c; 2.539s t/east-both/a retain|; 2.591s t/east/a retain; 2.727s t/source-both/a retain; 2.968s t/source-both/b retain"
- "2.989s t/east/a retain; 3.282s t/source-both/a; 3.778s t/source-both/c retain; 4.493s t/source-both/b; 4.639s t/east-both/c retain; 4.662s t/east/b retain; 4.776s t/east/b retain; 5.08s t/source/c retain"
- "5.302s t/source/c; 5.429s t/source/c retain; 5.549s t/source-both/a retain; 5.76s t/source/a retain; 6.599s t/source-both/b retain; 6.848s t/source-both/c retain; 6.881s t/east-both/b retain; 6.91s t/source-both/c"
- "8.054s t/east/a retain|; 8.115s t/source/a retain; 9.045s t/source-both/b retain; 10.187s t/source-both/a retain; 11.683s t/source-both/a retain; 11.7s t/source/b; 11.754s t/east-both/a retain; 12.098s t/source/c retain"
- "12.727s t/source-both/b retain; 13.706s t/east/c retain; 14.326s t/east/a retain; 15.588s t/source-both/b retain; 16.135s t/source/c retain; 16.266s t/source-both/c retain; 16.434s t/east/a retain; 16.682s t/east/a retain|"
- "18.379s t/east/a retain; 18.747s t/source/b retain; 18.788s t/source/b; 18.894s t/source-both/b retain; 19.685s t/east/a; 19.951s t/source/c retain|; 20.224s t/east-both/b retain; 20.921s t/source/a"
- "20.94s t/east/a retain; 22.547s t/east/c retain; 22.728s t/source/a retain; 23.259s t/east/a retain; 23.727s t/east-both/b; 23.749s t/source-both/a retain; 26.793s t/east/b retain; 27.396s t/east/b retain"
- "27.927s t/source/c retain; 28.363s t/east-both/c retain; 29.591s t/east-both/a retain; 29.614s t/source-both/a retain"
