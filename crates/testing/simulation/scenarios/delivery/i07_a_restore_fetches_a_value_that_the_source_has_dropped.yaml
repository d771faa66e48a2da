# The source drops a retained message, and a restore fetches it for one destination. The judge took
# that copy for an acknowledgement, and blamed the bridge for the loss at the other destination.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"dead_letter","on_full":"drop_oldest","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"4.006s","lasts":"1402.171s","trouble":"Kill"}
- {"at":"10.157s","lasts":"2.431s","trouble":{"Restart":["west",false]}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 854785684
segment_bytes: 16384
shared: true
source_limit: 10
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "14.244s t/3 padding=20|128 ; 14.3s t/0 qos=2 padding=20|129 ; 14.327s t/0 qos=2 retain expiry=81 padding=20|130 ; 14.39s t/2 retain padding=20|131 ; 14.443s t/0 retain padding=20|132 ; 14.501s t/3 padding=20|133 ; 14.604s t/2 padding=20|134 ; 14.72s t/2 padding=20|135 "
- "14.748s t/3 retain padding=20|136 ; 14.755s t/0 retain padding=20|137 ; 14.766s t/3 retain padding=20000|138 "
