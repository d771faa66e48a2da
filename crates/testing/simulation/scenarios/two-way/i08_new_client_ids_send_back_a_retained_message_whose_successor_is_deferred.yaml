# I08: after 137.233s, the bridge has set p/t/east/b at east back from Some(32) to Some(28)
# I08: p/t/east/b ends with Some(28) at east, but with Some(32) at source
bindings: []
ephemeral: false
faults:
- {"at":"120.628s","lasts":"135.518s","trouble":{"Denied":["source",{"refusal":{"Code":135},"which":{"Topic":"b"}}]}}
- {"at":"135.077s","lasts":"894ms","trouble":{"TwoWayEdit":"NewClientIds"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7025014747
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":3}
unfenced: false
messages:
- "119.704s t/east/b retain|28 ; 121.049s t/east/b|29 ; 128.594s t/east/b retain|32 "
