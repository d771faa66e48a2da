bindings: []
ephemeral: false
faults:
- {"at":"14.043s","lasts":"23.099s","trouble":"Kill"}
- {"at":"20.68s","lasts":"147ms","trouble":{"Restart":["east",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7928093079
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "9.823s t/east/a retain|7 ; 14.735s t/east/a retain|8 "
