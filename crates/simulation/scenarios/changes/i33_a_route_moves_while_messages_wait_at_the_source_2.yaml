# A route moves to another session while messages wait at the source.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"4.133s","lasts":"31.664s","trouble":{"Refused":"west"}}
- {"at":"8.993s","lasts":"1.067s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.998s","lasts":"27.419s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"2.147s","trouble":{"Change":{"by":"Reload","choice":9613,"cleans_up":true,"edit":"Widen"}}}
- {"at":"11.441s","lasts":"21.29s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"12.461s","lasts":"43.251s","trouble":{"Change":{"by":"Reload","choice":3013,"cleans_up":true,"edit":"Move"}}}
- {"at":"53.037s","lasts":"4.847s","trouble":{"Refused":"east"}}
- {"at":"55.781s","lasts":"2.257s","trouble":{"Change":{"by":"Kill","choice":9263,"cleans_up":false,"edit":"Split"}}}
- {"at":"58.611s","lasts":"4.125s","trouble":"Kill"}
- {"at":"69.185s","lasts":"4.045s","trouble":{"Refused":"source"}}
- {"at":"71.728s","lasts":"31.52s","trouble":{"Change":{"by":"Reload","choice":6571,"cleans_up":true,"edit":"Narrow"}}}
- {"at":"124.188s","lasts":"3.361s","trouble":{"Refused":"west"}}
- {"at":"127.026s","lasts":"2.822s","trouble":{"Change":{"by":"Reload","choice":5230,"cleans_up":false,"edit":"Widen"}}}
- {"at":"151.21s","lasts":"15ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 2000000028
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.356s t/a/x retain|0; 3.058s t/b/x|1; 3.224s t/b/x|2; 4.803s t/a/y retain|3; 6.04s t/a/x retain|4; 6.054s t/a/y retain|5; 7.549s t/b/x|6; 7.573s t/a/y retain|7"
- "7.579s t/a/x retain|8; 7.875s t/b/x|9; 7.953s t/a/x retain|10; 8.543s t/b/y retain|11; 8.633s t/b/y retain|12; 8.676s t/b/y retain|13; 8.703s t/b/y retain|14; 9.167s t/b/y retain|15"
- "9.285s t/a/x retain|16; 9.399s t/a/x retain|17; 9.449s t/a/y retain|18; 9.751s t/b/x|19; 9.757s t/a/y retain|20; 9.809s t/b/x|21; 9.819s t/a/y retain|22; 9.843s t/a/y retain|23"
- "9.888s t/b/y retain|24; 9.973s t/a/y retain|25; 9.985s t/b/y retain|26; 9.987s t/a/y retain|27; 9.992s t/b/y retain|28; 9.992s t/a/x retain|29; 9.994s t/b/x|30; 9.994s t/b/y retain|31"
- "9.997s t/a/x retain|32; 9.997s t/b/x|33; 10.01s t/a/y retain|34; 10.011s t/a/y retain|35; 10.02s t/b/x|36; 10.023s t/b/y retain|37; 10.029s t/b/x|38; 10.044s t/a/y retain|39"
- "10.071s t/b/y retain|40; 10.087s t/a/y retain|41; 10.09s t/a/y retain|42; 10.155s t/a/x retain|43; 10.179s t/b/x|44; 10.241s t/b/x|45; 10.254s t/a/x retain|46; 10.263s t/a/y retain|47"
- "10.277s t/b/x|48; 10.366s t/b/x|49; 10.611s t/b/x|50; 10.815s t/a/x retain|51; 10.91s t/b/x|52; 10.913s t/b/x|53; 10.941s t/b/y retain|54; 11.194s t/b/x|55"
- "11.235s t/b/x|56; 11.306s t/a/x retain|57; 11.499s t/a/y retain|58; 11.546s t/b/x|59; 11.643s t/b/y retain|60; 11.757s t/a/x retain|61; 11.8s t/a/y retain|62; 11.91s t/b/x|63"
- "11.922s t/a/y retain|64; 11.954s t/a/y retain|65; 12.007s t/a/y retain|66; 12.116s t/b/x|67; 12.128s t/a/x retain|68; 12.307s t/b/y retain|69; 12.337s t/a/x retain|70; 12.342s t/b/x|71"
- "12.343s t/b/x|72; 12.354s t/b/y retain|73; 12.382s t/b/x|74; 12.401s t/a/x retain|75; 12.405s t/b/x|76; 12.418s t/b/y|77; 12.446s t/b/x|78; 12.457s t/b/y|79"
- "12.458s t/b/x|80; 12.459s t/b/x|81; 12.472s t/a/y retain|82; 12.475s t/b/y|83; 12.475s t/b/y|84; 12.475s t/a/x retain|85; 12.481s t/a/y retain|86; 12.487s t/b/x|87"
- "12.501s t/b/y|88; 12.503s t/a/y retain|89; 12.504s t/a/x retain|90; 12.552s t/a/y retain|91; 12.557s t/b/x|92; 12.618s t/a/y retain|93; 12.634s t/a/y retain|94; 12.638s t/b/x|95"
- "12.748s t/b/y|96; 12.788s t/b/y|97; 12.831s t/a/x retain|98; 12.893s t/b/y|99; 13.047s t/a/y retain|100; 13.374s t/a/x retain|101; 13.65s t/b/x|102; 13.66s t/b/x|103"
- "14.165s t/a/y retain|104; 14.636s t/a/y retain|105; 15.17s t/b/y|106; 16.138s t/a/x retain|107; 18.225s t/a/x retain|108; 18.75s t/b/x|109; 21.771s t/a/y retain|110; 22.914s t/b/x|111"
- "23.259s t/b/y|112; 23.446s t/a/x retain|113; 24.333s t/b/y|114; 25.388s t/a/x retain|115; 30.222s t/b/y|116; 30.389s t/a/y retain|117; 34.126s t/a/y retain|118; 42.363s t/a/x retain|119"
- "48.72s t/a/x retain|120; 48.905s t/b/x|121; 50.956s t/a/y retain|122; 51.924s t/a/y retain|123; 53.321s t/b/y|124; 53.556s t/b/y|125; 53.887s t/a/y retain|126; 54.446s t/b/y|127"
- "54.733s t/b/x|128; 54.809s t/a/y retain|129; 55.357s t/a/x retain|130; 55.441s t/b/y|131; 55.446s t/b/x|132; 55.538s t/a/y retain|133; 55.551s t/a/y retain|134; 55.643s t/b/x|135"
- "55.648s t/a/y retain|136; 55.671s t/a/y retain|137; 55.682s t/b/y|138; 55.698s t/a/x retain|139; 55.707s t/a/y retain|140; 55.733s t/b/x|141; 55.739s t/b/y|142; 55.74s t/a/y retain|143"
- "55.742s t/b/x|144; 55.771s t/a/y retain|145; 55.772s t/b/y|146; 55.774s t/b/x|147; 55.778s t/a/x retain|148; 55.779s t/b/x|149; 55.781s t/b/y|150; 55.781s t/b/y|151"
- "55.781s t/b/y|152; 55.781s t/b/x|153; 55.781s t/b/x|154; 55.781s t/a/y retain|155; 55.781s t/a/y retain|156; 55.781s t/a/y retain|157; 55.781s t/a/x retain|158; 55.781s t/b/y|159"
- "55.781s t/b/x|160; 55.781s t/a/x retain|161; 55.781s t/b/x|162; 55.781s t/a/y retain|163; 55.781s t/a/x retain|164; 55.781s t/a/y retain|165; 55.781s t/a/x retain|166; 55.781s t/a/y retain|167"
- "55.781s t/a/x retain|168; 55.781s t/b/y|169; 55.781s t/a/y retain|170; 55.781s t/b/y|171; 55.781s t/a/x retain|172; 55.781s t/b/y|173; 55.781s t/a/y retain|174; 55.781s t/a/x retain|175"
- "55.781s t/a/y retain|176; 55.781s t/b/x|177; 55.781s t/b/x|178; 55.781s t/a/y retain|179; 55.781s t/b/x|180; 55.781s t/a/y retain|181; 55.781s t/a/x retain|182; 55.781s t/a/y retain|183"
- "55.781s t/b/y|184; 55.781s t/a/x retain|185; 55.781s t/b/y|186; 55.781s t/b/y|187; 55.781s t/a/y retain|188; 55.781s t/a/x retain|189; 55.781s t/a/x retain|190; 55.781s t/b/y|191"
- "55.781s t/a/y retain|192; 55.781s t/b/y|193; 55.781s t/b/y|194; 55.781s t/b/x|195; 55.781s t/b/x|196; 55.781s t/a/x retain|197; 55.781s t/b/x|198; 55.781s t/a/x retain|199"
- "55.781s t/a/x retain|200; 55.781s t/a/y retain|201; 55.781s t/a/x retain|202; 55.781s t/b/y|203; 55.781s t/a/y retain|204; 55.781s t/a/y retain|205; 55.781s t/a/x retain|206; 55.781s t/a/x retain|207"
- "55.781s t/b/y|208; 55.781s t/b/y|209; 55.781s t/b/x|210; 55.781s t/a/x retain|211; 55.781s t/a/x retain|212; 55.781s t/b/x|213; 55.781s t/a/x retain|214; 55.781s t/a/x retain|215"
- "55.781s t/a/x retain|216; 55.781s t/a/x retain|217; 55.781s t/b/y|218; 55.781s t/b/x|219; 55.781s t/b/y|220; 55.781s t/a/x retain|221; 55.781s t/b/x|222; 55.781s t/a/y retain|223"
- "55.781s t/b/y|224; 55.781s t/b/y|225; 55.781s t/b/x|226; 55.781s t/b/x|227; 55.781s t/a/y retain|228; 55.781s t/b/x|229; 55.781s t/b/x|230; 55.781s t/b/y|231"
- "55.781s t/b/y|232; 55.781s t/b/y|233; 55.781s t/b/y|234; 55.781s t/a/x retain|235; 55.781s t/a/y retain|236; 55.781s t/b/x|237; 55.781s t/b/y|238; 55.781s t/b/x|239"
- "55.781s t/b/x|240; 55.781s t/b/x|241; 55.781s t/b/x|242; 55.781s t/b/y|243; 55.781s t/a/y retain|244; 55.781s t/a/x retain|245; 55.781s t/a/y retain|246; 55.781s t/b/y|247"
- "55.781s t/a/y retain|248; 55.781s t/a/y retain|249; 55.781s t/b/y|250; 55.781s t/b/x|251; 55.781s t/a/y retain|252; 55.781s t/b/x|253; 55.781s t/a/y retain|254; 55.781s t/a/y retain|255"
- "55.781s t/a/y retain|256; 55.781s t/a/y retain|257; 55.781s t/b/x|258; 55.781s t/b/y|259; 55.781s t/b/x|260; 55.781s t/b/x|261; 55.781s t/a/y retain|262; 55.781s t/b/x|263"
- "55.781s t/b/y|264; 55.781s t/b/y|265; 55.781s t/b/y|266; 55.781s t/b/y|267; 55.781s t/b/x|268; 55.781s t/a/y retain|269; 55.781s t/b/x|270; 55.781s t/b/y|271"
- "55.781s t/b/x|272; 55.781s t/a/x retain|273; 55.781s t/a/x retain|274; 55.781s t/b/y|275; 55.781s t/a/y retain|276; 55.781s t/b/x|277; 55.781s t/b/y|278; 55.781s t/a/x retain|279"
- "55.781s t/a/y retain|280; 55.781s t/b/x|281; 55.781s t/b/y|282; 55.781s t/a/x retain|283; 55.781s t/b/y|284; 55.781s t/b/y|285; 55.781s t/b/y|286; 55.781s t/b/y|287"
- "55.781s t/a/x retain|288; 55.781s t/b/x|289; 55.781s t/a/x retain|290; 55.781s t/b/x|291; 55.781s t/b/y|292; 55.781s t/a/x retain|293; 55.781s t/a/x retain|294; 55.781s t/a/y retain|295"
- "55.781s t/b/y|296; 55.781s t/a/x retain|297; 55.781s t/b/y|298; 55.781s t/b/y|299; 55.792s t/b/x|300; 55.793s t/a/y retain|301; 55.795s t/b/y|302; 55.796s t/a/y retain|303"
- "55.798s t/a/y retain|304; 55.845s t/b/x|305; 55.849s t/a/x retain|306; 55.87s t/b/x|307; 55.884s t/b/y|308; 55.905s t/a/y retain|309; 55.975s t/a/x retain|310; 55.999s t/b/x|311"
- "56.002s t/a/y retain|312; 56.293s t/a/x retain|313; 56.417s t/a/x retain|314; 56.446s t/a/x retain|315; 56.496s t/a/y retain|316; 56.558s t/b/y|317; 56.599s t/b/x|318; 57.631s t/a/y retain|319"
- "57.99s t/b/x|320; 58.8s t/b/y|321; 59.051s t/a/y retain|322; 59.151s t/a/x retain|323; 62.21s t/b/y|324; 64.099s t/a/y retain|325; 64.981s t/a/y retain|326; 65.523s t/b/x|327"
- "66.585s t/a/y retain|328; 67.287s t/b/y|329; 67.65s t/a/y retain|330; 67.738s t/a/x retain|331; 68.236s t/b/x|332; 70.465s t/a/y retain|333; 70.869s t/a/x retain|334; 70.902s t/a/x retain|335"
- "71.335s t/a/x retain|336; 71.444s t/b/y|337; 71.508s t/a/x retain|338; 71.516s t/a/y retain|339; 71.557s t/a/y retain|340; 71.605s t/a/y retain|341; 71.618s t/b/x|342; 71.685s t/b/x|343"
- "71.694s t/a/x retain|344; 71.699s t/a/x retain|345; 71.703s t/a/y retain|346; 71.709s t/b/y|347; 71.713s t/b/x|348; 71.72s t/b/y|349; 71.725s t/a/x retain|350; 71.725s t/b/x|351"
- "71.725s t/a/y retain|352; 71.726s t/b/y|353; 71.726s t/a/y retain|354; 71.726s t/b/y|355; 71.736s t/a/y retain|356; 71.739s t/b/y|357; 71.749s t/b/x|358; 71.755s t/b/x|359"
- "71.772s t/a/y retain|360; 71.774s t/b/x|361; 71.806s t/b/x|362; 71.919s t/b/y|363; 72.022s t/a/x retain|364; 72.04s t/a/y retain|365; 72.094s t/a/x retain|366; 72.393s t/a/x retain|367"
- "72.483s t/b/y|368; 72.493s t/a/y retain|369; 72.512s t/b/y|370; 72.514s t/b/y|371; 72.935s t/a/x retain|372; 73.19s t/a/y retain|373; 73.256s t/b/y|374; 73.29s t/a/y retain|375"
- "73.42s t/b/y|376; 73.447s t/b/y|377; 75.132s t/a/y retain|378; 75.325s t/b/x|379; 75.851s t/b/y|380; 77.594s t/a/y retain|381; 78.638s t/a/x retain|382; 79.553s t/a/y retain|383"
- "80.659s t/b/y|384; 82.672s t/a/y retain|385; 84.084s t/b/x|386; 90.573s t/b/y|387; 95.187s t/b/x|388; 95.901s t/b/x|389; 119.644s t/a/x retain|390; 119.883s t/b/y|391"
- "120.439s t/b/y|392; 122.76s t/a/y retain|393; 123.823s t/a/y retain|394; 124.773s t/a/x retain|395; 125.087s t/b/x|396; 126.336s t/a/y retain|397; 126.683s t/b/y|398; 126.695s t/a/y retain|399"
- "126.768s t/a/y retain|400; 126.811s t/b/y|401; 126.823s t/a/y retain|402; 126.864s t/b/y|403; 126.874s t/b/x|404; 126.876s t/a/x retain|405; 126.897s t/a/x retain|406; 126.984s t/a/x retain|407"
- "126.998s t/a/y retain|408; 126.999s t/b/x|409; 127.003s t/b/x|410; 127.011s t/b/y|411; 127.013s t/b/x|412; 127.013s t/b/x|413; 127.013s t/a/y retain|414; 127.014s t/a/x retain|415"
- "127.019s t/b/x|416; 127.02s t/a/y retain|417; 127.023s t/b/y|418; 127.023s t/a/x|419; 127.026s t/b/x|420; 127.026s t/b/y|421; 127.026s t/a/x|422; 127.026s t/b/y|423"
- "127.026s t/a/y retain|424; 127.026s t/b/x|425; 127.026s t/b/y|426; 127.026s t/b/x|427; 127.026s t/a/x|428; 127.026s t/a/x|429; 127.026s t/a/x|430; 127.026s t/b/x|431"
- "127.026s t/b/x|432; 127.026s t/b/y|433; 127.026s t/a/y retain|434; 127.026s t/a/y retain|435; 127.026s t/a/y retain|436; 127.026s t/a/x|437; 127.026s t/a/x|438; 127.026s t/a/y retain|439"
- "127.026s t/b/y|440; 127.026s t/a/x|441; 127.026s t/b/x|442; 127.026s t/b/y|443; 127.026s t/b/y|444; 127.026s t/a/x|445; 127.026s t/b/x|446; 127.026s t/a/x|447"
- "127.026s t/a/x|448; 127.026s t/b/y|449; 127.026s t/a/x|450; 127.026s t/b/y|451; 127.026s t/b/x|452; 127.026s t/a/x|453; 127.026s t/a/x|454; 127.026s t/b/x|455"
- "127.026s t/b/y|456; 127.026s t/b/x|457; 127.026s t/b/x|458; 127.026s t/b/x|459; 127.026s t/a/y retain|460; 127.026s t/b/y|461; 127.026s t/b/y|462; 127.026s t/a/y retain|463"
- "127.026s t/a/x|464; 127.026s t/b/x|465; 127.026s t/b/y|466; 127.026s t/b/y|467; 127.026s t/a/y retain|468; 127.026s t/b/x|469; 127.026s t/a/x|470; 127.026s t/a/y retain|471"
- "127.026s t/a/y retain|472; 127.026s t/b/y|473; 127.026s t/a/x|474; 127.026s t/b/y|475; 127.026s t/a/x|476; 127.026s t/a/x|477; 127.026s t/a/y retain|478; 127.026s t/b/y|479"
- "127.026s t/b/y|480; 127.026s t/a/y retain|481; 127.026s t/b/x|482; 127.026s t/b/y|483; 127.026s t/b/x|484; 127.026s t/a/x|485; 127.026s t/b/x|486; 127.026s t/b/y|487"
- "127.026s t/a/y retain|488; 127.026s t/a/y retain|489; 127.026s t/a/y retain|490; 127.026s t/b/x|491; 127.026s t/a/x|492; 127.026s t/b/x|493; 127.026s t/a/x|494; 127.026s t/b/y|495"
- "127.026s t/b/x|496; 127.026s t/b/x|497; 127.026s t/b/y|498; 127.026s t/b/y|499; 127.026s t/a/y retain|500; 127.026s t/a/y retain|501; 127.026s t/a/x|502; 127.026s t/a/x|503"
- "127.026s t/a/x|504; 127.026s t/a/x|505; 127.026s t/a/x|506; 127.026s t/b/y|507; 127.026s t/a/y retain|508; 127.026s t/b/x|509; 127.026s t/a/x|510; 127.026s t/b/y|511"
- "127.026s t/b/y|512; 127.026s t/a/x|513; 127.026s t/a/x|514; 127.026s t/b/y|515; 127.026s t/b/y|516; 127.026s t/b/x|517; 127.026s t/b/x|518; 127.026s t/b/x|519"
- "127.026s t/a/x|520; 127.026s t/b/x|521; 127.026s t/a/x|522; 127.026s t/b/x|523; 127.026s t/b/x|524; 127.026s t/a/x|525; 127.026s t/a/y retain|526; 127.026s t/a/y retain|527"
- "127.026s t/a/y retain|528; 127.026s t/a/y retain|529; 127.026s t/a/x|530; 127.026s t/b/x|531; 127.026s t/a/y retain|532; 127.026s t/a/y retain|533; 127.026s t/b/y|534; 127.026s t/a/y retain|535"
- "127.026s t/b/x|536; 127.026s t/b/x|537; 127.026s t/a/y retain|538; 127.026s t/b/y|539; 127.026s t/a/y retain|540; 127.026s t/b/x|541; 127.026s t/a/y retain|542; 127.026s t/b/y|543"
- "127.026s t/b/y|544; 127.026s t/a/x|545; 127.026s t/a/x|546; 127.026s t/b/y|547; 127.026s t/a/y retain|548; 127.026s t/b/x|549; 127.026s t/b/y|550; 127.026s t/a/x|551"
- "127.026s t/b/y|552; 127.026s t/a/x|553; 127.026s t/b/y|554; 127.026s t/a/y retain|555; 127.026s t/a/y retain|556; 127.026s t/a/y retain|557; 127.026s t/a/x|558; 127.026s t/b/y|559"
- "127.026s t/b/y|560; 127.026s t/a/x|561; 127.026s t/a/y retain|562; 127.026s t/a/x|563; 127.026s t/a/y retain|564; 127.026s t/a/y retain|565; 127.026s t/a/y retain|566; 127.026s t/a/x|567"
- "127.026s t/a/x|568; 127.026s t/a/y retain|569; 127.033s t/a/x|570; 127.036s t/a/y retain|571; 127.037s t/b/x|572; 127.039s t/a/y retain|573; 127.04s t/b/x|574; 127.052s t/b/x|575"
- "127.054s t/a/y retain|576; 127.064s t/b/x|577; 127.071s t/b/x|578; 127.091s t/a/x|579; 127.102s t/b/y|580; 127.118s t/b/y|581; 127.175s t/b/y|582; 127.208s t/b/x|583"
- "127.316s t/a/y retain|584; 127.682s t/b/y|585; 128.495s t/b/x|586; 128.609s t/b/x|587; 128.777s t/b/x|588; 128.838s t/b/y|589; 129.146s t/b/y|590; 130.515s t/a/x|591"
- "135.944s t/b/y|592; 136.023s t/b/y|593; 136.271s t/b/x|594; 136.639s t/a/x|595; 136.907s t/b/y|596; 137.259s t/a/y retain|597; 137.802s t/a/y retain|598; 141.667s t/a/x|599"
