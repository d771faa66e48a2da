# A binding is removed while the database is silent, and its replica then loses the queue.
bindings: []
changes: {"first":[{"filters":["t/b/#"],"receivers":["one"],"source":"in2"},{"filters":["t/+/+"],"receivers":["two"],"source":"in2"}],"max_in_flight":20,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.996s","lasts":"1.389s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.999s","lasts":"139.246s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"49.177s","trouble":{"Change":{"by":"Reload","choice":4855,"cleans_up":false,"declared":false,"edit":"RenameSession"}}}
- {"at":"10.111s","lasts":"62ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V311"
receive_maximum: 2
seed: 2690306955
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "5.048s t/b/x retain|0; 6.143s t/b/y retain|1; 6.645s t/a/x|2; 7.657s t/b/y retain|3; 8.203s t/b/x retain|4; 8.954s t/b/x retain|5; 9.012s t/b/x retain|6; 9.329s t/a/y retain|7"
- "9.374s t/a/y retain|8; 9.451s t/b/y retain|9; 9.49s t/a/x|10; 9.614s t/b/x retain|11; 9.727s t/a/y retain|12; 9.794s t/a/y retain|13; 9.847s t/b/y retain|14; 9.856s t/a/x|15"
- "9.871s t/b/x retain|16; 9.886s t/b/y retain|17; 9.902s t/b/x retain|18; 9.909s t/a/x|19; 9.935s t/a/y retain|20; 9.947s t/a/x|21; 9.948s t/b/x retain|22; 9.969s t/b/x retain|23"
- "9.973s t/a/x|24; 9.986s t/a/x|25; 9.997s t/b/y retain|26; 9.997s t/a/x|27; 9.998s t/b/y retain|28; 9.998s t/b/y retain|29; 10s t/a/x|30; 10s t/b/x retain|31"
- "10s t/b/y retain|32; 10s t/a/y retain|33; 10s t/b/y retain|34; 10s t/b/y retain|35; 10s t/a/y retain|36; 10s t/b/y retain|37; 10s t/b/x retain|38; 10s t/b/y retain|39"
- "10s t/a/y retain|40; 10s t/b/x retain|41; 10s t/a/y retain|42; 10s t/a/x|43; 10s t/b/y retain|44; 10s t/a/x|45; 10s t/a/y retain|46; 10s t/b/y retain|47"
- "10s t/a/y retain|48; 10s t/b/x retain|49; 10s t/b/y retain|50; 10s t/a/x|51; 10s t/b/y retain|52; 10s t/b/x retain|53; 10s t/b/y retain|54; 10s t/a/x|55"
- "10s t/a/y retain|56; 10s t/a/y retain|57; 10s t/a/y retain|58; 10s t/a/x|59; 10s t/a/x|60; 10s t/b/y retain|61; 10s t/b/x retain|62; 10s t/b/x retain|63"
- "10s t/b/y retain|64; 10s t/b/x retain|65; 10s t/b/y retain|66; 10s t/a/y retain|67; 10s t/a/x|68; 10s t/a/x|69; 10s t/a/x|70; 10s t/a/y retain|71"
- "10s t/b/x retain|72; 10s t/a/x|73; 10s t/a/x|74; 10s t/a/x|75; 10s t/a/y retain|76; 10s t/b/x retain|77; 10s t/b/y retain|78; 10s t/a/x|79"
- "10s t/a/y retain|80; 10s t/b/x retain|81; 10s t/a/y retain|82; 10s t/b/y retain|83; 10s t/a/y retain|84; 10s t/a/y retain|85; 10s t/a/x|86; 10s t/b/y retain|87"
- "10s t/b/x retain|88; 10s t/b/x retain|89; 10s t/b/y retain|90; 10s t/b/x retain|91; 10s t/b/y retain|92; 10s t/a/x|93; 10s t/b/x retain|94; 10s t/a/x|95"
- "10s t/a/y retain|96; 10s t/b/y retain|97; 10s t/a/y retain|98; 10s t/b/x retain|99; 10s t/a/y retain|100; 10s t/a/x|101; 10s t/a/y retain|102; 10s t/a/y retain|103"
- "10s t/b/x retain|104; 10s t/b/x retain|105; 10s t/b/y retain|106; 10s t/b/x retain|107; 10s t/a/x|108; 10s t/b/x retain|109; 10s t/b/y retain|110; 10s t/b/x retain|111"
- "10s t/b/y retain|112; 10s t/b/y retain|113; 10s t/a/y retain|114; 10s t/b/x retain|115; 10s t/b/x retain|116; 10s t/a/y retain|117; 10s t/b/y retain|118; 10s t/b/y retain|119"
- "10s t/b/x retain|120; 10s t/b/y retain|121; 10s t/b/x retain|122; 10s t/a/x|123; 10s t/b/x retain|124; 10s t/a/y retain|125; 10s t/a/x|126; 10s t/b/x retain|127"
- "10s t/a/x|128; 10s t/b/x retain|129; 10s t/a/y retain|130; 10s t/a/x|131; 10s t/a/x|132; 10s t/a/x|133; 10s t/b/x retain|134; 10s t/a/y retain|135"
- "10s t/a/x|136; 10s t/a/x|137; 10s t/a/y retain|138; 10s t/b/y retain|139; 10s t/b/y retain|140; 10s t/a/y retain|141; 10s t/a/x|142; 10s t/a/x|143"
- "10s t/a/y retain|144; 10s t/a/x|145; 10s t/a/y retain|146; 10s t/a/y retain|147; 10s t/b/y|148; 10s t/a/y retain|149; 10s t/a/x|150; 10s t/b/x retain|151"
- "10s t/b/y|152; 10s t/b/x retain|153; 10s t/a/x|154; 10s t/b/x retain|155; 10s t/a/x|156; 10s t/a/y retain|157; 10s t/a/x|158; 10s t/b/y|159"
- "10s t/b/y|160; 10s t/b/y|161; 10s t/a/y retain|162; 10s t/b/y|163; 10s t/a/x|164; 10s t/a/y retain|165; 10s t/b/y|166; 10s t/a/x|167"
- "10s t/a/y retain|168; 10s t/b/y|169; 10s t/b/x retain|170; 10s t/b/x retain|171; 10s t/b/y|172; 10s t/a/x|173; 10s t/a/y retain|174; 10s t/b/y|175"
- "10s t/b/x retain|176; 10s t/a/y retain|177; 10s t/b/y|178; 10s t/b/y|179; 10.009s t/a/y retain|180; 10.013s t/a/y retain|181; 10.013s t/a/y retain|182; 10.018s t/b/x retain|183"
- "10.03s t/a/x|184; 10.039s t/a/x|185; 10.04s t/a/y retain|186; 10.046s t/a/x|187; 10.08s t/b/x retain|188; 10.113s t/a/y retain|189; 10.138s t/a/x|190; 10.177s t/b/x retain|191"
- "10.177s t/a/y retain|192; 10.271s t/a/y retain|193; 10.392s t/a/x|194; 10.439s t/a/y retain|195; 10.449s t/a/x|196; 10.619s t/a/y retain|197; 10.816s t/b/x retain|198; 10.977s t/a/x|199"
- "11.129s t/b/x retain|200; 11.409s t/b/y|201; 12.075s t/a/x|202; 13.594s t/b/y|203; 14.676s t/a/x|204; 15.956s t/a/y retain|205; 19.869s t/a/x|206; 21.166s t/a/y retain|207"
- "23.013s t/b/y|208; 31.2s t/b/y|209; 51.22s t/a/x|210; 52.863s t/b/x retain|211; 54.822s t/a/y retain|212; 56.594s t/a/y retain|213; 56.682s t/b/x retain|214; 56.776s t/a/x|215"
- "56.808s t/b/x retain|216; 57.333s t/b/y|217; 57.402s t/a/x|218; 57.576s t/b/x retain|219; 58.159s t/b/y|220; 58.345s t/a/y retain|221; 58.495s t/b/x retain|222; 58.55s t/b/x retain|223"
- "58.66s t/b/y|224; 58.967s t/b/y|225; 59.02s t/b/x retain|226; 59.054s t/b/y|227; 59.092s t/a/y retain|228; 59.145s t/a/x|229; 59.154s t/b/x retain|230; 59.162s t/b/y|231"
- "59.166s t/b/x retain|232; 59.167s t/b/x retain|233; 59.168s t/b/y|234; 59.168s t/b/y|235; 59.17s t/a/x|236; 59.174s t/b/x retain|237; 59.174s t/a/x|238; 59.175s t/b/y|239"
- "59.186s t/a/x|240; 59.19s t/b/x retain|241; 59.19s t/a/y|242; 59.192s t/a/x|243; 59.2s t/b/y|244; 59.201s t/a/x|245; 59.209s t/b/x retain|246; 59.231s t/b/x retain|247"
- "59.235s t/b/y|248; 59.25s t/b/y|249; 59.253s t/a/y|250; 59.259s t/a/x|251; 59.265s t/a/x|252; 59.267s t/b/x retain|253; 59.283s t/a/y|254; 59.384s t/b/x retain|255"
- "59.402s t/b/x retain|256; 59.498s t/b/y|257; 59.699s t/a/x|258; 59.874s t/b/y|259; 60.039s t/b/x retain|260; 60.088s t/a/x|261; 61.037s t/b/x retain|262; 61.551s t/b/y|263"
- "63.546s t/a/y|264; 65.882s t/b/x retain|265; 68.545s t/a/x|266; 71.963s t/a/x|267; 82.279s t/a/x|268; 85.207s t/b/y|269"
