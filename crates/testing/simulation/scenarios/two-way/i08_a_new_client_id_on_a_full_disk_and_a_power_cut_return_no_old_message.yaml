bindings: []
ephemeral: false
faults:
- {"at":"6.984s","lasts":"21.504s","trouble":"DiskFull"}
- {"at":"7.248s","lasts":"53ms","trouble":{"TwoWayEdit":"NewClientIds"}}
- {"at":"21.47s","lasts":"22.847s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7755022872
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":true,"overlap":"Unmarked","width":1}
unfenced: false
messages:
- "2.957s t/east/b retain|4 ; 9.002s t/east/b retain|7 "
