bindings: []
ephemeral: false
faults:
- {"at":"734ms","lasts":"173ms","trouble":{"TwoWayEdit":"NewClientIds"}}
- {"at":"1.868s","lasts":"21.482s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"3.352s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"4.097s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"5.275s","lasts":"8.514s","trouble":{"Held":["east","ToBroker"]}}
- {"at":"14.355s","lasts":"27.275s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"17.567s","lasts":"1.901s","trouble":{"Cut":"source"}}
- {"at":"19.675s","lasts":"1s","trouble":{"OlderSave":"west"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7928109899
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "76ms t/east/a retain; 191ms t/source/c; 771ms t/source/c retain; 1.056s t/east/c; 1.1s t/source/c; 2.389s t/source/c retain; 2.655s t/source/b retain; 2.819s t/source/a retain"
- "4.65s t/east/c; 6.03s t/east/a retain; 6.431s t/east/b; 6.48s t/source/b; 6.689s t/source/c; 8.284s t/source/b retain; 9.292s t/east/a retain; 10.198s t/east/a retain"
- "11.403s t/source/c retain|; 12.229s t/east/c retain; 12.392s t/source/a; 12.826s t/east/c retain; 15.999s t/source/b retain; 16.034s t/east/c retain; 16.26s t/source/c retain; 16.791s t/source/b retain"
- "16.847s t/source/a; 17.135s t/east/a; 17.787s t/east/a; 18.493s t/source/a retain; 19.339s t/east/a retain; 19.676s t/east/c retain; 20.631s t/source/c retain; 21.418s t/source/b"
- "21.733s t/east/b; 21.81s t/source/a retain; 21.893s t/source/c retain; 22.689s t/source/b; 22.908s t/east/c retain; 24.547s t/east/a; 24.793s t/source/b; 25.121s t/east/a retain"
- "26.433s t/source/b retain|; 26.864s t/east/b retain; 27.356s t/source/a retain; 27.802s t/east/b retain; 28.231s t/source/c; 28.531s t/source/a; 29.02s t/source/b; 29.748s t/source/b retain"
- "29.939s t/source/a retain; 30.577s t/east/a; 33.915s t/east/a retain; 34.19s t/source/a retain; 34.254s t/source/b retain|; 35.526s t/east/c; 36.853s t/east/b retain; 37.751s t/source/b retain"
- "38.166s t/east/a retain; 38.402s t/source/a retain|; 40.248s t/source/b retain; 41.487s t/source/a retain"
