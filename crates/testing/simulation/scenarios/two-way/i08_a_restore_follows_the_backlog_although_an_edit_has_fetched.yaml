bindings: []
ephemeral: false
faults:
- {"at":"578ms","lasts":"22.176s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"1.011s","lasts":"22.046s","trouble":"AnswersLost"}
- {"at":"10.895s","lasts":"859ms","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"16.95s","lasts":"4.041s","trouble":{"Restart":["source",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000001683
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "3.084s t/source/c; 3.573s t/source/b retain; 5.192s t/source/a retain; 6.954s t/east/b retain; 7.305s t/source/c; 7.858s t/east/a retain; 9.649s t/source/a; 11.079s t/east/a retain"
- "11.657s t/east/a retain; 12.942s t/east/b retain; 13.181s t/east/a retain; 13.52s t/source/b; 14.511s t/source/a retain; 15.523s t/source/c retain; 15.584s t/east/b retain"
