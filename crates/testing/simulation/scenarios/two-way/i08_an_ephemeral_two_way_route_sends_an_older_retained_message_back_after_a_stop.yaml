# I08: after 15.438s, the bridge has set t/source/c at source back from Some(24) to Some(22)
bindings: []
ephemeral: true
faults:
- {"at":"4.084s","lasts":"11.309s","trouble":"Stop"}
- {"at":"5.084s","lasts":"9.309s","trouble":{"TwoWayEdit":"RenameRoute"}}
- {"at":"12.197s","lasts":"1.423s","trouble":"Stop"}
- {"at":"14.513s","lasts":"22.154s","trouble":"Kill"}
- {"at":"15.513s","lasts":"20.154s","trouble":{"TwoWayEdit":"RenameRoute"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7320267670
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":2}
unfenced: false
messages:
- "28ms t/east/a retain; 1.253s t/east/c retain; 1.969s t/source/b; 2.467s t/east/a retain; 2.633s t/east/b retain; 3.064s t/east/a retain; 3.088s t/east/b retain; 5.057s t/source/a retain"
- "5.313s t/source/b retain; 5.373s t/source/b; 5.805s t/east/c retain|; 5.958s t/source/b; 6.782s t/source/c retain; 9.303s t/east/b; 9.712s t/east/a retain; 9.878s t/east/b retain"
- "10.062s t/source/a retain; 10.252s t/source/c retain|; 12.137s t/source/a retain|; 12.268s t/east/b retain; 12.87s t/east/a; 13.287s t/east/a retain; 14.291s t/source/c retain; 14.923s t/east/b retain"
- "15.158s t/source/c retain; 15.418s t/east/c retain; 15.508s t/source/a retain; 16.001s t/source/c; 16.026s t/source/c; 16.891s t/east/c retain; 17.294s t/source/a retain; 18.387s t/east/b retain"
- "18.577s t/east/c retain; 19.184s t/east/c retain; 19.544s t/east/a retain; 19.753s t/east/b retain; 19.917s t/source/a retain; 20.83s t/source/a retain; 20.913s t/east/c retain; 21.475s t/source/c retain"
- "21.604s t/east/c; 22.065s t/east/c; 22.26s t/source/a retain; 22.878s t/east/c retain; 24.746s t/source/b; 25.69s t/source/a retain; 28.373s t/east/b retain; 30.666s t/source/c retain"
- "32.949s t/source/b retain; 33.612s t/source/b; 35.129s t/east/c; 35.558s t/source/a; 35.869s t/east/c retain; 36.27s t/east/c retain"
