# The acknowledgement of a retained message waited for the database, without a condition.
bindings:
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"6.072s","lasts":"745.434s","trouble":"LeaseAway"}
- {"at":"11.049s","lasts":"2.024s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"12.252s","lasts":"130.242s","trouble":{"DatabaseAway":"Silent"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 1
seed: 417821941
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "7ms t/0 qos=2 padding=20; 135ms t/0 padding=20; 158ms t/0 padding=20; 443ms t/0 retain padding=20; 520ms t/0 padding=20; 798ms t/0 padding=20000; 1.22s t/0 padding=20; 1.362s t/0 retain expiry=1666 padding=20"
- "1.464s t/0 retain padding=20; 1.873s t/0 retain padding=20; 1.929s t/0 padding=20; 2.166s t/0 padding=20; 2.231s t/0 retain padding=20; 2.252s t/0 retain padding=20; 2.348s t/0 qos=2 padding=20; 2.354s t/0 retain|"
- "2.854s t/0 padding=20; 2.869s t/0 padding=20; 3.315s t/0 retain expiry=2908 padding=20; 3.33s t/0 retain padding=20; 3.525s t/0 qos=2 padding=20000; 3.535s t/0 padding=20; 3.642s t/0 retain expiry=1929 padding=20; 3.65s t/0 retain padding=20"
- "3.904s t/0 expiry=3593 padding=20; 4.04s t/0 qos=2 padding=20; 4.221s t/0 padding=20; 4.237s t/0 padding=20; 4.252s t/0 qos=2 padding=20; 4.363s t/0 padding=20; 4.379s t/0 padding=20; 4.387s t/0 expiry=535 padding=20"
- "4.487s t/0 qos=2 retain padding=20; 5.005s t/0 padding=20; 5.1s t/0 padding=20; 5.174s t/0 qos=2 padding=20; 5.347s t/0 padding=20; 5.554s t/0 padding=20; 5.589s t/0 qos=2 retain expiry=1555 padding=20; 5.816s t/0 padding=20"
- "5.881s t/0 padding=20; 5.917s t/0 padding=20; 6.148s t/0 retain padding=20; 6.157s t/0 qos=2 padding=20; 6.183s t/0 retain padding=20; 6.351s t/0 qos=2 padding=20; 6.392s t/0 qos=2 retain padding=20; 6.41s t/0 padding=20"
- "6.535s t/0 padding=20; 6.587s t/0 padding=20; 6.681s t/0 retain padding=20; 6.733s t/0 padding=20; 6.814s t/0 padding=20; 6.886s t/0 qos=2 retain|; 6.893s t/0 expiry=3024 padding=20000; 7.087s t/0 padding=20"
- "7.19s t/0 qos=2 padding=20; 7.237s t/0 expiry=2089 padding=20; 7.393s t/0 padding=20; 7.511s t/0 qos=2 padding=20; 7.514s t/0 padding=20; 7.52s t/0 qos=2 padding=20; 7.625s t/0 padding=20; 7.875s t/0 padding=20"
- "7.877s t/0 padding=20; 8.02s t/0 qos=2 retain padding=20000; 8.139s t/0 qos=2 retain padding=20; 8.3s t/0 padding=20; 8.401s t/0 retain padding=20; 8.412s t/0 retain padding=20; 8.582s t/0 retain padding=20; 8.675s t/0 padding=20"
- "8.7s t/0 qos=2 retain padding=20; 8.943s t/0 retain|; 9.079s t/0 qos=2 retain padding=20000; 9.212s t/0 padding=20; 9.212s t/0 qos=2 padding=20; 9.489s t/0 qos=2 retain padding=20; 9.987s t/0 qos=2 padding=20; 10.2s t/0 qos=2 padding=20000"
- "10.285s t/0 padding=20000; 10.595s t/0 qos=2 retain padding=20; 10.785s t/0 padding=20000; 10.872s t/0 padding=20; 10.933s t/0 padding=20; 11.399s t/0 padding=20; 11.634s t/0 qos=2 retain padding=20; 11.65s t/0 retain padding=20"
- "11.812s t/0 padding=20; 12.004s t/0 qos=2 padding=20; 12.139s t/0 padding=20; 12.366s t/0 qos=2 padding=20; 12.475s t/0 padding=20000; 12.597s t/0 padding=20; 12.651s t/0 padding=20; 12.677s t/0 expiry=623 padding=20"
- "12.678s t/0 padding=20; 12.95s t/0 qos=2 retain padding=20; 13.09s t/0 padding=20; 13.106s t/0 qos=2 padding=20; 13.112s t/0 padding=20; 13.168s t/0 qos=2 retain padding=20; 13.261s t/0 padding=20; 13.268s t/0 padding=20"
- "13.326s t/0 retain padding=20; 13.43s t/0 retain padding=20; 13.499s t/0 qos=2 retain padding=20000; 13.595s t/0 padding=20; 13.745s t/0 qos=2 retain padding=20; 13.798s t/0 padding=20; 13.928s t/0 padding=20; 13.996s t/0 retain|"
- "14.194s t/0 qos=2 padding=20; 14.305s t/0 padding=20; 14.461s t/0 padding=20; 14.667s t/0 retain padding=20; 14.742s t/0 padding=20"
