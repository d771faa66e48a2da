bindings: []
ephemeral: false
faults:
- {"at":"1.619s","lasts":"2.892s","trouble":"Kill"}
- {"at":"1.794s","lasts":"3.214s","trouble":"Stop"}
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"2.237s","lasts":"31.335s","trouble":"AnswersLost"}
- {"at":"5.973s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"14.46s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"17.06s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"18.233s","lasts":"3.214s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000001418
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":1}
unfenced: false
messages:
- "1.561s t/east/b retain; 1.807s t/east/b retain; 4.407s t/source/c retain; 4.701s t/source/b retain; 5.589s t/source/c retain; 8.412s t/east/b retain|; 9.754s t/east/b retain|; 10.93s t/east/b retain"
- "12.905s t/source/a retain; 16.49s t/east/b retain; 19.77s t/east/b; 22.785s t/east/a; 30.697s t/east/a retain"
