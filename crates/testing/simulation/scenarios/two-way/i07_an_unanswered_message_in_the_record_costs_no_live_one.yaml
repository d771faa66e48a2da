bindings: []
ephemeral: false
faults:
- {"at": "20s", "lasts": "1s", "trouble": {"Restart": ["east", false]}}
- {"at": "21.117s", "lasts": "2s", "trouble": {"Held": ["east", "ToBridge"]}}
- {"at": "28s", "lasts": "10ms", "trouble": "Kill"}
- {"at": "28.1s", "lasts": "10s", "trouble": {"Refused": "east"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols: ["V311","V311"]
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
- "2s t/east/a retain; 32s t/east/a retain; 33s t/east/a retain; 60s t/source/b"
