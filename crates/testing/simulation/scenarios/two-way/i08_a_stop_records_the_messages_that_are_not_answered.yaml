bindings: []
ephemeral: false
faults:
- {"at":"1.13s","lasts":"38.165s","trouble":{"Held":["east","ToBroker"]}}
- {"at":"10.75s","lasts":"38.165s","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"19.207s","lasts":"2.343s","trouble":"Stop"}
- {"at":"20.207s","lasts":"343ms","trouble":{"TwoWayEdit":"Widen"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000000731
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "1.336s t/source/c retain; 3.928s t/east/c retain; 4.318s t/source/a retain; 5.584s t/east/a retain; 8.987s t/source/c retain|; 9.179s t/east/a retain; 9.418s t/east/b retain; 14.472s t/source/c retain"
- "16.93s t/source/b retain|; 17.292s t/east/c retain; 19.673s t/source/a retain; 21.82s t/source/c; 34.756s t/source/c retain"
