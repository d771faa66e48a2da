bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"3.637s","lasts":"9.349s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"7.351s","lasts":"1.882s","trouble":{"TwoWayEdit":"RenameRoute"}}
- {"at":"15.754s","lasts":"7.111s","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"18.151s","lasts":"4.922s","trouble":{"Silent":"source"}}
- {"at":"18.391s","lasts":"1s","trouble":{"OlderSave":"west"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000008256
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":2}
unfenced: false
messages:
- "174ms t/source/c retain; 1.081s t/east/b retain; 1.668s t/source/a; 3.192s t/source/c; 3.514s t/source/c; 4.141s t/source/c; 4.483s t/source/c; 5.14s t/east/c"
- "6.23s t/east/c retain; 6.873s t/source/b retain; 7.564s t/east/c retain; 7.585s t/east/a retain; 8.139s t/source/a retain; 8.354s t/source/b; 8.6s t/source/c retain; 9.045s t/source/c"
- "9.782s t/east/b retain; 10.054s t/east/a retain; 10.066s t/east/a retain; 10.282s t/source/b retain; 10.636s t/source/a retain; 10.863s t/east/a retain; 11.564s t/east/a; 11.919s t/east/a"
- "12.297s t/east/c retain; 12.552s t/source/b retain; 12.899s t/source/a retain|; 13.271s t/source/b; 13.314s t/east/b retain; 13.715s t/source/a retain; 13.87s t/source/b retain; 13.878s t/east/b"
- "14.016s t/source/a retain; 14.416s t/source/c; 14.427s t/source/b; 14.527s t/source/b retain; 18.299s t/source/b; 18.835s t/east/c"
- "19.47s t/source/c; 19.536s t/east/a retain; 20.36s t/source/c; 20.599s t/east/b retain; 20.719s t/east/a; 20.727s t/source/b retain; 20.771s t/source/a"
- "20.86s t/source/b; 21.736s t/source/c retain; 22.064s t/source/b retain; 22.864s t/east/a"
