bindings: []
ephemeral: false
faults:
- {"at":"4.238s","lasts":"26.55s","trouble":{"Held":["east","ToBridge"]}}
- {"at":"23.654s","lasts":"275ms","trouble":{"PowerCut":false}}
- {"at":"24.694s","lasts":"41ms","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000001452
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Unmarked","width":2}
unfenced: false
messages:
- "223ms t/east/c; 804ms t/east/a retain; 2.37s t/source/b retain; 2.965s t/east/c retain; 3.857s t/source/c retain; 5.477s t/east/a; 6.463s t/east/a retain; 8.44s t/source/b"
- "9.29s t/east/c; 9.383s t/east/b retain; 9.741s t/east/b retain; 11.557s t/source/a retain; 12.613s t/east/b retain; 13.339s t/east/a retain; 13.881s t/east/b retain; 15.567s t/source/a retain"
- "17.052s t/source/a; 19.618s t/source/b retain; 20.635s t/source/a; 20.775s t/east/b retain; 21.8s t/east/c retain; 21.826s t/source/c retain; 21.961s t/east/c retain; 22.051s t/east/c"
- "23.529s t/east/b retain; 24.325s t/source/a retain|; 24.662s t/source/a retain; 24.735s t/east/b retain; 26.188s t/east/b retain; 26.509s t/source/b; 28.16s t/east/a"
