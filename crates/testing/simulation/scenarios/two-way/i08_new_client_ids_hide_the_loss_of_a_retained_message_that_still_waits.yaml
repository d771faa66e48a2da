# I08: t/source/a ends with None at source, but with Some(9) at east
bindings: []
ephemeral: false
faults:
- {"at":"724ms","lasts":"19.052s","trouble":{"Silent":"east"}}
- {"at":"14.181s","lasts":"8.605s","trouble":"Stop"}
- {"at":"15.181s","lasts":"6.605s","trouble":{"TwoWayEdit":"NewClientIds"}}
- {"at":"19.966s","lasts":"6.712s","trouble":{"Restart":["source",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7560053659
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "6.473s t/source/a retain|9 "
