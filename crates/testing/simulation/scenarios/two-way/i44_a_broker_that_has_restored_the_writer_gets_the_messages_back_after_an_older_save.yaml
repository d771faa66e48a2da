bindings: []
ephemeral: false
faults:
- {"at":"2.286s","lasts":"1s","trouble":{"OlderSave":"east"}}
- {"at":"5.947s","lasts":"1.915s","trouble":{"Held":["source","ToBridge"]}}
- {"at":"6.058s","lasts":"1s","trouble":{"OlderSave":"east"}}
- {"at":"16.083s","lasts":"309ms","trouble":{"Denied":["source",{"refusal":{"Code":135},"which":{"Topic":"a"}}]}}
- {"at":"16.847s","lasts":"4.916s","trouble":{"Restart":["source",false]}}
- {"at":"17.657s","lasts":"1s","trouble":{"OlderSave":"east"}}
- {"at":"19.747s","lasts":"460ms","trouble":{"Held":["east","ToBridge"]}}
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
- "191ms t/east-both/c retain; 838ms t/east-both/c retain; 1.04s t/source-both/b retain; 2.273s t/source/c retain; 2.564s t/east/b retain; 2.586s t/source-both/b retain; 4.079s t/source-both/b retain; 4.303s t/east/c retain"
- "4.987s t/east-both/c retain; 5.386s t/source/c; 6.459s t/source/b retain; 7.06s t/east-both/b retain; 7.765s t/source/a retain|; 8.685s t/source-both/a retain; 9.393s t/source/a; 9.899s t/source-both/b retain"
- "10.219s t/east-both/a retain; 10.293s t/east-both/b retain; 11.611s t/source-both/b retain|; 12.09s t/source/a; 12.52s t/east/b retain; 13.495s t/source/c retain; 14.994s t/east-both/c retain; 15.094s t/east/a retain"
- "16.486s t/source/a; 16.616s t/east-both/c; 16.945s t/east/a; 17.319s t/source-both/b retain; 19.411s t/east/b; 20.534s t/east-both/a retain"
