# After a start without the database, the only copy of a message was dropped as redundant.
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/x"],"receivers":["one"],"source":"in1"},{"filters":["t/+/x"],"receivers":["two"],"source":"in1"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"7.738s","lasts":"30.313s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.995s","lasts":"119.299s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"407ms","trouble":{"Change":{"by":{"KilledReload":"1ms"},"choice":2192,"cleans_up":false,"declared":false,"edit":"Remove"}}}
- {"at":"11.826s","lasts":"19ms","trouble":"Kill"}
- {"at":"50.381s","lasts":"186.885s","trouble":{"Refused":"east"}}
- {"at":"51.397s","lasts":"3.166s","trouble":{"Change":{"by":"Stop","choice":6651,"cleans_up":true,"declared":false,"edit":"Revert"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 2
seed: 2406741273
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.146s t/a/y|0; 3.345s t/a/x|1; 4.074s t/b/x|2; 4.347s t/b/y retain|3; 4.358s t/b/x|4; 4.731s t/b/y retain|5; 5.842s t/b/x|6; 7.226s t/b/x|7"
- "7.764s t/b/x|8; 8.828s t/b/x|9; 9.148s t/b/y retain|10; 9.581s t/b/x|11; 9.651s t/a/y|12; 9.759s t/a/y|13; 9.87s t/a/x|14; 9.875s t/a/x|15"
- "9.885s t/a/y|16; 9.889s t/a/x|17; 9.918s t/a/x|18; 9.922s t/a/x|19; 9.949s t/b/y retain|20; 9.956s t/b/x|21; 9.977s t/a/y|22; 9.986s t/b/y retain|23"
- "9.989s t/a/x|24; 9.989s t/a/x|25; 9.993s t/a/x|26; 9.996s t/b/y retain|27; 9.997s t/b/x|28; 9.997s t/a/y|29; 10s t/b/x|30; 10s t/a/x|31"
- "10s t/b/y retain|32; 10s t/a/x|33; 10s t/a/y|34; 10s t/a/y|35; 10s t/b/x|36; 10s t/a/x|37; 10s t/a/y|38; 10s t/b/x|39"
- "10s t/a/y|40; 10s t/a/x|41; 10s t/a/x|42; 10s t/a/y|43; 10s t/a/y|44; 10s t/b/y retain|45; 10s t/b/x|46; 10s t/b/x|47"
- "10s t/a/y|48; 10s t/b/y retain|49; 10s t/a/y|50; 10s t/b/y retain|51; 10s t/a/x|52; 10s t/b/x|53; 10s t/b/y retain|54; 10s t/b/y retain|55"
- "10s t/b/y retain|56; 10s t/a/x|57; 10s t/b/x|58; 10s t/a/y|59; 10s t/a/y|60; 10s t/a/x|61; 10s t/b/x|62; 10s t/b/x|63"
- "10s t/a/y|64; 10s t/b/x|65; 10s t/b/x|66; 10s t/a/x|67; 10s t/a/y|68; 10s t/b/y retain|69; 10s t/b/x|70; 10s t/a/y|71"
- "10s t/b/x|72; 10s t/b/x|73; 10s t/a/y|74; 10s t/a/x|75; 10s t/a/y|76; 10s t/b/y retain|77; 10s t/b/y retain|78; 10s t/a/x|79"
- "10s t/b/y retain|80; 10s t/a/y|81; 10s t/b/y|82; 10s t/b/y|83; 10s t/b/y|84; 10s t/a/x|85; 10s t/a/y|86; 10s t/b/y|87"
- "10s t/b/y|88; 10s t/a/y|89; 10s t/b/x|90; 10s t/a/y|91; 10s t/b/x|92; 10s t/b/x|93; 10s t/b/x|94; 10s t/b/x|95"
- "10s t/b/x|96; 10s t/a/y|97; 10s t/b/x|98; 10s t/a/y|99; 10s t/b/x|100; 10s t/b/y|101; 10s t/b/x|102; 10s t/a/y|103"
- "10s t/b/y|104; 10s t/b/y|105; 10s t/b/y|106; 10s t/b/y|107; 10s t/a/x|108; 10s t/b/y|109; 10s t/a/x|110; 10s t/a/x|111"
- "10s t/b/x|112; 10s t/b/y|113; 10s t/b/y|114; 10s t/b/y|115; 10s t/b/x|116; 10s t/b/y|117; 10s t/b/y|118; 10s t/a/x|119"
- "10s t/b/x|120; 10s t/b/y|121; 10s t/a/y|122; 10s t/b/x|123; 10s t/b/y|124; 10s t/a/x|125; 10s t/a/x|126; 10s t/a/y|127"
- "10s t/a/y|128; 10s t/b/x|129; 10s t/b/y|130; 10s t/b/y|131; 10s t/b/y|132; 10s t/a/x|133; 10s t/a/x|134; 10s t/b/x|135"
- "10s t/b/x|136; 10s t/b/x|137; 10s t/a/x|138; 10s t/a/y|139; 10s t/b/y|140; 10s t/a/y|141; 10s t/b/x|142; 10s t/a/y|143"
- "10s t/a/y|144; 10s t/b/y|145; 10s t/b/x|146; 10s t/b/x|147; 10s t/a/x|148; 10s t/a/y|149; 10s t/b/x|150; 10s t/b/y|151"
- "10s t/a/y|152; 10s t/b/x|153; 10s t/a/x|154; 10s t/b/y|155; 10s t/a/y|156; 10s t/b/x|157; 10s t/a/y|158; 10s t/b/y|159"
- "10s t/a/x|160; 10s t/a/x|161; 10s t/a/x|162; 10s t/b/x|163; 10s t/a/y|164; 10s t/b/y|165; 10s t/b/y|166; 10s t/b/y|167"
- "10s t/a/y|168; 10s t/b/x|169; 10s t/b/y|170; 10s t/b/y|171; 10s t/a/x|172; 10s t/a/y|173; 10s t/a/x|174; 10s t/a/x|175"
- "10s t/a/y|176; 10s t/a/x|177; 10s t/b/y|178; 10s t/b/x|179; 10.007s t/b/x|180; 10.014s t/a/x|181; 10.02s t/a/y|182; 10.031s t/a/y|183"
- "10.088s t/a/y|184; 10.129s t/b/x|185; 10.135s t/b/x|186; 10.156s t/a/x|187; 10.17s t/a/x|188; 10.232s t/a/y|189; 10.341s t/a/y|190; 10.373s t/b/x|191"
- "10.406s t/a/y|192; 10.459s t/a/y|193; 10.513s t/a/y|194; 10.546s t/a/y|195; 10.64s t/a/y|196; 10.673s t/b/x|197; 10.777s t/a/x|198; 12.315s t/b/y|199"
- "12.705s t/a/x|200; 14.134s t/a/x|201; 14.275s t/a/x|202; 14.78s t/a/y|203; 17.031s t/b/y|204; 17.577s t/a/x|205; 22.492s t/b/y|206; 23.759s t/b/x|207"
- "28.678s t/b/x|208; 38.319s t/b/x|209; 44.257s t/b/x|210; 46.369s t/b/y|211; 48.643s t/a/x|212; 49.414s t/b/y|213; 49.606s t/a/y|214; 49.726s t/a/x|215"
- "49.913s t/a/x|216; 50.21s t/b/x|217; 50.225s t/a/y|218; 50.558s t/a/y|219; 50.64s t/a/x|220; 50.768s t/b/y|221; 50.935s t/b/x|222; 50.974s t/a/y|223"
- "51.059s t/b/x|224; 51.067s t/a/y|225; 51.21s t/b/y|226; 51.265s t/b/x|227; 51.27s t/b/x|228; 51.306s t/b/x|229; 51.331s t/b/y|230; 51.353s t/b/x|231"
- "51.363s t/a/x|232; 51.368s t/a/y|233; 51.372s t/a/y|234; 51.377s t/a/y|235; 51.393s t/a/x|236; 51.394s t/b/y|237; 51.394s t/a/y|238; 51.395s t/b/y|239"
- "51.411s t/b/y|240; 51.413s t/a/y|241; 51.418s t/a/y|242; 51.42s t/b/x|243; 51.433s t/b/y|244; 51.442s t/a/x|245; 51.455s t/a/x|246; 51.579s t/a/x|247"
- "51.62s t/a/x|248; 51.717s t/a/x|249; 51.822s t/b/y|250; 51.867s t/b/y|251; 51.888s t/b/y|252; 52.172s t/a/y|253; 52.532s t/b/x|254; 52.995s t/b/x|255"
- "53.604s t/a/y|256; 54.075s t/a/y|257; 56.474s t/b/x|258; 56.884s t/a/x|259; 60.24s t/b/x|260; 62.952s t/b/y|261; 63.346s t/a/y|262; 66.816s t/a/y|263"
- "67.237s t/a/y|264; 72.013s t/a/x|265; 73.395s t/a/x|266; 73.733s t/a/y|267; 77.322s t/a/y|268; 77.413s t/b/y|269"
