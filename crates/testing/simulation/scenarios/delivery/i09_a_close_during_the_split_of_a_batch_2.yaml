# A close cut off the split of a batch, and its accepted parts were sent again.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":1,"route":"route"}
ephemeral: false
faults:
- {"at":"2ms","lasts":"5s","trouble":{"Server":"Failing"}}
- {"at":"40ms","lasts":"5s","trouble":{"SessionChanges":"east"}}
- {"at":"52ms","lasts":"120s","trouble":{"SessionChanges":"east"}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 3570579299
segment_bytes: 16384
server: {"batch":null,"capacity":1000,"fixed_address":false,"is_parallel":false,"keeps_up":false,"latency":"400ms"}
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/1|0 good; 0ns t/2|1 good; 0ns t/4|2 good; 0ns t/0|3 good; 0ns t/3|4 good; 1ms t/1|5 good; 1ms t/4|6 good; 1ms t/2|7 good"
- "1ms t/0|8 good; 2ms t/0|9 good; 2ms t/3|10 good; 2ms t/0|11 good; 2ms t/1|12 good; 3ms t/2|13 good; 3ms t/4|14 good; 3ms t/2|15 good"
- "3ms t/1|16 good; 4ms t/2|17 good; 4ms t/2|18 good; 4ms t/0|19 failing; 4ms t/2|20 good; 5ms t/0|21 good; 5ms t/4|22 good; 5ms t/2|23 good"
- "5ms t/0|24 good; 6ms t/4|25 good; 6ms t/2|26 good; 6ms t/1|27 good; 6ms t/3|28 good; 7ms t/2|29 good; 7ms t/1|30 good; 7ms t/0|31 good"
- "7ms t/0|32 good; 8ms t/2|33 good; 8ms t/1|34 good; 8ms t/3|35 good; 8ms t/3|36 good; 9ms t/2|37 good; 9ms t/1|38 good; 9ms t/3|39 good"
- "9ms t/0|40 good; 10ms t/0|41 good; 10ms t/2|42 good; 10ms t/1|43 good; 10ms t/3|44 good; 10ms t/2|45 good; 11ms t/2|46 good; 11ms t/3|47 good"
- "11ms t/0|48 good; 11ms t/4|49 good; 12ms t/0|50 good; 12ms t/2|51 good; 12ms t/4|52 good; 12ms t/4|53 good; 13ms t/1|54 good; 13ms t/3|55 good"
- "13ms t/2|56 good; 13ms t/0|57 good; 14ms t/2|58 good; 14ms t/2|59 good; 14ms t/1|60 good; 14ms t/2|61 good; 15ms t/1|62 good; 15ms t/2|63 good"
- "15ms t/0|64 good; 15ms t/3|65 good; 16ms t/1|66 good; 16ms t/3|67 good; 16ms t/0|68 good; 16ms t/4|69 good; 17ms t/1|70 good; 17ms t/2|71 good"
- "17ms t/2|72 good; 17ms t/2|73 good; 18ms t/1|74 good; 18ms t/4|75 good; 18ms t/3|76 good; 18ms t/4|77 good; 19ms t/4|78 good; 19ms t/3|79 good"
- "19ms t/2|80 good; 19ms t/0|81 good; 20ms t/3|82 good; 20ms t/0|83 good; 20ms t/2|84 good; 20ms t/3|85 good; 20ms t/1|86 good; 21ms t/0|87 good"
- "21ms t/4|88 good; 21ms t/0|89 good; 21ms t/3|90 good; 22ms t/3|91 good; 22ms t/3|92 good; 22ms t/3|93 good; 22ms t/2|94 good; 23ms t/2|95 good"
- "23ms t/0|96 good; 23ms t/1|97 good; 23ms t/4|98 good; 24ms t/3|99 good; 24ms t/3|100 good; 24ms t/3|101 good; 24ms t/3|102 good; 25ms t/1|103 good"
- "25ms t/3|104 good; 25ms t/1|105 good; 25ms t/4|106 good; 26ms t/1|107 good; 26ms t/3|108 good; 26ms t/4|109 good; 26ms t/2|110 good; 27ms t/1|111 good"
- "27ms t/0|112 good; 27ms t/1|113 good; 27ms t/0|114 good; 28ms t/1|115 good; 28ms t/4|116 good; 28ms t/1|117 good; 28ms t/2|118 good; 29ms t/3|119 good"
- "29ms t/3|120 good; 29ms t/4|121 good; 29ms t/2|122 good; 30ms t/3|123 good; 30ms t/0|124 good; 30ms t/4|125 good; 30ms t/3|126 good; 30ms t/1|127 good"
- "31ms t/4|128 good; 31ms t/4|129 good; 31ms t/3|130 good; 31ms t/2|131 good; 32ms t/3|132 good; 32ms t/1|133 good; 32ms t/2|134 good; 32ms t/4|135 good"
- "33ms t/3|136 good; 33ms t/0|137 good; 33ms t/2|138 good; 33ms t/3|139 good; 34ms t/3|140 good; 34ms t/2|141 good; 34ms t/3|142 good; 34ms t/4|143 good"
- "35ms t/0|144 good; 35ms t/2|145 good; 35ms t/1|146 good; 35ms t/2|147 good; 36ms t/1|148 good; 36ms t/4|149 good; 36ms t/3|150 good; 36ms t/2|151 good"
- "37ms t/4|152 good; 37ms t/3|153 good; 37ms t/4|154 good; 37ms t/4|155 good; 38ms t/0|156 good; 38ms t/1|157 good; 38ms t/3|158 good; 38ms t/2|159 good"
- "39ms t/1|160 good; 39ms t/4|161 good; 39ms t/2|162 good; 39ms t/4|163 good; 40ms t/2|164 good; 40ms t/1|165 good; 40ms t/3|166 good; 40ms t/3|167 good"
- "40ms t/3|168 good; 41ms t/0|169 good; 41ms t/4|170 good; 41ms t/2|171 good; 41ms t/0|172 good; 42ms t/2|173 good; 42ms t/4|174 good; 42ms t/3|175 good"
- "42ms t/0|176 good; 43ms t/3|177 good; 43ms t/4|178 good; 43ms t/0|179 good; 43ms t/0|180 good; 44ms t/3|181 good; 44ms t/3|182 good; 44ms t/4|183 good"
- "44ms t/0|184 good; 45ms t/1|185 good; 45ms t/2|186 good; 45ms t/1|187 good; 45ms t/1|188 good; 46ms t/1|189 good; 46ms t/2|190 good; 46ms t/2|191 good"
- "46ms t/3|192 good; 47ms t/1|193 good; 47ms t/3|194 good; 47ms t/2|195 good; 47ms t/0|196 good; 48ms t/0|197 good; 48ms t/1|198 good; 48ms t/3|199 good"
- "48ms t/0|200 good; 49ms t/3|201 good; 49ms t/3|202 good; 49ms t/0|203 good; 49ms t/1|204 good; 50ms t/1|205 good; 50ms t/0|206 good; 50ms t/3|207 good"
- "50ms t/0|208 good; 50ms t/2|209 good; 51ms t/4|210 good; 51ms t/2|211 good; 51ms t/4|212 good; 51ms t/1|213 good; 52ms t/4|214 good; 52ms t/2|215 good"
- "52ms t/1|216 good; 52ms t/0|217 good; 53ms t/3|218 good; 53ms t/3|219 good; 53ms t/2|220 good; 53ms t/3|221 good; 54ms t/4|222 good; 54ms t/0|223 good"
- "54ms t/2|224 good; 54ms t/1|225 good; 55ms t/2|226 good; 55ms t/0|227 good; 55ms t/0|228 good; 55ms t/0|229 good; 56ms t/3|230 good; 56ms t/2|231 good"
- "56ms t/3|232 good; 56ms t/0|233 good; 57ms t/0|234 good; 57ms t/4|235 good; 57ms t/3|236 good; 57ms t/2|237 good; 58ms t/2|238 good; 58ms t/1|239 good"
- "58ms t/3|240 good; 58ms t/4|241 good; 59ms t/1|242 good; 59ms t/4|243 good; 59ms t/1|244 good; 59ms t/0|245 good; 60ms t/0|246 good; 60ms t/4|247 good"
- "60ms t/1|248 good; 60ms t/2|249 good; 60ms t/1|250 good; 61ms t/1|251 good; 61ms t/2|252 good; 61ms t/2|253 good; 61ms t/2|254 good; 62ms t/0|255 good"
- "62ms t/2|256 good; 62ms t/1|257 good; 62ms t/4|258 good; 63ms t/4|259 good; 63ms t/0|260 good; 63ms t/0|261 good; 63ms t/1|262 good; 64ms t/1|263 good"
- "64ms t/0|264 good; 64ms t/4|265 good; 64ms t/3|266 good; 65ms t/1|267 good; 65ms t/0|268 good; 65ms t/4|269 good; 65ms t/1|270 good; 66ms t/3|271 good"
- "66ms t/0|272 good; 66ms t/0|273 good; 66ms t/0|274 good; 67ms t/0|275 good; 67ms t/4|276 good; 67ms t/1|277 good; 67ms t/1|278 good; 68ms t/1|279 good"
- "68ms t/0|280 good; 68ms t/0|281 good; 68ms t/0|282 good; 69ms t/1|283 good; 69ms t/4|284 good; 69ms t/3|285 good; 69ms t/2|286 good; 70ms t/4|287 good"
- "70ms t/1|288 good; 70ms t/4|289 good; 70ms t/2|290 good; 70ms t/0|291 good; 71ms t/1|292 good; 71ms t/2|293 good; 71ms t/2|294 good; 71ms t/1|295 good"
- "72ms t/2|296 good; 72ms t/4|297 good; 72ms t/0|298 good; 72ms t/4|299 good; 73ms t/4|300 good; 73ms t/2|301 good; 73ms t/3|302 good; 73ms t/2|303 good"
- "74ms t/1|304 good; 74ms t/4|305 good; 74ms t/2|306 good; 74ms t/4|307 good; 75ms t/2|308 good; 75ms t/0|309 good; 75ms t/0|310 good; 75ms t/3|311 good"
- "76ms t/2|312 good; 76ms t/3|313 good; 76ms t/0|314 good; 76ms t/1|315 good; 77ms t/4|316 good; 77ms t/3|317 good; 77ms t/4|318 good; 77ms t/4|319 good"
- "78ms t/2|320 good; 78ms t/0|321 good; 78ms t/3|322 good; 78ms t/2|323 good; 79ms t/3|324 good; 79ms t/4|325 good; 79ms t/4|326 good; 79ms t/2|327 good"
- "80ms t/0|328 good; 80ms t/0|329 good; 80ms t/2|330 good; 80ms t/3|331 good; 80ms t/1|332 good; 81ms t/3|333 good; 81ms t/2|334 good; 81ms t/0|335 good"
- "81ms t/1|336 good; 82ms t/1|337 good; 82ms t/0|338 good; 82ms t/3|339 good; 82ms t/0|340 good; 83ms t/0|341 good; 83ms t/3|342 good; 83ms t/0|343 good"
- "83ms t/0|344 good; 84ms t/1|345 good; 84ms t/3|346 good; 84ms t/0|347 good; 84ms t/4|348 good; 85ms t/4|349 good; 85ms t/0|350 good; 85ms t/4|351 good"
- "85ms t/2|352 good; 86ms t/4|353 good; 86ms t/3|354 good; 86ms t/0|355 good; 86ms t/0|356 good; 87ms t/0|357 good; 87ms t/0|358 good; 87ms t/3|359 good"
- "87ms t/1|360 good; 88ms t/0|361 good; 88ms t/3|362 good; 88ms t/1|363 good; 88ms t/1|364 good; 89ms t/1|365 good; 89ms t/4|366 good; 89ms t/3|367 good"
- "89ms t/4|368 good; 90ms t/2|369 good; 90ms t/1|370 good; 90ms t/0|371 good; 90ms t/0|372 good; 90ms t/3|373 good; 91ms t/0|374 good; 91ms t/3|375 good"
- "91ms t/2|376 good; 91ms t/1|377 good; 92ms t/1|378 good; 92ms t/3|379 good; 92ms t/2|380 good; 92ms t/3|381 good; 93ms t/1|382 good; 93ms t/1|383 good"
- "93ms t/4|384 good; 93ms t/0|385 good; 94ms t/0|386 good; 94ms t/4|387 good; 94ms t/1|388 good; 94ms t/4|389 good; 95ms t/0|390 good; 95ms t/4|391 good"
- "95ms t/4|392 good; 95ms t/0|393 good; 96ms t/2|394 good; 96ms t/3|395 good; 96ms t/2|396 good; 96ms t/3|397 good; 97ms t/3|398 good; 97ms t/4|399 good"
- "97ms t/1|400 good; 97ms t/4|401 good; 98ms t/1|402 good; 98ms t/2|403 good; 98ms t/2|404 good; 98ms t/0|405 good; 99ms t/1|406 good; 99ms t/0|407 good"
- "99ms t/3|408 good; 99ms t/3|409 good"
