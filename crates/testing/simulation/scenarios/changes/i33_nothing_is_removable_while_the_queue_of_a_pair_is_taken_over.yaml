# The standby gets the lease, and a retired binding looks empty until it has opened the queue.
bindings: []
changes: {"first":[{"filters":["t/b/#"],"receivers":["one","two"],"source":"in1"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"1.031s","lasts":"105.564s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"2.621s","lasts":"7.489s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"8.573s","lasts":"2.117s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"10s","lasts":"5.077s","trouble":{"Change":{"by":"Reload","choice":7083,"cleans_up":false,"declared":true,"edit":"Redirect"}}}
- {"at":"10.256s","lasts":"3.981s","trouble":"Kill"}
- {"at":"24.544s","lasts":"4.944s","trouble":{"Refused":"source"}}
- {"at":"27.308s","lasts":"1.862s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"27.823s","lasts":"1.199s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"28.462s","lasts":"72ms","trouble":{"Change":{"by":"Reload","choice":2700,"cleans_up":true,"declared":true,"edit":"RenameBinding"}}}
- {"at":"28.943s","lasts":"33.296s","trouble":{"Change":{"by":"Reload","choice":9123,"cleans_up":true,"declared":true,"edit":"Move"}}}
- {"at":"31.222s","lasts":"93ms","trouble":"Kill"}
- {"at":"59.776s","lasts":"2.758s","trouble":{"Refused":"source"}}
- {"at":"60.922s","lasts":"36.142s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"61.151s","lasts":"133.219s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"61.259s","lasts":"12.35s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"62.348s","lasts":"9.537s","trouble":{"Change":{"by":"Reload","choice":6668,"cleans_up":false,"declared":true,"edit":"Redirect"}}}
- {"at":"62.532s","lasts":"20.454s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 10
seed: 2927936363
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "6.138s t/a/y retain|0; 6.412s t/b/y|1; 6.946s t/b/y|2; 7.529s t/a/y retain|3; 8.216s t/b/x|4; 8.228s t/b/x|5; 8.271s t/b/y|6; 8.28s t/b/x|7"
- "9.109s t/b/x|8; 9.139s t/a/x retain|9; 9.182s t/b/y|10; 9.218s t/b/y|11; 9.78s t/b/x|12; 9.792s t/b/x|13; 9.814s t/b/y|14; 9.824s t/a/y retain|15"
- "9.855s t/b/x|16; 9.903s t/a/x retain|17; 9.919s t/b/y|18; 9.946s t/b/x|19; 9.969s t/a/y retain|20; 9.972s t/a/y retain|21; 9.986s t/a/x retain|22; 9.992s t/b/y|23"
- "9.993s t/b/x|24; 9.993s t/a/y retain|25; 9.993s t/b/y|26; 9.993s t/a/x retain|27; 9.993s t/b/y|28; 9.993s t/b/y|29; 9.993s t/a/y retain|30; 9.993s t/b/y|31"
- "9.993s t/a/y retain|32; 9.993s t/a/x retain|33; 9.993s t/a/y retain|34; 9.993s t/a/y retain|35; 9.993s t/b/y|36; 9.993s t/a/x retain|37; 9.993s t/a/x retain|38; 9.993s t/b/y|39"
- "9.993s t/a/y retain|40; 9.993s t/a/x retain|41; 9.993s t/a/y retain|42; 9.993s t/b/x|43; 9.993s t/b/y|44; 9.993s t/a/y retain|45; 9.993s t/a/x retain|46; 9.993s t/a/x retain|47"
- "9.993s t/a/x retain|48; 9.993s t/b/x|49; 9.993s t/a/y retain|50; 9.993s t/b/y|51; 9.993s t/b/y|52; 9.993s t/b/x|53; 9.993s t/a/x retain|54; 9.993s t/b/y|55"
- "9.993s t/b/x|56; 9.993s t/a/y retain|57; 9.993s t/a/y retain|58; 9.993s t/b/y|59; 9.993s t/a/x retain|60; 9.993s t/a/x retain|61; 9.993s t/b/y|62; 9.993s t/a/y retain|63"
- "9.993s t/b/x|64; 9.993s t/a/x retain|65; 9.993s t/a/x retain|66; 9.993s t/a/x retain|67; 9.993s t/b/y|68; 9.993s t/a/x retain|69; 9.993s t/b/y|70; 9.993s t/b/y|71"
- "9.993s t/b/x|72; 9.993s t/b/y|73; 9.993s t/b/x|74; 9.993s t/b/y|75; 9.993s t/b/y|76; 9.993s t/a/y retain|77; 9.993s t/a/y retain|78; 9.993s t/b/x|79"
- "9.993s t/b/x|80; 9.993s t/a/x retain|81; 9.993s t/b/x|82; 9.993s t/a/y retain|83; 9.993s t/a/y retain|84; 9.993s t/b/x|85; 9.993s t/b/y|86; 9.993s t/a/y retain|87"
- "9.993s t/a/x retain|88; 9.993s t/b/y|89; 9.993s t/a/y retain|90; 9.993s t/a/y retain|91; 9.993s t/b/y|92; 9.993s t/b/y|93; 9.993s t/b/y|94; 9.993s t/a/y retain|95"
- "9.993s t/a/y retain|96; 9.993s t/a/y retain|97; 9.993s t/b/x|98; 9.993s t/a/x retain|99; 9.993s t/a/y retain|100; 9.993s t/b/x|101; 9.993s t/b/y|102; 9.993s t/a/x retain|103"
- "9.993s t/a/x retain|104; 9.993s t/a/y retain|105; 9.993s t/a/x retain|106; 9.993s t/a/y retain|107; 9.993s t/a/y retain|108; 9.993s t/a/x retain|109; 9.993s t/b/y|110; 9.993s t/b/x|111"
- "9.993s t/a/x retain|112; 9.993s t/b/x|113; 9.993s t/b/x|114; 9.993s t/b/x|115; 9.993s t/a/x retain|116; 9.993s t/b/y|117; 9.993s t/b/x|118; 9.993s t/b/x|119"
- "9.993s t/b/y|120; 9.993s t/a/x retain|121; 9.993s t/a/y retain|122; 9.993s t/a/y retain|123; 9.993s t/b/y|124; 9.993s t/b/y|125; 9.993s t/a/x retain|126; 9.993s t/b/y|127"
- "9.993s t/a/y retain|128; 9.993s t/b/x|129; 9.993s t/b/x|130; 9.993s t/b/y|131; 9.993s t/a/x retain|132; 9.993s t/a/x retain|133; 9.993s t/a/y retain|134; 9.993s t/b/y|135"
- "9.993s t/a/y retain|136; 9.993s t/b/x|137; 9.993s t/b/y|138; 9.993s t/b/y|139; 9.993s t/b/y|140; 9.993s t/b/y|141; 9.993s t/b/y|142; 9.993s t/b/y|143"
- "9.993s t/b/y|144; 9.993s t/b/y|145; 9.993s t/a/x retain|146; 9.993s t/a/x retain|147; 9.993s t/a/y retain|148; 9.993s t/a/y retain|149; 9.993s t/b/y|150; 9.993s t/a/x retain|151"
- "9.993s t/b/x|152; 9.993s t/b/y|153; 9.993s t/a/y retain|154; 9.993s t/b/y|155; 9.993s t/a/y retain|156; 9.993s t/b/y|157; 9.993s t/b/y|158; 9.993s t/a/y retain|159"
- "9.993s t/b/y|160; 9.993s t/a/y retain|161; 9.993s t/a/y retain|162; 9.993s t/a/x retain|163; 9.993s t/a/y retain|164; 9.993s t/b/x|165; 9.993s t/a/y retain|166; 9.993s t/b/y|167"
- "9.993s t/a/x retain|168; 9.993s t/a/x retain|169; 9.993s t/a/x retain|170; 9.993s t/b/y|171; 9.993s t/b/y|172; 9.993s t/a/y retain|173; 9.993s t/b/x|174; 9.993s t/b/y|175"
- "9.993s t/a/y retain|176; 9.996s t/a/x retain|177; 9.998s t/a/y retain|178; 9.999s t/a/y retain|179; 10.008s t/b/y|180; 10.048s t/a/x retain|181; 10.057s t/a/y retain|182; 10.073s t/b/y|183"
- "10.088s t/b/y|184; 10.09s t/b/x|185; 10.104s t/b/x|186; 10.236s t/a/y retain|187; 10.28s t/a/y retain|188; 10.301s t/a/x retain|189; 10.44s t/a/x retain|190; 10.636s t/a/y retain|191"
- "10.664s t/a/x retain|192; 10.793s t/a/x retain|193; 10.823s t/b/x|194; 10.878s t/b/y|195; 11.207s t/b/x|196; 11.267s t/b/y|197; 11.529s t/a/x retain|198; 11.674s t/a/y retain|199"
- "11.789s t/b/x|200; 11.829s t/a/x retain|201; 11.889s t/a/y retain|202; 12.38s t/a/y retain|203; 12.409s t/b/x|204; 12.727s t/b/y|205; 13.322s t/a/x retain|206; 13.417s t/b/x|207"
- "13.479s t/a/x retain|208; 13.527s t/b/y|209; 13.573s t/b/y|210; 13.911s t/b/x|211; 14.233s t/a/y retain|212; 14.414s t/a/y retain|213; 14.773s t/a/x retain|214; 14.831s t/a/y retain|215"
- "14.834s t/b/y|216; 14.868s t/b/x|217; 14.955s t/a/x retain|218; 14.971s t/b/x|219; 14.996s t/b/x|220; 15.013s t/a/x retain|221; 15.017s t/a/x retain|222; 15.021s t/b/y|223"
- "15.049s t/b/y|224; 15.057s t/b/x|225; 15.067s t/a/y retain|226; 15.067s t/a/x retain|227; 15.071s t/b/x|228; 15.071s t/b/x|229; 15.073s t/b/y|230; 15.073s t/a/x retain|231"
- "15.073s t/b/y|232; 15.074s t/a/y retain|233; 15.076s t/b/x|234; 15.087s t/b/y|235; 15.09s t/b/y|236; 15.091s t/b/x|237; 15.125s t/a/y retain|238; 15.129s t/a/x retain|239"
- "15.132s t/a/x retain|240; 15.169s t/b/x|241; 15.171s t/b/y|242; 15.175s t/a/x retain|243; 15.179s t/b/x|244; 15.199s t/b/y|245; 15.218s t/a/x retain|246; 15.221s t/a/y retain|247"
- "15.235s t/a/y retain|248; 15.243s t/b/y|249; 15.255s t/a/x retain|250; 15.299s t/a/y retain|251; 15.383s t/a/y retain|252; 15.618s t/a/y retain|253; 16.043s t/b/y|254; 16.873s t/b/x|255"
- "17.903s t/a/x retain|256; 18.361s t/b/x|257; 18.555s t/b/y|258; 19.722s t/a/x retain|259; 20.049s t/b/x|260; 20.588s t/b/x|261; 20.931s t/a/x retain|262; 21.18s t/a/x retain|263"
- "21.619s t/b/y|264; 21.748s t/b/x|265; 22.152s t/a/y retain|266; 22.211s t/b/x|267; 22.241s t/a/y retain|268; 22.517s t/b/x|269; 22.947s t/b/y|270; 25.278s t/a/x retain|271"
- "25.524s t/b/y|272; 25.623s t/b/y|273; 25.92s t/b/y|274; 25.941s t/b/x|275; 26.087s t/b/y|276; 26.321s t/b/y|277; 26.799s t/a/x retain|278; 26.98s t/b/x|279"
- "27.05s t/a/y retain|280; 27.067s t/b/y|281; 27.747s t/a/x retain|282; 27.747s t/b/x|283; 27.819s t/b/x|284; 27.943s t/b/x|285; 27.972s t/b/y|286; 27.987s t/b/x|287"
- "28.047s t/b/x|288; 28.069s t/a/x retain|289; 28.119s t/a/x retain|290; 28.123s t/b/x|291; 28.17s t/b/x|292; 28.181s t/a/x retain|293; 28.259s t/a/y retain|294; 28.274s t/b/x|295"
- "28.29s t/b/y|296; 28.336s t/b/x|297; 28.393s t/a/x retain|298; 28.402s t/b/y|299; 28.407s t/b/y|300; 28.407s t/a/x retain|301; 28.415s t/b/x|302; 28.424s t/a/x retain|303"
- "28.424s t/a/y retain|304; 28.428s t/a/y retain|305; 28.442s t/a/x retain|306; 28.448s t/a/y retain|307; 28.449s t/b/y|308; 28.453s t/b/y|309; 28.455s t/a/x retain|310; 28.457s t/a/x retain|311"
- "28.458s t/a/y retain|312; 28.458s t/a/y retain|313; 28.459s t/a/y retain|314; 28.459s t/a/y retain|315; 28.459s t/b/x|316; 28.47s t/b/y|317; 28.475s t/a/x retain|318; 28.482s t/b/x|319"
- "28.487s t/a/x retain|320; 28.497s t/a/x retain|321; 28.507s t/a/x retain|322; 28.508s t/a/x retain|323; 28.509s t/b/x|324; 28.511s t/b/y|325; 28.519s t/b/x|326; 28.522s t/a/y retain|327"
- "28.523s t/b/y|328; 28.526s t/b/x|329; 28.527s t/a/x|330; 28.527s t/a/y retain|331; 28.527s t/b/y|332; 28.527s t/b/y|333; 28.529s t/a/y retain|334; 28.529s t/b/x|335"
- "28.53s t/a/y retain|336; 28.532s t/a/x|337; 28.533s t/b/x|338; 28.533s t/b/x|339; 28.534s t/b/y|340; 28.544s t/b/y|341; 28.545s t/b/x|342; 28.561s t/a/x|343"
- "28.575s t/b/x|344; 28.582s t/a/x|345; 28.584s t/a/x|346; 28.591s t/b/y|347; 28.592s t/a/x|348; 28.596s t/b/x|349; 28.625s t/b/y|350; 28.641s t/b/y|351"
- "28.645s t/b/x|352; 28.649s t/a/y retain|353; 28.666s t/a/y retain|354; 28.708s t/b/x|355; 28.719s t/a/x|356; 28.726s t/b/x|357; 28.744s t/b/y|358; 28.766s t/b/y|359"
- "28.774s t/a/x|360; 28.805s t/a/x|361; 28.813s t/b/y|362; 28.832s t/b/x|363; 28.834s t/b/x|364; 28.858s t/b/y|365; 28.86s t/a/y retain|366; 28.863s t/a/x|367"
- "28.865s t/b/x|368; 28.886s t/a/x|369; 28.887s t/a/x|370; 28.896s t/b/y|371; 28.913s t/b/x|372; 28.914s t/a/y retain|373; 28.924s t/b/y|374; 28.931s t/b/x|375"
- "28.934s t/b/x|376; 28.936s t/a/x|377; 28.936s t/b/y|378; 28.936s t/b/y|379; 28.937s t/b/x|380; 28.94s t/b/x|381; 28.942s t/a/y retain|382; 28.95s t/a/y retain|383"
- "28.95s t/a/x|384; 28.954s t/a/y retain|385; 28.958s t/b/y|386; 28.967s t/b/y|387; 28.981s t/a/y retain|388; 28.984s t/a/x|389; 28.989s t/a/x|390; 28.992s t/a/y retain|391"
- "28.996s t/b/y|392; 29.001s t/b/y|393; 29.002s t/b/y|394; 29.023s t/a/x|395; 29.044s t/a/x|396; 29.052s t/a/y retain|397; 29.084s t/a/y retain|398; 29.091s t/a/x|399"
- "29.098s t/a/x|400; 29.134s t/b/y|401; 29.14s t/b/y|402; 29.176s t/a/x|403; 29.262s t/a/x|404; 29.316s t/a/y retain|405; 29.367s t/b/y|406; 29.412s t/a/x|407"
- "29.434s t/b/x|408; 29.454s t/b/x|409; 29.577s t/a/y retain|410; 29.658s t/b/y|411; 29.673s t/b/x|412; 29.686s t/b/y|413; 29.711s t/b/y|414; 29.959s t/b/y|415"
- "30.093s t/b/x|416; 30.483s t/b/x|417; 30.539s t/b/x|418; 30.542s t/a/x|419; 30.661s t/a/x|420; 30.801s t/a/y retain|421; 30.971s t/b/y|422; 32.72s t/b/y|423"
- "32.786s t/b/y|424; 32.908s t/b/x|425; 33.122s t/b/x|426; 33.341s t/b/x|427; 34.708s t/b/x|428; 35.294s t/b/y|429; 36.725s t/a/y retain|430; 36.825s t/b/x|431"
- "36.968s t/b/y|432; 37.915s t/b/x|433; 38.002s t/a/y retain|434; 39.19s t/b/x|435; 39.354s t/b/y|436; 41.345s t/b/x|437; 42.33s t/b/y|438; 42.551s t/a/x|439"
- "42.724s t/b/y|440; 43.034s t/b/x|441; 43.339s t/b/x|442; 48.998s t/b/x|443; 51.659s t/b/x|444; 52.342s t/b/y|445; 52.968s t/b/y|446; 54.19s t/b/y|447"
- "54.781s t/a/y retain|448; 54.881s t/b/x|449; 54.887s t/b/y|450; 56.603s t/a/x|451; 59.035s t/a/x|452; 59.246s t/b/x|453; 59.886s t/b/y|454; 59.913s t/b/x|455"
- "59.953s t/b/y|456; 60.047s t/b/y|457; 60.448s t/b/y|458; 60.596s t/a/x|459; 60.892s t/b/y|460; 60.978s t/a/x|461; 61.203s t/a/x|462; 61.391s t/a/x|463"
- "61.439s t/a/y retain|464; 61.578s t/b/x|465; 61.714s t/b/x|466; 61.789s t/b/x|467; 61.863s t/b/y|468; 61.892s t/a/y retain|469; 61.96s t/a/y retain|470; 61.984s t/b/x|471"
- "61.984s t/b/y|472; 62.071s t/b/x|473; 62.078s t/b/y|474; 62.093s t/a/x|475; 62.095s t/a/y retain|476; 62.124s t/a/y retain|477; 62.141s t/a/y retain|478; 62.15s t/b/y|479"
- "62.163s t/b/y|480; 62.185s t/b/x|481; 62.19s t/b/y|482; 62.191s t/b/x|483; 62.194s t/b/x|484; 62.199s t/a/x|485; 62.207s t/a/y retain|486; 62.208s t/b/x|487"
- "62.214s t/b/x|488; 62.22s t/b/y|489; 62.226s t/a/y retain|490; 62.227s t/b/y|491; 62.229s t/a/x|492; 62.231s t/b/y|493; 62.232s t/a/x|494; 62.233s t/a/x|495"
- "62.236s t/a/y retain|496; 62.236s t/b/x|497; 62.249s t/a/x|498; 62.255s t/b/x|499; 62.262s t/b/x|500; 62.268s t/a/x|501; 62.279s t/a/y retain|502; 62.288s t/a/y retain|503"
- "62.293s t/a/x|504; 62.318s t/b/y|505; 62.342s t/b/y|506; 62.342s t/a/x|507; 62.345s t/a/y retain|508; 62.345s t/b/x|509; 62.345s t/a/x|510; 62.347s t/b/y|511"
- "62.347s t/a/y retain|512; 62.347s t/a/y retain|513; 62.347s t/b/y|514; 62.353s t/b/y|515; 62.354s t/b/x|516; 62.356s t/b/y|517; 62.359s t/a/y retain|518; 62.367s t/b/x|519"
- "62.38s t/a/x|520; 62.405s t/b/x|521; 62.412s t/a/x|522; 62.414s t/b/x|523; 62.42s t/a/x|524; 62.422s t/b/x|525; 62.433s t/b/y|526; 62.499s t/a/x|527"
- "62.5s t/b/x|528; 62.507s t/b/y|529; 62.526s t/a/x|530; 62.53s t/a/y retain|531; 62.583s t/b/y|532; 62.644s t/b/x|533; 62.669s t/b/y|534; 62.712s t/a/x|535"
- "62.762s t/b/y|536; 62.849s t/b/x|537; 62.864s t/b/x|538; 62.943s t/a/y retain|539; 63.127s t/a/y retain|540; 63.233s t/a/x|541; 63.53s t/b/x|542; 63.662s t/a/x|543"
- "63.784s t/b/y|544; 63.896s t/a/y retain|545; 64.101s t/a/y retain|546; 64.123s t/a/x|547; 64.583s t/a/x|548; 64.692s t/a/y retain|549; 65.007s t/a/y retain|550; 65.208s t/a/y retain|551"
- "65.739s t/b/y|552; 66.758s t/b/x|553; 66.898s t/b/x|554; 68.218s t/b/y|555; 68.258s t/b/y|556; 68.263s t/b/y|557; 68.495s t/b/y|558; 68.505s t/a/x|559"
- "69.905s t/b/y|560; 70.13s t/b/y|561; 70.324s t/a/y retain|562; 70.63s t/a/y retain|563; 70.787s t/b/y|564; 70.875s t/b/x|565; 71.172s t/a/x|566; 71.278s t/a/x|567"
- "71.518s t/b/x|568; 71.544s t/b/x|569; 71.59s t/a/y retain|570; 71.682s t/a/x|571; 71.787s t/a/x|572; 71.826s t/a/y retain|573; 71.848s t/b/x|574; 71.857s t/b/x|575"
- "71.862s t/b/y|576; 71.863s t/a/y retain|577; 71.867s t/a/x|578; 71.871s t/a/x|579; 71.874s t/b/y|580; 71.875s t/a/x|581; 71.875s t/b/x|582; 71.876s t/b/x|583"
- "71.876s t/b/x|584; 71.876s t/b/x|585; 71.876s t/a/x|586; 71.876s t/a/y retain|587; 71.876s t/a/x|588; 71.876s t/b/x|589; 71.876s t/b/y|590; 71.876s t/b/x|591"
- "71.876s t/b/x|592; 71.876s t/a/x|593; 71.876s t/a/x|594; 71.876s t/a/x|595; 71.876s t/b/x|596; 71.876s t/a/x|597; 71.876s t/a/x|598; 71.876s t/a/x|599"
- "71.876s t/b/y|600; 71.876s t/a/x|601; 71.876s t/a/x|602; 71.876s t/a/x|603; 71.876s t/b/y|604; 71.876s t/b/y|605; 71.876s t/a/x|606; 71.876s t/b/x|607"
- "71.876s t/a/x|608; 71.876s t/a/y retain|609; 71.876s t/a/x|610; 71.876s t/a/y retain|611; 71.876s t/b/y|612; 71.876s t/b/y|613; 71.876s t/a/x|614; 71.876s t/b/y|615"
- "71.876s t/a/x|616; 71.876s t/a/y retain|617; 71.876s t/a/x|618; 71.876s t/a/y retain|619; 71.876s t/b/y|620; 71.876s t/b/x|621; 71.876s t/a/y retain|622; 71.876s t/b/y|623"
- "71.876s t/b/x|624; 71.876s t/b/x|625; 71.876s t/a/x|626; 71.876s t/b/x|627; 71.876s t/a/y retain|628; 71.876s t/b/y|629; 71.876s t/b/x|630; 71.876s t/b/y|631"
- "71.876s t/a/y retain|632; 71.876s t/b/x|633; 71.876s t/b/x|634; 71.876s t/a/y retain|635; 71.876s t/b/y|636; 71.876s t/a/y retain|637; 71.876s t/b/y|638; 71.876s t/b/x|639"
- "71.876s t/a/y retain|640; 71.876s t/b/x|641; 71.876s t/a/x|642; 71.876s t/b/x|643; 71.876s t/a/x|644; 71.876s t/a/y retain|645; 71.876s t/b/y|646; 71.876s t/a/y retain|647"
- "71.876s t/a/x|648; 71.876s t/b/y|649; 71.876s t/b/y|650; 71.876s t/b/y|651; 71.876s t/b/x|652; 71.876s t/b/y|653; 71.876s t/a/y retain|654; 71.876s t/b/y|655"
- "71.876s t/b/x|656; 71.876s t/b/x|657; 71.876s t/a/x|658; 71.876s t/a/x|659; 71.876s t/b/x|660; 71.876s t/b/y|661; 71.876s t/a/x|662; 71.876s t/a/y retain|663"
- "71.876s t/a/x|664; 71.876s t/a/x|665; 71.876s t/a/y retain|666; 71.876s t/b/x|667; 71.876s t/a/y retain|668; 71.876s t/b/x|669; 71.876s t/a/y retain|670; 71.876s t/a/y retain|671"
- "71.876s t/a/y retain|672; 71.876s t/b/x|673; 71.876s t/a/x|674; 71.876s t/b/y|675; 71.876s t/b/y|676; 71.876s t/b/y|677; 71.876s t/b/x|678; 71.876s t/a/y retain|679"
- "71.876s t/b/x|680; 71.876s t/a/y retain|681; 71.876s t/b/x|682; 71.876s t/b/y|683; 71.876s t/a/y retain|684; 71.876s t/a/y retain|685; 71.876s t/a/y retain|686; 71.876s t/a/x|687"
- "71.876s t/a/x|688; 71.876s t/b/y|689; 71.876s t/a/x|690; 71.876s t/b/x|691; 71.876s t/b/y|692; 71.876s t/a/y retain|693; 71.876s t/b/y|694; 71.876s t/b/x|695"
- "71.876s t/b/y|696; 71.876s t/b/x|697; 71.876s t/a/y retain|698; 71.876s t/a/x|699; 71.876s t/a/y retain|700; 71.876s t/a/x|701; 71.876s t/b/x|702; 71.876s t/a/y retain|703"
- "71.876s t/b/x|704; 71.876s t/a/y retain|705; 71.876s t/b/y|706; 71.876s t/b/y|707; 71.876s t/b/y|708; 71.876s t/b/x|709; 71.876s t/b/y|710; 71.876s t/a/y retain|711"
- "71.876s t/a/y retain|712; 71.876s t/a/x|713; 71.876s t/b/y|714; 71.876s t/a/y retain|715; 71.876s t/a/y retain|716; 71.876s t/a/y retain|717; 71.876s t/a/x|718; 71.876s t/a/y retain|719"
- "71.876s t/b/x|720; 71.876s t/a/x|721; 71.876s t/a/x|722; 71.876s t/a/y retain|723; 71.876s t/a/y retain|724; 71.876s t/b/y|725; 71.876s t/a/y retain|726; 71.876s t/b/x|727"
- "71.876s t/b/x|728; 71.876s t/b/y|729; 71.876s t/a/y retain|730; 71.876s t/a/x|731; 71.876s t/a/x|732; 71.879s t/a/x|733; 71.88s t/a/x|734; 71.881s t/a/y retain|735"
- "71.882s t/a/x|736; 71.893s t/a/x|737; 71.896s t/b/y|738; 71.899s t/b/y|739; 71.904s t/b/x|740; 71.905s t/b/x|741; 71.916s t/a/y retain|742; 71.934s t/b/y|743"
- "71.957s t/a/x|744; 71.96s t/a/y retain|745; 71.965s t/b/y|746; 71.985s t/a/y retain|747; 72.005s t/b/x|748; 72.102s t/b/x|749; 72.117s t/b/y|750; 72.121s t/a/y retain|751"
- "72.189s t/b/x|752; 72.24s t/a/y retain|753; 72.285s t/b/x|754; 72.332s t/b/x|755; 72.703s t/b/x|756; 72.943s t/a/y retain|757; 73.66s t/a/y retain|758; 74.627s t/a/y retain|759"
- "75.866s t/b/y|760; 76.071s t/a/x|761; 76.101s t/a/y retain|762; 76.953s t/b/x|763; 77.085s t/a/x|764; 77.253s t/b/x|765; 77.654s t/b/x|766; 78.143s t/a/y retain|767"
- "78.505s t/b/y|768; 78.563s t/a/x|769; 79.351s t/b/y|770; 82.572s t/b/y|771; 82.67s t/a/x|772; 83.239s t/b/y|773; 83.518s t/a/x|774; 84.719s t/a/y retain|775"
- "86.261s t/a/x|776; 86.382s t/b/x|777; 89.816s t/b/x|778; 92.937s t/a/y retain|779"
