bindings: []
ephemeral: false
faults:
- {"at":"24.977s","lasts":"143.133s","trouble":"Stop"}
- {"at":"42.863s","lasts":"953ms","trouble":{"Cut":"east"}}
- {"at":"118.666s","lasts":"128.273s","trouble":"Stop"}
- {"at":"119.666s","lasts":"126.273s","trouble":{"TwoWayEdit":"Retire"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000002980
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "25.579s t/east/a retain; 47.083s t/east/b retain; 78.59s t/east/b retain; 96.58s t/source/a retain; 107.649s t/east/a retain; 111.045s t/source/a retain; 117.779s t/source/c retain; 131.827s t/east/a retain"
- "132.075s t/source/c retain; 146.604s t/source/b retain; 148.686s t/east/a; 196.92s t/source/a retain; 269.921s t/east/c retain; 271.845s t/source/a retain; 287.91s t/source/a retain"
