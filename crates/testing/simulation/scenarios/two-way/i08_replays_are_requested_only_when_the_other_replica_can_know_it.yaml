bindings: []
ephemeral: false
faults:
- {"at":"8.88s","lasts":"42.757s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"15.293s","lasts":"46.93s","trouble":{"TwoWayEdit":"AddRoute"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000004146
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "862ms t/east/c; 3.489s t/east/b retain; 7.127s t/east/a retain; 7.758s t/east/b retain; 9.774s t/source/a retain; 9.786s t/east/c retain; 9.896s t/east/c; 12.584s t/east/c retain"
- "12.7s t/source/c; 13.365s t/east/a; 13.662s t/source/a retain; 15.493s t/source/b retain; 16.468s t/source/a retain; 16.817s t/source/a retain; 17.796s t/source/c; 18.876s t/east/b"
- "20.04s t/source/c; 22.23s t/source/b; 22.453s t/east/c retain; 22.819s t/east/b retain; 22.86s t/source/a retain; 24.443s t/source/a retain; 25.767s t/east/c retain; 32.449s t/source/a retain"
- "32.729s t/source/c retain; 33.801s t/east/a retain; 38.565s t/east/b; 40.804s t/source/a retain; 41.503s t/east/b retain|; 42.977s t/east/c retain; 43.54s t/east/a; 45.053s t/east/a retain"
- "45.538s t/source/b; 48.814s t/source/b retain; 49.155s t/source/c; 51.402s t/east/c; 51.467s t/source/b retain; 54.598s t/east/b; 54.954s t/source/c; 55.843s t/east/a retain"
- "56.362s t/east/c retain; 58.497s t/east/c; 59.811s t/east/b"
