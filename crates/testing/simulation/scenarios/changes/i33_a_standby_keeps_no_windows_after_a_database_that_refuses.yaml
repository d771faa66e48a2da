# The replica that had lost the lease read the state of the steps when the database came back, and kept that copy.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":5,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"4.035s","lasts":"34.816s","trouble":{"DatabaseAway":"Refused"}}
has_steps: false
links: {}
longest_sync: "10ms"
meters: {"jobs":["Forward","Sparkplug","Increase"],"retires":true}
mode: "StoreAndForward"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 1000
seed: 5191957941
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.798s t/odd1|10000 {\"t\":1797000007798,\"u\":1797000007798,\"v\":67.649,\"c\":4.586,\"w\":4.586}; 3.179s t/orderly2 qos=2|20000 {\"t\":1797000008179,\"u\":1797000008179,\"v\":65.063,\"c\":0.276,\"w\":0.276}; 5.532s t/odd1 qos=2|10001 {\"t\":1797000010532,\"u\":1797000010532,\"v\":78.243,\"c\":6.284,\"w\":6.284}"
