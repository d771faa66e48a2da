# I11: the world did not end within 60s of CPU time
bindings:
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":5,"name":"one","on_expired":"dead_letter","on_full":"drop_oldest","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"three","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":1,"route":"route"}
cache_limit: 8000
ephemeral: false
faults:
- {"at":"0ns","lasts":"3.876666666s","trouble":{"Refused":"east"}}
- {"at":"0ns","lasts":"611.63s","trouble":{"Denied":["east",{"refusal":{"CodeThenClose":135},"which":{"Topic":"0"}}]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1
seed: 284294243
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "34ms t/5 padding=20; 36ms t/5 qos=2 padding=20; 70ms t/2 padding=20; 104ms t/2 padding=20; 137ms t/0 padding=20; 322ms t/5 padding=20; 352ms t/3 qos=2 padding=20; 428ms t/5 padding=20"
- "542ms t/2 qos=2 padding=20; 567ms t/4 padding=20; 571ms t/1 padding=20; 629ms t/2 padding=20; 822ms t/5 qos=2 padding=20; 839ms t/4 padding=20; 861ms t/1 padding=20; 872ms t/0 qos=2 padding=20000"
- "978ms t/2 qos=2 padding=20; 980ms t/4 padding=20000; 1.033s t/4 padding=20; 1.039s t/1 qos=2 padding=20; 1.05s t/3 padding=20; 1.06s t/0 qos=2 padding=20; 1.062s t/5 padding=20000; 1.127s t/0 padding=20"
- "1.278s t/0 qos=2 padding=20; 1.36s t/1 padding=20; 1.5s t/3 padding=20; 1.502s t/3 padding=20; 1.552s t/3 padding=20; 1.698s t/5 qos=2 padding=20; 1.699s t/2 padding=20; 1.716s t/0 padding=20"
- "1.804s t/3 padding=20; 1.894s t/1 padding=20; 1.904s t/1 padding=20; 1.996s t/2 padding=20; 2.232s t/5 qos=2 padding=20000; 2.299s t/3 qos=2 padding=20000; 2.404s t/3 padding=20; 2.599s t/0 padding=20"
- "2.642s t/5 qos=2 padding=20; 2.643s t/4 qos=2 padding=20; 2.661s t/3 padding=20; 2.733s t/3 padding=20; 2.768s t/2 padding=20; 2.793s t/4 padding=20; 2.837s t/4 padding=20000; 2.893s t/5 padding=20"
- "2.92s t/3 padding=20; 2.939s t/5 qos=2 padding=20000; 2.964s t/2 padding=20; 2.99s t/4 padding=20; 3.035s t/4 qos=2 padding=20000; 3.05s t/3 qos=2 padding=20; 3.285s t/2 padding=20; 3.31s t/2 padding=20"
- "3.347s t/0 qos=2 padding=20; 3.426s t/0 qos=2 padding=20; 3.457s t/0 padding=20; 3.605s t/0 padding=20; 3.672s t/4 padding=20; 3.673s t/5 padding=20; 3.71s t/0 expiry=3502 padding=20; 3.731s t/4 qos=2 padding=20"
- "3.767s t/5 padding=20000; 3.792s t/4 padding=20; 3.837s t/1 padding=20; 3.902s t/1 padding=20; 3.903s t/2 padding=20; 3.998s t/0 padding=20; 4.358s t/4 qos=2 padding=20; 4.401s t/2 padding=20000"
- "4.423s t/5 padding=20; 4.468s t/3 padding=20; 4.535s t/0 padding=20; 4.637s t/4 padding=20000; 4.674s t/2 padding=20; 4.758s t/0 padding=20; 4.759s t/5 qos=2 padding=20; 4.779s t/2 qos=2 padding=20"
- "4.909s t/4 padding=20; 4.912s t/4 padding=20; 4.929s t/1 padding=20; 4.939s t/3 padding=20; 4.952s t/1 padding=20; 4.999s t/1 qos=2 padding=20; 5.028s t/0 qos=2 padding=20; 5.045s t/1 padding=20"
- "5.062s t/5 padding=20; 5.249s t/1 qos=2 padding=20000; 5.47s t/3 padding=20000; 5.594s t/1 qos=2 padding=20; 5.735s t/4 expiry=922 padding=20; 5.939s t/1 padding=20; 5.945s t/5 qos=2 padding=20; 6.049s t/1 padding=20"
- "6.097s t/3 expiry=2703 padding=20; 6.241s t/1 padding=20; 6.36s t/0 padding=20; 6.433s t/4 padding=20; 6.479s t/1 padding=20; 6.591s t/0 padding=20; 6.707s t/0 padding=20; 6.721s t/1 padding=20"
- "6.801s t/5 qos=2 padding=20; 6.843s t/5 padding=20; 6.879s t/1 padding=20; 7.019s t/0 padding=20; 7.039s t/3 expiry=2886 padding=20; 7.152s t/5 padding=20; 7.295s t/0 padding=20; 7.333s t/1 qos=2 padding=20"
- "7.363s t/1 padding=20; 7.372s t/5 padding=20; 7.497s t/0 qos=2 padding=20; 7.601s t/4 padding=20; 7.636s t/2 padding=20; 7.726s t/1 padding=20; 7.731s t/0 padding=20; 7.742s t/4 padding=20"
- "7.743s t/1 padding=20; 7.807s t/2 padding=20; 7.809s t/5 padding=20; 7.869s t/5 padding=20; 7.93s t/0 qos=2 padding=20000; 8.002s t/2 padding=20; 8.005s t/5 padding=20; 8.043s t/2 qos=2 padding=20"
- "8.059s t/2 padding=20; 8.074s t/0 padding=20; 8.08s t/5 padding=20; 8.177s t/4 expiry=2903 padding=20; 8.307s t/0 padding=20; 8.376s t/3 padding=20; 8.721s t/5 padding=20; 8.808s t/1 qos=2 padding=20"
- "8.908s t/3 padding=20; 8.969s t/3 padding=20; 9.066s t/3 padding=20000; 9.175s t/0 padding=20; 9.199s t/1 padding=20; 9.29s t/4 padding=20; 9.409s t/2 qos=2 padding=20; 9.452s t/3 padding=20"
- "9.469s t/1 padding=20; 9.48s t/0 qos=2 padding=20000; 9.536s t/0 padding=20; 9.54s t/2 qos=2 padding=20; 9.55s t/1 qos=2 padding=20; 9.701s t/3 padding=20; 9.712s t/1 padding=20; 9.742s t/3 padding=20"
- "9.777s t/1 padding=20; 9.933s t/0 padding=20; 10.156s t/5 padding=20; 10.209s t/2 padding=20; 10.262s t/3 padding=20; 10.294s t/0 qos=2 padding=20; 10.307s t/3 padding=20; 10.374s t/4 qos=2 padding=20"
- "10.446s t/0 padding=20; 10.472s t/2 qos=2 padding=20; 10.483s t/5 padding=20; 10.49s t/1 padding=20000; 10.61s t/3 padding=20; 10.613s t/2 qos=2 padding=20; 10.646s t/3 padding=20; 10.748s t/5 qos=2 padding=20"
- "10.768s t/2 qos=2 padding=20; 10.797s t/0 padding=20; 10.798s t/3 padding=20; 11.044s t/0 padding=20; 11.086s t/1 padding=20; 11.155s t/4 padding=20; 11.278s t/5 qos=2 expiry=540 padding=20; 11.336s t/4 padding=20"
- "11.413s t/4 padding=20; 11.448s t/4 padding=20; 11.457s t/2 padding=20; 11.615s t/4 expiry=890 padding=20000"
