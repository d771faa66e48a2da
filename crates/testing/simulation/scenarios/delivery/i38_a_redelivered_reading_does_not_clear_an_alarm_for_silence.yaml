# I38: Silence of t/odd3 at three: the changes are [Some("raised"), Some("cleared"), Some("raised")]
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":3,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
cache_limit: 64000
ephemeral: false
faults:
- {"at":"150.236s","lasts":"60s","trouble":{"Paused":"one"}}
- {"at":"180.236s","lasts":"2s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "20ms"
meters: {"jobs":["Forward","Sums","Silence"],"retires":false}
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 5405854169
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "150.643s t/spBv1.0/hall/NDATA/plc qos=0|96 11 1797000155643; 150.779s t/odd3|30123 {\"t\":1797000155779,\"u\":1797000155779,\"v\":75.617,\"c\":0.960,\"w\":0.960}; 151.97s t/orderly0 qos=2|91 {\"t\":1797000156970,\"u\":1797000156970,\"v\":72.303,\"c\":47.361,\"w\":47.361}; 152.212s t/spBv1.0/hall/NDATA/plc qos=0|97 11 1797000157212; 153.3s t/odd3 qos=2|30124 {\"t\":1797000158300,\"u\":1797000158300,\"v\":64.026,\"c\":5.559,\"w\":5.559}; 153.301s t/odd3 qos=2|30125 {\"t\":1797000158301,\"u\":1797000158301,\"v\":75.440,\"c\":9.210,\"w\":9.210}"
