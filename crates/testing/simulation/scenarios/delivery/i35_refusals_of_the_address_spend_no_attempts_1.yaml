# Refusals of the address had spent the attempts, so one failure made a dead letter.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"215ms","lasts":"120s","trouble":{"Server":{"Flaky":{"stores":false}}}}
- {"at":"89.242s","lasts":"120s","trouble":{"Server":"OneMissing"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 3596848360
segment_bytes: 65536
server: {"batch":null,"capacity":1000,"fixed_address":true,"is_parallel":true,"keeps_up":false,"latency":"100ms"}
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/1|0 good; 534ms t/0|1 good; 1.069s t/1|2 good; 1.604s t/1|3 good; 2.139s t/0|4 good; 2.673s t/0|5 good; 3.208s t/0|6 good; 3.743s t/0|7 good"
- "4.278s t/1|8 good; 4.812s t/1|9 good; 5.347s t/0|10 good; 5.882s t/1|11 good; 6.417s t/1|12 good; 6.951s t/1|13 good; 7.486s t/0|14 good; 8.021s t/0|15 good"
- "8.556s t/1|16 good; 9.09s t/0|17 good; 9.625s t/1|18 good; 10.16s t/1|19 good; 10.695s t/1|20 good; 11.229s t/0|21 good; 11.764s t/1|22 good; 12.299s t/1|23 good"
- "12.834s t/1|24 good; 13.368s t/0|25 good; 13.903s t/0|26 good; 14.438s t/0|27 good; 14.973s t/1|28 good; 15.508s t/0|29 good; 16.042s t/1|30 good; 16.577s t/0|31 good"
- "17.112s t/0|32 good; 17.647s t/1|33 good; 18.181s t/0|34 good; 18.716s t/0|35 good; 19.251s t/0|36 good; 19.786s t/1|37 good; 20.32s t/0|38 good; 20.855s t/0|39 good"
- "21.39s t/0|40 good; 21.925s t/1|41 good; 22.459s t/0|42 good; 22.994s t/0|43 good; 23.529s t/0|44 good; 24.064s t/1|45 good; 24.598s t/0|46 good; 25.133s t/1|47 good"
- "25.668s t/0|48 good; 26.203s t/0|49 good; 26.737s t/0|50 good; 27.272s t/0|51 good; 27.807s t/1|52 good; 28.342s t/0|53 good; 28.877s t/0|54 good; 29.411s t/0|55 good"
- "29.946s t/0|56 good; 30.481s t/0|57 good; 31.016s t/1|58 good; 31.55s t/0|59 good; 32.085s t/1|60 good; 32.62s t/1|61 good; 33.155s t/0|62 good; 33.689s t/1|63 good"
- "34.224s t/0|64 good; 34.759s t/0|65 good; 35.294s t/0|66 good; 35.828s t/1|67 good; 36.363s t/1|68 good; 36.898s t/0|69 good; 37.433s t/1|70 good; 37.967s t/1|71 good"
- "38.502s t/0|72 good; 39.037s t/1|73 good; 39.572s t/1|74 good; 40.106s t/0|75 good; 40.641s t/0|76 good; 41.176s t/1|77 good; 41.711s t/1|78 good; 42.245s t/0|79 good"
- "42.78s t/0|80 good; 43.315s t/1|81 good; 43.85s t/1|82 good; 44.385s t/0|83 good; 44.919s t/0|84 good; 45.454s t/0|85 good; 45.989s t/1|86 good; 46.524s t/1|87 good"
- "47.058s t/0|88 good; 47.593s t/0|89 good; 48.128s t/0|90 good; 48.663s t/0|91 good; 49.197s t/0|92 good; 49.732s t/1|93 good; 50.267s t/1|94 good; 50.802s t/1|95 good"
- "51.336s t/1|96 good; 51.871s t/0|97 good; 52.406s t/0|98 good; 52.941s t/1|99 good; 53.475s t/1|100 good; 54.01s t/0|101 good; 54.545s t/1|102 good; 55.08s t/0|103 good"
- "55.614s t/0|104 good; 56.149s t/1|105 good; 56.684s t/1|106 good; 57.219s t/1|107 good; 57.754s t/0|108 good; 58.288s t/1|109 good; 58.823s t/1|110 good; 59.358s t/1|111 good"
- "59.893s t/1|112 good; 60.427s t/0|113 good; 60.962s t/0|114 good; 61.497s t/1|115 good; 62.032s t/0|116 good; 62.566s t/1|117 good; 63.101s t/0|118 good; 63.636s t/0|119 good"
- "64.171s t/0|120 good; 64.705s t/0|121 good; 65.24s t/1|122 good; 65.775s t/1|123 good; 66.31s t/1|124 good; 66.844s t/0|125 good; 67.379s t/0|126 good; 67.914s t/1|127 good"
- "68.449s t/0|128 good; 68.983s t/0|129 good; 69.518s t/0|130 good; 70.053s t/1|131 good; 70.588s t/1|132 good; 71.122s t/1|133 good; 71.657s t/0|134 good; 72.192s t/0|135 good"
- "72.727s t/1|136 good; 73.262s t/1|137 good; 73.796s t/1|138 good; 74.331s t/1|139 good; 74.866s t/1|140 good; 75.401s t/1|141 good; 75.935s t/1|142 good; 76.47s t/0|143 good"
- "77.005s t/0|144 good; 77.54s t/1|145 good; 78.074s t/0|146 good; 78.609s t/1|147 good; 79.144s t/1|148 good; 79.679s t/0|149 good; 80.213s t/1|150 good; 80.748s t/0|151 good"
- "81.283s t/0|152 good; 81.818s t/1|153 good; 82.352s t/0|154 good; 82.887s t/1|155 good; 83.422s t/1|156 good; 83.957s t/0|157 good; 84.491s t/0|158 good; 85.026s t/0|159 good"
- "85.561s t/1|160 good; 86.096s t/0|161 good; 86.631s t/0|162 good; 87.165s t/0|163 good; 87.7s t/0|164 good; 88.235s t/1|165 good; 88.77s t/0|166 good; 89.304s t/0|167 good"
- "89.839s t/1|168 good; 90.374s t/0|169 good; 90.909s t/1|170 good; 91.443s t/0|171 good; 91.978s t/1|172 good; 92.513s t/1|173 good; 93.048s t/1|174 good; 93.582s t/1|175 good"
- "94.117s t/1|176 good; 94.652s t/1|177 good; 95.187s t/1|178 good; 95.721s t/1|179 good; 96.256s t/1|180 good; 96.791s t/0|181 good; 97.326s t/0|182 good; 97.86s t/0|183 good"
- "98.395s t/1|184 good; 98.93s t/0|185 good; 99.465s t/0|186 good"
