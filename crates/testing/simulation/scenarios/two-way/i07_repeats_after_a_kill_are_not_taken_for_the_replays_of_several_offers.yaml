bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"2.663s","lasts":"23.699s","trouble":"AnswersLost"}
- {"at":"7.084s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"8.385s","lasts":"742ms","trouble":{"TwoWayEdit":"RenameRoute"}}
- {"at":"9.326s","lasts":"1.783s","trouble":{"Cut":"source"}}
- {"at":"19.766s","lasts":"100ms","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000001423
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"One","width":1}
unfenced: false
messages:
- "1.011s t/east-both/c retain; 1.205s t/source-both/b; 1.622s t/source-both/c retain; 1.67s t/source/b retain; 2.106s t/source/a; 2.63s t/east-both/a retain; 2.85s t/source/c retain; 2.993s t/source/b retain"
- "3.247s t/east/c retain; 3.571s t/east/c retain; 3.64s t/east-both/a retain; 3.954s t/east-both/a retain; 4.444s t/east/b retain; 5.662s t/source/b retain; 5.962s t/east-both/a; 6.144s t/east-both/c retain"
- "6.542s t/source-both/c; 7.099s t/east-both/c retain; 7.582s t/source-both/a; 8.446s t/source-both/b retain; 8.586s t/source/b retain|; 8.623s t/east/c; 9.382s t/east-both/a retain; 9.742s t/source/c retain"
- "10.174s t/source-both/a; 11.19s t/source-both/b retain; 11.519s t/east/c retain; 11.843s t/source-both/b retain; 13.128s t/east-both/b retain; 14.306s t/east/c retain; 14.661s t/east/a retain; 16.858s t/east/b"
- "17.304s t/source/c retain; 17.916s t/source-both/a retain; 18.373s t/source/a; 18.75s t/source/b retain; 19.108s t/source-both/a retain; 19.163s t/source/b; 20.376s t/source/a retain; 20.496s t/source-both/a retain"
- "20.66s t/source/a; 21.548s t/east-both/c; 24.636s t/east/b; 24.644s t/source/a retain; 24.678s t/source/a retain|; 25.719s t/source-both/c; 25.999s t/east/a retain; 26.013s t/east-both/a"
