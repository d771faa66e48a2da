bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"8.336s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"12.238s","lasts":"17.865s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"29.176s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"32.872s","lasts":"501ms","trouble":{"Restart":["east",false]}}
- {"at":"36.682s","lasts":"3.04s","trouble":{"Cut":"source"}}
- {"at":"40.75s","lasts":"484ms","trouble":{"Cut":"source"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7812927454
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":1}
unfenced: false
messages:
- "1.383s t/east/c; 2.322s t/east/b retain; 2.904s t/east/c retain; 6.655s t/source/a retain; 9.003s t/east/a retain|; 9.188s t/east/c retain; 9.309s t/source/b retain; 15.584s t/east/b retain"
- "18.277s t/east/a retain; 22.493s t/east/c retain; 25.538s t/source/a retain|; 25.979s t/source/b retain; 30.241s t/source/b retain; 32.573s t/source/a retain; 34.79s t/east/b; 36.358s t/source/a retain"
- "37.734s t/source/b retain; 38.494s t/source/b retain; 39.211s t/east/c retain; 41.15s t/east/a; 41.39s t/source/a retain; 41.582s t/source/b retain"
