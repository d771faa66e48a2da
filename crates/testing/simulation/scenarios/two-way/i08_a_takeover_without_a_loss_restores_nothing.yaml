# I08: after 235.589s, the bridge has set t/source/b at source back from None to Some(17)
bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"10.072s","lasts":"67ms","trouble":{"Cut":"source"}}
- {"at":"12.24s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"12.509s","lasts":"27ms","trouble":{"Refused":"source"}}
- {"at":"12.558s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"12.598s","lasts":"153ms","trouble":{"Held":["east","ToBridge"]}}
- {"at":"12.925s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"20.649s","lasts":"307.873s","trouble":"AnswersLost"}
- {"at":"20.892s","lasts":"16.31s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"20.923s","lasts":"2.172s","trouble":"Stop"}
- {"at":"21.923s","lasts":"172ms","trouble":{"TwoWayEdit":"RenameRoute"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7156310131
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":1}
unfenced: false
messages:
- "7.908s t/source/a retain; 15.809s t/source/c retain; 23.856s t/east/a; 25.028s t/east/c retain; 39.062s t/source/b retain; 44.376s t/east/a retain; 45.731s t/source/b; 66.87s t/east/b retain"
- "93.452s t/east/b; 96.457s t/source/c retain; 111.098s t/east/b; 121.19s t/east/c retain; 125.084s t/east/b; 153.704s t/source/c; 156.176s t/east/a retain; 162.019s t/east/b retain"
- "171.571s t/east/c retain; 182.385s t/source/b retain; 182.797s t/source/a retain; 197.919s t/source/c retain; 200.036s t/east/b retain; 209.155s t/east/b retain; 214.138s t/source/c retain|; 215.213s t/east/c"
- "215.433s t/source/b retain; 215.702s t/source/b retain|; 249.45s t/east/c; 277.44s t/east/b retain|; 286.45s t/source/c; 293.375s t/east/a retain; 295.573s t/source/a; 306.767s t/source/c retain"
- "307.711s t/east/a; 312.93s t/source/b retain; 317.306s t/source/a retain; 325.344s t/source/c retain"
