bindings: []
ephemeral: false
faults:
- {"at":"3.949s","lasts":"1.025s","trouble":"AnswersLost"}
- {"at":"14.271s","lasts":"23.098s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"14.471s","lasts":"824ms","trouble":{"TwoWayEdit":"Widen"}}
- {"at":"16.997s","lasts":"54ms","trouble":{"Cut":"east"}}
- {"at":"18.233s","lasts":"13.519s","trouble":{"Held":["east","ToBridge"]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000007700
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":2}
unfenced: false
messages:
- "67ms t/source/b retain; 868ms t/east/b retain; 1.97s t/source/b; 2.167s t/east/a retain; 2.462s t/source/b retain; 4.037s t/source/a retain; 4.678s t/source/a; 5.1s t/source/c retain"
- "5.201s t/east/a; 5.492s t/east/b retain; 6.232s t/source/b retain; 6.386s t/source/b retain; 7.77s t/source/b retain; 8.401s t/east/c retain; 8.55s t/east/a retain; 8.737s t/east/a"
- "10.16s t/east/a retain; 10.354s t/east/c retain; 11.222s t/east/a retain; 11.325s t/east/a; 13.278s t/east/b; 15.162s t/east/b retain; 16.528s t/east/b retain; 18.7s t/east/b retain|"
- "19.306s t/east/b; 19.618s t/east/a retain; 19.661s t/source/c retain; 19.806s t/source/c retain; 19.825s t/east/b retain|; 21.173s t/east/c; 21.312s t/east/b; 21.48s t/east/a retain"
- "22.228s t/east/b retain; 23.89s t/east/c retain; 24.951s t/source/a retain; 25.335s t/east/b retain; 27.149s t/east/c; 28.037s t/east/b retain; 28.157s t/east/a retain; 28.569s t/east/b retain"
- "29.224s t/east/a retain; 32.355s t/east/c retain; 33.424s t/east/b retain; 35.346s t/east/b retain; 35.393s t/source/b; 36.225s t/east/a retain; 36.234s t/source/b retain"
