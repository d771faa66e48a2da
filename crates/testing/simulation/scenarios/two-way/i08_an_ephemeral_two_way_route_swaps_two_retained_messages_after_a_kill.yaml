# I08: after 15.257s, the bridge has set t/east/a at east back from Some(7) to Some(0)
# I08: t/east/a ends with Some(7) at east, but with Some(0) at source
bindings: []
ephemeral: true
faults:
- {"at":"1.864s","lasts":"57ms","trouble":{"PowerCut":false}}
- {"at":"6.552s","lasts":"8.661s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7309344723
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "978ms t/east/a retain; 12.457s t/east/a retain|7 "
