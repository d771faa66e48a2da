# The results of the steps wait for the database while the replica loses its lease, and gets its queue back. The steps ran
# again on the redriven original, which was then both delivered and a dead letter.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"4.564s","lasts":"75.307s","trouble":"Kill"}
- {"at":"5.934s","lasts":"8.442s","trouble":"Kill"}
- {"at":"19.779s","lasts":"79.354s","trouble":"AnswersLost"}
- {"at":"24.022s","lasts":"0ns","trouble":"Redrive"}
- {"at":"26.195s","lasts":"31.099s","trouble":{"Refused":"east"}}
- {"at":"34.792s","lasts":"2.98s","trouble":"Kill"}
- {"at":"35.855s","lasts":"9.867s","trouble":{"Ungranted":false}}
- {"at":"41.295s","lasts":"0ns","trouble":"Kill"}
has_steps: true
links: {}
longest_sync: "10ms"
max_packet_size: 10000
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 4819230924
segment_bytes: 65536
shared: true
source_limit: 10
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "8s t/1 padding=23|38 0 ; 9s t/0 padding=23|40 1 ; 10s t/1 padding=23|42 0 ; 10s t/1 padding=23|43 1 ; 10s t/0 padding=23|46 0 ; 15s t/0 padding=23|72 1 ; 16s t/0 padding=23|73 0 ; 16s t/1 padding=23|77 1 "
- "17s t/2 padding=23|82 1 ; 18s t/2 padding=23|88 0 ; 19s t/2 padding=23|93 1 ; 28s t/2 padding=24|144 1 ; 28s t/0 padding=24|145 0 ; 29s t/0 padding=24|146 0 "
