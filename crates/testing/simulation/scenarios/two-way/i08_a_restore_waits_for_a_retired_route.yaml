bindings: []
ephemeral: false
faults:
- {"at":"3.993s","lasts":"2.103s","trouble":"Stop"}
- {"at":"4.993s","lasts":"103ms","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"11.542s","lasts":"1.246s","trouble":"AnswersLost"}
- {"at":"12.609s","lasts":"179ms","trouble":"AnswersLost"}
- {"at":"14.074s","lasts":"12.475s","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"20.072s","lasts":"1.671s","trouble":{"Restart":["source",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000009563
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"One","width":2}
unfenced: false
messages:
- "5.001s t/east/a retain; 5.498s t/source/c retain; 7.292s t/source/a retain; 8.9s t/east/b; 9.204s t/east/c retain; 10.124s t/east/b retain; 13.921s t/east/b retain; 16.714s t/east/b retain"
- "16.911s t/east/b retain; 20.144s t/source/b retain|; 21.236s t/east/b; 22.244s t/east/c; 23.786s t/source/a retain; 24.266s t/east/c; 25.438s t/source/b"
