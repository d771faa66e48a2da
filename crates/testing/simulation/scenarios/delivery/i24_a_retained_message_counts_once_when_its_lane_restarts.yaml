# A retained message was counted twice when its lane started again.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":5,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
ephemeral: false
faults:
- {"at":"3.578s","lasts":"888.187s","trouble":"Kill"}
- {"at":"4.451s","lasts":"60.997s","trouble":"AnswersLost"}
- {"at":"11.311s","lasts":"459ms","trouble":{"DatabaseAway":"Silent"}}
- {"at":"16.566s","lasts":"255.649s","trouble":"Stop"}
- {"at":"24.836s","lasts":"487.51s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"28.878s","lasts":"3.685s","trouble":"Halt"}
- {"at":"42.885s","lasts":"33.189s","trouble":"Stop"}
- {"at":"44.447s","lasts":"1770.311s","trouble":{"Denied":["east",{"refusal":"NoAnswer","which":{"Number":68}}]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 815242861
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "782ms t/0 retain expiry=3570|; 1.56s t/0 padding=20000; 4.032s t/0 padding=20; 4.541s t/0 padding=20; 6.05s t/0 qos=2 expiry=2541 padding=20; 6.221s t/0 retain padding=20; 6.238s t/0 padding=20; 6.5s t/0 retain padding=20"
- "6.816s t/0 qos=2 padding=20; 9.599s t/0 expiry=2661 padding=20; 9.967s t/0 padding=20; 10.404s t/0 qos=2 retain padding=20; 10.815s t/0 qos=2 padding=20; 11.417s t/0 padding=20000; 11.469s t/0 padding=20; 12.481s t/0 padding=20"
- "12.817s t/0 qos=2 padding=20; 12.84s t/0 padding=20; 12.973s t/0 qos=2 retain padding=20; 12.975s t/0 qos=2 retain padding=20; 14.219s t/0 padding=20; 14.551s t/0 qos=2 padding=20; 14.647s t/0 retain padding=20; 15.765s t/0 padding=20"
- "15.773s t/0 qos=2 padding=20000; 16.353s t/0 padding=20; 17.878s t/0 retain padding=20; 18.231s t/0 padding=20; 18.929s t/0 padding=20000; 19.153s t/0 retain padding=20000; 19.488s t/0 qos=2 retain padding=20; 20.425s t/0 padding=20"
- "20.912s t/0 retain padding=20; 21.065s t/0 retain padding=20; 21.109s t/0 padding=20; 22.312s t/0 expiry=3227 padding=20; 22.362s t/0 expiry=3165 padding=20; 23.055s t/0 padding=20000; 24.013s t/0 qos=2 padding=20; 24.369s t/0 padding=20"
- "24.464s t/0 retain padding=20; 25.013s t/0 qos=2 expiry=2960 padding=20; 25.665s t/0 qos=2 expiry=2163 padding=20; 26.342s t/0 qos=2 padding=20; 27.173s t/0 padding=20; 28.382s t/0 padding=20; 29.041s t/0 qos=2 retain padding=20; 29.237s t/0 padding=20"
- "29.268s t/0 retain padding=20; 30.751s t/0 padding=20; 30.87s t/0 padding=20; 31.248s t/0 padding=20; 31.373s t/0 qos=2 padding=20; 32.161s t/0 retain padding=20; 32.628s t/0 padding=20; 32.808s t/0 retain padding=20"
- "32.973s t/0 retain padding=20; 33.449s t/0 qos=2 retain padding=20; 33.777s t/0 padding=20; 34.537s t/0 padding=20; 35.389s t/0 retain padding=20; 36.079s t/0 qos=2 padding=20; 36.762s t/0 retain padding=20; 36.946s t/0 retain|"
- "37.343s t/0 padding=20; 37.623s t/0 padding=20; 38.093s t/0 padding=20; 39.733s t/0 retain padding=20000; 41.091s t/0 qos=2 retain padding=20; 41.111s t/0 retain padding=20; 41.14s t/0 qos=2 padding=20; 41.768s t/0 padding=20"
- "42.408s t/0 qos=2 retain padding=20; 42.647s t/0 padding=20; 42.727s t/0 qos=2 padding=20; 44.102s t/0 padding=20; 45.122s t/0 qos=2 padding=20; 45.694s t/0 qos=2 padding=20; 45.871s t/0 qos=2 padding=20; 46.215s t/0 retain padding=20"
- "49.748s t/0 padding=20; 50.494s t/0 padding=20; 50.784s t/0 padding=20; 50.795s t/0 padding=20; 51.313s t/0 retain padding=20; 52.999s t/0 qos=2 padding=20; 54.708s t/0 padding=20; 55.451s t/0 retain padding=20"
