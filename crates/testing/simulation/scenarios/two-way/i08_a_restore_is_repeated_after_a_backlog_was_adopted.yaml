bindings: []
ephemeral: false
faults:
- {"at":"8.292s","lasts":"5.861s","trouble":{"Denied":["source",{"refusal":{"Code":153},"which":{"Topic":"c"}}]}}
- {"at":"21.974s","lasts":"9.027s","trouble":"Kill"}
- {"at":"22.579s","lasts":"903ms","trouble":{"DatabaseAway":"Refused"}}
- {"at":"22.974s","lasts":"7.027s","trouble":{"TwoWayEdit":"RenameSessions"}}
- {"at":"26.922s","lasts":"319ms","trouble":{"Restart":["east",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7928106720
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "479ms t/source/c retain; 485ms t/east/c retain; 900ms t/east/c retain; 1.76s t/east/b retain; 7.802s t/source/c retain; 10.496s t/source/c; 16.941s t/east/b; 18.751s t/east/c retain"
- "26.598s t/east/a retain; 34.501s t/source/a"
