# The record of filters was not read again while the session was connected, so messages came twice.
bindings: []
changes: {"first":[{"filters":["t/+/x"],"receivers":["one"],"source":"in1"}],"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.967s","lasts":"23.066s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"8.971s","lasts":"1.144s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"35.746s","trouble":{"Change":{"by":"Kill","choice":9348,"cleans_up":true,"declared":false,"edit":"Remove"}}}
- {"at":"44.771s","lasts":"65.034s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"45.012s","lasts":"12.824s","trouble":{"Refused":"west"}}
- {"at":"45.123s","lasts":"2.963s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"46.132s","lasts":"17.166s","trouble":{"Change":{"by":"Kill","choice":5012,"cleans_up":true,"declared":false,"edit":"Split"}}}
- {"at":"62.164s","lasts":"21.202s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"62.488s","lasts":"1.509s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"63.492s","lasts":"35.761s","trouble":{"Change":{"by":"Reload","choice":4284,"cleans_up":true,"declared":true,"edit":"RenameRoute"}}}
- {"at":"127.119s","lasts":"733ms","trouble":{"Change":{"by":"Reload","choice":3599,"cleans_up":false,"declared":false,"edit":"Remove"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 20
seed: 2406745497
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.924s t/b/x retain|0; 4.489s t/a/x retain|1; 5.339s t/a/x retain|2; 6.461s t/a/x retain|3; 7.057s t/b/x retain|4; 7.305s t/b/x retain|5; 8.518s t/b/x retain|6; 8.978s t/b/x retain|7"
- "9.18s t/b/x retain|8; 9.453s t/a/x retain|9; 9.466s t/b/x retain|10; 9.559s t/b/x retain|11; 9.631s t/a/y retain|12; 9.838s t/b/x retain|13; 9.879s t/a/y retain|14; 9.939s t/b/y retain|15"
- "9.94s t/b/x retain|16; 9.949s t/b/x retain|17; 9.955s t/a/y retain|18; 9.96s t/a/x retain|19; 9.96s t/b/x retain|20; 9.984s t/a/y retain|21; 9.985s t/b/x retain|22; 9.992s t/a/x retain|23"
- "9.992s t/a/x retain|24; 9.992s t/a/x retain|25; 9.997s t/b/x retain|26; 9.997s t/b/y retain|27; 9.997s t/b/y retain|28; 9.999s t/b/y retain|29; 10.007s t/a/y retain|30; 10.011s t/a/x retain|31"
- "10.014s t/a/x retain|32; 10.016s t/a/x retain|33; 10.021s t/b/y retain|34; 10.028s t/b/x retain|35; 10.038s t/b/y retain|36; 10.045s t/a/x retain|37; 10.061s t/a/y retain|38; 10.144s t/a/x retain|39"
- "10.176s t/b/x retain|40; 10.197s t/a/y retain|41; 10.307s t/b/y retain|42; 10.312s t/a/y retain|43; 10.413s t/b/y retain|44; 10.507s t/a/x retain|45; 10.787s t/a/y retain|46; 10.8s t/b/y retain|47"
- "11.952s t/b/x retain|48; 14.071s t/a/y retain|49; 19.49s t/a/y retain|50; 19.845s t/b/y retain|51; 21.381s t/b/x retain|52; 23.585s t/a/x retain|53; 25.737s t/a/y retain|54; 26.001s t/b/x retain|55"
- "30.577s t/a/x retain|56; 31.432s t/b/y retain|57; 31.837s t/a/y retain|58; 35.869s t/a/x retain|59; 38.622s t/a/x retain|60; 38.622s t/a/y retain|61; 39.536s t/b/y retain|62; 42.047s t/a/x retain|63"
- "43.348s t/b/x retain|64; 43.62s t/b/x retain|65; 43.996s t/a/x retain|66; 45.206s t/b/y retain|67; 45.369s t/a/y retain|68; 45.384s t/b/y retain|69; 45.572s t/b/y retain|70; 45.643s t/a/y retain|71"
- "45.884s t/a/x retain|72; 45.992s t/b/y retain|73; 46.005s t/b/x retain|74; 46.035s t/a/x retain|75; 46.068s t/b/x retain|76; 46.069s t/b/y retain|77; 46.08s t/a/y retain|78; 46.091s t/a/y retain|79"
- "46.091s t/b/y retain|80; 46.094s t/a/y retain|81; 46.095s t/a/x retain|82; 46.126s t/b/y retain|83; 46.126s t/a/y retain|84; 46.129s t/b/y retain|85; 46.129s t/b/y retain|86; 46.13s t/a/y retain|87"
- "46.131s t/a/x retain|88; 46.131s t/b/y retain|89; 46.14s t/a/x retain|90; 46.145s t/b/x retain|91; 46.151s t/b/x retain|92; 46.187s t/a/x retain|93; 46.232s t/b/y retain|94; 46.263s t/b/x retain|95"
- "46.291s t/a/x retain|96; 46.296s t/a/y retain|97; 46.308s t/a/x retain|98; 46.327s t/b/x retain|99; 46.327s t/a/x retain|100; 46.41s t/b/x retain|101; 46.516s t/b/y retain|102; 46.637s t/b/y retain|103"
- "47.834s t/a/x retain|104; 49.259s t/b/x retain|105; 49.858s t/a/y retain|106; 49.915s t/a/x retain|107; 51.13s t/a/x retain|108; 52.063s t/b/y retain|109; 52.275s t/b/y retain|110; 52.768s t/a/x retain|111"
- "56.507s t/a/x retain|112; 57.054s t/a/y retain|113; 57.199s t/b/y retain|114; 57.978s t/b/y retain|115; 58.495s t/b/y retain|116; 58.666s t/b/x|117; 58.783s t/a/x retain|118; 59.758s t/a/x retain|119"
- "60.025s t/b/y retain|120; 60.286s t/a/x retain|121; 61s t/b/y retain|122; 61.616s t/a/x retain|123; 62.292s t/a/x retain|124; 62.455s t/b/x|125; 62.492s t/b/x|126; 62.592s t/a/y retain|127"
- "62.619s t/a/y retain|128; 62.626s t/a/y retain|129; 62.677s t/a/y retain|130; 62.9s t/b/x|131; 62.904s t/b/x|132; 63.006s t/a/y retain|133; 63.015s t/a/x retain|134; 63.422s t/b/x|135"
- "63.444s t/b/x|136; 63.447s t/a/y retain|137; 63.457s t/a/x retain|138; 63.465s t/b/y retain|139; 63.471s t/b/y retain|140; 63.472s t/b/x|141; 63.477s t/b/x|142; 63.489s t/b/y retain|143"
- "63.489s t/a/x retain|144; 63.501s t/a/y retain|145; 63.516s t/a/x retain|146; 63.517s t/b/y retain|147; 63.522s t/b/y retain|148; 63.563s t/a/y retain|149; 63.587s t/b/x|150; 63.62s t/b/x|151"
- "63.622s t/b/y retain|152; 63.673s t/b/x|153; 63.68s t/a/y retain|154; 63.726s t/a/y retain|155; 63.823s t/a/x retain|156; 63.901s t/b/x|157; 64.203s t/b/x|158; 64.282s t/a/y retain|159"
- "64.314s t/b/x|160; 65.193s t/b/x|161; 65.63s t/a/x retain|162; 65.716s t/b/y retain|163; 66.51s t/b/x|164; 67.057s t/b/x|165; 67.28s t/a/y retain|166; 67.509s t/a/y retain|167"
- "70.422s t/a/x retain|168; 70.637s t/a/y retain|169; 70.976s t/a/y retain|170; 72.016s t/a/y retain|171; 72.985s t/b/y retain|172; 73.213s t/a/x retain|173; 75.806s t/a/x retain|174; 76.699s t/b/x|175"
- "77.193s t/a/x retain|176; 84.812s t/a/x retain|177; 87.443s t/a/x retain|178; 90.579s t/b/y retain|179; 120.745s t/b/y retain|180; 123.81s t/a/x retain|181; 125.631s t/a/y retain|182; 125.77s t/a/y retain|183"
- "126.185s t/b/x|184; 126.352s t/a/x retain|185; 126.486s t/b/y retain|186; 126.609s t/a/y retain|187; 126.649s t/a/x retain|188; 126.669s t/a/y retain|189; 126.784s t/b/x|190; 126.829s t/a/y retain|191"
- "126.865s t/b/y retain|192; 126.89s t/b/y retain|193; 126.931s t/b/x|194; 126.954s t/b/x|195; 126.99s t/b/y retain|196; 127.033s t/a/y retain|197; 127.087s t/a/x retain|198; 127.09s t/a/x retain|199"
- "127.095s t/b/y retain|200; 127.096s t/a/x retain|201; 127.097s t/a/y retain|202; 127.1s t/a/x retain|203; 127.108s t/a/x retain|204; 127.109s t/b/x|205; 127.116s t/b/x|206; 127.117s t/a/x retain|207"
- "127.117s t/b/x|208; 127.118s t/a/x retain|209; 127.126s t/b/x|210; 127.133s t/a/y retain|211; 127.14s t/b/x|212; 127.142s t/a/y retain|213; 127.146s t/a/y retain|214; 127.159s t/a/x retain|215"
- "127.171s t/a/x retain|216; 127.286s t/b/y retain|217; 127.308s t/b/y retain|218; 127.348s t/b/x|219; 127.399s t/a/x retain|220; 127.405s t/a/x retain|221; 127.545s t/a/x retain|222; 127.729s t/b/y retain|223"
- "127.795s t/b/x|224; 127.911s t/b/x|225; 128.109s t/a/y retain|226; 128.326s t/a/y retain|227; 128.408s t/a/x retain|228; 129.684s t/b/y retain|229; 130.13s t/a/y retain|230; 130.471s t/b/y retain|231"
- "130.747s t/b/y retain|232; 131.563s t/b/y retain|233; 131.894s t/a/x retain|234; 132.775s t/b/y retain|235; 134.464s t/a/x retain|236; 139.058s t/a/y retain|237; 140.209s t/a/x retain|238; 141.359s t/b/y retain|239"
