bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"3.888s","lasts":"91.626s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"14.818s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"19.444s","lasts":"2.728s","trouble":"Stop"}
- {"at":"19.464s","lasts":"54.051s","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"26.573s","lasts":"294ms","trouble":"AnswersLost"}
- {"at":"29.881s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"44.952s","lasts":"124ms","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000000373
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":3}
unfenced: false
messages:
- "2.252s t/east/a retain; 3.659s t/source/a retain; 8.042s t/east/a; 12.239s t/source/a retain; 13.045s t/east/b retain; 21.473s t/east/c retain; 24.136s t/source/c; 26.46s t/east/c"
- "27.604s t/east/b retain; 28.118s t/east/c retain; 32.52s t/source/c retain; 33.446s t/source/a; 34.611s t/east/b retain|; 35.738s t/east/c retain; 41.162s t/east/a retain; 61.267s t/east/b"
- "65.804s t/source/c retain; 66.519s t/source/a retain; 67.473s t/east/b; 68.582s t/east/b retain; 70.361s t/east/a; 71.696s t/east/a; 72.202s t/source/b retain; 72.228s t/east/b retain"
- "73.005s t/east/a retain; 73.54s t/source/a retain; 76.283s t/east/a retain; 77.917s t/source/a; 80.405s t/source/a retain; 82.624s t/east/b retain; 86.091s t/source/a retain; 87.803s t/source/a retain"
- "88.344s t/source/a retain; 89.014s t/source/b retain; 90.792s t/source/c retain; 93.418s t/east/a retain; 95.1s t/source/a retain"
