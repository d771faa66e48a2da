# A message without an answer must not hold the source of a small queue for ever.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"1.32s","lasts":"812ms","trouble":"Kill"}
- {"at":"6.861s","lasts":"1003.697s","trouble":{"Denied":["east",{"refusal":"NoAnswer","which":{"Number":55}}]}}
- {"at":"9.247s","lasts":"471ms","trouble":{"Denied":["east",{"refusal":"NoAnswer","which":{"Number":82}}]}}
- {"at":"15.994s","lasts":"10.863s","trouble":{"SyncsFail":5}}
- {"at":"15.997s","lasts":"40.795s","trouble":"Kill"}
- {"at":"21.26s","lasts":"3.44s","trouble":{"SyncsFail":1}}
- {"at":"21.345s","lasts":"9.44s","trouble":"Kill"}
- {"at":"30.788s","lasts":"59.74s","trouble":{"PowerCut":false}}
- {"at":"58.323s","lasts":"5.027s","trouble":{"PowerCut":false}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 523013604
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "1.246s t/1 padding=20; 1.833s t/4 padding=20; 1.877s t/1 padding=20; 4.486s t/0 padding=20; 4.988s t/2 qos=2 padding=20; 7.507s t/2 padding=20; 7.96s t/1 padding=20; 8.202s t/3 padding=20"
- "10.471s t/1 qos=2 padding=20; 10.748s t/3 qos=2 padding=20; 12.304s t/3 padding=20; 13.182s t/3 qos=2 padding=20; 14.019s t/1 expiry=675 padding=20; 14.384s t/1 qos=2 padding=20; 14.641s t/0 padding=20; 15.07s t/4 padding=20"
- "15.182s t/4 padding=20; 15.282s t/2 padding=20000; 15.292s t/2 padding=20; 17.443s t/4 padding=20; 18.208s t/3 qos=2 padding=20; 18.726s t/0 qos=2 padding=20; 20.012s t/0 padding=20; 20.542s t/1 padding=20"
- "20.788s t/0 padding=20; 21.928s t/0 padding=20; 23.113s t/0 padding=20; 23.122s t/4 padding=20; 23.646s t/0 padding=20; 23.646s t/3 padding=20; 25.439s t/2 padding=20; 26.185s t/1 padding=20"
- "27.115s t/4 padding=20; 27.889s t/1 qos=2 padding=20; 28.346s t/2 padding=20; 30.261s t/2 padding=20; 33.104s t/0 padding=20000; 33.127s t/1 qos=2 padding=20; 33.793s t/3 padding=20; 35.552s t/3 padding=20000"
- "36.195s t/3 qos=2 padding=20; 36.612s t/0 padding=20000; 37.538s t/3 padding=20; 37.874s t/0 padding=20; 38.09s t/3 padding=20; 38.6s t/3 qos=2 padding=20000; 39.632s t/1 qos=2 padding=20; 41.956s t/2 padding=20"
- "43.65s t/1 expiry=2658 padding=20; 44.172s t/0 padding=20; 46.876s t/2 padding=20; 47.948s t/3 qos=2 padding=20; 53.469s t/1 padding=20; 57.95s t/2 padding=20; 58.161s t/1 qos=2 padding=20; 58.927s t/1 padding=20"
- "59.796s t/3 padding=20; 59.892s t/2 padding=20; 60.271s t/3 padding=20; 61.456s t/2 padding=20; 61.507s t/3 qos=2 padding=20000; 61.81s t/3 padding=20; 62.246s t/0 padding=20; 62.444s t/2 padding=20"
- "63.1s t/4 qos=2 padding=20; 64.721s t/2 padding=20; 64.867s t/2 padding=20000; 65.564s t/1 qos=2 padding=20; 66.652s t/3 padding=20; 68.812s t/0 padding=20; 69.3s t/2 padding=20; 69.46s t/0 padding=20"
- "70.45s t/4 padding=20; 70.508s t/1 padding=20000; 71.562s t/3 qos=2 padding=20; 71.834s t/3 padding=20; 72.392s t/3 padding=20; 75.079s t/1 padding=20; 75.929s t/1 qos=2 padding=20; 76.579s t/3 padding=20"
- "77.317s t/4 padding=20; 79.793s t/4 qos=2 padding=20; 83.726s t/2 padding=20000"
