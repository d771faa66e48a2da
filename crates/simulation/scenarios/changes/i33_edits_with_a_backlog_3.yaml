# Edits of the configuration with a backlog have lost messages or changed their order.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"keep","receiver":"one","sink":2}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"10s","lasts":"56.979s","trouble":{"Change":{"by":"Stop","choice":2854,"cleans_up":false,"edit":{"RenameBinding":{"back":true,"declared":false}}}}}
- {"at":"10.317s","lasts":"12.545s","trouble":"Kill"}
- {"at":"65.811s","lasts":"2.15s","trouble":{"Refused":"east"}}
- {"at":"67.65s","lasts":"31ms","trouble":{"Change":{"by":"Reload","choice":527,"cleans_up":true,"edit":"Move"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 2
seed: 2898269023
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4.528s t/b/x|0; 6.588s t/b/y|1; 6.747s t/b/y|2; 6.753s t/b/x|3; 7.052s t/b/x|4; 7.74s t/b/y|5; 8.559s t/b/y|6; 8.795s t/b/y|7"
- "9s t/a/x|8; 9.037s t/b/y|9; 9.206s t/b/x|10; 9.517s t/b/x|11; 9.569s t/b/x|12; 9.684s t/b/y|13; 9.731s t/b/y|14; 9.824s t/b/x|15"
- "9.842s t/b/x|16; 9.953s t/b/x|17; 9.954s t/b/x|18; 9.96s t/a/y|19; 9.982s t/a/y|20; 9.984s t/b/x|21; 9.99s t/b/x|22; 9.991s t/b/y|23"
- "9.993s t/a/y|24; 9.993s t/b/y|25; 9.995s t/b/y|26; 9.995s t/a/y|27; 9.995s t/a/y|28; 9.995s t/a/x|29; 9.995s t/b/y|30; 9.995s t/a/y|31"
- "9.995s t/a/y|32; 9.995s t/a/y|33; 9.995s t/a/y|34; 9.995s t/b/y|35; 9.995s t/a/x|36; 9.995s t/a/x|37; 9.995s t/b/y|38; 9.995s t/b/x|39"
- "9.995s t/b/y|40; 9.995s t/b/x|41; 9.995s t/a/y|42; 9.995s t/a/x|43; 9.995s t/a/x|44; 9.995s t/a/x|45; 9.995s t/a/x|46; 9.995s t/b/x|47"
- "9.995s t/b/x|48; 9.995s t/a/x|49; 9.995s t/b/x|50; 9.995s t/b/y|51; 9.995s t/a/x|52; 9.995s t/b/y|53; 9.995s t/b/x|54; 9.995s t/a/x|55"
- "9.995s t/a/y|56; 9.995s t/a/y|57; 9.995s t/b/y|58; 9.995s t/a/x|59; 9.995s t/a/x|60; 9.995s t/a/y|61; 9.995s t/a/y|62; 9.995s t/a/x|63"
- "9.995s t/b/y|64; 9.995s t/a/x|65; 9.995s t/b/y|66; 9.995s t/b/y|67; 9.995s t/a/y|68; 9.995s t/a/y|69; 9.995s t/a/x|70; 9.995s t/a/y|71"
- "9.995s t/b/y|72; 9.995s t/b/y|73; 9.995s t/b/x|74; 9.995s t/b/y|75; 9.995s t/b/y|76; 9.995s t/a/y|77; 9.995s t/a/y|78; 9.995s t/b/x|79"
- "9.995s t/b/y|80; 9.995s t/b/x|81; 9.995s t/a/x|82; 9.995s t/a/x|83; 9.995s t/a/y|84; 9.995s t/a/x|85; 9.995s t/a/y|86; 9.995s t/a/y|87"
- "9.995s t/a/y|88; 9.995s t/b/y|89; 9.995s t/a/y|90; 9.995s t/a/x|91; 9.995s t/b/y|92; 9.995s t/a/y|93; 9.995s t/b/x|94; 9.995s t/a/x|95"
- "9.995s t/b/y|96; 9.995s t/a/x|97; 9.995s t/a/y|98; 9.995s t/a/y|99; 9.995s t/b/x|100; 9.995s t/b/y|101; 9.995s t/a/x|102; 9.995s t/a/x|103"
- "9.995s t/a/y|104; 9.995s t/a/x|105; 9.995s t/b/x|106; 9.995s t/a/x|107; 9.995s t/a/y|108; 9.995s t/a/y|109; 9.995s t/a/x|110; 9.995s t/a/y|111"
- "9.995s t/b/x|112; 9.995s t/b/y|113; 9.995s t/b/x|114; 9.995s t/b/y|115; 9.995s t/b/x|116; 9.995s t/a/x|117; 9.995s t/a/x|118; 9.995s t/a/x|119"
- "9.995s t/a/x|120; 9.995s t/a/y|121; 9.995s t/a/x|122; 9.995s t/a/y|123; 9.995s t/a/y|124; 9.995s t/a/x|125; 9.995s t/b/y|126; 9.995s t/a/y|127"
- "9.995s t/b/y|128; 9.995s t/b/x|129; 9.995s t/a/x|130; 9.995s t/b/y|131; 9.995s t/b/y|132; 9.995s t/a/y|133; 9.995s t/a/y|134; 9.995s t/b/x|135"
- "9.995s t/a/x|136; 9.995s t/b/x|137; 9.995s t/b/x|138; 9.995s t/b/y|139; 9.995s t/b/x|140; 9.995s t/a/x|141; 9.995s t/a/y|142; 9.995s t/b/x|143"
- "9.995s t/a/y|144; 9.995s t/b/y|145; 9.995s t/b/y|146; 9.995s t/b/x|147; 9.995s t/b/x|148; 9.995s t/a/y|149; 9.995s t/a/x|150; 9.995s t/a/x|151"
- "9.995s t/a/y|152; 9.995s t/a/x|153; 9.995s t/b/y|154; 9.995s t/b/x|155; 9.995s t/b/y|156; 9.995s t/b/x|157; 9.995s t/b/y|158; 9.995s t/a/x|159"
- "9.995s t/a/x|160; 9.995s t/b/x|161; 9.995s t/b/y|162; 9.995s t/a/y|163; 9.995s t/a/x|164; 9.995s t/a/y|165; 9.995s t/b/y|166; 9.995s t/a/x|167"
- "9.995s t/b/y|168; 9.995s t/a/y|169; 9.995s t/b/y|170; 9.995s t/b/y|171; 9.995s t/a/y|172; 9.995s t/b/y|173; 9.995s t/b/x|174; 9.995s t/b/x|175"
- "9.995s t/b/y|176; 9.998s t/b/x|177; 9.998s t/b/x|178; 9.999s t/b/x|179; 10.014s t/b/y|180; 10.015s t/a/x|181; 10.046s t/a/y|182; 10.064s t/a/y|183"
- "10.128s t/a/y|184; 10.153s t/b/x|185; 10.179s t/a/y|186; 10.183s t/a/y|187; 10.202s t/a/y|188; 10.204s t/a/y|189; 10.227s t/b/x|190; 10.273s t/a/y|191"
- "10.275s t/b/x|192; 10.305s t/b/y|193; 10.387s t/a/x|194; 10.476s t/b/y|195; 10.659s t/b/x|196; 10.732s t/b/x|197; 10.765s t/a/x|198; 10.797s t/b/y|199"
- "11.159s t/b/y|200; 11.413s t/a/y|201; 11.774s t/b/x|202; 13.692s t/b/y|203; 16.783s t/a/y|204; 17.047s t/a/y|205; 20.401s t/b/y|206; 21.204s t/a/y|207"
- "36.386s t/a/y|208; 37.996s t/b/y|209; 61.861s t/a/x|210; 62.21s t/b/x|211; 62.354s t/b/y|212; 62.854s t/b/x|213; 63.007s t/b/y|214; 63.533s t/a/y|215"
- "63.926s t/a/y|216; 64.103s t/a/x|217; 64.365s t/a/x|218; 64.582s t/a/y|219; 64.585s t/a/x|220; 64.807s t/b/x|221; 65.115s t/a/y|222; 65.375s t/a/y|223"
- "65.687s t/a/x|224; 65.727s t/b/y|225; 66.001s t/b/x|226; 66.023s t/a/y|227; 66.074s t/b/y|228; 66.227s t/b/x|229; 66.304s t/a/y|230; 66.351s t/b/x|231"
- "66.431s t/b/y|232; 66.541s t/a/x|233; 66.707s t/b/x|234; 66.721s t/b/x|235; 66.755s t/a/y|236; 66.788s t/b/x|237; 66.794s t/b/x|238; 66.871s t/a/x|239"
- "66.884s t/a/y|240; 66.909s t/b/y|241; 66.909s t/b/y|242; 66.909s t/a/y|243; 66.909s t/b/x|244; 66.909s t/a/y|245; 66.909s t/b/y|246; 66.909s t/b/x|247"
- "66.909s t/b/y|248; 66.909s t/a/y|249; 66.909s t/a/y|250; 66.909s t/b/y|251; 66.909s t/b/x|252; 66.909s t/a/x|253; 66.909s t/a/y|254; 66.909s t/b/x|255"
- "66.909s t/b/y|256; 66.909s t/a/x|257; 66.909s t/b/y|258; 66.909s t/a/y|259; 66.909s t/a/x|260; 66.909s t/b/x|261; 66.909s t/a/y|262; 66.909s t/a/x|263"
- "66.909s t/a/x|264; 66.909s t/b/x|265; 66.909s t/a/x|266; 66.909s t/b/x|267; 66.909s t/b/y|268; 66.909s t/a/x|269; 66.909s t/b/x|270; 66.909s t/b/y|271"
- "66.909s t/b/x|272; 66.909s t/b/y|273; 66.909s t/b/x|274; 66.909s t/b/y|275; 66.909s t/a/y|276; 66.909s t/b/y|277; 66.909s t/b/y|278; 66.909s t/b/y|279"
- "66.909s t/b/x|280; 66.909s t/a/x|281; 66.909s t/a/y|282; 66.909s t/a/x|283; 66.909s t/a/y|284; 66.909s t/b/y|285; 66.909s t/b/x|286; 66.909s t/a/y|287"
- "66.909s t/a/y|288; 66.909s t/b/x|289; 66.909s t/a/y|290; 66.909s t/a/x|291; 66.909s t/b/y|292; 66.909s t/a/y|293; 66.909s t/a/y|294; 66.909s t/b/x|295"
- "66.909s t/b/y|296; 66.909s t/b/y|297; 66.909s t/a/x|298; 66.909s t/a/y|299; 66.909s t/b/y|300; 66.909s t/b/x|301; 66.909s t/b/y|302; 66.909s t/b/y|303"
- "66.909s t/b/y|304; 66.909s t/a/y|305; 66.909s t/a/x|306; 66.909s t/b/x|307; 66.909s t/a/x|308; 66.909s t/b/y|309; 66.909s t/b/x|310; 66.909s t/b/x|311"
- "66.909s t/a/x|312; 66.909s t/a/x|313; 66.909s t/a/x|314; 66.909s t/a/y|315; 66.909s t/a/x|316; 66.909s t/a/x|317; 66.909s t/b/x|318; 66.909s t/a/x|319"
- "66.909s t/a/y|320; 66.909s t/a/x|321; 66.909s t/b/y|322; 66.909s t/b/y|323; 66.909s t/a/x|324; 66.909s t/a/x|325; 66.909s t/a/x|326; 66.909s t/b/x|327"
- "66.909s t/a/y|328; 66.909s t/b/y|329; 66.909s t/a/y|330; 66.909s t/b/y|331; 66.909s t/b/x|332; 66.909s t/b/y|333; 66.909s t/a/x|334; 66.909s t/b/x|335"
- "66.909s t/b/x|336; 66.909s t/a/y|337; 66.909s t/a/x|338; 66.909s t/b/x|339; 66.909s t/a/x|340; 66.909s t/a/x|341; 66.909s t/a/y|342; 66.909s t/b/x|343"
- "66.909s t/b/x|344; 66.909s t/b/x|345; 66.909s t/a/x|346; 66.909s t/b/y|347; 66.909s t/b/x|348; 66.909s t/b/x|349; 66.909s t/b/y|350; 66.909s t/a/y|351"
- "66.909s t/b/y|352; 66.909s t/b/x|353; 66.909s t/a/y|354; 66.909s t/a/y|355; 66.909s t/a/x|356; 66.909s t/b/x|357; 66.909s t/b/y|358; 66.909s t/a/y|359"
- "66.909s t/b/y|360; 66.909s t/a/x|361; 66.909s t/b/y|362; 66.909s t/a/x|363; 66.909s t/a/x|364; 66.909s t/b/x|365; 66.909s t/a/y|366; 66.909s t/b/y|367"
- "66.909s t/b/y|368; 66.909s t/a/x|369; 66.909s t/a/y|370; 66.909s t/a/x|371; 66.909s t/a/x|372; 66.909s t/a/x|373; 66.909s t/b/x|374; 66.909s t/b/y|375"
- "66.909s t/b/y|376; 66.909s t/a/x|377; 66.909s t/a/x|378; 66.909s t/a/x|379; 66.909s t/a/x|380; 66.909s t/a/x|381; 66.909s t/a/y|382; 66.909s t/a/x|383"
- "66.909s t/a/x|384; 66.909s t/a/y|385; 66.909s t/a/y|386; 66.909s t/b/x|387; 66.909s t/a/x|388; 66.909s t/a/x|389; 66.909s t/a/y|390; 66.927s t/a/y|391"
- "66.931s t/a/x|392; 66.938s t/a/x|393; 66.953s t/b/y|394; 66.954s t/b/x|395; 66.956s t/a/y|396; 66.96s t/b/y|397; 66.962s t/b/y|398; 66.964s t/b/y|399"
- "66.975s t/b/x|400; 66.976s t/a/y|401; 66.976s t/a/y|402; 66.976s t/a/y|403; 66.976s t/a/y|404; 66.977s t/b/y|405; 66.978s t/b/x|406; 66.989s t/a/x|407"
- "66.993s t/b/y|408; 66.995s t/b/y|409; 66.996s t/b/x|410; 67.001s t/a/x|411; 67.036s t/a/x|412; 67.037s t/b/y|413; 67.061s t/b/x|414; 67.096s t/a/y|415"
- "67.138s t/a/y|416; 67.145s t/a/y|417; 67.152s t/a/x|418; 67.16s t/a/x|419; 67.176s t/a/x|420; 67.198s t/b/y|421; 67.215s t/a/x|422; 67.232s t/a/y|423"
- "67.254s t/a/x|424; 67.334s t/b/y|425; 67.356s t/b/y|426; 67.365s t/a/x|427; 67.384s t/a/y|428; 67.386s t/b/x|429; 67.406s t/b/y|430; 67.424s t/b/x|431"
- "67.445s t/b/y|432; 67.46s t/b/y|433; 67.462s t/b/x|434; 67.513s t/a/x|435; 67.526s t/a/x|436; 67.527s t/a/x|437; 67.559s t/b/y|438; 67.559s t/b/y|439"
- "67.581s t/b/x|440; 67.584s t/b/x|441; 67.602s t/a/x|442; 67.605s t/b/y|443; 67.618s t/b/y|444; 67.618s t/b/x|445; 67.62s t/a/x|446; 67.621s t/b/x|447"
- "67.629s t/b/y|448; 67.629s t/a/y|449; 67.63s t/a/x|450; 67.633s t/a/y|451; 67.638s t/a/x|452; 67.638s t/b/x|453; 67.641s t/a/x|454; 67.643s t/b/y|455"
- "67.645s t/b/y|456; 67.647s t/b/y|457; 67.648s t/b/y|458; 67.649s t/a/y|459; 67.656s t/b/x|460; 67.657s t/a/x|461; 67.66s t/a/x|462; 67.667s t/a/x|463"
- "67.668s t/b/y|464; 67.675s t/b/x|465; 67.676s t/a/y|466; 67.676s t/b/y|467; 67.678s t/a/y|468; 67.679s t/b/y|469; 67.68s t/a/x|470; 67.687s t/b/y|471"
- "67.69s t/b/y|472; 67.693s t/a/y|473; 67.694s t/b/y|474; 67.694s t/b/x|475; 67.695s t/b/y|476; 67.695s t/b/x|477; 67.697s t/b/x|478; 67.703s t/a/x|479"
- "67.704s t/b/x|480; 67.712s t/b/y|481; 67.714s t/b/x|482; 67.726s t/a/y|483; 67.76s t/b/x|484; 67.775s t/a/x|485; 67.782s t/a/y|486; 67.801s t/a/x|487"
- "67.873s t/b/x|488; 67.882s t/a/y|489; 67.894s t/b/x|490; 67.926s t/a/x|491; 68.06s t/b/y|492; 68.083s t/b/y|493; 68.086s t/a/y|494; 68.168s t/b/x|495"
- "68.192s t/a/y|496; 68.268s t/a/x|497; 68.343s t/a/x|498; 68.387s t/b/x|499; 68.413s t/b/x|500; 68.466s t/b/y|501; 68.488s t/a/x|502; 68.493s t/b/y|503"
- "68.531s t/a/y|504; 68.957s t/b/x|505; 69.083s t/b/y|506; 69.631s t/a/y|507; 70.019s t/a/x|508; 70.545s t/a/x|509; 70.723s t/a/x|510; 70.859s t/a/y|511"
- "71.161s t/b/x|512; 71.356s t/b/y|513; 71.813s t/a/x|514; 72.016s t/a/x|515; 72.036s t/b/y|516; 72.204s t/b/x|517; 72.302s t/a/y|518; 72.745s t/b/y|519"
- "72.872s t/a/y|520; 73.655s t/b/x|521; 73.813s t/b/x|522; 74.12s t/b/x|523; 74.863s t/a/y|524; 76.663s t/b/x|525; 76.761s t/a/y|526; 77.904s t/b/x|527"
- "78.624s t/b/y|528; 79.509s t/a/x|529; 80.568s t/b/y|530; 86.165s t/b/y|531; 87.187s t/a/y|532; 87.368s t/a/y|533; 87.369s t/a/x|534; 90.639s t/b/x|535"
- "94.129s t/a/x|536; 95.513s t/b/x|537; 95.949s t/b/x|538; 96.019s t/a/y|539"
