# The temporary client of a reload stayed connected without the lease.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: true
faults:
- {"at":"1.222s","lasts":"1354.892s","trouble":{"Cut":"source"}}
- {"at":"3.139s","lasts":"172ms","trouble":"AnswersLost"}
- {"at":"3.647s","lasts":"101.22s","trouble":"Stop"}
- {"at":"8.311s","lasts":"4.923s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.762s","lasts":"973ms","trouble":{"Held":["source","ToBridge"]}}
- {"at":"9.618s","lasts":"415.734s","trouble":{"SessionChanges":"source"}}
- {"at":"10.371s","lasts":"906ms","trouble":{"DatabaseAway":"Refused"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: {"DirectHold":{"send_retry_budget":"11s"}}
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 100
seed: 177534998
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "78ms t/0 retain padding=20; 193ms t/4 qos=2 padding=20; 348ms t/0 retain padding=20; 392ms t/0 padding=20; 476ms t/1 padding=20; 513ms t/0 padding=20; 608ms t/0 padding=20; 785ms t/1 padding=20"
- "940ms t/0 padding=20; 1.031s t/1 qos=2 padding=20; 1.153s t/2 qos=2 padding=20; 1.218s t/0 qos=2 padding=20; 1.267s t/1 padding=20; 1.488s t/0 padding=20; 1.686s t/4 retain padding=20; 1.71s t/3 retain padding=20"
- "1.713s t/1 retain padding=20; 1.742s t/2 padding=20; 1.771s t/4 padding=20; 1.828s t/1 qos=2 padding=20; 1.868s t/2 retain|; 1.964s t/3 padding=20; 2.097s t/4 qos=2 retain padding=20; 2.289s t/1 retain padding=20"
- "2.4s t/1 padding=20; 2.416s t/0 padding=20; 2.419s t/2 qos=2 retain padding=20; 2.496s t/2 retain padding=20; 2.765s t/1 padding=20; 2.815s t/1 padding=20; 3.035s t/0 padding=20; 3.33s t/1 retain padding=20000"
- "3.457s t/0 qos=2 padding=20; 3.514s t/0 padding=20; 3.534s t/4 qos=2 retain padding=20; 3.579s t/0 padding=20; 3.655s t/2 qos=2 padding=20; 3.723s t/0 retain padding=20; 3.786s t/4 qos=2 padding=20; 3.968s t/1 retain padding=20"
- "4.126s t/4 qos=2 padding=20; 4.159s t/0 retain padding=20; 4.33s t/3 padding=20; 4.361s t/2 qos=2 padding=20; 4.511s t/2 retain padding=20; 4.601s t/0 retain padding=20; 4.671s t/0 retain|; 4.674s t/1 padding=20"
- "4.703s t/0 padding=20; 4.739s t/1 padding=20; 4.77s t/0 padding=20000; 4.884s t/1 qos=2 retain padding=20; 5.223s t/2 padding=20; 5.275s t/3 padding=20; 5.325s t/0 retain padding=20; 5.364s t/4 retain padding=20"
- "5.475s t/3 padding=20; 5.831s t/3 padding=20; 5.875s t/3 padding=20; 5.964s t/2 qos=2 padding=20; 6.036s t/1 padding=20000; 6.047s t/0 retain|; 6.059s t/0 retain padding=20; 6.106s t/2 qos=2 padding=20"
- "6.258s t/0 padding=20; 6.309s t/0 retain padding=20000; 6.389s t/3 qos=2 retain|; 6.481s t/3 retain padding=20; 6.654s t/2 padding=20; 6.716s t/2 padding=20; 6.785s t/2 padding=20; 6.915s t/0 retain padding=20"
- "6.923s t/4 qos=2 retain padding=20; 7.031s t/2 retain padding=20; 7.145s t/2 padding=20; 7.165s t/4 padding=20; 7.203s t/0 qos=2 padding=20; 7.694s t/0 retain padding=20; 7.774s t/2 padding=20; 7.799s t/3 retain expiry=959 padding=20"
- "7.846s t/4 padding=20; 7.887s t/3 padding=20; 8.015s t/1 qos=2 padding=20; 8.175s t/2 padding=20; 8.217s t/0 retain padding=20000; 8.225s t/1 retain|; 8.577s t/4 padding=20; 8.664s t/0 qos=2 retain expiry=3216 padding=20"
- "8.666s t/2 padding=20; 8.832s t/2 expiry=1651 padding=20; 8.863s t/0 qos=2 retain padding=20; 8.908s t/3 retain padding=20; 8.96s t/4 retain padding=20; 9.104s t/1 retain padding=20; 9.153s t/3 retain padding=20; 9.223s t/0 qos=2 padding=20"
- "9.278s t/2 padding=20; 9.303s t/1 retain padding=20; 9.401s t/1 retain padding=20; 9.413s t/1 padding=20; 9.463s t/4 padding=20; 9.629s t/0 padding=20; 9.691s t/3 qos=2 retain padding=20; 9.721s t/4 qos=2 padding=20"
- "9.762s t/1 expiry=3000 padding=20; 9.762s t/0 padding=20; 9.807s t/3 padding=20; 9.825s t/4 padding=20; 9.831s t/4 padding=20; 9.899s t/4 padding=20; 9.965s t/4 retain padding=20; 9.993s t/2 qos=2 padding=20"
- "10.059s t/3 padding=20; 10.087s t/2 qos=2 padding=20; 10.173s t/4 retain padding=20; 10.277s t/4 padding=20; 10.439s t/0 retain padding=20; 10.449s t/2 padding=20000; 10.518s t/1 padding=20; 10.563s t/0 retain padding=20"
- "10.567s t/2 retain padding=20; 10.622s t/3 qos=2 retain padding=20; 10.633s t/0 padding=20000; 10.641s t/1 qos=2 padding=20; 10.674s t/4 qos=2 retain padding=20; 10.674s t/3 qos=2 retain padding=20; 10.742s t/1 retain padding=20; 10.745s t/0 qos=2 padding=20"
- "10.77s t/4 padding=20; 10.815s t/3 qos=2 padding=20; 11.144s t/4 qos=2 padding=20; 11.189s t/0 padding=20"
