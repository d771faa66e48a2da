# I08: binding three: t/2 has the retained message Some(137), but 148 is the newest
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"drop_newest","own_session":true,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
disk_budget: 1638400
ephemeral: false
faults:
- {"at":"1.888s","lasts":"202.147s","trouble":{"Silent":"east"}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 156311334
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "117ms t/5 padding=20; 165ms t/4 retain padding=20; 223ms t/2 qos=2 expiry=1038 padding=20; 311ms t/3 retain padding=20; 341ms t/1 qos=2 padding=20000; 343ms t/5 padding=20; 440ms t/2 retain padding=20; 463ms t/5 qos=2 padding=20"
- "530ms t/2 padding=20; 550ms t/2 padding=20; 613ms t/0 padding=20; 683ms t/2 padding=20000; 740ms t/1 qos=2 retain padding=20; 984ms t/3 padding=20; 1.155s t/1 padding=20; 1.276s t/0 padding=20"
- "1.295s t/0 padding=20; 1.372s t/5 qos=2 retain padding=20; 1.524s t/0 qos=2 padding=20000; 1.56s t/2 padding=20; 1.795s t/2 padding=20; 2.241s t/5 expiry=1741 padding=20; 2.284s t/0 qos=2 padding=20; 2.387s t/1 padding=20"
- "2.509s t/2 padding=20; 2.546s t/4 retain|; 2.61s t/5 padding=20; 2.617s t/3 padding=20; 2.631s t/5 padding=20; 2.703s t/0 retain padding=20000; 2.824s t/5 retain padding=20000; 2.924s t/2 retain padding=20"
- "3.078s t/5 qos=2 padding=20; 3.18s t/3 retain padding=20; 3.19s t/3 qos=2 padding=20; 3.253s t/1 padding=20; 3.358s t/5 retain padding=20; 3.427s t/2 padding=20; 3.659s t/1 padding=20; 3.813s t/2 qos=2 padding=20"
- "3.885s t/5 retain padding=20; 3.999s t/1 retain padding=20; 4.134s t/2 padding=20; 4.185s t/1 padding=20; 4.283s t/5 padding=20; 4.428s t/1 padding=20; 4.443s t/4 qos=2 retain expiry=220 padding=20; 4.633s t/5 retain padding=20"
- "4.653s t/3 retain padding=20; 4.727s t/5 qos=2 padding=20; 4.877s t/5 padding=20; 4.897s t/1 retain padding=20; 5.277s t/5 padding=20; 5.374s t/2 padding=20; 5.402s t/2 padding=20; 5.424s t/0 retain padding=20"
- "5.567s t/5 padding=20; 5.644s t/3 padding=20; 5.66s t/5 retain padding=20; 5.759s t/2 qos=2 retain padding=20; 5.793s t/5 retain padding=20; 5.854s t/4 qos=2 padding=20; 5.87s t/0 padding=20000; 5.924s t/1 retain|"
- "5.938s t/4 qos=2 padding=20; 6.048s t/4 padding=20; 6.052s t/2 padding=20000; 6.376s t/4 qos=2 retain padding=20; 6.432s t/5 padding=20; 6.57s t/3 padding=20; 6.581s t/3 padding=20; 6.651s t/1 retain padding=20"
- "6.744s t/2 padding=20; 6.761s t/3 qos=2 padding=20; 6.795s t/0 padding=20; 6.832s t/3 padding=20; 7.079s t/1 retain padding=20; 7.101s t/4 retain|; 7.153s t/1 padding=20; 7.543s t/4 retain padding=20"
- "7.564s t/2 padding=20000; 7.623s t/3 retain padding=20; 8.068s t/5 qos=2 padding=20; 8.162s t/4 retain padding=20; 8.236s t/3 padding=20; 8.328s t/1 retain padding=20; 8.684s t/3 padding=20; 8.889s t/2 padding=20"
- "8.996s t/1 retain padding=20; 9.083s t/3 padding=20; 9.086s t/0 padding=20; 9.102s t/0 padding=20; 9.168s t/0 padding=20; 9.182s t/4 padding=20; 9.207s t/4 retain padding=20; 9.218s t/2 padding=20"
- "9.299s t/0 retain padding=20; 9.453s t/3 qos=2 retain padding=20; 9.48s t/0 qos=2 padding=20; 9.558s t/1 retain expiry=3194 padding=20; 9.584s t/4 qos=2 retain padding=20; 9.597s t/1 padding=20; 9.61s t/5 retain padding=20; 9.634s t/4 retain padding=20"
- "9.677s t/2 padding=20; 9.698s t/5 retain padding=20000; 9.722s t/3 padding=20; 9.836s t/5 padding=20; 9.85s t/4 padding=20; 10s t/1 padding=20; 10.279s t/4 qos=2 padding=20; 10.34s t/3 padding=20"
- "10.471s t/4 padding=20; 10.575s t/0 padding=20000; 10.718s t/1 padding=20; 10.741s t/1 qos=2 padding=20; 10.904s t/4 qos=2 retain padding=20; 10.953s t/5 expiry=1406 padding=20; 11.06s t/0 padding=20; 11.103s t/2 padding=20"
- "11.151s t/4 retain padding=20; 11.153s t/2 padding=20; 11.181s t/2 padding=20; 11.469s t/3 retain padding=20; 11.815s t/2 qos=2 padding=20; 11.823s t/0 padding=20; 11.883s t/2 retain padding=20; 12.009s t/4 padding=20000"
- "12.1s t/4 padding=20; 12.154s t/0 retain padding=20; 12.168s t/4 padding=20; 12.374s t/5 retain padding=20; 12.431s t/0 retain|; 12.449s t/5 retain|; 12.575s t/2 qos=2 retain|; 12.677s t/5 qos=2 padding=20"
- "12.821s t/3 qos=2 padding=20; 12.833s t/2 qos=2 retain padding=20; 13.08s t/2 padding=20; 13.214s t/5 padding=20; 13.266s t/2 padding=20; 13.351s t/1 padding=20; 13.469s t/2 retain padding=20; 13.656s t/1 padding=20"
- "13.659s t/1 qos=2 padding=20; 13.745s t/4 retain padding=20; 13.749s t/3 retain padding=20; 13.863s t/1 retain|; 13.956s t/2 retain padding=20; 14.171s t/4 qos=2 retain padding=20; 14.533s t/2 padding=20; 14.62s t/5 padding=20"
- "14.774s t/0 qos=2 retain padding=20; 14.827s t/4 retain padding=20; 14.932s t/3 padding=20; 14.975s t/3 retain expiry=1134|; 15.12s t/0 qos=2 padding=20000; 15.163s t/0 qos=2 retain padding=20; 15.449s t/3 padding=20; 15.469s t/0 retain padding=20"
- "15.474s t/4 qos=2 padding=20; 15.521s t/3 retain padding=20; 15.655s t/1 padding=20; 15.665s t/0 padding=20000; 15.84s t/1 padding=20; 15.944s t/3 padding=20; 16.004s t/0 padding=20; 16.225s t/0 expiry=987 padding=20"
- "16.601s t/0 qos=2 retain padding=20; 16.605s t/5 padding=20; 16.907s t/0 padding=20; 16.978s t/3 padding=20; 16.991s t/4 padding=20; 16.994s t/4 padding=20000; 16.995s t/0 padding=20; 16.998s t/2 padding=20"
- "17.031s t/1 padding=20; 17.055s t/0 padding=20; 17.069s t/3 padding=20; 17.218s t/5 qos=2 padding=20; 17.237s t/3 padding=20; 17.36s t/4 qos=2 padding=20; 17.381s t/1 padding=20; 17.385s t/0 qos=2 padding=20"
- "17.567s t/3 padding=20; 17.605s t/0 padding=20; 17.745s t/5 qos=2 padding=20; 17.856s t/2 padding=20; 18.014s t/0 padding=20; 18.051s t/0 retain padding=20; 18.192s t/1 padding=20; 18.252s t/3 padding=20"
- "18.375s t/0 qos=2 retain padding=20; 18.385s t/5 padding=20; 18.853s t/2 padding=20"
