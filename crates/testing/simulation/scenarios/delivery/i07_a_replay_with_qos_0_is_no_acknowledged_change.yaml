# A kill ends the ephemeral session. The source replays message 4 with QoS 0, just before a power cut.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":16,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"201ms","lasts":"1.63s","trouble":"Kill"}
- {"at":"1.838s","lasts":"1.9s","trouble":{"PowerCut":false}}
has_steps: true
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 4308363710
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/1 qos=2 padding=22|0 0 ; 0ns t/0 padding=22|1 0 ; 0ns t/0 qos=2 padding=22|2 1 ; 0ns t/1 qos=2 retain padding=22|3 1 ; 0ns t/0 qos=2 retain padding=22|4 0 ; 3s t/0 padding=23|37 1 ; 3s t/0 qos=2 retain padding=23|40 0 "
