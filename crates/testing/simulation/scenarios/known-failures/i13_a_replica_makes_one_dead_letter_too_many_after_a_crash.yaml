# I13: binding one: 7 are dead letters, but the limit is 3
bindings:
- {"host":"west","max_dead_letters":3,"max_deferred":10000,"max_entries":50,"max_in_flight":50,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"37.587s","lasts":"25.049s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"40.284s","lasts":"2.168s","trouble":"Kill"}
has_steps: false
links: {}
longest_sync: "10ms"
max_packet_size: 10000
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 100
seed: 812931680
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "14.97s t/0 padding=20|43 ; 15.116s t/0 padding=20|45 ; 15.242s t/0 expiry=543 padding=20|46 ; 15.254s t/0 padding=20|47 ; 15.415s t/0 expiry=861 padding=20|48 ; 17.443s t/0 qos=2 padding=20|55 ; 17.605s t/0 expiry=2278 padding=20|56 ; 17.93s t/0 padding=20|57 "
- "18.805s t/0 padding=20|58 ; 18.832s t/0 padding=20|59 ; 18.86s t/0 qos=2 padding=20|60 ; 18.883s t/0 padding=20|61 ; 18.889s t/0 padding=20|62 ; 19.158s t/0 padding=20|63 ; 20.583s t/0 padding=20|64 ; 21.979s t/0 padding=20|70 "
- "23.54s t/0 padding=20|71 ; 23.876s t/0 padding=20|72 ; 24.788s t/0 qos=2 padding=20|73 ; 25.076s t/0 qos=2 padding=20000|74 ; 25.547s t/0 padding=20000|75 ; 25.605s t/0 qos=2 padding=20|76 ; 25.698s t/0 qos=2 padding=20|77 ; 25.72s t/0 qos=2 padding=20|78 "
- "26.618s t/0 padding=20000|79 ; 26.619s t/0 padding=20000|80 ; 27.112s t/0 padding=20|81 ; 27.336s t/0 padding=20|82 ; 27.351s t/0 padding=20|83 ; 27.558s t/0 padding=20|84 ; 27.609s t/0 padding=20|85 ; 27.994s t/0 padding=20|86 "
- "28.152s t/0 padding=20|87 ; 28.232s t/0 qos=2 padding=20|88 ; 28.234s t/0 padding=20000|89 ; 28.236s t/0 qos=2 padding=20|90 ; 28.614s t/0 padding=20|91 ; 28.846s t/0 padding=20|92 ; 29.584s t/0 padding=20|93 ; 29.905s t/0 padding=20000|94 "
- "30.746s t/0 qos=2 padding=20|100 ; 31.151s t/0 padding=20|101 ; 31.343s t/0 padding=20|102 ; 31.36s t/0 qos=2 padding=20|103 ; 31.397s t/0 qos=2 padding=20|104 ; 32.078s t/0 padding=20000|105 ; 32.482s t/0 padding=20000|106 ; 32.527s t/0 padding=20|107 "
- "32.989s t/0 padding=20|108 ; 33.149s t/0 qos=2 padding=20|109 ; 34.004s t/0 padding=20|110 ; 34.044s t/0 padding=20|111 ; 35.113s t/0 padding=20|112 ; 35.653s t/0 padding=20|113 ; 35.858s t/0 padding=20|114 ; 36.741s t/0 qos=2 padding=20|115 "
- "36.769s t/0 padding=20000|116 ; 36.93s t/0 padding=20|117 ; 37.497s t/0 qos=2 padding=20|118 ; 38.413s t/0 padding=20000|121 ; 38.461s t/0 expiry=1551 padding=20|122 ; 38.511s t/0 padding=20|123 ; 38.516s t/0 qos=2 padding=20|124 ; 39.162s t/0 qos=2 expiry=821 padding=20|125 "
- "39.329s t/0 expiry=2362 padding=20|126 ; 39.371s t/0 padding=20|127 ; 42.812s t/0 padding=20|134 ; 42.834s t/0 padding=20|135 ; 42.981s t/0 padding=20|136 ; 44.783s t/0 qos=2 padding=20|138 ; 44.802s t/0 qos=2 padding=20|139 ; 45.286s t/0 qos=2 padding=20|140 "
- "45.334s t/0 padding=20|141 ; 45.373s t/0 qos=2 padding=20|142 ; 45.709s t/0 padding=20|143 ; 46.087s t/0 padding=20000|144 ; 50.326s t/0 padding=20|152 ; 50.408s t/0 padding=20|153 ; 50.683s t/0 padding=20000|154 ; 51.317s t/0 padding=20|155 "
- "51.458s t/0 padding=20|156 ; 51.506s t/0 padding=20|157 ; 51.974s t/0 padding=20|158 ; 52.026s t/0 padding=20000|159 ; 53.857s t/0 padding=20|162 ; 53.868s t/0 padding=20|163 "
