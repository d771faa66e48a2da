# With `direct_hold`, bindings worked on copies that another one had left, for ever.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults: []
has_steps: false
links: {}
longest_sync: "10ms"
mode: {"DirectHold":{"send_retry_budget":"2s"}}
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1000
seed: 3294354506
segment_bytes: 16384
server: {"batch":{"linger":"0ns","max_bytes":524288,"max_messages":20},"capacity":3,"fixed_address":false,"is_parallel":true,"keeps_up":false,"latency":"400ms"}
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/1|0 good; 217ms t/0|1 good; 434ms t/1|2 good; 652ms t/1|3 good; 869ms t/0|4 good; 1.086s t/1|5 good; 1.304s t/0|6 good; 1.521s t/1|7 good"
- "1.739s t/1|8 good; 1.956s t/1|9 rejected; 2.173s t/0|10 good; 2.391s t/1|11 good; 2.608s t/0|12 good; 2.826s t/0|13 good; 3.043s t/0|14 good; 3.26s t/1|15 good"
- "3.478s t/1|16 good; 3.695s t/1|17 good; 3.913s t/1|18 good; 4.13s t/1|19 good; 4.347s t/1|20 good; 4.565s t/1|21 good; 4.782s t/0|22 good; 5s t/1|23 good"
- "5.217s t/1|24 good; 5.434s t/1|25 failing; 5.652s t/1|26 good; 5.869s t/1|27 good; 6.086s t/0|28 good; 6.304s t/1|29 good; 6.521s t/1|30 good; 6.739s t/0|31 good"
- "6.956s t/1|32 good; 7.173s t/1|33 good; 7.391s t/0|34 good; 7.608s t/1|35 good; 7.826s t/1|36 good; 8.043s t/0|37 good; 8.26s t/0|38 failing; 8.478s t/0|39 good"
- "8.695s t/1|40 good; 8.913s t/0|41 good; 9.13s t/0|42 good; 9.347s t/0|43 good; 9.565s t/1|44 good; 9.782s t/0|45 good"
