bindings: []
ephemeral: false
faults:
- {"at":"11.098s","lasts":"17.294s","trouble":"Stop"}
- {"at":"12.098s","lasts":"15.294s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"18.554s","lasts":"1.113s","trouble":{"Restart":["source",true]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000003878
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":3}
unfenced: false
messages:
- "172ms t/source/b retain; 1.287s t/east/b retain|; 2.675s t/east/c retain; 3.868s t/east/b retain; 7.794s t/source/b retain; 10.734s t/source/c retain; 11.978s t/source/c retain; 13.008s t/east/b"
- "15.684s t/source/b retain|; 17.071s t/source/a retain; 17.56s t/source/b retain; 17.684s t/source/a retain; 17.706s t/source/a retain; 20.327s t/east/c retain; 22.181s t/source/a retain; 24.837s t/source/a"
- "24.968s t/source/b retain|; 26.204s t/east/b retain; 26.999s t/east/a retain; 27.243s t/source/b; 27.466s t/source/a retain; 27.65s t/source/c retain"
