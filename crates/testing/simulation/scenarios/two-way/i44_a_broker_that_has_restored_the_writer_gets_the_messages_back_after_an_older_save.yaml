bindings: []
ephemeral: false
faults:
- {"at":"16.847s","lasts":"4.916s","trouble":{"Restart":["source",false]}}
- {"at":"17.657s","lasts":"1s","trouble":{"OlderSave":"east"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7400002804
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":true,"overlap":"One","width":2}
unfenced: false
messages:
- "16.459s t/source/b retain"
