# A route moves to another session while messages wait at the source.
bindings: []
changes: {"first":[{"filters":["t/a/x","t/b/y"],"receivers":["one"],"source":"in1"},{"filters":["t/a/x","t/b/y"],"receivers":["two"],"source":"in1"}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"1.751s","lasts":"8.449s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.962s","lasts":"2.524s","trouble":{"Refused":"source"}}
- {"at":"8.979s","lasts":"104.422s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"811ms","trouble":{"Change":{"by":"Reload","choice":9094,"cleans_up":true,"declared":true,"edit":"Move"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 2
seed: 2000000132
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.222s t/a/y|0; 2.572s t/a/y|1; 3.373s t/b/y|2; 4.903s t/b/y|3; 5.687s t/b/x|4; 6.057s t/b/x|5; 6.286s t/b/y|6; 7.123s t/b/x|7"
- "7.763s t/a/x retain|8; 7.947s t/a/y|9; 9.401s t/a/y|10; 9.533s t/a/y|11; 9.708s t/a/x retain|12; 9.774s t/b/y|13; 9.837s t/a/y|14; 9.865s t/b/x|15"
- "9.937s t/b/x|16; 9.952s t/b/y|17; 9.957s t/a/y|18; 9.958s t/a/y|19; 9.969s t/a/y|20; 9.972s t/a/x retain|21; 9.983s t/a/y|22; 9.985s t/b/x|23"
- "9.986s t/a/y|24; 9.988s t/b/y|25; 9.989s t/a/y|26; 9.996s t/a/x retain|27; 9.999s t/b/x|28; 9.999s t/a/y|29; 10s t/a/y|30; 10s t/b/x|31"
- "10s t/a/x retain|32; 10s t/b/x|33; 10s t/b/y|34; 10s t/b/y|35; 10s t/b/x|36; 10s t/a/x|37; 10s t/a/y|38; 10s t/b/x|39"
- "10s t/b/y|40; 10s t/b/y|41; 10s t/b/y|42; 10s t/a/y|43; 10s t/b/y|44; 10s t/a/y|45; 10s t/b/x|46; 10s t/b/x|47"
- "10s t/a/y|48; 10s t/b/y|49; 10s t/a/y|50; 10s t/a/x|51; 10s t/a/x|52; 10s t/b/y|53; 10s t/a/x|54; 10s t/a/x|55"
- "10s t/b/y|56; 10s t/a/y|57; 10s t/a/y|58; 10s t/a/y|59; 10s t/a/y|60; 10s t/b/y|61; 10s t/a/y|62; 10s t/b/y|63"
- "10s t/a/x|64; 10s t/a/y|65; 10s t/b/y|66; 10s t/b/y|67; 10s t/a/y|68; 10s t/b/y|69; 10s t/b/x|70; 10s t/b/x|71"
- "10s t/a/x|72; 10s t/a/y|73; 10s t/a/y|74; 10s t/a/x|75; 10s t/a/y|76; 10s t/b/y|77; 10s t/a/x|78; 10s t/b/x|79"
- "10s t/b/x|80; 10s t/b/x|81; 10s t/a/x|82; 10s t/b/x|83; 10s t/a/y|84; 10s t/a/y|85; 10s t/a/y|86; 10s t/a/x|87"
- "10s t/a/x|88; 10s t/a/x|89; 10s t/b/x|90; 10s t/a/x|91; 10s t/b/y|92; 10s t/a/x|93; 10s t/b/x|94; 10s t/a/x|95"
- "10s t/b/y|96; 10s t/a/x|97; 10s t/a/y|98; 10s t/a/x|99; 10s t/a/x|100; 10s t/a/y|101; 10s t/a/y|102; 10s t/a/x|103"
- "10s t/a/y|104; 10s t/b/y|105; 10s t/b/x|106; 10s t/a/x|107; 10s t/a/x|108; 10s t/b/x|109; 10s t/b/y|110; 10s t/a/x|111"
- "10s t/b/x|112; 10s t/b/x|113; 10s t/a/y|114; 10s t/a/y|115; 10s t/a/x|116; 10s t/b/x|117; 10s t/b/y|118; 10s t/b/x|119"
- "10s t/a/y|120; 10s t/b/y|121; 10s t/b/x|122; 10s t/a/y|123; 10s t/b/y|124; 10s t/a/x|125; 10s t/a/x|126; 10s t/b/x|127"
- "10s t/b/y|128; 10s t/a/y|129; 10s t/a/x|130; 10s t/b/x|131; 10s t/b/y|132; 10s t/a/x|133; 10s t/a/x|134; 10s t/a/x|135"
- "10s t/a/x|136; 10s t/a/x|137; 10s t/a/x|138; 10s t/a/x|139; 10s t/b/x|140; 10s t/a/x|141; 10s t/b/y|142; 10s t/b/y|143"
- "10s t/b/x|144; 10s t/a/y|145; 10s t/b/y|146; 10s t/b/y|147; 10s t/b/x|148; 10s t/b/x|149; 10s t/b/x|150; 10s t/b/y|151"
- "10s t/b/y|152; 10s t/a/x|153; 10s t/b/y|154; 10s t/a/x|155; 10s t/a/y|156; 10s t/b/y|157; 10s t/a/x|158; 10s t/a/x|159"
- "10s t/b/x|160; 10s t/a/y|161; 10s t/a/y|162; 10s t/b/y|163; 10s t/a/x|164; 10s t/b/x|165; 10s t/a/y|166; 10s t/a/x|167"
- "10s t/b/y|168; 10s t/a/y|169; 10s t/b/x|170; 10s t/b/y|171; 10s t/a/x|172; 10s t/a/y|173; 10s t/a/y|174; 10s t/b/y|175"
- "10s t/b/y|176; 10s t/a/x|177; 10s t/a/x|178; 10s t/a/y|179; 10.007s t/a/y|180; 10.01s t/b/y|181; 10.039s t/a/x|182; 10.04s t/b/x|183"
- "10.048s t/b/x|184; 10.077s t/a/y|185; 10.083s t/a/x|186; 10.117s t/a/y|187; 10.148s t/b/x|188; 10.179s t/a/x|189; 10.205s t/b/x|190; 10.277s t/a/y|191"
- "10.278s t/b/x|192; 10.483s t/b/y|193; 11.538s t/a/x|194; 11.559s t/b/y|195; 11.564s t/b/x|196; 12.031s t/b/y|197; 12.043s t/b/x|198; 13.17s t/a/x|199"
- "16.23s t/b/y|200; 16.738s t/a/x|201; 17.346s t/a/x|202; 18.429s t/b/x|203; 23.683s t/a/x|204; 25.384s t/b/y|205; 25.803s t/a/x|206; 26.401s t/a/x|207"
- "26.701s t/b/x|208; 33.864s t/b/x|209"
