# Compaction copied the same settles from segment to segment without end.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
- {"host":"west","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"three","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":null,"route":"route"}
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
receive_maximum: 1000
seed: 3699223386
segment_bytes: 16384
server: {"batch":{"linger":"0ns","max_bytes":1024,"max_messages":1000},"capacity":1000,"fixed_address":false,"is_parallel":false,"keeps_up":false,"latency":"400ms"}
shared: false
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/1|0 good; 17ms t/0|1 good; 34ms t/0|2 good; 51ms t/1|3 good; 69ms t/1|4 good; 86ms t/0|5 good; 103ms t/1|6 good; 120ms t/0|7 good"
- "138ms t/1|8 good; 155ms t/1|9 good; 172ms t/0|10 good; 189ms t/1|11 good; 207ms t/0|12 good; 224ms t/1|13 good; 241ms t/1|14 good; 259ms t/1|15 rejected"
- "276ms t/1|16 good; 293ms t/0|17 good; 310ms t/0|18 good; 328ms t/0|19 good; 345ms t/0|20 good; 362ms t/0|21 good; 379ms t/0|22 good; 397ms t/0|23 good"
- "414ms t/0|24 good; 431ms t/1|25 good; 449ms t/1|26 good; 466ms t/0|27 good; 483ms t/0|28 good; 500ms t/1|29 good; 518ms t/1|30 good; 535ms t/1|31 good"
- "552ms t/1|32 good; 569ms t/1|33 good; 587ms t/1|34 good; 604ms t/0|35 good; 621ms t/0|36 good; 639ms t/0|37 good; 656ms t/0|38 good; 673ms t/0|39 good"
- "690ms t/0|40 good; 708ms t/1|41 good; 725ms t/0|42 good; 742ms t/1|43 good; 759ms t/1|44 good; 777ms t/1|45 good; 794ms t/1|46 good; 811ms t/1|47 good"
- "829ms t/0|48 good; 846ms t/1|49 good; 863ms t/1|50 good; 880ms t/0|51 good; 898ms t/1|52 good; 915ms t/1|53 good; 932ms t/1|54 good; 949ms t/1|55 good"
- "967ms t/0|56 good; 984ms t/0|57 good; 1.001s t/1|58 good; 1.018s t/0|59 good; 1.036s t/1|60 good; 1.053s t/1|61 good; 1.07s t/0|62 good; 1.088s t/0|63 good"
- "1.105s t/0|64 good; 1.122s t/1|65 good; 1.139s t/0|66 good; 1.157s t/1|67 good; 1.174s t/0|68 good; 1.191s t/1|69 good; 1.208s t/0|70 good; 1.226s t/0|71 good"
- "1.243s t/1|72 good; 1.26s t/1|73 good; 1.278s t/1|74 good; 1.295s t/0|75 good; 1.312s t/1|76 good; 1.329s t/1|77 good; 1.347s t/0|78 good; 1.364s t/0|79 good"
- "1.381s t/0|80 good; 1.398s t/1|81 good; 1.416s t/0|82 good; 1.433s t/1|83 good; 1.45s t/1|84 good; 1.468s t/0|85 good; 1.485s t/1|86 good; 1.502s t/1|87 good"
- "1.519s t/1|88 good; 1.537s t/0|89 good; 1.554s t/1|90 good; 1.571s t/0|91 good; 1.588s t/1|92 good; 1.606s t/0|93 good; 1.623s t/1|94 failing; 1.64s t/0|95 good"
- "1.658s t/1|96 good; 1.675s t/1|97 good; 1.692s t/0|98 good; 1.709s t/0|99 good; 1.727s t/1|100 good; 1.744s t/0|101 good; 1.761s t/1|102 good; 1.778s t/1|103 good"
- "1.796s t/0|104 good; 1.813s t/0|105 good; 1.83s t/0|106 good; 1.848s t/1|107 good; 1.865s t/1|108 good; 1.882s t/1|109 good; 1.899s t/1|110 good; 1.917s t/0|111 good"
- "1.934s t/1|112 good; 1.951s t/1|113 good; 1.968s t/0|114 good; 1.986s t/0|115 good; 2.003s t/0|116 good; 2.02s t/1|117 good; 2.037s t/1|118 good; 2.055s t/1|119 good"
- "2.072s t/1|120 good; 2.089s t/0|121 good; 2.107s t/1|122 good; 2.124s t/1|123 good; 2.141s t/0|124 good; 2.158s t/0|125 good; 2.176s t/1|126 good; 2.193s t/0|127 good"
- "2.21s t/1|128 good; 2.227s t/1|129 good; 2.245s t/0|130 good; 2.262s t/0|131 good; 2.279s t/1|132 good; 2.297s t/1|133 good; 2.314s t/1|134 good; 2.331s t/1|135 good"
- "2.348s t/0|136 good; 2.366s t/1|137 good; 2.383s t/0|138 good; 2.4s t/1|139 good; 2.417s t/0|140 good; 2.435s t/1|141 good; 2.452s t/1|142 good; 2.469s t/1|143 good"
- "2.487s t/0|144 good; 2.504s t/0|145 good; 2.521s t/0|146 good; 2.538s t/0|147 good; 2.556s t/1|148 good; 2.573s t/1|149 good; 2.59s t/1|150 good; 2.607s t/1|151 good"
- "2.625s t/1|152 good; 2.642s t/0|153 good; 2.659s t/0|154 good; 2.677s t/0|155 good; 2.694s t/0|156 good; 2.711s t/0|157 good; 2.728s t/0|158 good; 2.746s t/1|159 good"
- "2.763s t/0|160 good; 2.78s t/0|161 good; 2.797s t/1|162 good; 2.815s t/0|163 good; 2.832s t/0|164 good; 2.849s t/1|165 good; 2.867s t/0|166 good; 2.884s t/1|167 good"
- "2.901s t/1|168 good; 2.918s t/0|169 good; 2.936s t/0|170 good; 2.953s t/0|171 good; 2.97s t/0|172 good; 2.987s t/1|173 good; 3.005s t/0|174 good; 3.022s t/1|175 good"
- "3.039s t/0|176 good; 3.056s t/1|177 good; 3.074s t/0|178 good; 3.091s t/1|179 good; 3.108s t/1|180 good; 3.126s t/0|181 good; 3.143s t/1|182 good; 3.16s t/1|183 good"
- "3.177s t/1|184 good; 3.195s t/0|185 good; 3.212s t/1|186 good; 3.229s t/0|187 good; 3.246s t/1|188 good; 3.264s t/1|189 good; 3.281s t/0|190 good; 3.298s t/0|191 good"
- "3.316s t/1|192 good; 3.333s t/0|193 good; 3.35s t/0|194 good; 3.367s t/0|195 good; 3.385s t/1|196 good; 3.402s t/1|197 good; 3.419s t/0|198 good; 3.436s t/1|199 good"
- "3.454s t/1|200 good; 3.471s t/0|201 good; 3.488s t/0|202 good; 3.506s t/0|203 good; 3.523s t/1|204 good; 3.54s t/1|205 good; 3.557s t/1|206 good; 3.575s t/1|207 good"
- "3.592s t/1|208 good; 3.609s t/0|209 good; 3.626s t/1|210 good; 3.644s t/1|211 good; 3.661s t/0|212 good; 3.678s t/1|213 good; 3.696s t/1|214 good; 3.713s t/1|215 good"
- "3.73s t/0|216 good; 3.747s t/0|217 good; 3.765s t/0|218 good; 3.782s t/0|219 good; 3.799s t/0|220 good; 3.816s t/0|221 good; 3.834s t/0|222 good; 3.851s t/0|223 good"
- "3.868s t/1|224 good; 3.886s t/0|225 good; 3.903s t/1|226 good; 3.92s t/1|227 good; 3.937s t/1|228 good; 3.955s t/1|229 good; 3.972s t/1|230 good; 3.989s t/1|231 good"
- "4.006s t/1|232 good; 4.024s t/1|233 good; 4.041s t/0|234 good; 4.058s t/1|235 good; 4.075s t/0|236 good; 4.093s t/0|237 good; 4.11s t/0|238 good; 4.127s t/1|239 good"
- "4.145s t/0|240 good; 4.162s t/1|241 good; 4.179s t/0|242 good; 4.196s t/1|243 good; 4.214s t/0|244 good; 4.231s t/1|245 good; 4.248s t/1|246 good; 4.265s t/0|247 good"
- "4.283s t/1|248 good; 4.3s t/1|249 good; 4.317s t/1|250 good; 4.335s t/0|251 good; 4.352s t/1|252 good; 4.369s t/0|253 good; 4.386s t/0|254 good; 4.404s t/0|255 good"
- "4.421s t/1|256 good; 4.438s t/0|257 good; 4.455s t/1|258 good; 4.473s t/0|259 good; 4.49s t/1|260 good; 4.507s t/0|261 good; 4.525s t/1|262 good; 4.542s t/0|263 good"
- "4.559s t/0|264 good; 4.576s t/1|265 good; 4.594s t/1|266 good; 4.611s t/1|267 good; 4.628s t/0|268 good; 4.645s t/1|269 good; 4.663s t/1|270 good; 4.68s t/0|271 good"
- "4.697s t/0|272 good; 4.715s t/1|273 good; 4.732s t/0|274 good; 4.749s t/0|275 good; 4.766s t/1|276 good; 4.784s t/1|277 good; 4.801s t/1|278 good; 4.818s t/0|279 good"
- "4.835s t/1|280 good; 4.853s t/1|281 good; 4.87s t/0|282 good; 4.887s t/0|283 good; 4.905s t/0|284 good; 4.922s t/1|285 good; 4.939s t/1|286 good; 4.956s t/1|287 good"
- "4.974s t/0|288 good; 4.991s t/0|289 good; 5.008s t/0|290 good; 5.025s t/1|291 good; 5.043s t/1|292 good; 5.06s t/0|293 good; 5.077s t/1|294 good; 5.094s t/1|295 good"
- "5.112s t/1|296 good; 5.129s t/1|297 good; 5.146s t/0|298 good; 5.164s t/0|299 good; 5.181s t/0|300 good; 5.198s t/0|301 good; 5.215s t/1|302 good; 5.233s t/1|303 good"
- "5.25s t/1|304 good; 5.267s t/0|305 good; 5.284s t/1|306 good; 5.302s t/1|307 good; 5.319s t/0|308 good; 5.336s t/0|309 good; 5.354s t/1|310 good; 5.371s t/0|311 good"
- "5.388s t/0|312 good; 5.405s t/1|313 good; 5.423s t/1|314 good; 5.44s t/1|315 good; 5.457s t/0|316 good; 5.474s t/1|317 good; 5.492s t/0|318 good; 5.509s t/0|319 good"
- "5.526s t/0|320 good; 5.544s t/1|321 good; 5.561s t/0|322 good; 5.578s t/0|323 good; 5.595s t/0|324 good; 5.613s t/1|325 good; 5.63s t/0|326 good; 5.647s t/0|327 good"
- "5.664s t/1|328 good; 5.682s t/1|329 good; 5.699s t/0|330 good; 5.716s t/0|331 good; 5.734s t/1|332 good; 5.751s t/1|333 good; 5.768s t/0|334 good; 5.785s t/1|335 good"
- "5.803s t/0|336 good; 5.82s t/0|337 good; 5.837s t/0|338 good; 5.854s t/0|339 good; 5.872s t/1|340 good; 5.889s t/1|341 good; 5.906s t/0|342 good; 5.924s t/0|343 good"
- "5.941s t/1|344 good; 5.958s t/0|345 good; 5.975s t/0|346 good; 5.993s t/0|347 good; 6.01s t/0|348 good; 6.027s t/1|349 good; 6.044s t/0|350 good; 6.062s t/0|351 good"
- "6.079s t/0|352 good; 6.096s t/0|353 good; 6.113s t/1|354 good; 6.131s t/1|355 good; 6.148s t/0|356 good; 6.165s t/1|357 good; 6.183s t/0|358 good; 6.2s t/0|359 good"
- "6.217s t/1|360 good; 6.234s t/1|361 good; 6.252s t/1|362 good; 6.269s t/0|363 good; 6.286s t/1|364 good; 6.303s t/1|365 good; 6.321s t/0|366 good; 6.338s t/1|367 good"
- "6.355s t/0|368 good; 6.373s t/1|369 good; 6.39s t/1|370 good; 6.407s t/1|371 good; 6.424s t/1|372 good; 6.442s t/1|373 good; 6.459s t/1|374 good; 6.476s t/0|375 good"
- "6.493s t/0|376 good; 6.511s t/1|377 good; 6.528s t/1|378 good; 6.545s t/1|379 good; 6.563s t/0|380 good; 6.58s t/0|381 good; 6.597s t/1|382 good; 6.614s t/1|383 good"
- "6.632s t/1|384 good; 6.649s t/1|385 good; 6.666s t/0|386 good; 6.683s t/0|387 good; 6.701s t/1|388 good; 6.718s t/0|389 good; 6.735s t/0|390 good; 6.753s t/0|391 good"
- "6.77s t/0|392 good; 6.787s t/0|393 good; 6.804s t/0|394 good; 6.822s t/0|395 good; 6.839s t/0|396 good; 6.856s t/0|397 good; 6.873s t/1|398 good; 6.891s t/0|399 good"
- "6.908s t/0|400 good; 6.925s t/1|401 good; 6.943s t/1|402 good; 6.96s t/1|403 good; 6.977s t/1|404 good; 6.994s t/1|405 good; 7.012s t/0|406 good; 7.029s t/1|407 good"
- "7.046s t/1|408 good; 7.063s t/0|409 good; 7.081s t/1|410 good; 7.098s t/1|411 good; 7.115s t/1|412 good; 7.132s t/1|413 good; 7.15s t/0|414 good; 7.167s t/1|415 good"
- "7.184s t/1|416 good; 7.202s t/0|417 good; 7.219s t/1|418 good; 7.236s t/0|419 good; 7.253s t/1|420 good; 7.271s t/0|421 good; 7.288s t/1|422 good; 7.305s t/1|423 good"
- "7.322s t/0|424 good; 7.34s t/0|425 good; 7.357s t/1|426 good; 7.374s t/0|427 good; 7.392s t/0|428 good; 7.409s t/0|429 good; 7.426s t/1|430 good; 7.443s t/0|431 good"
- "7.461s t/1|432 good; 7.478s t/0|433 good; 7.495s t/1|434 good; 7.512s t/0|435 good; 7.53s t/1|436 good; 7.547s t/0|437 good; 7.564s t/1|438 good; 7.582s t/0|439 good"
- "7.599s t/0|440 good; 7.616s t/1|441 good; 7.633s t/0|442 good; 7.651s t/0|443 good; 7.668s t/1|444 good; 7.685s t/0|445 good; 7.702s t/0|446 good; 7.72s t/0|447 good"
- "7.737s t/1|448 good; 7.754s t/1|449 good; 7.772s t/1|450 good; 7.789s t/0|451 good; 7.806s t/0|452 good; 7.823s t/0|453 good; 7.841s t/1|454 good; 7.858s t/1|455 good"
- "7.875s t/1|456 good; 7.892s t/0|457 good; 7.91s t/0|458 good; 7.927s t/0|459 good; 7.944s t/0|460 good; 7.962s t/1|461 good; 7.979s t/0|462 good; 7.996s t/1|463 good"
- "8.013s t/1|464 good; 8.031s t/1|465 good; 8.048s t/0|466 good; 8.065s t/0|467 good; 8.082s t/1|468 good; 8.1s t/1|469 good; 8.117s t/1|470 good; 8.134s t/0|471 good"
- "8.151s t/1|472 good; 8.169s t/0|473 good; 8.186s t/0|474 good; 8.203s t/1|475 good; 8.221s t/1|476 good; 8.238s t/0|477 good; 8.255s t/1|478 good; 8.272s t/0|479 good"
- "8.29s t/0|480 good; 8.307s t/1|481 good; 8.324s t/0|482 good; 8.341s t/1|483 good; 8.359s t/1|484 good; 8.376s t/1|485 good; 8.393s t/1|486 good; 8.411s t/1|487 good"
- "8.428s t/0|488 good; 8.445s t/0|489 good; 8.462s t/0|490 good; 8.48s t/1|491 good; 8.497s t/0|492 good; 8.514s t/0|493 good; 8.531s t/1|494 good; 8.549s t/0|495 good"
- "8.566s t/1|496 good; 8.583s t/1|497 good; 8.601s t/0|498 good; 8.618s t/1|499 good; 8.635s t/1|500 good; 8.652s t/1|501 good; 8.67s t/0|502 good; 8.687s t/1|503 good"
- "8.704s t/1|504 good; 8.721s t/0|505 good; 8.739s t/1|506 good; 8.756s t/1|507 good; 8.773s t/1|508 good; 8.791s t/1|509 good; 8.808s t/0|510 good; 8.825s t/0|511 good"
- "8.842s t/0|512 good; 8.86s t/0|513 good; 8.877s t/0|514 good; 8.894s t/0|515 good; 8.911s t/0|516 good; 8.929s t/0|517 good; 8.946s t/1|518 good; 8.963s t/0|519 good"
- "8.981s t/1|520 good; 8.998s t/0|521 good; 9.015s t/0|522 good; 9.032s t/0|523 good; 9.05s t/1|524 good; 9.067s t/1|525 good; 9.084s t/1|526 good; 9.101s t/1|527 good"
- "9.119s t/0|528 good; 9.136s t/0|529 good; 9.153s t/1|530 good; 9.17s t/0|531 good; 9.188s t/1|532 good; 9.205s t/1|533 good; 9.222s t/1|534 good; 9.24s t/0|535 good"
- "9.257s t/1|536 good; 9.274s t/1|537 good; 9.291s t/0|538 good; 9.309s t/0|539 good; 9.326s t/0|540 good; 9.343s t/1|541 good; 9.36s t/0|542 good; 9.378s t/0|543 good"
- "9.395s t/1|544 good; 9.412s t/0|545 good; 9.43s t/1|546 good; 9.447s t/0|547 good; 9.464s t/0|548 good; 9.481s t/1|549 good; 9.499s t/1|550 good; 9.516s t/0|551 good"
- "9.533s t/1|552 good; 9.55s t/1|553 good; 9.568s t/0|554 good; 9.585s t/1|555 good; 9.602s t/1|556 good; 9.62s t/1|557 good; 9.637s t/0|558 good; 9.654s t/0|559 good"
- "9.671s t/0|560 good; 9.689s t/1|561 good; 9.706s t/1|562 good; 9.723s t/1|563 good; 9.74s t/1|564 good; 9.758s t/0|565 good; 9.775s t/1|566 good; 9.792s t/1|567 good"
- "9.81s t/1|568 good; 9.827s t/1|569 good; 9.844s t/1|570 good; 9.861s t/1|571 good; 9.879s t/0|572 good; 9.896s t/1|573 good; 9.913s t/0|574 good; 9.93s t/0|575 good"
- "9.948s t/1|576 good; 9.965s t/0|577 good; 9.982s t/1|578 good"
