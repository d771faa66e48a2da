bindings: []
ephemeral: false
faults:
- {"at": "20s", "lasts": "1s", "trouble": {"Restart": ["east", false]}}
- {"at": "21.185s", "lasts": "2s", "trouble": {"Held": ["east", "ToBridge"]}}
- {"at": "28s", "lasts": "10ms", "trouble": "Kill"}
- {"at": "100s", "lasts": "20s", "trouble": "Stop"}
- {"at": "101s", "lasts": "18s", "trouble": {"TwoWayEdit": "NewClientIds"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols: ["V5","V5"]
receive_maximum: 1000
seed: 7000009563
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "2s t/east/a retain; 60s t/east/a retain; 110s t/east/a retain; 140s t/source/b"
