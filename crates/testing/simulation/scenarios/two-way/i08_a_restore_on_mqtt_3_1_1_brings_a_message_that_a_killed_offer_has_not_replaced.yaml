bindings: []
ephemeral: false
faults:
- {"at":"390ms","lasts":"1s","trouble":{"OlderSave":"source"}}
- {"at":"3.23s","lasts":"27.067s","trouble":{"Cut":"source"}}
- {"at":"7.615s","lasts":"1s","trouble":{"OlderSave":"source"}}
- {"at":"14.279s","lasts":"1s","trouble":{"OlderSave":"source"}}
- {"at":"19.571s","lasts":"73.758s","trouble":{"Cut":"east"}}
- {"at":"25.066s","lasts":"29.105s","trouble":{"PowerCut":false}}
- {"at":"43.771s","lasts":"21.019s","trouble":{"Restart":["east",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7812928670
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":0}
unfenced: false
messages:
- "4.063s t/source/c retain; 6.871s t/east/c retain; 11.726s t/east/b retain|; 16.682s t/east/a retain; 26.31s t/east/a retain; 33.195s t/source/c; 34.272s t/east/c retain|; 60.985s t/source/c"
- "60.987s t/source/a retain; 68.036s t/source/c; 69.519s t/east/b retain; 71.364s t/east/c retain"
