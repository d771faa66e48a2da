# A message is left with the source while later ones of its topic settle.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":5,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":50,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"0ns","lasts":"50.194666666s","trouble":{"Refused":"east"}}
- {"at":"0ns","lasts":"750.584s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"0"}}]}}
- {"at":"91.885s","lasts":"3.91s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"115.997s","lasts":"6.983s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"135.862s","lasts":"95.013s","trouble":"AnswersLost"}
- {"at":"450.584s","lasts":"60s","trouble":"Stop"}
- {"at":"669.201s","lasts":"0ns","trouble":"Redrive"}
- {"at":"669.245s","lasts":"0ns","trouble":"Kill"}
has_steps: true
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1000
seed: 4000000019
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0 padding=22|0 1 ; 0ns t/1 padding=22|1 0 ; 3s t/1 padding=22|2 0 ; 3s t/0 qos=2 padding=20002|3 1 ; 3s t/0 padding=22|4 0 ; 4s t/0 padding=22|5 1 ; 4s t/1 padding=22|6 0 ; 5s t/1 padding=22|7 0 "
- "5s t/0 padding=20002|8 1 ; 8s t/0 padding=22|9 1 ; 10s t/1 qos=2 padding=23|10 0 ; 10s t/0 padding=23|11 1 ; 10s t/1 padding=23|12 1 ; 10s t/1 padding=23|13 1 ; 10s t/1 padding=20003|14 1 ; 11s t/1 padding=23|15 1 "
- "13s t/1 padding=20003|16 1 ; 15s t/0 padding=23|17 1 ; 17s t/0 padding=23|18 1 ; 17s t/1 qos=2 padding=20003|19 1 ; 19s t/0 qos=2 padding=20003|20 1 ; 20s t/1 padding=23|21 1 ; 20s t/0 padding=23|22 0 ; 21s t/0 qos=2 padding=23|23 0 "
- "22s t/1 qos=2 padding=23|24 1 ; 24s t/1 padding=23|25 1 ; 26s t/1 qos=2 padding=20003|26 1 ; 26s t/1 padding=23|27 1 ; 27s t/1 padding=23|28 1 ; 29s t/0 padding=23|29 0 ; 29s t/0 padding=23|30 0 ; 30s t/1 qos=2 padding=23|31 1 "
- "30s t/1 padding=23|32 0 ; 31s t/0 qos=2 padding=23|33 0 ; 31s t/1 padding=23|34 0 ; 35s t/0 padding=23|35 0 ; 35s t/1 qos=2 padding=23|36 0 ; 36s t/0 padding=20003|37 0 ; 38s t/0 padding=23|38 0 ; 39s t/0 padding=23|39 0 "
- "39s t/1 padding=23|40 0 ; 39s t/1 padding=23|41 1 ; 42s t/0 qos=2 padding=20003|42 1 ; 45s t/1 qos=2 padding=23|43 0 ; 45s t/1 qos=2 padding=23|44 1 ; 45s t/0 padding=23|45 0 ; 46s t/0 padding=23|46 1 ; 46s t/1 padding=23|47 0 "
- "47s t/0 padding=23|48 1 ; 51s t/0 padding=23|49 1 ; 52s t/0 qos=2 padding=23|50 1 ; 54s t/0 padding=23|51 0 ; 55s t/0 padding=23|52 0 ; 57s t/1 padding=23|53 0 ; 57s t/0 padding=23|54 0 ; 58s t/1 padding=23|55 1 "
- "60s t/1 padding=23|56 0 ; 61s t/1 qos=2 padding=23|57 1 ; 61s t/1 padding=23|58 0 ; 61s t/1 padding=23|59 0 ; 62s t/0 padding=20003|60 0 ; 63s t/0 qos=2 padding=23|61 0 ; 63s t/1 qos=2 padding=23|62 0 ; 66s t/1 padding=23|63 1 "
- "66s t/0 padding=23|64 0 ; 72s t/1 padding=23|65 1 ; 72s t/1 padding=23|66 1 ; 73s t/1 padding=23|67 1 ; 74s t/1 padding=23|68 1 ; 75s t/1 qos=2 padding=20003|69 1 ; 77s t/1 qos=2 padding=23|70 1 ; 77s t/1 padding=23|71 1 "
- "78s t/1 padding=23|72 1 ; 80s t/0 padding=23|73 1 ; 84s t/0 padding=23|74 0 ; 88s t/0 qos=2 padding=20003|75 1 ; 90s t/0 padding=23|76 0 ; 91s t/1 padding=20003|77 1 ; 92s t/0 padding=23|78 0 ; 95s t/1 qos=2 padding=23|79 0 "
- "95s t/0 padding=20003|80 0 ; 98s t/0 padding=23|81 0 ; 98s t/1 qos=2 padding=23|82 0 ; 99s t/0 qos=2 padding=20003|83 1 ; 101s t/1 qos=2 padding=23|84 0 ; 101s t/0 padding=23|85 1 ; 102s t/0 qos=2 padding=23|86 1 ; 103s t/1 qos=2 padding=23|87 0 "
- "104s t/0 padding=23|88 0 ; 105s t/1 qos=2 padding=23|89 1 ; 108s t/1 qos=2 padding=23|90 0 ; 109s t/1 qos=2 padding=23|91 0 ; 111s t/0 qos=2 padding=23|92 0 ; 112s t/0 padding=23|93 0 ; 118s t/0 qos=2 padding=23|94 1 ; 118s t/0 padding=20003|95 0 "
- "119s t/0 padding=23|96 0 ; 121s t/1 padding=23|97 0 ; 123s t/1 padding=20003|98 1 ; 124s t/1 padding=23|99 1 ; 124s t/0 padding=20004|100 0 ; 124s t/1 padding=24|101 1 ; 125s t/1 qos=2 padding=24|102 0 ; 128s t/1 padding=20004|103 1 "
- "128s t/0 padding=24|104 1 ; 128s t/0 padding=24|105 1 ; 129s t/0 padding=24|106 1 ; 130s t/0 padding=24|107 1 ; 130s t/1 qos=2 padding=24|108 1 ; 132s t/1 padding=20004|109 0 ; 133s t/1 padding=24|110 1 ; 134s t/1 qos=2 padding=24|111 1 "
- "136s t/1 padding=24|112 1 ; 139s t/1 padding=24|113 0 ; 140s t/1 padding=24|114 1 ; 141s t/1 padding=20004|115 1 ; 143s t/0 padding=24|116 1 ; 145s t/1 padding=24|117 0 ; 145s t/1 qos=2 padding=24|118 1 ; 146s t/0 padding=24|119 1 "
- "147s t/0 padding=24|120 0 ; 147s t/0 padding=24|121 0 ; 148s t/1 padding=24|122 0 ; 148s t/1 padding=24|123 1 "
