# The power is cut during the sync of a change, and the source loses the reading. That change must not have been sent.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"58.728s","lasts":"8.164s","trouble":{"GatewayPowerCut":180}}
- {"at":"220.148s","lasts":"4.146s","trouble":{"GatewayPowerCut":94608000}}
has_steps: false
links: {}
longest_sync: "20ms"
meters: {"is_gateway":true,"jobs":["Forward","Limit","Sums"],"retires":false}
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1
seed: 5000000058
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "224.477s t/orderly2|20142 {\"t\":1797000229477,\"u\":1797000229477,\"v\":80.143,\"c\":1384.477,\"w\":1384.477}; 224.478s t/orderly2|20143 {\"t\":1797000229478,\"u\":1797000229478,\"v\":67.701,\"c\":1384.478,\"w\":1384.478}; 226.594s t/orderly2|20145 {\"t\":1797000231594,\"u\":1797000231594,\"v\":73.389,\"c\":1386.594,\"w\":1386.594}"
