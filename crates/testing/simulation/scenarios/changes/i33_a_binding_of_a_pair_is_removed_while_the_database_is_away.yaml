# The binding stores its last messages after the reload, and its replica then loses the lease.
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/#"],"receivers":["one"],"source":"in1"},{"filters":["t/a/#","t/b/#"],"receivers":["two"],"source":"in2"}],"max_in_flight":1,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"2.072s","lasts":"8.394s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"9.293s","lasts":"131.923s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"205ms","trouble":{"Change":{"by":"Reload","choice":1281,"cleans_up":false,"declared":false,"edit":"RenameRoute"}}}
- {"at":"10.453s","lasts":"309ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 2913759483
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "2.562s t/a/x retain|0; 4.231s t/b/y retain|1; 4.298s t/b/y retain|2; 4.412s t/b/x retain|3; 4.589s t/a/x retain|4; 4.683s t/a/x retain|5; 4.999s t/a/x retain|6; 5.13s t/a/y retain|7"
- "6.035s t/a/y retain|8; 6.24s t/b/y retain|9; 6.787s t/a/y retain|10; 6.884s t/a/x retain|11; 7.265s t/a/y retain|12; 7.493s t/b/x retain|13; 7.622s t/b/x retain|14; 7.778s t/a/x retain|15"
- "8.181s t/a/y retain|16; 8.337s t/a/y retain|17; 8.36s t/a/y retain|18; 8.458s t/b/x retain|19; 8.771s t/b/x retain|20; 8.858s t/b/y retain|21; 8.884s t/a/x retain|22; 9.251s t/b/x retain|23"
- "9.369s t/b/y retain|24; 9.481s t/b/x retain|25; 9.497s t/a/x retain|26; 9.514s t/b/x retain|27; 9.515s t/b/x retain|28; 9.578s t/a/y retain|29; 9.603s t/b/y retain|30; 9.614s t/a/y retain|31"
- "9.674s t/a/y retain|32; 9.721s t/a/x retain|33; 9.723s t/b/y retain|34; 9.743s t/a/y retain|35; 9.751s t/b/y retain|36; 9.808s t/b/y retain|37; 9.83s t/b/x retain|38; 9.838s t/a/y retain|39"
- "9.839s t/a/x retain|40; 9.848s t/a/y retain|41; 9.871s t/b/x retain|42; 9.891s t/a/y retain|43; 9.894s t/a/x retain|44; 9.912s t/a/y retain|45; 9.929s t/a/y retain|46; 9.944s t/b/y retain|47"
- "9.969s t/a/x retain|48; 9.969s t/a/x retain|49; 9.969s t/a/x retain|50; 9.976s t/b/y retain|51; 9.977s t/b/x retain|52; 9.987s t/b/y retain|53; 9.993s t/b/y retain|54; 9.993s t/b/y retain|55"
- "9.995s t/a/y retain|56; 9.996s t/a/x retain|57; 9.996s t/a/x retain|58; 9.997s t/b/x retain|59; 9.999s t/a/x retain|60; 10.011s t/a/x retain|61; 10.018s t/b/x retain|62; 10.02s t/a/x retain|63"
- "10.023s t/b/x retain|64; 10.024s t/b/y retain|65; 10.025s t/a/y retain|66; 10.027s t/a/y retain|67; 10.027s t/a/y retain|68; 10.034s t/a/x retain|69; 10.043s t/b/x retain|70; 10.056s t/a/x retain|71"
- "10.089s t/a/x retain|72; 10.1s t/b/x retain|73; 10.111s t/b/y retain|74; 10.155s t/a/y retain|75; 10.177s t/a/x retain|76; 10.188s t/b/y retain|77; 10.192s t/a/y retain|78; 10.192s t/a/x retain|79"
- "10.194s t/b/y retain|80; 10.196s t/a/x retain|81; 10.198s t/b/x retain|82; 10.199s t/a/x retain|83; 10.199s t/b/x retain|84; 10.203s t/b/y retain|85; 10.204s t/b/x retain|86; 10.204s t/b/y retain|87"
- "10.204s t/b/x retain|88; 10.205s t/a/y retain|89; 10.205s t/b/y retain|90; 10.205s t/b/y retain|91; 10.205s t/b/x retain|92; 10.205s t/a/x retain|93; 10.205s t/b/y retain|94; 10.205s t/a/y retain|95"
- "10.205s t/a/y retain|96; 10.205s t/b/y retain|97; 10.205s t/a/y retain|98; 10.205s t/a/y retain|99; 10.205s t/b/x retain|100; 10.205s t/a/x retain|101; 10.205s t/a/x retain|102; 10.205s t/a/x retain|103"
- "10.205s t/a/y retain|104; 10.205s t/b/y retain|105; 10.205s t/a/x retain|106; 10.205s t/b/x retain|107; 10.205s t/b/x retain|108; 10.205s t/a/x retain|109; 10.205s t/b/x retain|110; 10.205s t/a/x retain|111"
- "10.205s t/a/x retain|112; 10.205s t/b/x retain|113; 10.205s t/a/y retain|114; 10.205s t/a/x retain|115; 10.205s t/a/x retain|116; 10.205s t/b/y retain|117; 10.205s t/a/y retain|118; 10.205s t/a/y retain|119"
- "10.205s t/a/y retain|120; 10.205s t/b/x retain|121; 10.205s t/a/y retain|122; 10.205s t/a/x retain|123; 10.205s t/b/x retain|124; 10.205s t/b/x retain|125; 10.205s t/a/y retain|126; 10.205s t/b/x retain|127"
- "10.205s t/b/y retain|128; 10.214s t/b/y retain|129; 10.219s t/b/y retain|130; 10.227s t/a/y retain|131; 10.228s t/b/x retain|132; 10.233s t/b/x retain|133; 10.24s t/b/y retain|134; 10.242s t/b/x retain|135"
- "10.243s t/b/y retain|136; 10.246s t/a/x retain|137; 10.246s t/a/y retain|138; 10.253s t/a/y retain|139; 10.255s t/a/y retain|140; 10.257s t/a/y retain|141; 10.264s t/b/x retain|142; 10.273s t/b/x retain|143"
- "10.281s t/b/y retain|144; 10.281s t/a/y retain|145; 10.288s t/a/y retain|146; 10.291s t/b/y retain|147; 10.291s t/b/x retain|148; 10.291s t/b/x retain|149; 10.305s t/b/x retain|150; 10.307s t/a/x retain|151"
- "10.307s t/a/x retain|152; 10.322s t/b/y retain|153; 10.333s t/a/y retain|154; 10.334s t/b/x retain|155; 10.349s t/a/x retain|156; 10.351s t/b/y retain|157; 10.353s t/a/x retain|158; 10.367s t/a/y retain|159"
- "10.373s t/a/y retain|160; 10.393s t/a/y retain|161; 10.394s t/b/y retain|162; 10.399s t/b/x retain|163; 10.4s t/b/y retain|164; 10.439s t/a/y retain|165; 10.524s t/a/x retain|166; 10.531s t/a/y retain|167"
- "10.562s t/a/y retain|168; 10.618s t/b/y retain|169; 10.623s t/b/x retain|170; 10.691s t/a/y retain|171; 10.793s t/b/x retain|172; 10.796s t/b/y retain|173; 10.811s t/b/x retain|174; 10.828s t/b/x retain|175"
- "10.842s t/a/y retain|176; 10.923s t/b/x retain|177; 10.944s t/b/y retain|178; 10.995s t/a/x retain|179; 11.082s t/b/x retain|180; 11.098s t/a/x retain|181; 11.235s t/b/y retain|182; 11.246s t/b/y retain|183"
- "11.464s t/b/x retain|184; 11.649s t/a/x retain|185; 11.863s t/b/x retain|186; 11.956s t/b/y retain|187; 12.027s t/b/y retain|188; 12.511s t/a/x retain|189; 12.794s t/b/y retain|190; 13.183s t/a/x retain|191"
