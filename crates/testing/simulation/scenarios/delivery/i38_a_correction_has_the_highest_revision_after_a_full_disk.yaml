# A window closes while the disk is full. After the restart, two equal readings count once. If the result had been
# sent before its state was written, the correction would have a lower revision.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":3,"max_entries":50,"max_in_flight":1,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"112.941s","lasts":"1433.556s","trouble":"DiskFull"}
- {"at":"266.058s","lasts":"13.23s","trouble":"Stop"}
has_steps: false
links: {}
longest_sync: "20ms"
meters: {"jobs":["Forward","Limit","Level"],"retires":false}
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 5249584575
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "175.549s t/odd1|10169 {\"t\":1797000180549,\"u\":1797000180549,\"v\":73.850,\"c\":4.646,\"w\":4.646}; 175.549s t/odd1|10169 {\"t\":1797000180549,\"u\":1797000180549,\"v\":73.850,\"c\":4.646,\"w\":4.646}; 180.812s t/odd1|10175 {\"t\":1797000185812,\"u\":1797000185812,\"v\":82.418,\"c\":23.205,\"w\":23.205}; 180.812s t/odd1|10175 {\"t\":1797000185812,\"u\":1797000185812,\"v\":82.418,\"c\":23.205,\"w\":23.205}; 262.343s t/odd1|10249 {\"t\":1797000267343,\"u\":1797000267343,\"v\":75.675,\"c\":0.324,\"w\":0.324}; 273.807s t/odd1|10226 {\"t\":1797000231687,\"u\":1797000231687,\"v\":67.719,\"c\":17.750,\"w\":17.750}"
