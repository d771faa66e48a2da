bindings: []
ephemeral: false
faults:
- {"at":"10.849s","lasts":"1.789s","trouble":{"TwoWayEdit":"RenameRoute"}}
- {"at":"15.584s","lasts":"12.543s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"19.822s","lasts":"10.028s","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"25.033s","lasts":"31.469s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"c"}}]}}
- {"at":"26.719s","lasts":"33.946s","trouble":"AnswersLost"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7358187626
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":true,"overlap":"Unmarked","width":1}
unfenced: false
messages:
- "3.254s t/source/a retain; 5.33s t/source/b retain|; 6.255s t/east/a; 8.569s t/east/a; 12.958s t/east/a retain; 18.68s t/source/b retain; 18.964s t/source/b retain; 18.98s t/source/b retain"
- "22.43s t/source/b; 22.496s t/source/c retain; 24.624s t/source/a retain; 25.582s t/east/a; 25.667s t/east/b retain; 25.962s t/east/b retain; 28.127s t/source/c retain|; 28.222s t/source/b retain|"
- "28.355s t/east/b retain; 31.004s t/east/c retain; 31.937s t/east/c retain; 32.081s t/source/a; 33.127s t/source/b retain; 35.663s t/east/c; 38.45s t/source/c; 38.595s t/east/b retain"
- "39.184s t/east/a retain; 39.909s t/east/b retain; 40.009s t/east/b retain|; 41.951s t/east/a retain; 43.753s t/source/c retain|; 44.69s t/east/a retain; 45.924s t/source/c retain; 49.213s t/source/c retain"
- "49.687s t/east/b; 50.894s t/source/a; 51.405s t/source/a retain; 52.509s t/source/b; 53.88s t/east/a retain; 56.143s t/source/c; 56.229s t/source/c retain; 56.409s t/east/c retain"
- "56.72s t/east/a retain; 57.526s t/source/b retain; 57.875s t/source/a retain; 58.685s t/source/a retain; 59.723s t/east/c; 59.852s t/east/c retain; 60.207s t/east/c retain"
