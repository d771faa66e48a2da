# A close cut off the split of a batch, and its accepted parts were sent again.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"three","on_expired":"dead_letter","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"35ms","lasts":"50ms","trouble":{"SessionChanges":"east"}}
- {"at":"60ms","lasts":"120s","trouble":{"Server":{"Flaky":{"stores":false}}}}
- {"at":"60ms","lasts":"5s","trouble":{"SessionChanges":"east"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 3570572903
segment_bytes: 65536
server: {"batch":{"linger":"500ms","max_bytes":524288,"max_messages":1000},"capacity":3,"fixed_address":true,"is_parallel":false,"keeps_up":false,"latency":"400ms"}
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/15|0 good; 0ns t/24|1 good; 0ns t/35|2 failing; 0ns t/36|3 good; 0ns t/23|4 good; 1ms t/12|5 good; 1ms t/8|6 good; 1ms t/26|7 good"
- "1ms t/13|8 good; 1ms t/32|9 good; 2ms t/15|10 good; 2ms t/27|11 good; 2ms t/39|12 good; 2ms t/39|13 good; 2ms t/15|14 good; 3ms t/21|15 good"
- "3ms t/28|16 good; 3ms t/5|17 good; 3ms t/19|18 good; 3ms t/32|19 good; 4ms t/21|20 good; 4ms t/4|21 good; 4ms t/10|22 good; 4ms t/26|23 good"
- "4ms t/32|24 good; 5ms t/11|25 good; 5ms t/23|26 good; 5ms t/5|27 good; 5ms t/37|28 good; 5ms t/4|29 good; 6ms t/16|30 good; 6ms t/30|31 good"
- "6ms t/30|32 good; 6ms t/5|33 good; 6ms t/22|34 good; 7ms t/0|35 good; 7ms t/16|36 good; 7ms t/16|37 good; 7ms t/34|38 good; 7ms t/10|39 good"
- "8ms t/6|40 good; 8ms t/30|41 good; 8ms t/30|42 good; 8ms t/30|43 good; 8ms t/7|44 failing; 9ms t/16|45 good; 9ms t/10|46 good; 9ms t/21|47 good"
- "9ms t/11|48 good; 9ms t/17|49 good; 10ms t/4|50 good; 10ms t/18|51 good; 10ms t/6|52 good; 10ms t/33|53 good; 10ms t/14|54 good; 11ms t/2|55 good"
- "11ms t/0|56 good; 11ms t/25|57 good; 11ms t/29|58 good; 11ms t/11|59 good; 12ms t/36|60 good; 12ms t/14|61 good; 12ms t/29|62 good; 12ms t/29|63 good"
- "12ms t/30|64 good; 13ms t/1|65 good; 13ms t/30|66 good; 13ms t/36|67 good; 13ms t/2|68 good; 13ms t/14|69 good; 14ms t/23|70 good; 14ms t/3|71 good"
- "14ms t/32|72 good; 14ms t/9|73 good; 14ms t/36|74 good; 15ms t/4|75 good; 15ms t/29|76 good; 15ms t/16|77 good; 15ms t/17|78 good; 15ms t/34|79 good"
- "16ms t/16|80 good; 16ms t/30|81 good; 16ms t/13|82 good; 16ms t/28|83 good; 16ms t/3|84 good; 17ms t/37|85 good; 17ms t/23|86 good; 17ms t/29|87 good"
- "17ms t/30|88 good; 17ms t/8|89 good; 18ms t/35|90 good; 18ms t/5|91 good; 18ms t/29|92 good; 18ms t/27|93 good; 18ms t/16|94 good; 19ms t/0|95 good"
- "19ms t/10|96 good; 19ms t/11|97 good; 19ms t/6|98 good; 19ms t/11|99 good; 20ms t/18|100 good; 20ms t/27|101 good; 20ms t/11|102 good; 20ms t/20|103 good"
- "20ms t/8|104 good; 21ms t/9|105 good; 21ms t/24|106 good; 21ms t/15|107 good; 21ms t/8|108 good; 21ms t/15|109 good; 22ms t/29|110 good; 22ms t/19|111 good"
- "22ms t/24|112 good; 22ms t/37|113 good; 22ms t/21|114 good; 23ms t/28|115 good; 23ms t/0|116 good; 23ms t/26|117 good; 23ms t/5|118 good; 23ms t/35|119 good"
- "24ms t/20|120 good; 24ms t/36|121 good; 24ms t/37|122 good; 24ms t/15|123 good; 25ms t/34|124 good; 25ms t/7|125 good; 25ms t/1|126 good; 25ms t/25|127 good"
- "25ms t/26|128 good; 26ms t/28|129 good; 26ms t/30|130 good; 26ms t/12|131 good; 26ms t/32|132 good; 26ms t/37|133 good; 27ms t/26|134 good; 27ms t/28|135 good"
- "27ms t/23|136 good; 27ms t/35|137 good; 27ms t/33|138 good; 28ms t/30|139 good; 28ms t/12|140 good; 28ms t/2|141 good; 28ms t/37|142 good; 28ms t/2|143 good"
- "29ms t/11|144 good; 29ms t/22|145 good; 29ms t/33|146 good; 29ms t/34|147 good; 29ms t/13|148 good; 30ms t/0|149 good; 30ms t/29|150 good; 30ms t/0|151 good"
- "30ms t/39|152 good; 30ms t/35|153 good; 31ms t/4|154 good; 31ms t/12|155 good; 31ms t/6|156 good; 31ms t/13|157 good; 31ms t/22|158 good; 32ms t/27|159 good"
- "32ms t/12|160 good; 32ms t/13|161 good; 32ms t/3|162 good; 32ms t/13|163 good; 33ms t/16|164 good; 33ms t/34|165 good; 33ms t/17|166 good; 33ms t/5|167 good"
- "33ms t/10|168 good; 34ms t/32|169 good; 34ms t/0|170 good; 34ms t/35|171 good; 34ms t/16|172 good; 34ms t/12|173 good; 35ms t/4|174 good; 35ms t/3|175 good"
- "35ms t/13|176 good; 35ms t/22|177 failing; 35ms t/21|178 good; 36ms t/27|179 good; 36ms t/31|180 good; 36ms t/16|181 good; 36ms t/12|182 good; 36ms t/34|183 good"
- "37ms t/22|184 good; 37ms t/35|185 good; 37ms t/24|186 good; 37ms t/2|187 good; 37ms t/21|188 good; 38ms t/22|189 good; 38ms t/7|190 good; 38ms t/12|191 good"
- "38ms t/32|192 good; 38ms t/14|193 good; 39ms t/14|194 good; 39ms t/32|195 good; 39ms t/3|196 good; 39ms t/25|197 good; 39ms t/5|198 good; 40ms t/8|199 good"
- "40ms t/27|200 good; 40ms t/9|201 good; 40ms t/32|202 good; 40ms t/27|203 good; 41ms t/2|204 good; 41ms t/17|205 good; 41ms t/16|206 good; 41ms t/21|207 good"
- "41ms t/28|208 good; 42ms t/19|209 good; 42ms t/24|210 good; 42ms t/20|211 good; 42ms t/31|212 good; 42ms t/31|213 good; 43ms t/15|214 good; 43ms t/25|215 good"
- "43ms t/10|216 good; 43ms t/34|217 good; 43ms t/28|218 good; 44ms t/13|219 good; 44ms t/18|220 good; 44ms t/37|221 good; 44ms t/12|222 good; 44ms t/14|223 good"
- "45ms t/23|224 good; 45ms t/39|225 good; 45ms t/21|226 good; 45ms t/38|227 good; 45ms t/26|228 good; 46ms t/18|229 good; 46ms t/21|230 good; 46ms t/31|231 good"
- "46ms t/31|232 good; 46ms t/31|233 good; 47ms t/0|234 good; 47ms t/26|235 good; 47ms t/17|236 good; 47ms t/35|237 good; 47ms t/5|238 good; 48ms t/31|239 good"
- "48ms t/20|240 good; 48ms t/34|241 good; 48ms t/26|242 good; 48ms t/11|243 good; 49ms t/22|244 good; 49ms t/21|245 good; 49ms t/3|246 good; 49ms t/11|247 good"
- "50ms t/24|248 good; 50ms t/12|249 good; 50ms t/27|250 good; 50ms t/4|251 good; 50ms t/35|252 good; 51ms t/17|253 good; 51ms t/36|254 good; 51ms t/28|255 good"
- "51ms t/25|256 good; 51ms t/24|257 good; 52ms t/25|258 good; 52ms t/21|259 good; 52ms t/21|260 good; 52ms t/0|261 good; 52ms t/1|262 good; 53ms t/24|263 good"
- "53ms t/23|264 good; 53ms t/8|265 good; 53ms t/34|266 good; 53ms t/31|267 good; 54ms t/38|268 good; 54ms t/4|269 good; 54ms t/3|270 good; 54ms t/12|271 good"
- "54ms t/36|272 good; 55ms t/6|273 good; 55ms t/9|274 good; 55ms t/30|275 good; 55ms t/5|276 good; 55ms t/17|277 good; 56ms t/32|278 good; 56ms t/23|279 good"
- "56ms t/28|280 good; 56ms t/17|281 good; 56ms t/27|282 good; 57ms t/15|283 good; 57ms t/33|284 good; 57ms t/8|285 good; 57ms t/24|286 good; 57ms t/3|287 good"
- "58ms t/39|288 good; 58ms t/23|289 good; 58ms t/32|290 good; 58ms t/36|291 good; 58ms t/30|292 good; 59ms t/8|293 good; 59ms t/31|294 good; 59ms t/24|295 good"
- "59ms t/18|296 good; 59ms t/26|297 good; 60ms t/3|298 good; 60ms t/12|299 good; 60ms t/9|300 good; 60ms t/2|301 good; 60ms t/17|302 good; 61ms t/38|303 good"
- "61ms t/13|304 good; 61ms t/30|305 good; 61ms t/28|306 good; 61ms t/9|307 good; 62ms t/4|308 good; 62ms t/32|309 good; 62ms t/21|310 good; 62ms t/23|311 good"
- "62ms t/25|312 good; 63ms t/39|313 good; 63ms t/7|314 good; 63ms t/10|315 good; 63ms t/14|316 good; 63ms t/39|317 good; 64ms t/6|318 good; 64ms t/14|319 good"
- "64ms t/21|320 good; 64ms t/37|321 good; 64ms t/4|322 good; 65ms t/15|323 good; 65ms t/9|324 good; 65ms t/16|325 good; 65ms t/18|326 good; 65ms t/36|327 good"
- "66ms t/30|328 good; 66ms t/6|329 good; 66ms t/33|330 good; 66ms t/27|331 good; 66ms t/27|332 good; 67ms t/24|333 good; 67ms t/8|334 good; 67ms t/36|335 good"
- "67ms t/28|336 good; 67ms t/7|337 good; 68ms t/24|338 good; 68ms t/29|339 good; 68ms t/3|340 good; 68ms t/39|341 good; 68ms t/2|342 good; 69ms t/7|343 good"
- "69ms t/22|344 good; 69ms t/37|345 good; 69ms t/32|346 good; 69ms t/6|347 good; 70ms t/31|348 good; 70ms t/13|349 good; 70ms t/19|350 good; 70ms t/3|351 good"
- "70ms t/35|352 good; 71ms t/27|353 good; 71ms t/33|354 good; 71ms t/30|355 good; 71ms t/25|356 good; 71ms t/10|357 good; 72ms t/16|358 good; 72ms t/6|359 good"
- "72ms t/0|360 good; 72ms t/15|361 good; 72ms t/25|362 good; 73ms t/7|363 good; 73ms t/24|364 good; 73ms t/25|365 good; 73ms t/15|366 good; 73ms t/35|367 good"
- "74ms t/24|368 good; 74ms t/4|369 good; 74ms t/32|370 good; 74ms t/19|371 good; 75ms t/4|372 good; 75ms t/30|373 good; 75ms t/14|374 good; 75ms t/11|375 good"
- "75ms t/18|376 good; 76ms t/4|377 good; 76ms t/26|378 good; 76ms t/25|379 good; 76ms t/16|380 good; 76ms t/5|381 good; 77ms t/5|382 good; 77ms t/11|383 good"
- "77ms t/23|384 good; 77ms t/8|385 good; 77ms t/2|386 good; 78ms t/36|387 good; 78ms t/13|388 good; 78ms t/25|389 good; 78ms t/15|390 good; 78ms t/8|391 good"
- "79ms t/22|392 good; 79ms t/4|393 good; 79ms t/36|394 good; 79ms t/1|395 good; 79ms t/34|396 good; 80ms t/4|397 good; 80ms t/17|398 good; 80ms t/27|399 good"
- "80ms t/15|400 good; 80ms t/18|401 good; 81ms t/36|402 good; 81ms t/9|403 good; 81ms t/30|404 good; 81ms t/16|405 good; 81ms t/35|406 good; 82ms t/3|407 good"
- "82ms t/15|408 good; 82ms t/19|409 good; 82ms t/17|410 good; 82ms t/16|411 good; 83ms t/28|412 good; 83ms t/39|413 good; 83ms t/31|414 good; 83ms t/9|415 good"
- "83ms t/28|416 good; 84ms t/19|417 good; 84ms t/14|418 good; 84ms t/11|419 good; 84ms t/37|420 good; 84ms t/26|421 good; 85ms t/6|422 good; 85ms t/0|423 good"
- "85ms t/22|424 good; 85ms t/13|425 good; 85ms t/26|426 good; 86ms t/15|427 good; 86ms t/18|428 good; 86ms t/8|429 good; 86ms t/30|430 good; 86ms t/19|431 good"
- "87ms t/17|432 good; 87ms t/6|433 good; 87ms t/7|434 good; 87ms t/11|435 good; 87ms t/27|436 good; 88ms t/18|437 good; 88ms t/27|438 good; 88ms t/28|439 good"
- "88ms t/38|440 good; 88ms t/21|441 good; 89ms t/36|442 good; 89ms t/23|443 good; 89ms t/6|444 good; 89ms t/30|445 good; 89ms t/36|446 good; 90ms t/22|447 good"
- "90ms t/8|448 good; 90ms t/8|449 good; 90ms t/14|450 good; 90ms t/12|451 good; 91ms t/36|452 good; 91ms t/7|453 good; 91ms t/7|454 good; 91ms t/30|455 good"
- "91ms t/20|456 good; 92ms t/39|457 good; 92ms t/9|458 good; 92ms t/3|459 good; 92ms t/27|460 good; 92ms t/39|461 good; 93ms t/37|462 good; 93ms t/37|463 good"
- "93ms t/14|464 good; 93ms t/9|465 good; 93ms t/36|466 good; 94ms t/25|467 good; 94ms t/27|468 good; 94ms t/16|469 good; 94ms t/28|470 good; 94ms t/36|471 good"
- "95ms t/10|472 good; 95ms t/22|473 good; 95ms t/22|474 good; 95ms t/18|475 good; 95ms t/23|476 good; 96ms t/29|477 good; 96ms t/10|478 good; 96ms t/2|479 good"
- "96ms t/36|480 good; 96ms t/28|481 good; 97ms t/23|482 good; 97ms t/5|483 good; 97ms t/39|484 good; 97ms t/14|485 good; 97ms t/10|486 good; 98ms t/26|487 good"
- "98ms t/25|488 good; 98ms t/0|489 good; 98ms t/16|490 good; 98ms t/11|491 good; 99ms t/18|492 good; 99ms t/12|493 good; 99ms t/23|494 good; 99ms t/33|495 good"
