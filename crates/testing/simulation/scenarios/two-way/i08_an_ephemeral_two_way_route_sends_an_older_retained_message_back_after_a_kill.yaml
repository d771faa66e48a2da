# I08: after 82.588s, the bridge has set t/source/a at source back from Some(20) to Some(16)
bindings: []
ephemeral: true
faults:
- {"at":"73.132s","lasts":"8.343s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7320267374
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "55.447s t/source/a retain|16 ; 63.733s t/source/b retain|18 ; 64.412s t/east/a retain|19 ; 73.643s t/source/a retain|20 "
