# The judge expected a drain, although the new name of its session could not be recorded.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"keep","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"2.864s","lasts":"7.249s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.993s","lasts":"1.585s","trouble":{"Refused":"west"}}
- {"at":"8.996s","lasts":"121.608s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"10s","lasts":"49ms","trouble":{"Change":{"by":"Reload","choice":5802,"cleans_up":true,"edit":{"RenameSession":{"back":false,"changes_id":true}}}}}
- {"at":"12.278s","lasts":"46.505s","trouble":{"Change":{"by":"Kill","choice":310,"cleans_up":false,"edit":"Remove"}}}
- {"at":"12.33s","lasts":"8.552s","trouble":"Kill"}
- {"at":"162.325s","lasts":"116.497s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"167.229s","lasts":"148.436s","trouble":{"Refused":"west"}}
- {"at":"168.639s","lasts":"356ms","trouble":{"Change":{"by":"Reload","choice":6400,"cleans_up":false,"edit":"Split"}}}
- {"at":"168.746s","lasts":"1.357s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 20
seed: 2564739815
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.118s t/b/x retain|0; 5.383s t/a/y retain|1; 5.49s t/b/y retain|2; 5.985s t/a/x retain|3; 6.13s t/b/y retain|4; 6.271s t/b/x retain|5; 6.702s t/b/x retain|6; 6.867s t/a/y retain|7"
- "7.082s t/b/x retain|8; 7.122s t/a/x|9; 7.5s t/a/y retain|10; 7.785s t/a/y retain|11; 8.065s t/b/x retain|12; 8.078s t/b/y retain|13; 8.267s t/b/x retain|14; 8.279s t/b/x retain|15"
- "8.308s t/a/x|16; 8.373s t/b/y retain|17; 8.446s t/a/x|18; 8.551s t/a/y retain|19; 8.816s t/b/y retain|20; 9.137s t/a/x|21; 9.2s t/a/y retain|22; 9.239s t/b/x retain|23"
- "9.303s t/a/y retain|24; 9.327s t/b/x retain|25; 9.37s t/a/y retain|26; 9.391s t/a/y retain|27; 9.518s t/a/y retain|28; 9.633s t/a/y retain|29; 9.649s t/b/x retain|30; 9.712s t/b/x retain|31"
- "9.794s t/b/y retain|32; 9.856s t/b/x retain|33; 9.875s t/a/y retain|34; 9.876s t/a/x|35; 9.933s t/b/y retain|36; 9.954s t/a/y retain|37; 9.954s t/a/x|38; 9.972s t/b/y retain|39"
- "9.979s t/a/x|40; 9.991s t/b/y retain|41; 9.993s t/a/y retain|42; 9.995s t/b/y retain|43; 9.996s t/b/x retain|44; 9.997s t/a/y retain|45; 9.997s t/b/y retain|46; 9.998s t/b/x retain|47"
- "9.998s t/a/y retain|48; 9.999s t/b/x retain|49; 10.002s t/a/y retain|50; 10.012s t/b/x retain|51; 10.014s t/b/y retain|52; 10.014s t/a/x|53; 10.021s t/b/y retain|54; 10.029s t/b/y retain|55"
- "10.033s t/a/x|56; 10.034s t/a/x|57; 10.035s t/a/y retain|58; 10.036s t/a/x|59; 10.036s t/a/y retain|60; 10.036s t/a/x|61; 10.038s t/a/y retain|62; 10.039s t/b/x retain|63"
- "10.04s t/a/y retain|64; 10.042s t/a/y retain|65; 10.044s t/a/y retain|66; 10.046s t/a/y retain|67; 10.046s t/b/y retain|68; 10.048s t/b/y retain|69; 10.049s t/b/y retain|70; 10.049s t/b/y retain|71"
- "10.049s t/b/y retain|72; 10.049s t/b/y retain|73; 10.049s t/b/x retain|74; 10.049s t/b/y retain|75; 10.049s t/b/x retain|76; 10.049s t/a/y retain|77; 10.049s t/b/y retain|78; 10.049s t/b/y retain|79"
- "10.049s t/a/y retain|80; 10.049s t/a/x|81; 10.049s t/b/x retain|82; 10.049s t/a/y retain|83; 10.049s t/b/x retain|84; 10.049s t/a/x|85; 10.049s t/a/y retain|86; 10.049s t/a/x|87"
- "10.049s t/b/x retain|88; 10.049s t/a/x|89; 10.049s t/b/x retain|90; 10.049s t/a/x|91; 10.049s t/a/y retain|92; 10.049s t/b/y retain|93; 10.049s t/b/x retain|94; 10.049s t/a/x|95"
- "10.049s t/b/y retain|96; 10.049s t/b/y retain|97; 10.049s t/b/y retain|98; 10.049s t/b/x retain|99; 10.049s t/a/y retain|100; 10.049s t/b/x retain|101; 10.049s t/b/y retain|102; 10.049s t/a/x|103"
- "10.049s t/a/y retain|104; 10.049s t/b/x retain|105; 10.049s t/b/y retain|106; 10.049s t/a/y retain|107; 10.049s t/a/y retain|108; 10.049s t/b/x retain|109; 10.049s t/b/y retain|110; 10.049s t/b/x retain|111"
- "10.049s t/a/x|112; 10.049s t/a/x|113; 10.049s t/b/y retain|114; 10.049s t/a/y retain|115; 10.049s t/b/x retain|116; 10.049s t/a/x|117; 10.049s t/a/y retain|118; 10.049s t/a/y retain|119"
- "10.049s t/a/y retain|120; 10.049s t/a/x|121; 10.049s t/b/x retain|122; 10.049s t/b/y retain|123; 10.049s t/b/y retain|124; 10.049s t/b/x retain|125; 10.049s t/b/y retain|126; 10.049s t/a/x|127"
- "10.049s t/a/y retain|128; 10.049s t/a/y retain|129; 10.049s t/b/y retain|130; 10.049s t/b/y retain|131; 10.049s t/a/x|132; 10.049s t/a/y retain|133; 10.049s t/a/x|134; 10.049s t/a/x|135"
- "10.049s t/b/y retain|136; 10.049s t/b/x retain|137; 10.049s t/a/x|138; 10.049s t/a/x|139; 10.049s t/a/x|140; 10.049s t/b/x retain|141; 10.049s t/a/y retain|142; 10.049s t/b/y retain|143"
- "10.049s t/a/x|144; 10.049s t/a/x|145; 10.049s t/a/y retain|146; 10.049s t/a/y retain|147; 10.049s t/b/x retain|148; 10.049s t/b/y retain|149; 10.049s t/a/y retain|150; 10.049s t/b/y retain|151"
- "10.049s t/b/y retain|152; 10.049s t/b/x retain|153; 10.049s t/a/x|154; 10.049s t/a/y retain|155; 10.049s t/a/y retain|156; 10.049s t/b/x retain|157; 10.049s t/b/x retain|158; 10.049s t/a/x|159"
- "10.049s t/a/y retain|160; 10.049s t/a/x|161; 10.049s t/b/y retain|162; 10.049s t/b/x retain|163; 10.049s t/a/x|164; 10.049s t/a/x|165; 10.049s t/b/x retain|166; 10.049s t/a/x|167"
- "10.049s t/a/y retain|168; 10.049s t/a/y retain|169; 10.049s t/a/y retain|170; 10.049s t/b/x retain|171; 10.049s t/a/y retain|172; 10.049s t/a/x|173; 10.049s t/a/x|174; 10.049s t/a/y retain|175"
- "10.049s t/b/y retain|176; 10.049s t/a/x|177; 10.049s t/b/x retain|178; 10.049s t/a/y retain|179; 10.049s t/b/x retain|180; 10.049s t/a/x|181; 10.049s t/a/x|182; 10.049s t/a/y retain|183"
- "10.049s t/a/x|184; 10.049s t/b/x retain|185; 10.049s t/b/x retain|186; 10.049s t/b/y retain|187; 10.049s t/a/x|188; 10.049s t/a/x|189; 10.049s t/b/y retain|190; 10.049s t/b/x retain|191"
- "10.049s t/a/x|192; 10.049s t/b/x retain|193; 10.049s t/b/x retain|194; 10.049s t/b/y retain|195; 10.049s t/b/x retain|196; 10.049s t/b/x retain|197; 10.049s t/a/x|198; 10.049s t/b/y retain|199"
- "10.049s t/b/y retain|200; 10.049s t/b/x retain|201; 10.049s t/b/y retain|202; 10.049s t/a/y retain|203; 10.049s t/b/y retain|204; 10.049s t/b/x retain|205; 10.049s t/a/y retain|206; 10.049s t/a/y retain|207"
- "10.049s t/b/x retain|208; 10.049s t/b/x retain|209; 10.049s t/a/y retain|210; 10.049s t/a/x|211; 10.049s t/b/x retain|212; 10.049s t/a/y retain|213; 10.049s t/a/x|214; 10.049s t/a/y retain|215"
- "10.049s t/a/x|216; 10.049s t/b/x retain|217; 10.049s t/b/y retain|218; 10.049s t/b/x retain|219; 10.054s t/a/y retain|220; 10.057s t/a/x|221; 10.059s t/a/y retain|222; 10.06s t/b/y retain|223"
- "10.062s t/b/y retain|224; 10.065s t/a/y retain|225; 10.068s t/a/x|226; 10.08s t/a/x|227; 10.102s t/a/x|228; 10.108s t/b/x retain|229; 10.113s t/a/x|230; 10.162s t/a/x|231"
- "10.209s t/a/y retain|232; 10.218s t/a/x|233; 10.336s t/b/x retain|234; 10.406s t/a/y retain|235; 10.466s t/a/x|236; 10.502s t/a/x|237; 10.55s t/b/x retain|238; 10.609s t/b/x retain|239"
- "10.621s t/b/y retain|240; 10.679s t/b/x retain|241; 10.739s t/a/y retain|242; 10.762s t/a/y retain|243; 10.765s t/a/y retain|244; 10.847s t/a/y retain|245; 10.93s t/b/y retain|246; 10.969s t/b/y retain|247"
- "10.978s t/b/x retain|248; 11.008s t/a/y retain|249; 11.033s t/b/x retain|250; 11.117s t/a/y retain|251; 11.49s t/b/y retain|252; 11.495s t/a/y retain|253; 11.585s t/b/y retain|254; 11.592s t/a/x|255"
- "11.654s t/b/x retain|256; 11.66s t/a/x|257; 11.69s t/b/y retain|258; 11.778s t/a/x|259; 11.978s t/b/x retain|260; 12.056s t/b/y|261; 12.078s t/b/y|262; 12.089s t/a/x|263"
- "12.103s t/a/y retain|264; 12.113s t/a/y retain|265; 12.204s t/b/x retain|266; 12.224s t/b/x retain|267; 12.245s t/b/x retain|268; 12.247s t/b/y|269; 12.252s t/a/y retain|270; 12.266s t/b/x retain|271"
- "12.268s t/a/x|272; 12.273s t/a/y retain|273; 12.273s t/b/y|274; 12.273s t/b/y|275; 12.273s t/a/y retain|276; 12.273s t/a/x|277; 12.273s t/a/x|278; 12.273s t/b/x retain|279"
- "12.273s t/a/x|280; 12.273s t/b/y|281; 12.273s t/b/x retain|282; 12.273s t/a/x|283; 12.273s t/b/x retain|284; 12.273s t/a/y retain|285; 12.273s t/a/x|286; 12.273s t/b/x retain|287"
- "12.273s t/a/y retain|288; 12.273s t/a/x|289; 12.273s t/a/y retain|290; 12.273s t/a/y retain|291; 12.273s t/a/x|292; 12.273s t/b/x retain|293; 12.273s t/a/y retain|294; 12.273s t/b/x retain|295"
- "12.273s t/a/y retain|296; 12.273s t/a/x|297; 12.273s t/b/x retain|298; 12.273s t/a/y retain|299; 12.273s t/b/x retain|300; 12.273s t/a/y retain|301; 12.273s t/a/x|302; 12.273s t/a/x|303"
- "12.273s t/a/y retain|304; 12.273s t/b/x retain|305; 12.273s t/a/y retain|306; 12.273s t/a/x|307; 12.273s t/a/y retain|308; 12.273s t/a/y retain|309; 12.273s t/a/y retain|310; 12.273s t/b/x retain|311"
- "12.273s t/a/x|312; 12.273s t/b/x retain|313; 12.273s t/b/x retain|314; 12.273s t/a/y retain|315; 12.273s t/a/y retain|316; 12.273s t/a/y retain|317; 12.273s t/b/y|318; 12.273s t/b/y|319"
- "12.273s t/b/y|320; 12.273s t/b/x retain|321; 12.273s t/a/y retain|322; 12.273s t/b/y|323; 12.273s t/b/x retain|324; 12.273s t/b/y|325; 12.273s t/a/x|326; 12.273s t/a/y retain|327"
- "12.273s t/b/y|328; 12.273s t/a/y retain|329; 12.273s t/b/x retain|330; 12.273s t/b/y|331; 12.273s t/b/x retain|332; 12.273s t/a/x|333; 12.273s t/a/y retain|334; 12.273s t/b/y|335"
- "12.273s t/a/x|336; 12.273s t/a/y retain|337; 12.273s t/b/x retain|338; 12.273s t/a/y retain|339; 12.273s t/b/x retain|340; 12.273s t/a/y retain|341; 12.273s t/a/x|342; 12.273s t/a/x|343"
- "12.273s t/b/y|344; 12.273s t/b/x retain|345; 12.273s t/b/y|346; 12.273s t/b/x retain|347; 12.273s t/a/x|348; 12.273s t/b/y|349; 12.273s t/a/x|350; 12.273s t/a/y retain|351"
- "12.273s t/b/x retain|352; 12.273s t/a/x|353; 12.273s t/b/y|354; 12.273s t/a/x|355; 12.273s t/b/x retain|356; 12.273s t/b/y|357; 12.273s t/b/x retain|358; 12.273s t/b/y|359"
- "12.273s t/b/x retain|360; 12.273s t/b/y|361; 12.273s t/b/x retain|362; 12.273s t/a/y retain|363; 12.273s t/a/x|364; 12.273s t/a/x|365; 12.273s t/b/x retain|366; 12.273s t/b/y|367"
- "12.273s t/b/x retain|368; 12.273s t/b/y|369; 12.273s t/a/x|370; 12.273s t/a/y retain|371; 12.273s t/a/x|372; 12.273s t/b/y|373; 12.273s t/a/x|374; 12.273s t/a/y retain|375"
- "12.273s t/b/x retain|376; 12.273s t/a/x|377; 12.273s t/a/y retain|378; 12.273s t/a/y retain|379; 12.273s t/b/y|380; 12.273s t/b/y|381; 12.273s t/b/x retain|382; 12.273s t/a/x|383"
- "12.273s t/a/x|384; 12.273s t/b/x retain|385; 12.273s t/b/x retain|386; 12.273s t/a/y retain|387; 12.273s t/a/y retain|388; 12.273s t/a/x|389; 12.273s t/b/y|390; 12.273s t/a/y retain|391"
- "12.273s t/b/y|392; 12.273s t/a/x|393; 12.273s t/b/x retain|394; 12.273s t/b/x retain|395; 12.273s t/a/y retain|396; 12.273s t/b/y|397; 12.273s t/b/x retain|398; 12.273s t/a/x|399"
- "12.273s t/a/y retain|400; 12.273s t/a/x|401; 12.273s t/b/y|402; 12.273s t/a/y retain|403; 12.273s t/b/y|404; 12.273s t/a/x|405; 12.273s t/b/y|406; 12.273s t/a/x|407"
- "12.273s t/a/x|408; 12.273s t/a/y retain|409; 12.273s t/a/x|410; 12.273s t/a/x|411; 12.273s t/a/x|412; 12.273s t/a/x|413; 12.273s t/a/x|414; 12.273s t/a/y retain|415"
- "12.273s t/a/y retain|416; 12.273s t/b/x retain|417; 12.273s t/a/y retain|418; 12.273s t/b/x retain|419; 12.273s t/a/y retain|420; 12.273s t/a/y retain|421; 12.273s t/a/y retain|422; 12.273s t/b/y|423"
- "12.273s t/b/y|424; 12.274s t/b/y|425; 12.275s t/b/y|426; 12.275s t/a/y retain|427; 12.276s t/a/y retain|428; 12.285s t/b/x retain|429; 12.286s t/b/y|430; 12.288s t/a/y retain|431"
- "12.3s t/a/x|432; 12.302s t/a/x|433; 12.315s t/a/x|434; 12.315s t/b/x retain|435; 12.317s t/a/y retain|436; 12.362s t/a/y retain|437; 12.387s t/a/x|438; 12.396s t/b/x retain|439"
- "12.436s t/a/x|440; 12.453s t/a/x|441; 12.506s t/b/y|442; 12.508s t/b/y|443; 12.603s t/a/x|444; 12.78s t/b/x retain|445; 12.781s t/a/x|446; 12.873s t/b/x retain|447"
- "13.091s t/a/x|448; 13.2s t/a/y retain|449; 13.215s t/b/x retain|450; 13.244s t/b/y|451; 13.268s t/b/x retain|452; 13.378s t/a/y retain|453; 13.416s t/b/y|454; 13.728s t/a/x|455"
- "14.093s t/b/y|456; 15.17s t/a/x|457; 15.396s t/b/x retain|458; 15.622s t/b/x retain|459; 15.784s t/b/y|460; 15.815s t/b/x retain|461; 16.423s t/a/x|462; 16.511s t/a/y retain|463"
- "16.59s t/b/y|464; 17.341s t/a/x|465; 17.411s t/a/x|466; 19.016s t/a/x|467; 19.935s t/b/y|468; 21.072s t/b/x retain|469; 24.564s t/a/y retain|470; 24.944s t/b/y|471"
- "25.481s t/a/x|472; 25.498s t/b/x retain|473; 26.516s t/b/x retain|474; 28.197s t/a/x|475; 30.666s t/a/y retain|476; 35.543s t/b/x retain|477; 35.641s t/a/y retain|478; 37.999s t/b/y|479"
- "57.088s t/b/x retain|480; 57.122s t/a/x|481; 57.349s t/b/x retain|482; 57.745s t/a/x|483; 58.075s t/b/y|484; 58.109s t/b/y|485; 58.3s t/b/x retain|486; 58.347s t/a/y retain|487"
- "58.575s t/a/y retain|488; 58.592s t/b/x retain|489; 58.596s t/b/x retain|490; 58.618s t/b/x retain|491; 58.661s t/a/x|492; 58.674s t/a/x|493; 58.708s t/b/y|494; 58.721s t/a/x|495"
- "58.725s t/b/x retain|496; 58.733s t/a/x|497; 58.756s t/b/x retain|498; 58.765s t/a/x|499; 58.768s t/b/y|500; 58.769s t/b/x retain|501; 58.771s t/b/x retain|502; 58.772s t/b/y|503"
- "58.78s t/b/y|504; 58.78s t/a/y retain|505; 58.78s t/a/y retain|506; 58.78s t/a/x|507; 58.781s t/b/x retain|508; 58.782s t/b/y|509; 58.792s t/b/x retain|510; 58.796s t/b/x retain|511"
- "58.798s t/a/y retain|512; 58.799s t/b/x retain|513; 58.807s t/a/x|514; 58.811s t/a/x|515; 58.811s t/b/y|516; 58.816s t/b/x retain|517; 58.828s t/a/y retain|518; 58.835s t/b/y|519"
- "58.938s t/a/x|520; 58.959s t/a/x|521; 58.967s t/b/x retain|522; 59.235s t/a/y retain|523; 59.44s t/a/x|524; 59.442s t/a/y retain|525; 59.521s t/a/x|526; 59.548s t/a/y retain|527"
- "59.695s t/a/x|528; 59.711s t/a/y retain|529; 59.753s t/a/y retain|530; 60.2s t/a/y retain|531; 61.155s t/b/y|532; 61.317s t/a/y retain|533; 61.357s t/a/y retain|534; 65.822s t/b/x retain|535"
- "68.431s t/a/y retain|536; 73.364s t/a/x|537; 77.41s t/b/y|538; 88.249s t/b/y|539; 162.6s t/b/x retain|540; 162.865s t/a/y retain|541; 164.074s t/a/x|542; 164.471s t/b/x retain|543"
- "164.594s t/a/x|544; 164.62s t/b/x retain|545; 166.168s t/b/y|546; 166.432s t/a/x|547; 166.613s t/b/y|548; 166.75s t/a/x|549; 166.872s t/b/x retain|550; 167.067s t/b/x retain|551"
- "167.256s t/b/y|552; 167.267s t/a/y retain|553; 167.287s t/b/x retain|554; 167.842s t/a/x|555; 168.073s t/a/y retain|556; 168.188s t/a/x|557; 168.336s t/b/x retain|558; 168.361s t/a/x|559"
- "168.377s t/b/x retain|560; 168.393s t/a/x|561; 168.406s t/a/y retain|562; 168.436s t/b/x retain|563; 168.443s t/b/y|564; 168.475s t/b/x retain|565; 168.499s t/b/y|566; 168.517s t/b/y|567"
- "168.53s t/b/x retain|568; 168.533s t/b/y|569; 168.561s t/a/x|570; 168.599s t/a/y retain|571; 168.609s t/b/y|572; 168.613s t/a/x|573; 168.616s t/a/y retain|574; 168.618s t/b/y|575"
- "168.622s t/a/x|576; 168.622s t/b/x retain|577; 168.622s t/a/y retain|578; 168.622s t/b/y|579; 168.622s t/b/x retain|580; 168.622s t/a/y retain|581; 168.622s t/a/y retain|582; 168.622s t/a/y retain|583"
- "168.622s t/a/x|584; 168.622s t/a/x|585; 168.622s t/a/x|586; 168.622s t/a/x|587; 168.622s t/b/x retain|588; 168.622s t/a/x|589; 168.622s t/a/y retain|590; 168.622s t/a/y retain|591"
- "168.622s t/b/x retain|592; 168.622s t/a/y retain|593; 168.622s t/b/x retain|594; 168.622s t/a/y retain|595; 168.622s t/b/x retain|596; 168.622s t/a/y retain|597; 168.622s t/b/x retain|598; 168.622s t/a/y retain|599"
- "168.622s t/a/y retain|600; 168.622s t/b/x retain|601; 168.622s t/b/x retain|602; 168.622s t/a/y retain|603; 168.622s t/b/x retain|604; 168.622s t/b/y|605; 168.622s t/b/y|606; 168.622s t/b/y|607"
- "168.622s t/a/y retain|608; 168.622s t/a/y retain|609; 168.622s t/b/y|610; 168.622s t/b/x retain|611; 168.622s t/a/y retain|612; 168.622s t/b/y|613; 168.622s t/a/y retain|614; 168.622s t/a/x|615"
- "168.622s t/b/x retain|616; 168.622s t/b/y|617; 168.622s t/a/y retain|618; 168.622s t/b/x retain|619; 168.622s t/b/x retain|620; 168.622s t/a/y retain|621; 168.622s t/a/x|622; 168.622s t/a/y retain|623"
- "168.622s t/b/y|624; 168.622s t/a/y retain|625; 168.622s t/b/x retain|626; 168.622s t/b/y|627; 168.622s t/a/x|628; 168.622s t/b/y|629; 168.622s t/b/y|630; 168.622s t/b/y|631"
- "168.622s t/b/y|632; 168.622s t/b/x retain|633; 168.622s t/a/x|634; 168.622s t/b/y|635; 168.622s t/a/x|636; 168.622s t/b/y|637; 168.622s t/b/x retain|638; 168.622s t/b/y|639"
- "168.622s t/b/y|640; 168.622s t/b/x retain|641; 168.622s t/b/x retain|642; 168.622s t/b/x retain|643; 168.622s t/a/y retain|644; 168.622s t/b/y|645; 168.622s t/b/y|646; 168.622s t/a/y retain|647"
- "168.622s t/b/x retain|648; 168.622s t/a/y retain|649; 168.622s t/b/x retain|650; 168.622s t/b/x retain|651; 168.622s t/b/y|652; 168.622s t/a/x|653; 168.622s t/b/y|654; 168.622s t/a/x|655"
- "168.622s t/b/x retain|656; 168.622s t/b/x retain|657; 168.622s t/b/x retain|658; 168.622s t/a/x|659; 168.622s t/b/x retain|660; 168.622s t/b/y|661; 168.622s t/a/x|662; 168.622s t/a/y retain|663"
- "168.622s t/b/x retain|664; 168.622s t/a/y retain|665; 168.622s t/a/y retain|666; 168.622s t/b/x retain|667; 168.622s t/a/x|668; 168.622s t/a/x|669; 168.622s t/b/x retain|670; 168.622s t/b/y|671"
- "168.622s t/a/x|672; 168.622s t/a/y retain|673; 168.622s t/b/x retain|674; 168.622s t/a/y retain|675; 168.622s t/b/y|676; 168.622s t/a/y retain|677; 168.622s t/a/y retain|678; 168.622s t/b/x retain|679"
- "168.622s t/b/y|680; 168.622s t/a/y retain|681; 168.622s t/b/y|682; 168.622s t/b/x retain|683; 168.622s t/a/x|684; 168.622s t/b/y|685; 168.622s t/a/y retain|686; 168.622s t/a/x|687"
- "168.622s t/a/y retain|688; 168.622s t/b/y|689; 168.622s t/b/x retain|690; 168.622s t/a/y retain|691; 168.622s t/a/x|692; 168.622s t/a/y retain|693; 168.622s t/a/x|694; 168.622s t/b/y|695"
- "168.622s t/a/y retain|696; 168.622s t/b/y|697; 168.622s t/a/y retain|698; 168.622s t/a/y retain|699; 168.622s t/b/y|700; 168.622s t/b/x retain|701; 168.622s t/b/x retain|702; 168.622s t/a/x|703"
- "168.622s t/a/y retain|704; 168.622s t/a/y retain|705; 168.622s t/a/y retain|706; 168.622s t/b/y|707; 168.622s t/a/y retain|708; 168.622s t/a/x|709; 168.622s t/a/x|710; 168.622s t/a/x|711"
- "168.622s t/a/y retain|712; 168.622s t/a/y retain|713; 168.622s t/a/y retain|714; 168.622s t/a/x|715; 168.622s t/a/x|716; 168.622s t/b/x retain|717; 168.622s t/b/x retain|718; 168.622s t/b/y|719"
- "168.622s t/b/y|720; 168.622s t/b/y|721; 168.622s t/b/y|722; 168.622s t/b/x retain|723; 168.622s t/a/x|724; 168.622s t/a/y retain|725; 168.626s t/a/x|726; 168.63s t/b/x retain|727"
- "168.633s t/b/x retain|728; 168.636s t/b/x retain|729; 168.636s t/a/y retain|730; 168.636s t/b/y|731; 168.648s t/b/x retain|732; 168.65s t/b/x retain|733; 168.663s t/b/y|734; 168.663s t/b/y|735"
- "168.67s t/b/y|736; 168.7s t/a/y retain|737; 168.718s t/a/x|738; 168.718s t/b/x retain|739; 168.724s t/a/y retain|740; 168.735s t/b/x retain|741; 168.743s t/b/x retain|742; 168.751s t/b/x retain|743"
- "168.783s t/a/y retain|744; 168.894s t/b/x retain|745; 168.895s t/b/y|746; 168.9s t/a/y retain|747; 168.933s t/b/x retain|748; 168.947s t/b/x retain|749; 168.952s t/b/y|750; 168.958s t/b/y|751"
- "168.965s t/b/x retain|752; 168.965s t/b/y|753; 168.968s t/b/x retain|754; 168.979s t/b/x retain|755; 168.983s t/a/x|756; 168.986s t/a/x|757; 168.989s t/b/y|758; 168.991s t/a/y retain|759"
- "168.991s t/a/y retain|760; 168.991s t/a/x|761; 168.992s t/b/x retain|762; 168.994s t/a/x|763; 169.004s t/b/x retain|764; 169.005s t/a/x|765; 169.009s t/a/y retain|766; 169.009s t/a/y retain|767"
- "169.011s t/b/x retain|768; 169.012s t/a/x|769; 169.016s t/b/x retain|770; 169.018s t/a/y retain|771; 169.022s t/a/y retain|772; 169.024s t/a/y retain|773; 169.037s t/b/x retain|774; 169.046s t/b/x retain|775"
- "169.049s t/a/y retain|776; 169.158s t/a/x|777; 169.181s t/a/x|778; 169.196s t/a/x|779; 169.223s t/a/x|780; 169.309s t/b/y|781; 169.447s t/a/y retain|782; 169.463s t/a/y retain|783"
- "169.626s t/a/y retain|784; 169.978s t/a/y retain|785; 170.127s t/b/x retain|786; 171.071s t/b/y|787; 171.758s t/b/x retain|788; 171.819s t/b/y|789; 172.197s t/a/y retain|790; 172.22s t/a/x|791"
- "174.259s t/a/x|792; 176.511s t/b/y|793; 178.505s t/b/x retain|794; 178.716s t/a/x|795; 178.997s t/b/x retain|796; 179.767s t/b/y|797; 180.095s t/a/x|798; 180.744s t/b/y|799"
- "181.357s t/a/x|800; 181.439s t/b/y|801; 182.557s t/a/x|802; 187.905s t/a/y retain|803; 188.31s t/b/x retain|804; 188.633s t/a/x|805; 195.432s t/b/x retain|806; 195.657s t/a/x|807"
- "198.066s t/a/x|808; 198.926s t/a/x|809"
