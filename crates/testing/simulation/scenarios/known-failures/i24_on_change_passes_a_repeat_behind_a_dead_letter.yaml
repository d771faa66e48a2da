# I24: binding one: on_change has passed repeats: 22
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"9.929s","lasts":"6.092s","trouble":"AnswersLost"}
has_steps: true
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 4699270005
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "1s t/0 padding=23|13 0 ; 1s t/0 retain padding=23|20 1 ; 2s t/0 qos=2 padding=23|22 1 "
