bindings: []
ephemeral: false
faults:
- {"at":"3.378s","lasts":"138ms","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"4.789s","lasts":"2.449s","trouble":"Stop"}
- {"at":"5.789s","lasts":"449ms","trouble":{"TwoWayEdit":"RenameSessions"}}
- {"at":"8.886s","lasts":"41ms","trouble":{"Silent":"source"}}
- {"at":"11.896s","lasts":"3.701s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000001303
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":2}
unfenced: false
messages:
- "425ms t/source-both/a retain; 993ms t/source/b retain; 2.667s t/east-both/c; 3.482s t/source-both/a retain; 3.764s t/east-both/b retain; 3.779s t/source/a; 3.908s t/source-both/a retain; 4.196s t/source/b retain"
- "4.612s t/source-both/a retain; 4.613s t/source/a retain; 4.9s t/east/b; 5.017s t/east-both/a retain; 5.34s t/east/c; 5.43s t/source-both/c; 5.754s t/source/c retain; 5.98s t/source-both/c"
- "6.536s t/source-both/a retain; 6.555s t/source/c retain; 6.648s t/source/c retain; 7.064s t/source/c retain|; 7.292s t/east/b retain; 7.337s t/source-both/c; 7.454s t/source-both/b retain; 8.018s t/source/b retain"
- "8.34s t/source/c retain; 9.258s t/source/c; 9.361s t/source-both/b retain; 9.948s t/source-both/a retain; 10s t/source-both/c retain; 10.485s t/east-both/b; 10.754s t/east/c retain; 10.913s t/east-both/a"
- "10.943s t/east/c retain; 10.952s t/east-both/b retain; 11.643s t/source-both/b retain; 11.683s t/source-both/a retain; 12.057s t/source-both/c retain; 12.182s t/east-both/b retain; 12.274s t/east/b retain; 13.406s t/source-both/c retain"
- "13.904s t/source/b retain; 13.925s t/east/c retain; 13.995s t/east/a retain; 14.086s t/source-both/a retain; 14.242s t/source-both/c retain; 15.785s t/east/a; 16.113s t/east-both/a; 16.944s t/source/a retain"
- "17.077s t/source-both/a retain; 18.227s t/source/c retain; 18.448s t/source/c retain; 18.456s t/source/a; 18.599s t/east-both/c retain; 18.996s t/source/a retain; 19.775s t/source-both/a retain; 20.09s t/source/b retain"
- "20.599s t/source-both/b retain; 21.629s t/east/b retain; 21.717s t/source-both/a retain"
