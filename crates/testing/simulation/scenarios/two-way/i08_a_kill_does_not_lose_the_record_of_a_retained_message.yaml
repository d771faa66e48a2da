bindings: []
ephemeral: false
faults:
- {"at":"8.291s","lasts":"43.214s","trouble":"Kill"}
- {"at":"9.291s","lasts":"41.214s","trouble":{"TwoWayEdit":"Widen"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000000105
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":0}
unfenced: false
messages:
- "1.659s t/east/a retain; 2.371s t/source/a retain; 2.596s t/east/a retain; 2.772s t/east/a retain|; 4.393s t/source/c retain; 5.131s t/east/a retain; 5.224s t/source/a retain; 5.388s t/east/a"
- "8.289s t/east/b retain; 10.583s t/source/c retain; 11.618s t/east/a retain; 12.871s t/east/b retain; 13.816s t/source/c; 15.56s t/east/b retain; 16.028s t/east/a retain; 16.789s t/east/b retain|"
- "17.909s t/source/a retain; 19.295s t/east/c retain; 20.419s t/east/a retain; 22.967s t/east/a retain; 23.714s t/source/c; 23.802s t/east/b retain; 24.219s t/source/b; 24.261s t/source/c retain"
- "28.969s t/east/b; 30.963s t/east/b retain; 33.693s t/source/a retain; 34.123s t/source/a retain; 34.905s t/source/b retain; 38.01s t/source/c retain; 39.842s t/source/b retain; 41.844s t/source/b retain"
- "42.011s t/source/b retain; 42.305s t/source/a retain; 42.314s t/east/c; 43.467s t/east/c retain; 44.079s t/east/a retain; 46.295s t/east/b retain; 47.006s t/east/a; 49.347s t/east/b retain"
- "50.001s t/east/c retain; 50.763s t/east/c; 51.345s t/source/a retain"
