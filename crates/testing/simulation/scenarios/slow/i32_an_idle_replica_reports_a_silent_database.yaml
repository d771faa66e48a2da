# A replica with nothing to write did not report a silent database.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"drop_newest","own_session":false,"qos":1,"route":"route"}
ephemeral: true
faults:
- {"at":"1.875s","lasts":"1309.439s","trouble":"Delete"}
- {"at":"3.361s","lasts":"5.16s","trouble":"Kill"}
- {"at":"7.54s","lasts":"2.179s","trouble":"Redrive"}
- {"at":"10.674s","lasts":"60.498s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"11.26s","lasts":"465ms","trouble":"Stop"}
- {"at":"11.32s","lasts":"5.632s","trouble":{"Denied":["west",{"refusal":{"Code":229},"which":{"Topic":"1"}}]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1000
seed: 439329114
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "10ms t/0 qos=2 padding=20; 15ms t/2 padding=20; 32ms t/2 padding=20000; 51ms t/0 padding=20; 104ms t/0 padding=20000; 114ms t/0 qos=2 padding=20; 117ms t/0 padding=20; 241ms t/2 padding=20"
- "272ms t/0 padding=20; 522ms t/1 qos=2 padding=20; 781ms t/0 padding=20; 784ms t/0 qos=2 padding=20; 835ms t/2 qos=2 padding=20; 892ms t/1 padding=20; 914ms t/0 padding=20; 927ms t/1 padding=20"
- "961ms t/0 qos=2 padding=20; 982ms t/1 padding=20; 1s t/2 padding=20; 1.08s t/0 padding=20; 1.141s t/1 qos=2 padding=20; 1.191s t/2 padding=20; 1.2s t/0 padding=20; 1.315s t/1 padding=20"
- "1.349s t/2 padding=20; 1.402s t/1 padding=20000; 1.424s t/2 padding=20000; 1.502s t/1 padding=20; 1.706s t/1 qos=2 padding=20000; 1.773s t/1 qos=2 padding=20; 1.921s t/1 padding=20; 1.938s t/0 padding=20"
- "1.955s t/1 padding=20; 2.076s t/0 padding=20; 2.111s t/2 padding=20; 2.115s t/0 padding=20; 2.149s t/1 padding=20000; 2.329s t/1 padding=20; 2.379s t/1 padding=20; 2.394s t/2 padding=20000"
- "2.483s t/1 padding=20; 2.537s t/0 padding=20; 2.563s t/0 padding=20000; 2.566s t/2 padding=20; 2.672s t/2 padding=20; 2.798s t/1 padding=20000; 2.821s t/2 qos=2 padding=20; 3.064s t/1 padding=20"
- "3.222s t/2 padding=20; 3.244s t/1 qos=2 padding=20; 3.262s t/1 padding=20000; 3.285s t/0 qos=2 padding=20; 3.339s t/2 padding=20; 3.406s t/2 padding=20; 3.446s t/0 padding=20; 3.476s t/0 padding=20"
- "3.501s t/2 padding=20; 3.535s t/2 padding=20; 3.595s t/1 padding=20; 3.644s t/0 padding=20; 3.75s t/1 padding=20; 4.023s t/1 padding=20; 4.093s t/0 padding=20; 4.444s t/2 qos=2 expiry=1681 padding=20"
- "4.545s t/0 qos=2 padding=20000; 4.58s t/2 padding=20; 4.613s t/1 qos=2 padding=20; 4.624s t/2 qos=2 padding=20; 4.907s t/1 padding=20; 5.078s t/1 expiry=1614 padding=20; 5.157s t/0 padding=20; 5.264s t/0 qos=2 padding=20"
- "5.31s t/1 padding=20; 5.469s t/2 padding=20; 5.59s t/1 padding=20; 5.72s t/0 qos=2 expiry=954 padding=20000; 5.753s t/0 padding=20; 5.878s t/1 padding=20; 5.994s t/1 qos=2 padding=20; 6.02s t/2 padding=20"
- "6.104s t/2 padding=20; 6.206s t/2 padding=20000; 6.229s t/2 padding=20; 6.406s t/2 padding=20; 6.415s t/1 qos=2 padding=20000; 6.544s t/0 padding=20000; 6.837s t/1 padding=20; 6.878s t/0 padding=20"
- "6.981s t/1 qos=2 padding=20; 7.268s t/1 qos=2 padding=20; 7.313s t/0 padding=20; 7.426s t/2 expiry=835 padding=20; 7.446s t/2 qos=2 padding=20; 7.46s t/2 qos=2 padding=20000; 7.508s t/0 padding=20; 7.695s t/0 padding=20"
- "7.828s t/0 padding=20000; 7.986s t/2 padding=20; 8.193s t/0 padding=20; 8.22s t/1 qos=2 padding=20; 8.245s t/1 padding=20; 8.293s t/1 qos=2 padding=20; 8.297s t/1 padding=20; 8.457s t/0 padding=20"
- "8.468s t/0 padding=20000; 8.636s t/2 padding=20; 8.653s t/0 padding=20; 9.111s t/0 padding=20; 9.225s t/0 padding=20; 9.324s t/1 qos=2 padding=20; 9.328s t/0 padding=20; 9.383s t/0 expiry=316 padding=20"
- "9.442s t/1 qos=2 padding=20000; 9.463s t/2 padding=20; 9.555s t/0 padding=20; 9.572s t/1 padding=20; 9.715s t/0 padding=20; 9.735s t/1 padding=20; 9.857s t/0 padding=20; 10s t/0 padding=20"
- "10.241s t/2 qos=2 padding=20; 10.396s t/1 padding=20; 10.738s t/2 padding=20; 10.75s t/0 qos=2 padding=20; 10.766s t/1 padding=20; 10.864s t/1 qos=2 padding=20; 11.146s t/0 padding=20000; 11.291s t/1 padding=20"
- "11.327s t/1 padding=20; 11.342s t/0 padding=20; 11.52s t/2 padding=20"
