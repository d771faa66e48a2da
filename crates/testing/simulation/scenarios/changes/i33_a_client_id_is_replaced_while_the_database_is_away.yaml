# A client id is used only while the database is away. It must not keep messages at the source.
bindings: []
changes: {"first":[{"filters":["t/b/#"],"receivers":["one"],"source":"in2"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.927s","lasts":"2.074s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"808ms","trouble":{"Change":{"by":"Reload","choice":4807,"cleans_up":false,"declared":true,"edit":"Remove"}}}
- {"at":"10.027s","lasts":"253ms","trouble":"Kill"}
- {"at":"10.219s","lasts":"1.646s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10.48s","lasts":"1.292s","trouble":{"Refused":"east"}}
- {"at":"11.693s","lasts":"5.567s","trouble":{"Change":{"by":"Stop","choice":5650,"cleans_up":true,"declared":false,"edit":"ClientId"}}}
- {"at":"16.372s","lasts":"33.916s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"17.552s","lasts":"57.92s","trouble":{"Change":{"by":"Stop","choice":4407,"cleans_up":true,"declared":false,"edit":"Revert"}}}
- {"at":"74.557s","lasts":"2.889s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"74.559s","lasts":"1.385s","trouble":{"Refused":"source"}}
- {"at":"74.565s","lasts":"204.426s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"75.58s","lasts":"17.161s","trouble":{"Change":{"by":"Reload","choice":4552,"cleans_up":true,"declared":true,"edit":"Split"}}}
- {"at":"75.77s","lasts":"10ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 2784895309
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4.314s t/a/x retain|0; 5.553s t/a/y retain|1; 5.916s t/a/y retain|2; 6.324s t/a/x retain|3; 6.772s t/a/y retain|4; 7.127s t/b/y retain|5; 8.18s t/b/y retain|6; 8.478s t/a/y retain|7"
- "8.959s t/a/y retain|8; 9.083s t/b/x retain|9; 9.203s t/b/x retain|10; 9.213s t/b/y retain|11; 9.246s t/b/x retain|12; 9.304s t/b/x retain|13; 9.356s t/b/x retain|14; 9.511s t/b/x retain|15"
- "9.558s t/b/x retain|16; 9.645s t/b/y retain|17; 9.658s t/a/x retain|18; 9.687s t/a/x retain|19; 9.712s t/a/x retain|20; 9.727s t/b/y retain|21; 9.74s t/b/x retain|22; 9.778s t/a/y retain|23"
- "9.878s t/a/x retain|24; 9.891s t/b/y retain|25; 9.906s t/b/y retain|26; 9.95s t/b/y retain|27; 9.955s t/a/y retain|28; 9.965s t/a/x retain|29; 9.971s t/a/x retain|30; 9.974s t/a/x retain|31"
- "9.979s t/b/x retain|32; 9.988s t/b/y retain|33; 9.993s t/a/y retain|34; 9.993s t/b/y retain|35; 9.994s t/b/y retain|36; 9.997s t/a/x retain|37; 9.998s t/a/x retain|38; 9.998s t/a/x retain|39"
- "9.998s t/a/y retain|40; 10.007s t/b/x retain|41; 10.008s t/b/x retain|42; 10.01s t/a/y retain|43; 10.013s t/b/y retain|44; 10.014s t/b/x retain|45; 10.017s t/a/x retain|46; 10.072s t/b/y retain|47"
- "10.156s t/b/x retain|48; 10.202s t/a/y retain|49; 10.234s t/a/x retain|50; 10.292s t/a/x retain|51; 10.352s t/a/x retain|52; 10.396s t/b/x retain|53; 10.527s t/b/y retain|54; 10.679s t/b/y retain|55"
- "10.679s t/b/y retain|56; 10.769s t/a/x retain|57; 10.818s t/b/x retain|58; 10.847s t/a/x retain|59; 11.002s t/a/y retain|60; 11.238s t/b/x retain|61; 11.272s t/a/y retain|62; 11.46s t/b/y retain|63"
- "11.474s t/b/y retain|64; 11.509s t/a/x retain|65; 11.549s t/b/x retain|66; 11.573s t/b/y retain|67; 11.636s t/b/y retain|68; 11.638s t/a/x retain|69; 11.646s t/b/x retain|70; 11.656s t/b/x retain|71"
- "11.669s t/b/y retain|72; 11.689s t/a/y retain|73; 11.691s t/a/x retain|74; 11.692s t/a/x retain|75; 11.701s t/b/x retain|76; 11.702s t/a/x retain|77; 11.704s t/b/x retain|78; 11.711s t/b/x retain|79"
- "11.718s t/a/x retain|80; 11.72s t/b/y retain|81; 11.745s t/b/x retain|82; 11.752s t/b/x retain|83; 11.809s t/b/y retain|84; 11.826s t/a/x retain|85; 12.029s t/b/y retain|86; 12.085s t/a/y retain|87"
- "12.129s t/b/y retain|88; 12.132s t/a/x retain|89; 12.304s t/a/y retain|90; 12.399s t/a/x retain|91; 13.227s t/b/x retain|92; 13.265s t/b/x retain|93; 13.291s t/b/x retain|94; 13.35s t/b/y retain|95"
- "13.368s t/a/x retain|96; 13.448s t/a/y retain|97; 13.645s t/a/y retain|98; 13.681s t/a/x retain|99; 14.021s t/b/x retain|100; 14.397s t/a/y retain|101; 14.496s t/b/y retain|102; 16.029s t/b/x retain|103"
- "16.297s t/a/x retain|104; 16.669s t/b/y retain|105; 16.784s t/a/x retain|106; 16.816s t/b/x retain|107; 16.949s t/a/y retain|108; 16.982s t/b/x retain|109; 17.072s t/a/y retain|110; 17.133s t/b/y retain|111"
- "17.305s t/b/x retain|112; 17.337s t/b/y retain|113; 17.338s t/b/y retain|114; 17.351s t/b/x retain|115; 17.384s t/b/y retain|116; 17.449s t/b/y retain|117; 17.488s t/a/x retain|118; 17.511s t/b/x retain|119"
- "17.513s t/a/y retain|120; 17.514s t/b/x retain|121; 17.527s t/b/x retain|122; 17.528s t/a/x retain|123; 17.537s t/b/x retain|124; 17.54s t/a/y retain|125; 17.545s t/b/x retain|126; 17.546s t/b/x retain|127"
- "17.547s t/a/x retain|128; 17.549s t/a/y retain|129; 17.549s t/b/y retain|130; 17.55s t/a/y retain|131; 17.551s t/b/y retain|132; 17.551s t/a/x retain|133; 17.551s t/a/x retain|134; 17.574s t/b/y retain|135"
- "17.605s t/b/x retain|136; 17.61s t/b/x retain|137; 17.612s t/b/x retain|138; 17.621s t/b/y retain|139; 17.639s t/a/y retain|140; 17.658s t/b/y retain|141; 17.677s t/b/y retain|142; 17.683s t/b/y retain|143"
- "17.697s t/b/x retain|144; 17.702s t/b/x retain|145; 17.75s t/b/x retain|146; 17.915s t/a/y retain|147; 17.927s t/a/x|148; 18.077s t/a/x|149; 18.264s t/b/x retain|150; 18.379s t/b/x retain|151"
- "18.465s t/b/y retain|152; 18.468s t/a/x|153; 18.752s t/a/y retain|154; 18.754s t/b/x retain|155; 18.832s t/b/y retain|156; 19.206s t/b/x retain|157; 20.85s t/a/y retain|158; 21.245s t/a/x|159"
- "21.871s t/a/x|160; 21.871s t/b/y retain|161; 22.843s t/b/x retain|162; 22.893s t/b/x retain|163; 23.463s t/a/x|164; 24.122s t/a/x|165; 24.256s t/b/y|166; 27.537s t/b/y|167"
- "28.141s t/a/y retain|168; 28.29s t/a/x|169; 28.778s t/a/y retain|170; 29.283s t/b/y|171; 30.576s t/a/y retain|172; 31.322s t/a/x|173; 31.553s t/a/y retain|174; 32.406s t/b/x retain|175"
- "33.72s t/b/y|176; 37.038s t/a/y retain|177; 37.88s t/b/y|178; 38.101s t/a/y retain|179; 69.458s t/a/y retain|180; 70.909s t/b/y|181; 71.314s t/a/y retain|182; 72.09s t/a/x|183"
- "73.321s t/a/x|184; 73.581s t/a/x|185; 73.799s t/b/x retain|186; 74.127s t/b/x retain|187; 74.189s t/b/y|188; 74.355s t/b/y|189; 74.497s t/b/y|190; 74.614s t/b/x retain|191"
- "74.616s t/b/y|192; 74.807s t/b/y|193; 75.204s t/a/x|194; 75.303s t/b/x retain|195; 75.39s t/b/x retain|196; 75.395s t/a/y retain|197; 75.419s t/b/x retain|198; 75.455s t/b/y|199"
- "75.476s t/b/y|200; 75.502s t/b/x retain|201; 75.51s t/b/x retain|202; 75.51s t/b/y|203; 75.51s t/b/x retain|204; 75.51s t/b/y|205; 75.51s t/b/y|206; 75.51s t/b/x retain|207"
- "75.51s t/a/y retain|208; 75.51s t/a/y retain|209; 75.51s t/b/x retain|210; 75.51s t/b/y|211; 75.51s t/a/x|212; 75.51s t/a/y retain|213; 75.51s t/a/y retain|214; 75.51s t/a/x|215"
- "75.51s t/b/y|216; 75.51s t/a/y retain|217; 75.51s t/a/y retain|218; 75.51s t/b/x|219; 75.51s t/b/x|220; 75.51s t/a/y retain|221; 75.51s t/a/y retain|222; 75.51s t/a/y retain|223"
- "75.51s t/a/x|224; 75.51s t/b/x|225; 75.51s t/b/y|226; 75.51s t/b/x|227; 75.51s t/b/y|228; 75.51s t/b/y|229; 75.51s t/b/y|230; 75.51s t/a/x|231"
- "75.51s t/a/y retain|232; 75.51s t/b/y|233; 75.51s t/b/y|234; 75.51s t/a/x|235; 75.51s t/a/y retain|236; 75.51s t/a/y retain|237; 75.51s t/a/x|238; 75.51s t/a/y retain|239"
- "75.51s t/b/x|240; 75.51s t/a/y retain|241; 75.529s t/a/y retain|242; 75.571s t/b/y|243; 75.574s t/b/y|244; 75.574s t/a/x|245; 75.575s t/a/x|246; 75.577s t/b/x|247"
- "75.577s t/b/x|248; 75.578s t/b/x|249; 75.587s t/a/x|250; 75.593s t/a/y retain|251; 75.6s t/a/y retain|252; 75.603s t/b/y|253; 75.611s t/a/y retain|254; 75.622s t/b/y|255"
- "75.643s t/b/x|256; 75.647s t/a/x|257; 75.661s t/a/x|258; 75.686s t/b/y|259; 75.704s t/a/x|260; 75.756s t/b/x|261; 75.813s t/b/x|262; 76.024s t/a/y retain|263"
- "76.269s t/a/y retain|264; 76.423s t/a/y retain|265; 76.481s t/b/x|266; 76.767s t/a/x|267; 77.227s t/a/x|268; 77.367s t/b/y|269; 78.124s t/a/x|270; 78.283s t/b/y|271"
- "78.405s t/b/x|272; 78.874s t/a/y retain|273; 81.608s t/b/y|274; 89.587s t/a/y retain|275; 91.064s t/b/x|276; 91.484s t/b/x|277; 91.612s t/b/y|278; 102.927s t/b/x|279"
