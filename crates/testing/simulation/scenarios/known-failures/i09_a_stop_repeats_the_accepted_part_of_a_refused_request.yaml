# I09: binding one: 387 was accepted after 9.246s, and again after 13.224s
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"7.409s","lasts":"5s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1000
seed: 3365139116
segment_bytes: 65536
server: {"batch":null,"capacity":1000,"fixed_address":true,"is_parallel":false,"keeps_up":false,"latency":"400ms"}
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "330ms t/0|18 good; 348ms t/1|19 good; 954ms t/0|52 good; 1.211s t/0|66 good; 1.229s t/0|67 good; 1.944s t/1|106 good; 1.963s t/1|107 good; 2.605s t/0|142 good"
- "2.623s t/0|143 good; 3.137s t/1|171 good; 3.394s t/0|185 good; 3.412s t/1|186 good; 4.33s t/1|236 good; 4.348s t/0|237 good; 5.284s t/1|288 good; 5.706s t/0|311 good"
- "6.201s t/0|338 good; 6.22s t/0|339 good; 6.899s t/0|376 good; 6.917s t/1|377 good; 6.935s t/0|378 good; 6.954s t/0|379 good; 7.045s t/0|384 good; 7.064s t/1|385 rejected"
- "7.1s t/0|387 good"
