# A refused live message made deferred ones of its topic due.
bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":5,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
ephemeral: true
faults:
- {"at":"0ns","lasts":"4.037s","trouble":{"Refused":"east"}}
- {"at":"0ns","lasts":"612.111s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"0"}}]}}
- {"at":"312.111s","lasts":"60s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 523013771
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "13ms t/0 padding=20; 25ms t/1 padding=20; 36ms t/3 qos=2 padding=20; 73ms t/1 qos=2 padding=20; 302ms t/1 qos=2 retain padding=20; 309ms t/1 retain padding=20000; 375ms t/2 retain padding=20; 415ms t/1 qos=2 padding=20"
- "477ms t/2 padding=20; 478ms t/2 expiry=429 padding=20; 626ms t/0 padding=20; 824ms t/3 retain padding=20; 840ms t/1 padding=20; 840ms t/3 padding=20; 881ms t/2 qos=2 retain padding=20; 939ms t/0 padding=20"
- "949ms t/3 padding=20; 1.107s t/2 retain padding=20; 1.191s t/1 retain padding=20; 1.266s t/3 expiry=1953 padding=20000; 1.269s t/3 padding=20; 1.33s t/0 qos=2 retain padding=20; 1.344s t/2 padding=20; 1.359s t/3 padding=20"
- "1.367s t/2 padding=20; 1.391s t/3 padding=20; 1.511s t/2 retain padding=20; 1.554s t/1 retain padding=20; 1.626s t/0 retain padding=20; 1.636s t/3 retain padding=20; 1.712s t/1 padding=20; 1.74s t/2 qos=2 padding=20"
- "1.768s t/3 padding=20; 1.798s t/1 padding=20; 1.847s t/2 retain padding=20; 1.918s t/0 qos=2 padding=20; 1.949s t/1 retain padding=20; 1.956s t/0 padding=20; 1.961s t/1 qos=2 padding=20; 2.039s t/3 retain padding=20"
- "2.047s t/1 qos=2 retain padding=20; 2.056s t/0 padding=20; 2.104s t/0 qos=2 padding=20000; 2.141s t/3 qos=2 retain padding=20; 2.197s t/0 padding=20; 2.207s t/0 qos=2 padding=20; 2.244s t/0 qos=2 retain padding=20; 2.248s t/2 qos=2 padding=20000"
- "2.262s t/0 padding=20; 2.361s t/3 retain padding=20; 2.51s t/0 qos=2 padding=20; 2.566s t/3 padding=20; 2.608s t/1 qos=2 padding=20; 2.684s t/3 qos=2 retain|; 2.788s t/2 retain expiry=2772 padding=20; 2.835s t/2 retain padding=20"
- "2.935s t/3 retain padding=20; 3.02s t/1 padding=20000; 3.079s t/3 qos=2 padding=20; 3.123s t/2 qos=2 padding=20000; 3.239s t/2 padding=20; 3.338s t/3 padding=20000; 3.347s t/0 padding=20; 3.356s t/2 padding=20"
- "3.397s t/3 retain padding=20; 3.444s t/2 qos=2 padding=20; 3.457s t/2 qos=2 padding=20; 3.516s t/0 retain padding=20; 3.58s t/3 padding=20; 3.595s t/3 padding=20; 3.616s t/3 padding=20; 3.716s t/1 expiry=1781 padding=20"
- "3.72s t/3 retain padding=20; 3.805s t/1 padding=20; 3.85s t/1 padding=20000; 3.873s t/2 retain|; 3.936s t/3 padding=20; 4.15s t/2 expiry=345 padding=20; 4.2s t/1 padding=20; 4.276s t/1 padding=20"
- "4.396s t/0 qos=2 retain padding=20; 4.422s t/0 expiry=446 padding=20; 4.485s t/3 qos=2 padding=20; 4.49s t/1 retain padding=20; 4.512s t/1 padding=20; 4.548s t/1 retain padding=20; 4.557s t/1 qos=2 padding=20000; 4.573s t/2 padding=20"
- "4.58s t/1 qos=2 padding=20; 4.601s t/3 retain padding=20; 4.63s t/1 retain padding=20; 4.677s t/0 expiry=2989 padding=20; 4.799s t/1 expiry=2127 padding=20; 4.808s t/3 retain padding=20; 4.811s t/3 padding=20000; 4.876s t/3 padding=20000"
- "4.949s t/1 qos=2 padding=20; 4.996s t/2 retain padding=20; 5.067s t/3 expiry=1104 padding=20; 5.072s t/0 padding=20; 5.104s t/1 retain padding=20; 5.238s t/0 qos=2 retain padding=20; 5.484s t/2 padding=20; 5.496s t/0 retain padding=20"
- "5.516s t/0 padding=20; 5.591s t/1 qos=2 padding=20; 5.606s t/3 expiry=2967 padding=20000; 5.879s t/0 retain padding=20; 5.88s t/0 padding=20; 5.885s t/0 qos=2 padding=20; 5.972s t/1 qos=2 expiry=1423 padding=20; 6.197s t/0 qos=2 padding=20"
- "6.311s t/1 padding=20; 6.617s t/2 retain padding=20; 6.714s t/1 qos=2 padding=20; 6.76s t/3 padding=20; 6.886s t/2 retain padding=20; 7.195s t/3 retain padding=20; 7.296s t/2 retain padding=20; 7.348s t/1 padding=20"
- "7.539s t/3 retain padding=20; 7.58s t/3 padding=20; 7.706s t/2 padding=20; 7.789s t/2 qos=2 retain padding=20; 8.026s t/2 padding=20; 8.052s t/1 qos=2 padding=20; 8.07s t/1 padding=20; 8.086s t/0 padding=20"
- "8.219s t/0 qos=2 padding=20; 8.257s t/2 padding=20; 8.261s t/2 retain padding=20; 8.35s t/0 padding=20; 8.357s t/3 retain padding=20; 8.434s t/0 retain padding=20; 8.468s t/2 padding=20000; 8.599s t/3 retain|"
- "8.604s t/2 retain|; 8.662s t/0 padding=20; 8.688s t/0 padding=20; 8.758s t/0 padding=20; 8.928s t/1 qos=2 retain padding=20; 8.938s t/3 retain padding=20; 8.951s t/1 padding=20; 9.08s t/2 retain padding=20"
- "9.266s t/0 qos=2 retain|; 9.29s t/2 expiry=1579 padding=20; 9.368s t/3 padding=20; 9.41s t/0 qos=2 retain padding=20; 9.546s t/2 padding=20; 9.698s t/0 qos=2 padding=20; 9.702s t/2 qos=2 padding=20; 9.815s t/1 padding=20"
- "9.889s t/2 padding=20; 10.005s t/1 padding=20; 10.061s t/1 padding=20; 10.098s t/3 padding=20; 10.132s t/0 padding=20; 10.189s t/0 padding=20; 10.219s t/0 retain padding=20; 10.311s t/2 retain padding=20"
- "10.428s t/1 retain padding=20; 10.46s t/1 qos=2 padding=20; 10.54s t/1 padding=20; 10.575s t/1 qos=2 padding=20; 10.802s t/1 padding=20; 10.814s t/2 retain padding=20; 10.84s t/1 qos=2 retain padding=20; 10.923s t/1 padding=20"
- "10.926s t/1 qos=2 padding=20; 10.945s t/0 padding=20; 11.007s t/0 retain|; 11.013s t/2 qos=2 padding=20; 11.052s t/3 padding=20; 11.069s t/0 retain|; 11.104s t/2 qos=2 padding=20; 11.181s t/3 padding=20"
- "11.22s t/0 padding=20; 11.406s t/2 qos=2 retain padding=20; 11.423s t/0 padding=20; 11.478s t/0 padding=20; 11.491s t/3 padding=20; 11.532s t/3 padding=20; 11.605s t/0 padding=20; 11.644s t/0 padding=20000"
- "11.873s t/2 qos=2 retain padding=20; 11.957s t/2 qos=2 expiry=282 padding=20; 11.976s t/0 retain padding=20; 12.065s t/2 qos=2 padding=20; 12.087s t/1 qos=2 padding=20"
