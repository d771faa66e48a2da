bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":5,"name":"two","on_expired":"dead_letter","on_full":"drop_oldest","own_session":false,"qos":2,"route":"route"}
cache_limit: 8000
ephemeral: false
faults:
- {"at":"213ms","lasts":"76.544s","trouble":{"Denied":["east",{"refusal":{"CodeThenClose":135},"which":{"Topic":"1"}}]}}
- {"at":"1.408s","lasts":"7.44s","trouble":"Kill"}
- {"at":"6.154s","lasts":"78.045s","trouble":{"BindingChanges":"three"}}
- {"at":"7.202s","lasts":"11.53s","trouble":{"Denied":["east",{"refusal":{"Code":144},"which":{"Topic":"1"}}]}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 812930777
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "38ms t/1 padding=20; 62ms t/4 qos=2 expiry=1380 padding=20; 134ms t/1 padding=20; 270ms t/0 retain expiry=2020 padding=20000; 285ms t/0 qos=2 padding=20; 298ms t/4 retain expiry=224 padding=20; 305ms t/0 qos=2 padding=20; 390ms t/3 qos=2 padding=20"
- "410ms t/4 retain padding=20; 423ms t/3 retain padding=20; 427ms t/1 padding=20; 566ms t/0 qos=2 padding=20; 581ms t/4 padding=20; 610ms t/0 padding=20; 628ms t/2 padding=20; 708ms t/0 retain padding=20"
- "729ms t/0 padding=20; 771ms t/3 padding=20; 785ms t/3 retain padding=20; 932ms t/0 qos=2 retain padding=20; 1.002s t/1 qos=2 expiry=231 padding=20; 1.002s t/0 retain padding=20; 1.064s t/2 padding=20; 1.195s t/2 padding=20"
- "1.198s t/0 padding=20000; 1.318s t/2 padding=20; 1.394s t/1 padding=20; 1.406s t/1 padding=20; 1.591s t/2 retain padding=20; 1.635s t/3 retain padding=20; 1.912s t/1 retain padding=20; 1.939s t/4 padding=20"
- "1.99s t/2 padding=20; 2.009s t/0 qos=2 padding=20000; 2.167s t/4 padding=20; 2.198s t/1 padding=20; 2.201s t/1 padding=20; 2.279s t/1 padding=20; 2.405s t/4 padding=20; 2.477s t/2 retain padding=20"
- "2.54s t/4 retain|; 2.752s t/4 padding=20; 2.767s t/0 padding=20; 2.827s t/1 retain padding=20; 2.931s t/2 padding=20; 2.978s t/3 qos=2 retain|; 3.029s t/0 qos=2 padding=20; 3.058s t/0 padding=20"
- "3.141s t/4 retain padding=20000; 3.153s t/3 padding=20; 3.169s t/1 padding=20; 3.267s t/2 padding=20; 3.361s t/0 padding=20; 3.389s t/1 padding=20; 3.429s t/2 padding=20; 3.464s t/2 padding=20000"
- "3.529s t/1 retain padding=20; 3.597s t/0 retain padding=20; 3.6s t/2 retain padding=20; 3.678s t/1 padding=20; 3.699s t/3 padding=20; 4.232s t/4 padding=20; 4.26s t/2 padding=20; 4.363s t/1 qos=2 retain padding=20"
- "4.391s t/2 qos=2 padding=20; 4.44s t/0 qos=2 padding=20; 4.477s t/2 qos=2 padding=20; 4.533s t/3 padding=20000; 4.558s t/0 padding=20; 4.566s t/3 padding=20; 4.875s t/1 padding=20; 4.93s t/1 padding=20000"
- "5.049s t/3 padding=20; 5.065s t/2 padding=20; 5.104s t/1 padding=20; 5.114s t/0 retain padding=20; 5.131s t/3 retain padding=20; 5.158s t/1 retain padding=20000; 5.173s t/0 qos=2 padding=20; 5.272s t/3 padding=20"
- "5.356s t/0 qos=2 padding=20; 5.397s t/1 qos=2 padding=20; 5.397s t/0 padding=20; 5.401s t/3 padding=20000; 5.432s t/4 padding=20; 5.494s t/3 padding=20000; 5.65s t/4 retain padding=20; 5.665s t/1 padding=20"
- "5.671s t/0 qos=2 padding=20; 5.722s t/3 retain padding=20; 5.783s t/3 padding=20; 5.799s t/0 qos=2 padding=20; 5.81s t/2 retain padding=20000; 6.028s t/3 retain padding=20; 6.037s t/0 retain padding=20; 6.087s t/3 retain padding=20"
- "6.153s t/2 retain padding=20; 6.266s t/1 padding=20; 6.355s t/0 padding=20; 6.443s t/3 padding=20; 6.47s t/2 padding=20000; 6.479s t/0 padding=20; 6.551s t/3 retain padding=20; 6.568s t/1 padding=20"
- "6.607s t/2 qos=2 padding=20; 6.714s t/3 padding=20; 6.791s t/4 retain padding=20; 6.85s t/1 qos=2 padding=20; 6.881s t/3 retain expiry=3310 padding=20; 6.979s t/0 padding=20; 7.047s t/2 qos=2 padding=20; 7.178s t/1 retain padding=20"
- "7.261s t/3 retain padding=20; 7.336s t/3 padding=20; 7.381s t/0 padding=20; 7.53s t/1 retain padding=20; 7.606s t/1 qos=2 padding=20; 7.797s t/2 qos=2 expiry=3324 padding=20; 7.939s t/0 qos=2 retain padding=20; 8.012s t/3 padding=20"
- "8.092s t/1 padding=20; 8.298s t/0 padding=20; 8.338s t/4 padding=20; 8.508s t/1 qos=2 padding=20; 8.576s t/4 qos=2 padding=20; 8.651s t/3 padding=20; 8.725s t/0 retain padding=20; 8.862s t/4 padding=20"
- "8.862s t/0 expiry=2600 padding=20; 8.934s t/1 padding=20; 9.075s t/2 padding=20; 9.172s t/0 padding=20; 9.223s t/0 retain padding=20; 9.362s t/2 padding=20; 9.511s t/0 padding=20; 9.544s t/1 retain padding=20"
- "9.544s t/3 qos=2 expiry=1043 padding=20; 9.592s t/4 padding=20; 9.637s t/4 retain padding=20; 9.688s t/4 padding=20; 9.942s t/4 padding=20; 10.108s t/2 retain padding=20; 10.147s t/1 qos=2 retain padding=20; 10.154s t/2 padding=20"
- "10.179s t/3 qos=2 padding=20; 10.29s t/2 qos=2 retain padding=20; 10.321s t/2 retain padding=20; 10.518s t/3 padding=20; 10.529s t/3 padding=20; 10.531s t/0 qos=2 padding=20; 10.696s t/3 retain padding=20; 10.702s t/4 padding=20"
- "10.77s t/2 padding=20; 10.886s t/1 qos=2 padding=20; 10.932s t/3 padding=20; 10.954s t/2 padding=20; 10.979s t/3 retain padding=20; 11.053s t/2 qos=2 padding=20; 11.119s t/3 retain padding=20; 11.299s t/4 padding=20"
- "11.364s t/2 retain padding=20; 11.462s t/2 qos=2 padding=20; 11.647s t/0 padding=20; 11.675s t/0 padding=20; 11.726s t/1 padding=20000; 11.849s t/3 padding=20; 11.861s t/3 padding=20; 11.887s t/3 padding=20"
- "11.903s t/1 qos=2 padding=20; 11.984s t/4 padding=20; 12.066s t/0 qos=2 padding=20; 12.076s t/1 retain padding=20; 12.09s t/2 padding=20; 12.135s t/2 padding=20; 12.174s t/3 retain padding=20"
