bindings: []
ephemeral: true
faults:
- {"at":"3.445s","lasts":"11.469s","trouble":{"Restart":["source",false]}}
- {"at":"5.11s","lasts":"20.118s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"b"}}]}}
- {"at":"7.96s","lasts":"20.118s","trouble":"DiskFull"}
- {"at":"13.858s","lasts":"21ms","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7314022134
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Each","width":3}
unfenced: false
messages:
- "31ms t/east/c; 708ms t/east/b retain; 2.058s t/source-both/c retain; 2.065s t/source-both/c; 3.31s t/east-both/b retain; 3.484s t/east-both/a retain; 3.764s t/source-both/c retain; 3.774s t/source-both/a"
- "3.931s t/source/c retain; 3.97s t/east/b; 5.182s t/source-both/a retain; 5.878s t/east-both/a retain; 6.231s t/east/a retain; 6.459s t/east-both/b retain; 6.513s t/east/a; 6.514s t/east/a retain"
- "7.76s t/source/b retain; 9.821s t/east-both/b retain; 10.034s t/source/c; 10.458s t/source-both/c retain; 10.76s t/east-both/b retain; 11.62s t/east/a retain; 12.111s t/source-both/b retain; 12.692s t/source-both/c retain"
- "12.96s t/east/b retain; 13.103s t/source-both/a retain; 13.182s t/east/b retain; 13.271s t/east/b retain; 13.706s t/source/b retain; 13.736s t/source/a; 13.838s t/east-both/a; 16.287s t/source-both/c retain"
- "16.417s t/east-both/b retain; 17.598s t/source/b; 18.082s t/east-both/b; 19.548s t/source-both/c retain; 21.64s t/source-both/b retain; 22.184s t/source/b retain; 22.223s t/east-both/c retain; 23.177s t/east/c retain"
- "23.809s t/east/b retain; 24.133s t/east/b retain; 25.399s t/source-both/a; 26.335s t/source/a retain|; 26.707s t/east-both/a retain"
