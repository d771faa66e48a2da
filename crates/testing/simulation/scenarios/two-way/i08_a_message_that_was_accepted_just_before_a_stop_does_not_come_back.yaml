bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"7.432s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"10.907s","lasts":"4.022s","trouble":"DiskFull"}
- {"at":"11.854s","lasts":"40ms","trouble":"Stop"}
- {"at":"12.011s","lasts":"628ms","trouble":{"Restart":["east",true]}}
- {"at":"14.007s","lasts":"1.019s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000003791
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"One","width":0}
unfenced: false
messages:
- "545ms t/source/c retain; 989ms t/source/c retain; 1.449s t/east/b retain; 1.963s t/east/b retain; 3.573s t/source/a retain; 3.711s t/east/b retain; 3.749s t/source/c retain; 4.46s t/source/a retain"
- "4.581s t/east/a retain; 5.897s t/source/b retain; 6.739s t/source/b; 8.386s t/source/c retain; 8.813s t/east/c; 9.065s t/east/c; 9.207s t/source/b retain; 9.256s t/east/a retain"
- "9.838s t/source/c retain; 10.315s t/east/c retain; 10.435s t/east/b retain; 10.976s t/source/b retain; 11.185s t/east/b retain; 12.501s t/source/a retain; 12.627s t/source/b; 13.367s t/source/b retain"
- "14.614s t/east/c retain; 14.691s t/east/a retain; 15.106s t/east/c retain; 15.239s t/source/a retain; 16.599s t/source/c retain; 16.907s t/source/b retain; 18.367s t/east/c retain; 18.845s t/east/c retain"
- "19.378s t/east/c retain; 19.597s t/east/c retain|; 20.367s t/source/b retain; 20.45s t/east/a retain"
