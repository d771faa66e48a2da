# Two keys that always fail must not hold the source of a small queue for ever.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults: []
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 3209923380
segment_bytes: 16384
server: {"batch":null,"capacity":3,"fixed_address":false,"is_parallel":true,"keeps_up":false,"latency":"2ms"}
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/25|0 good; 0ns t/22|1 good; 0ns t/4|2 good; 0ns t/26|3 good; 0ns t/16|4 good; 1ms t/13|5 good; 1ms t/33|6 failing; 1ms t/31|7 good"
- "1ms t/18|8 failing; 2ms t/13|9 good; 2ms t/22|10 good; 2ms t/16|11 good; 2ms t/3|12 good; 3ms t/24|13 good; 3ms t/26|14 good; 3ms t/8|15 good"
- "3ms t/7|16 good; 4ms t/6|17 good; 4ms t/21|18 good; 4ms t/24|19 good; 4ms t/6|20 good; 5ms t/10|21 good; 5ms t/22|22 good; 5ms t/9|23 good"
- "5ms t/34|24 good; 5ms t/2|25 good; 6ms t/2|26 good; 6ms t/2|27 good; 6ms t/7|28 good; 6ms t/17|29 good; 7ms t/8|30 good; 7ms t/17|31 good"
- "7ms t/30|32 good; 7ms t/32|33 good; 8ms t/31|34 good; 8ms t/29|35 good; 8ms t/31|36 good; 8ms t/18|37 good; 9ms t/3|38 good; 9ms t/22|39 good"
- "9ms t/25|40 good; 9ms t/35|41 good; 10ms t/31|42 good; 10ms t/22|43 good; 10ms t/23|44 good; 10ms t/18|45 good; 11ms t/22|46 good; 11ms t/10|47 good"
- "11ms t/20|48 good; 11ms t/37|49 good; 11ms t/18|50 good; 12ms t/38|51 good; 12ms t/2|52 good; 12ms t/17|53 good; 12ms t/9|54 good; 13ms t/28|55 good"
- "13ms t/25|56 good; 13ms t/10|57 good; 13ms t/30|58 good; 14ms t/11|59 good; 14ms t/21|60 good; 14ms t/14|61 good; 14ms t/9|62 good; 15ms t/29|63 good"
- "15ms t/32|64 good; 15ms t/14|65 good; 15ms t/37|66 good; 16ms t/17|67 good; 16ms t/8|68 good; 16ms t/38|69 good; 16ms t/29|70 good; 16ms t/30|71 good"
- "17ms t/18|72 good; 17ms t/16|73 good; 17ms t/7|74 good; 17ms t/22|75 good; 18ms t/38|76 good; 18ms t/16|77 good; 18ms t/28|78 good; 18ms t/12|79 good"
- "19ms t/15|80 good; 19ms t/2|81 good; 19ms t/9|82 good; 19ms t/0|83 good; 20ms t/1|84 good; 20ms t/7|85 good; 20ms t/17|86 good; 20ms t/2|87 good"
- "21ms t/8|88 good; 21ms t/29|89 good; 21ms t/39|90 good; 21ms t/33|91 failing; 22ms t/33|92 good; 22ms t/37|93 good; 22ms t/3|94 good; 22ms t/8|95 good"
- "22ms t/20|96 good; 23ms t/7|97 good; 23ms t/14|98 good; 23ms t/5|99 good; 23ms t/19|100 good; 24ms t/35|101 good; 24ms t/1|102 good; 24ms t/37|103 good"
- "24ms t/14|104 good; 25ms t/35|105 good; 25ms t/18|106 good; 25ms t/19|107 good; 25ms t/13|108 good; 26ms t/9|109 good; 26ms t/14|110 good; 26ms t/35|111 good"
- "26ms t/30|112 good; 27ms t/15|113 good; 27ms t/7|114 good; 27ms t/21|115 good; 27ms t/15|116 good; 27ms t/13|117 good; 28ms t/30|118 good; 28ms t/7|119 good"
- "28ms t/13|120 good; 28ms t/29|121 good; 29ms t/10|122 good; 29ms t/5|123 good; 29ms t/26|124 good; 29ms t/25|125 good; 30ms t/33|126 good; 30ms t/28|127 good"
- "30ms t/6|128 good; 30ms t/35|129 good; 31ms t/20|130 good; 31ms t/7|131 good; 31ms t/35|132 good; 31ms t/30|133 good; 32ms t/32|134 good; 32ms t/10|135 good"
- "32ms t/7|136 good; 32ms t/31|137 good; 33ms t/2|138 good; 33ms t/25|139 good; 33ms t/37|140 good; 33ms t/33|141 good; 33ms t/39|142 good; 34ms t/20|143 good"
- "34ms t/14|144 good; 34ms t/24|145 good; 34ms t/17|146 good; 35ms t/23|147 good; 35ms t/22|148 good; 35ms t/7|149 good; 35ms t/29|150 good; 36ms t/5|151 good"
- "36ms t/27|152 good; 36ms t/4|153 good; 36ms t/23|154 good; 37ms t/7|155 good; 37ms t/8|156 good; 37ms t/5|157 good; 37ms t/28|158 good; 38ms t/20|159 good"
- "38ms t/32|160 good; 38ms t/10|161 good; 38ms t/20|162 good; 38ms t/5|163 good; 39ms t/16|164 good; 39ms t/17|165 good; 39ms t/38|166 good; 39ms t/8|167 good"
- "40ms t/9|168 good; 40ms t/30|169 good; 40ms t/20|170 good; 40ms t/19|171 good; 41ms t/10|172 good; 41ms t/20|173 good; 41ms t/26|174 good; 41ms t/39|175 good"
- "42ms t/35|176 good; 42ms t/30|177 good; 42ms t/37|178 good; 42ms t/32|179 good; 43ms t/31|180 good; 43ms t/37|181 good; 43ms t/10|182 good; 43ms t/39|183 good"
- "44ms t/0|184 good; 44ms t/28|185 good; 44ms t/3|186 good; 44ms t/0|187 good; 44ms t/34|188 good; 45ms t/29|189 good; 45ms t/7|190 good; 45ms t/0|191 good"
- "45ms t/35|192 good; 46ms t/7|193 good; 46ms t/2|194 good; 46ms t/12|195 good; 46ms t/7|196 good; 47ms t/7|197 good; 47ms t/10|198 good; 47ms t/24|199 good"
- "47ms t/28|200 good; 48ms t/19|201 good; 48ms t/33|202 good; 48ms t/3|203 good; 48ms t/24|204 good; 49ms t/38|205 good; 49ms t/37|206 good; 49ms t/14|207 good"
- "49ms t/1|208 good; 50ms t/11|209 good; 50ms t/27|210 good; 50ms t/0|211 good; 50ms t/20|212 good; 50ms t/7|213 good; 51ms t/23|214 good; 51ms t/24|215 good"
- "51ms t/22|216 good; 51ms t/18|217 good; 52ms t/7|218 good; 52ms t/33|219 good; 52ms t/13|220 good; 52ms t/4|221 good; 53ms t/24|222 good; 53ms t/6|223 good"
- "53ms t/8|224 good; 53ms t/0|225 good; 54ms t/10|226 good; 54ms t/7|227 good; 54ms t/10|228 good; 54ms t/15|229 good; 55ms t/33|230 good; 55ms t/17|231 good"
- "55ms t/8|232 good; 55ms t/35|233 good; 55ms t/9|234 good; 56ms t/0|235 good; 56ms t/30|236 good; 56ms t/30|237 good; 56ms t/25|238 good; 57ms t/34|239 good"
- "57ms t/15|240 good; 57ms t/35|241 good; 57ms t/37|242 good; 58ms t/7|243 good; 58ms t/31|244 good; 58ms t/33|245 good; 58ms t/26|246 good; 59ms t/4|247 good"
- "59ms t/32|248 good; 59ms t/19|249 good; 59ms t/12|250 good; 60ms t/27|251 good; 60ms t/37|252 good; 60ms t/14|253 good; 60ms t/23|254 good; 61ms t/8|255 good"
- "61ms t/19|256 good; 61ms t/30|257 good; 61ms t/25|258 good; 61ms t/16|259 good; 62ms t/24|260 good; 62ms t/5|261 good; 62ms t/11|262 good; 62ms t/10|263 good"
- "63ms t/23|264 good; 63ms t/4|265 good; 63ms t/3|266 good; 63ms t/23|267 good; 64ms t/13|268 good; 64ms t/1|269 good; 64ms t/18|270 good; 64ms t/34|271 good"
- "65ms t/14|272 good; 65ms t/25|273 good; 65ms t/36|274 good; 65ms t/22|275 good; 66ms t/1|276 good; 66ms t/18|277 good; 66ms t/23|278 good; 66ms t/31|279 good"
- "66ms t/15|280 good; 67ms t/22|281 good; 67ms t/26|282 good; 67ms t/23|283 good; 67ms t/39|284 good; 68ms t/39|285 good; 68ms t/2|286 good; 68ms t/13|287 good"
- "68ms t/32|288 good; 69ms t/15|289 good; 69ms t/9|290 good; 69ms t/8|291 good; 69ms t/28|292 good; 70ms t/5|293 good; 70ms t/7|294 good; 70ms t/4|295 good"
- "70ms t/29|296 good; 71ms t/16|297 good; 71ms t/8|298 good; 71ms t/9|299 good; 71ms t/24|300 good; 72ms t/11|301 good; 72ms t/2|302 good; 72ms t/10|303 good"
- "72ms t/39|304 good; 72ms t/3|305 good; 73ms t/12|306 good; 73ms t/23|307 good; 73ms t/38|308 good; 73ms t/3|309 good; 74ms t/35|310 good; 74ms t/35|311 good"
- "74ms t/2|312 good; 74ms t/0|313 good; 75ms t/39|314 good; 75ms t/29|315 good; 75ms t/18|316 good; 75ms t/4|317 good; 76ms t/19|318 good; 76ms t/29|319 good"
- "76ms t/20|320 good; 76ms t/2|321 good; 77ms t/28|322 good; 77ms t/5|323 good; 77ms t/18|324 good; 77ms t/16|325 good; 77ms t/9|326 good; 78ms t/38|327 good"
- "78ms t/9|328 good; 78ms t/15|329 good; 78ms t/14|330 good; 79ms t/30|331 good; 79ms t/10|332 good; 79ms t/34|333 good; 79ms t/19|334 good; 80ms t/22|335 good"
- "80ms t/36|336 good; 80ms t/29|337 good; 80ms t/38|338 good; 81ms t/22|339 good; 81ms t/26|340 good; 81ms t/10|341 good; 81ms t/30|342 good; 82ms t/37|343 good"
- "82ms t/2|344 good; 82ms t/22|345 good; 82ms t/17|346 good; 83ms t/10|347 good; 83ms t/16|348 good; 83ms t/10|349 good; 83ms t/7|350 good; 83ms t/24|351 good"
- "84ms t/24|352 good; 84ms t/9|353 good; 84ms t/24|354 good; 84ms t/24|355 good; 85ms t/10|356 good; 85ms t/13|357 good; 85ms t/10|358 good; 85ms t/11|359 good"
- "86ms t/1|360 good; 86ms t/1|361 good; 86ms t/15|362 good; 86ms t/29|363 good; 87ms t/6|364 good; 87ms t/17|365 good; 87ms t/24|366 good; 87ms t/23|367 good"
- "88ms t/1|368 good; 88ms t/25|369 good; 88ms t/2|370 good; 88ms t/10|371 good; 88ms t/20|372 good; 89ms t/1|373 good; 89ms t/19|374 good; 89ms t/6|375 good"
- "89ms t/2|376 good; 90ms t/38|377 good; 90ms t/19|378 good; 90ms t/21|379 good; 90ms t/31|380 good; 91ms t/4|381 good; 91ms t/12|382 good; 91ms t/23|383 good"
- "91ms t/4|384 good; 92ms t/38|385 good; 92ms t/31|386 good; 92ms t/28|387 good; 92ms t/1|388 good; 93ms t/30|389 good; 93ms t/28|390 good; 93ms t/28|391 good"
- "93ms t/4|392 good; 94ms t/34|393 good; 94ms t/14|394 good; 94ms t/7|395 good; 94ms t/18|396 good; 94ms t/21|397 good; 95ms t/1|398 good; 95ms t/1|399 good"
- "95ms t/39|400 good; 95ms t/2|401 good; 96ms t/34|402 good; 96ms t/19|403 good; 96ms t/2|404 good; 96ms t/7|405 good; 97ms t/5|406 good; 97ms t/12|407 good"
- "97ms t/27|408 good; 97ms t/37|409 good; 98ms t/12|410 good; 98ms t/33|411 good; 98ms t/36|412 good; 98ms t/39|413 good; 99ms t/5|414 good; 99ms t/4|415 good"
- "99ms t/8|416 good; 99ms t/13|417 good"
