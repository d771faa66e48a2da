bindings: []
ephemeral: true
faults:
- {"at":"3.067s","lasts":"1.06s","trouble":{"Silent":"source"}}
- {"at":"8.663s","lasts":"22.139s","trouble":{"Held":["east","ToBroker"]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000002087
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":0}
unfenced: false
messages:
- "1.097s t/east/b retain; 2.012s t/source/a retain; 4.225s t/east/a retain; 6.486s t/east/b; 7.385s t/east/b retain|; 8.917s t/source/b retain; 9.819s t/east/c; 10.641s t/east/c retain"
- "11.126s t/east/c retain; 12.145s t/source/c; 14.616s t/source/b; 14.781s t/source/b; 16.851s t/source/a; 17.614s t/east/b retain; 17.703s t/source/b; 17.881s t/source/b"
- "17.948s t/east/a; 19.604s t/source/a retain; 19.944s t/source/a retain; 20.451s t/east/b retain; 21.098s t/east/c retain; 21.897s t/source/c retain; 22.227s t/east/a retain; 22.586s t/source/a"
- "24.512s t/source/b retain; 24.564s t/east/b retain; 24.971s t/source/c retain; 25.49s t/east/b retain; 26.846s t/source/a retain; 27.729s t/east/c retain; 28.81s t/east/b retain; 30.389s t/east/b retain"
- "30.661s t/east/a retain"
