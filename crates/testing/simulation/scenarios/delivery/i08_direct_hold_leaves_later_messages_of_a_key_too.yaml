# `direct_hold` left a message with the source, but not a later one of its key.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"one","on_expired":"dead_letter","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"6.979s","lasts":"120s","trouble":{"Server":"Missing"}}
- {"at":"21.553s","lasts":"5s","trouble":{"Server":"Missing"}}
- {"at":"61.712s","lasts":"5s","trouble":{"Server":{"Overloaded":3}}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: {"DirectHold":{"send_retry_budget":"16s"}}
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1
seed: 3797725998
segment_bytes: 65536
server: {"batch":null,"capacity":3,"fixed_address":true,"is_parallel":true,"keeps_up":false,"latency":"100ms"}
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/11|0 good; 173ms t/32|1 good; 347ms t/2|2 good; 521ms t/19|3 good; 695ms t/22|4 good; 869ms t/19|5 good; 1.043s t/32|6 good; 1.217s t/2|7 good"
- "1.391s t/13|8 good; 1.565s t/7|9 good; 1.739s t/27|10 good; 1.913s t/11|11 good; 2.086s t/12|12 good; 2.26s t/20|13 good; 2.434s t/11|14 good; 2.608s t/32|15 good"
- "2.782s t/3|16 good; 2.956s t/22|17 good; 3.13s t/15|18 good; 3.304s t/36|19 good; 3.478s t/22|20 good; 3.652s t/8|21 good; 3.826s t/28|22 good; 4s t/34|23 good"
- "4.173s t/15|24 good; 4.347s t/23|25 good; 4.521s t/10|26 good; 4.695s t/23|27 good; 4.869s t/13|28 good; 5.043s t/13|29 good; 5.217s t/32|30 good; 5.391s t/15|31 good"
- "5.565s t/0|32 good; 5.739s t/32|33 good; 5.913s t/36|34 good; 6.086s t/25|35 good; 6.26s t/11|36 good; 6.434s t/34|37 good; 6.608s t/26|38 good; 6.782s t/11|39 good"
- "6.956s t/14|40 good; 7.13s t/22|41 good; 7.304s t/22|42 good; 7.478s t/13|43 good; 7.652s t/10|44 good; 7.826s t/30|45 good; 8s t/12|46 good; 8.173s t/22|47 good"
- "8.347s t/1|48 good; 8.521s t/15|49 good; 8.695s t/1|50 good; 8.869s t/19|51 good; 9.043s t/7|52 good; 9.217s t/19|53 good; 9.391s t/27|54 good; 9.565s t/33|55 good"
- "9.739s t/7|56 good; 9.913s t/14|57 good; 10.086s t/8|58 good; 10.26s t/4|59 good; 10.434s t/28|60 good; 10.608s t/7|61 good; 10.782s t/12|62 good; 10.956s t/3|63 good"
- "11.13s t/0|64 good; 11.304s t/15|65 good; 11.478s t/36|66 good; 11.652s t/26|67 good; 11.826s t/24|68 good; 12s t/32|69 good; 12.173s t/3|70 good; 12.347s t/17|71 good"
- "12.521s t/38|72 good; 12.695s t/21|73 good; 12.869s t/30|74 good; 13.043s t/7|75 good; 13.217s t/37|76 good; 13.391s t/17|77 good; 13.565s t/21|78 good; 13.739s t/26|79 good"
- "13.913s t/5|80 good; 14.086s t/38|81 good; 14.26s t/26|82 good; 14.434s t/16|83 good; 14.608s t/32|84 good; 14.782s t/29|85 good; 14.956s t/38|86 good; 15.13s t/2|87 good"
- "15.304s t/38|88 good; 15.478s t/29|89 good; 15.652s t/19|90 good; 15.826s t/18|91 good; 16s t/21|92 good; 16.173s t/7|93 good; 16.347s t/23|94 good; 16.521s t/0|95 good"
- "16.695s t/20|96 good; 16.869s t/21|97 good; 17.043s t/0|98 good; 17.217s t/19|99 good; 17.391s t/12|100 good; 17.565s t/6|101 good; 17.739s t/25|102 good; 17.913s t/9|103 good"
- "18.086s t/6|104 good; 18.26s t/38|105 good; 18.434s t/11|106 good; 18.608s t/11|107 good; 18.782s t/20|108 good; 18.956s t/19|109 good; 19.13s t/35|110 good; 19.304s t/37|111 good"
- "19.478s t/21|112 good; 19.652s t/27|113 good; 19.826s t/11|114 good; 20s t/35|115 good; 20.173s t/10|116 good; 20.347s t/17|117 good; 20.521s t/10|118 good; 20.695s t/37|119 good"
- "20.869s t/2|120 good; 21.043s t/2|121 good; 21.217s t/11|122 good; 21.391s t/13|123 good; 21.565s t/21|124 good; 21.739s t/11|125 good; 21.913s t/23|126 good; 22.086s t/3|127 good"
- "22.26s t/8|128 good; 22.434s t/4|129 good; 22.608s t/8|130 good; 22.782s t/3|131 good; 22.956s t/12|132 good; 23.13s t/17|133 good; 23.304s t/26|134 good; 23.478s t/8|135 good"
- "23.652s t/31|136 good; 23.826s t/20|137 good; 24s t/32|138 good; 24.173s t/21|139 good; 24.347s t/19|140 good; 24.521s t/17|141 good; 24.695s t/38|142 good; 24.869s t/11|143 good"
- "25.043s t/14|144 good; 25.217s t/1|145 good; 25.391s t/38|146 good; 25.565s t/20|147 good; 25.739s t/10|148 good; 25.913s t/10|149 good; 26.086s t/29|150 good; 26.26s t/23|151 good"
- "26.434s t/16|152 good; 26.608s t/33|153 good; 26.782s t/16|154 good; 26.956s t/23|155 good; 27.13s t/37|156 good; 27.304s t/9|157 good; 27.478s t/38|158 good; 27.652s t/36|159 good"
- "27.826s t/28|160 good; 28s t/2|161 good; 28.173s t/20|162 good; 28.347s t/16|163 good; 28.521s t/35|164 good; 28.695s t/39|165 good; 28.869s t/2|166 good; 29.043s t/27|167 good"
- "29.217s t/39|168 good; 29.391s t/7|169 good; 29.565s t/11|170 good; 29.739s t/39|171 good; 29.913s t/2|172 good; 30.086s t/1|173 good; 30.26s t/3|174 good; 30.434s t/19|175 good"
- "30.608s t/27|176 good; 30.782s t/7|177 good; 30.956s t/24|178 good; 31.13s t/25|179 good; 31.304s t/27|180 good; 31.478s t/6|181 good; 31.652s t/20|182 good; 31.826s t/33|183 good"
- "32s t/22|184 good; 32.173s t/1|185 good; 32.347s t/35|186 good; 32.521s t/14|187 good; 32.695s t/0|188 good; 32.869s t/5|189 good; 33.043s t/31|190 good; 33.217s t/6|191 good"
- "33.391s t/12|192 good; 33.565s t/9|193 good; 33.739s t/4|194 good; 33.913s t/1|195 good; 34.086s t/33|196 good; 34.26s t/26|197 good; 34.434s t/20|198 good; 34.608s t/36|199 good"
- "34.782s t/3|200 good; 34.956s t/32|201 good; 35.13s t/17|202 good; 35.304s t/32|203 good; 35.478s t/9|204 good; 35.652s t/14|205 good; 35.826s t/3|206 good; 36s t/37|207 good"
- "36.173s t/31|208 good; 36.347s t/10|209 good; 36.521s t/6|210 good; 36.695s t/26|211 good; 36.869s t/16|212 good; 37.043s t/19|213 good; 37.217s t/22|214 good; 37.391s t/30|215 good"
- "37.565s t/12|216 good; 37.739s t/24|217 good; 37.913s t/30|218 good; 38.086s t/11|219 good; 38.26s t/27|220 good; 38.434s t/11|221 good; 38.608s t/35|222 good; 38.782s t/20|223 good"
- "38.956s t/32|224 good; 39.13s t/33|225 good; 39.304s t/11|226 good; 39.478s t/11|227 good; 39.652s t/5|228 good; 39.826s t/27|229 good; 40s t/24|230 good; 40.173s t/4|231 good"
- "40.347s t/38|232 good; 40.521s t/25|233 good; 40.695s t/36|234 good; 40.869s t/2|235 good; 41.043s t/13|236 good; 41.217s t/0|237 good; 41.391s t/19|238 good; 41.565s t/18|239 good"
- "41.739s t/32|240 good; 41.913s t/20|241 good; 42.086s t/6|242 good; 42.26s t/33|243 good; 42.434s t/16|244 good; 42.608s t/34|245 good; 42.782s t/10|246 good; 42.956s t/2|247 good"
- "43.13s t/28|248 good; 43.304s t/32|249 good; 43.478s t/38|250 good; 43.652s t/22|251 good; 43.826s t/18|252 good; 44s t/29|253 good; 44.173s t/17|254 good; 44.347s t/32|255 good"
- "44.521s t/29|256 good; 44.695s t/28|257 good; 44.869s t/11|258 good; 45.043s t/38|259 good; 45.217s t/2|260 good; 45.391s t/27|261 good; 45.565s t/20|262 good; 45.739s t/21|263 good"
- "45.913s t/22|264 good; 46.086s t/33|265 good; 46.26s t/9|266 good; 46.434s t/31|267 good; 46.608s t/29|268 good; 46.782s t/33|269 good; 46.956s t/36|270 good; 47.13s t/13|271 good"
- "47.304s t/9|272 good; 47.478s t/6|273 good; 47.652s t/21|274 good; 47.826s t/37|275 good; 48s t/12|276 good; 48.173s t/2|277 good; 48.347s t/30|278 good; 48.521s t/1|279 good"
- "48.695s t/33|280 good; 48.869s t/24|281 good; 49.043s t/6|282 good; 49.217s t/23|283 good; 49.391s t/28|284 good; 49.565s t/3|285 good; 49.739s t/28|286 good; 49.913s t/22|287 good"
- "50.086s t/36|288 good; 50.26s t/31|289 good; 50.434s t/19|290 good; 50.608s t/16|291 good; 50.782s t/26|292 good; 50.956s t/4|293 good; 51.13s t/24|294 good; 51.304s t/24|295 good"
- "51.478s t/37|296 good; 51.652s t/14|297 good; 51.826s t/32|298 good; 52s t/23|299 good; 52.173s t/9|300 good; 52.347s t/14|301 good; 52.521s t/12|302 good; 52.695s t/22|303 good"
- "52.869s t/0|304 good; 53.043s t/29|305 good; 53.217s t/15|306 good; 53.391s t/2|307 good; 53.565s t/22|308 good; 53.739s t/5|309 good; 53.913s t/31|310 good; 54.086s t/26|311 good"
- "54.26s t/14|312 good; 54.434s t/26|313 good; 54.608s t/12|314 good; 54.782s t/35|315 good; 54.956s t/36|316 good; 55.13s t/3|317 good; 55.304s t/20|318 good; 55.478s t/12|319 good"
- "55.652s t/5|320 good; 55.826s t/8|321 good; 56s t/36|322 good; 56.173s t/3|323 good; 56.347s t/14|324 good; 56.521s t/29|325 good; 56.695s t/36|326 good; 56.869s t/25|327 good"
- "57.043s t/36|328 good; 57.217s t/18|329 good; 57.391s t/20|330 good; 57.565s t/37|331 good; 57.739s t/4|332 good; 57.913s t/23|333 good; 58.086s t/15|334 good; 58.26s t/36|335 good"
- "58.434s t/28|336 good; 58.608s t/32|337 good; 58.782s t/28|338 good; 58.956s t/11|339 good; 59.13s t/31|340 good; 59.304s t/3|341 good; 59.478s t/10|342 good; 59.652s t/35|343 good"
- "59.826s t/5|344 good; 60s t/2|345 good; 60.173s t/34|346 good; 60.347s t/14|347 good; 60.521s t/11|348 good; 60.695s t/0|349 good; 60.869s t/39|350 good; 61.043s t/6|351 good"
- "61.217s t/8|352 good; 61.391s t/3|353 good; 61.565s t/3|354 good; 61.739s t/0|355 good; 61.913s t/8|356 good; 62.086s t/31|357 good; 62.26s t/1|358 good; 62.434s t/39|359 good"
- "62.608s t/0|360 good; 62.782s t/29|361 good; 62.956s t/18|362 good; 63.13s t/8|363 good; 63.304s t/35|364 good; 63.478s t/27|365 good; 63.652s t/7|366 good; 63.826s t/30|367 good"
- "64s t/23|368 good; 64.173s t/9|369 good; 64.347s t/2|370 good; 64.521s t/17|371 good; 64.695s t/11|372 good; 64.869s t/16|373 good; 65.043s t/18|374 good; 65.217s t/33|375 good"
- "65.391s t/1|376 good; 65.565s t/2|377 good; 65.739s t/15|378 good; 65.913s t/5|379 good; 66.086s t/35|380 good; 66.26s t/26|381 good; 66.434s t/25|382 good; 66.608s t/28|383 good"
- "66.782s t/26|384 good; 66.956s t/0|385 good; 67.13s t/8|386 good; 67.304s t/28|387 good; 67.478s t/3|388 good; 67.652s t/21|389 good; 67.826s t/25|390 good; 68s t/36|391 good"
- "68.173s t/29|392 good; 68.347s t/13|393 good; 68.521s t/19|394 good; 68.695s t/18|395 good; 68.869s t/2|396 good; 69.043s t/0|397 good; 69.217s t/13|398 good; 69.391s t/37|399 good"
- "69.565s t/9|400 good; 69.739s t/24|401 good; 69.913s t/39|402 good; 70.086s t/34|403 good; 70.26s t/2|404 good; 70.434s t/22|405 good; 70.608s t/21|406 good; 70.782s t/25|407 good"
- "70.956s t/32|408 good; 71.13s t/32|409 good; 71.304s t/24|410 good; 71.478s t/32|411 good; 71.652s t/39|412 good; 71.826s t/16|413 good; 72s t/21|414 good; 72.173s t/13|415 good"
- "72.347s t/28|416 good; 72.521s t/18|417 good; 72.695s t/15|418 good; 72.869s t/26|419 good; 73.043s t/19|420 good; 73.217s t/38|421 good; 73.391s t/5|422 good; 73.565s t/8|423 good"
- "73.739s t/39|424 good; 73.913s t/7|425 good; 74.086s t/16|426 good; 74.26s t/2|427 good; 74.434s t/7|428 good; 74.608s t/10|429 good; 74.782s t/5|430 good; 74.956s t/35|431 good"
- "75.13s t/28|432 good; 75.304s t/34|433 good; 75.478s t/19|434 good; 75.652s t/22|435 good; 75.826s t/6|436 good; 76s t/0|437 good; 76.173s t/35|438 good; 76.347s t/37|439 good"
- "76.521s t/3|440 good; 76.695s t/1|441 good; 76.869s t/22|442 good; 77.043s t/18|443 good; 77.217s t/4|444 good; 77.391s t/10|445 good; 77.565s t/1|446 good; 77.739s t/1|447 good"
- "77.913s t/35|448 good; 78.086s t/20|449 good; 78.26s t/38|450 good; 78.434s t/13|451 good; 78.608s t/27|452 good; 78.782s t/4|453 good; 78.956s t/39|454 good; 79.13s t/28|455 good"
- "79.304s t/30|456 good; 79.478s t/23|457 good; 79.652s t/21|458 good; 79.826s t/7|459 good; 80s t/36|460 good; 80.173s t/20|461 good; 80.347s t/38|462 good; 80.521s t/23|463 good"
- "80.695s t/3|464 good; 80.869s t/32|465 good; 81.043s t/4|466 good; 81.217s t/4|467 good; 81.391s t/13|468 good; 81.565s t/34|469 good; 81.739s t/8|470 good; 81.913s t/0|471 good"
- "82.086s t/21|472 good; 82.26s t/34|473 good; 82.434s t/14|474 good; 82.608s t/28|475 good; 82.782s t/0|476 good; 82.956s t/5|477 good; 83.13s t/10|478 good; 83.304s t/36|479 good"
- "83.478s t/35|480 good; 83.652s t/31|481 good; 83.826s t/22|482 good; 84s t/13|483 good; 84.173s t/15|484 good; 84.347s t/12|485 good; 84.521s t/35|486 good; 84.695s t/39|487 good"
- "84.869s t/24|488 good; 85.043s t/11|489 good; 85.217s t/19|490 good; 85.391s t/8|491 good; 85.565s t/9|492 good; 85.739s t/32|493 good; 85.913s t/27|494 good; 86.086s t/5|495 good"
- "86.26s t/30|496 good; 86.434s t/27|497 good; 86.608s t/0|498 good; 86.782s t/19|499 good; 86.956s t/6|500 good; 87.13s t/0|501 good; 87.304s t/7|502 good; 87.478s t/31|503 good"
- "87.652s t/17|504 good; 87.826s t/28|505 good; 88s t/1|506 good; 88.173s t/33|507 good; 88.347s t/28|508 good; 88.521s t/20|509 good; 88.695s t/8|510 good; 88.869s t/26|511 good"
- "89.043s t/28|512 good; 89.217s t/30|513 good; 89.391s t/23|514 good; 89.565s t/37|515 good; 89.739s t/29|516 good; 89.913s t/34|517 good; 90.086s t/26|518 good; 90.26s t/13|519 good"
- "90.434s t/36|520 good; 90.608s t/20|521 good; 90.782s t/20|522 good; 90.956s t/2|523 good; 91.13s t/1|524 good; 91.304s t/23|525 good; 91.478s t/25|526 good; 91.652s t/10|527 good"
- "91.826s t/27|528 good; 92s t/9|529 good; 92.173s t/16|530 good; 92.347s t/27|531 good; 92.521s t/18|532 good; 92.695s t/18|533 good; 92.869s t/31|534 good; 93.043s t/35|535 good"
- "93.217s t/34|536 good; 93.391s t/37|537 good; 93.565s t/11|538 good; 93.739s t/30|539 good; 93.913s t/10|540 good; 94.086s t/12|541 good; 94.26s t/21|542 good; 94.434s t/22|543 good"
- "94.608s t/16|544 good; 94.782s t/12|545 good; 94.956s t/34|546 good; 95.13s t/12|547 good; 95.304s t/29|548 good; 95.478s t/2|549 good; 95.652s t/12|550 good; 95.826s t/36|551 good"
- "96s t/33|552 good; 96.173s t/8|553 good; 96.347s t/3|554 good; 96.521s t/21|555 good; 96.695s t/25|556 good; 96.869s t/23|557 good; 97.043s t/12|558 good; 97.217s t/4|559 good"
- "97.391s t/28|560 good; 97.565s t/28|561 good; 97.739s t/1|562 good; 97.913s t/23|563 good; 98.086s t/18|564 good; 98.26s t/24|565 good; 98.434s t/10|566 good; 98.608s t/23|567 good"
- "98.782s t/16|568 good; 98.956s t/12|569 good; 99.13s t/36|570 good; 99.304s t/14|571 good; 99.478s t/39|572 good; 99.652s t/0|573 good; 99.826s t/3|574 good"
