# Edits of the configuration with a backlog have lost messages or changed their order.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2}],"filters":["t/b/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.559s","lasts":"16.312s","trouble":{"Refused":"west"}}
- {"at":"8.989s","lasts":"10.854s","trouble":{"Refused":"east"}}
- {"at":"8.989s","lasts":"4.73s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"10s","lasts":"10.203s","trouble":{"Change":{"by":"Stop","choice":9853,"cleans_up":false,"edit":"Widen"}}}
- {"at":"10.032s","lasts":"25ms","trouble":"Kill"}
- {"at":"32.453s","lasts":"1.915s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"33.421s","lasts":"2.33s","trouble":{"Refused":"east"}}
- {"at":"33.422s","lasts":"11.894s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"34.208s","lasts":"46ms","trouble":{"Change":{"by":"Reload","choice":7702,"cleans_up":true,"edit":"Move"}}}
- {"at":"34.424s","lasts":"6.911s","trouble":{"Change":{"by":"Reload","choice":9839,"cleans_up":true,"edit":"Move"}}}
- {"at":"40.418s","lasts":"28.561s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"40.43s","lasts":"18.051s","trouble":{"Refused":"east"}}
- {"at":"40.441s","lasts":"1.608s","trouble":{"Refused":"source"}}
- {"at":"40.787s","lasts":"16.598s","trouble":{"Refused":"east"}}
- {"at":"41.446s","lasts":"192ms","trouble":{"Change":{"by":"Reload","choice":3984,"cleans_up":true,"edit":"Split"}}}
- {"at":"41.808s","lasts":"57ms","trouble":{"Change":{"by":"Reload","choice":2597,"cleans_up":false,"edit":"Remove"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 2
seed: 2898268917
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "6.084s t/a/x|0; 6.764s t/b/y|1; 6.776s t/a/x|2; 7.183s t/a/y retain|3; 7.745s t/a/y retain|4; 8.036s t/a/y retain|5; 8.742s t/a/x|6; 9.063s t/a/y retain|7"
- "9.359s t/b/x retain|8; 9.533s t/b/y|9; 9.628s t/b/x retain|10; 9.653s t/a/y retain|11; 9.744s t/b/x retain|12; 9.785s t/b/y|13; 9.793s t/a/y retain|14; 9.912s t/b/x retain|15"
- "9.935s t/b/x retain|16; 9.948s t/b/x retain|17; 9.961s t/a/x|18; 9.982s t/a/x|19; 9.985s t/b/x retain|20; 9.985s t/a/x|21; 9.986s t/b/x retain|22; 9.993s t/a/x|23"
- "9.993s t/a/x|24; 9.993s t/b/x retain|25; 9.994s t/b/y|26; 9.997s t/b/y|27; 9.998s t/b/x retain|28; 9.998s t/a/x|29; 10.007s t/a/x|30; 10.011s t/b/y|31"
- "10.012s t/a/x|32; 10.013s t/b/x retain|33; 10.014s t/a/x|34; 10.02s t/a/x|35; 10.042s t/a/x|36; 10.056s t/a/x|37; 10.067s t/a/x|38; 10.115s t/a/y retain|39"
- "10.116s t/a/y retain|40; 10.141s t/b/y|41; 10.175s t/a/x|42; 10.182s t/a/x|43; 10.279s t/a/y retain|44; 10.342s t/b/y|45; 10.357s t/a/y retain|46; 10.71s t/b/y|47"
- "10.712s t/b/y|48; 10.829s t/b/y|49; 12.71s t/a/y retain|50; 13.054s t/a/y retain|51; 14.583s t/b/y|52; 18.217s t/a/x|53; 20.526s t/a/y retain|54; 27.825s t/a/y retain|55"
- "28.045s t/b/x retain|56; 28.202s t/b/y|57; 28.315s t/a/y retain|58; 28.758s t/b/x retain|59; 29.974s t/b/x retain|60; 31.287s t/b/y|61; 31.369s t/a/x|62; 31.527s t/a/y retain|63"
- "31.584s t/a/y retain|64; 31.633s t/b/y|65; 32.153s t/b/y|66; 32.365s t/a/x|67; 32.697s t/a/y retain|68; 33.076s t/a/y retain|69; 33.143s t/b/x retain|70; 33.153s t/a/x|71"
- "33.272s t/a/y retain|72; 33.455s t/b/y|73; 33.505s t/b/y|74; 33.514s t/a/y retain|75; 33.632s t/a/x|76; 33.817s t/b/y|77; 33.85s t/a/x|78; 33.963s t/a/x|79"
- "34.012s t/b/x retain|80; 34.087s t/b/y|81; 34.09s t/b/x retain|82; 34.122s t/a/x|83; 34.126s t/b/x retain|84; 34.132s t/b/y|85; 34.141s t/b/y|86; 34.152s t/b/y|87"
- "34.17s t/a/y retain|88; 34.171s t/a/y retain|89; 34.179s t/b/y|90; 34.183s t/a/y retain|91; 34.184s t/b/x retain|92; 34.186s t/a/x|93; 34.19s t/b/y|94; 34.195s t/a/y retain|95"
- "34.201s t/a/y retain|96; 34.202s t/a/y retain|97; 34.205s t/b/y|98; 34.207s t/b/x retain|99; 34.218s t/a/y retain|100; 34.225s t/a/x|101; 34.231s t/b/y|102; 34.25s t/b/x retain|103"
- "34.256s t/a/x|104; 34.259s t/b/x retain|105; 34.275s t/a/y retain|106; 34.28s t/a/x|107; 34.325s t/b/x retain|108; 34.344s t/a/y retain|109; 34.376s t/a/x|110; 34.385s t/b/y|111"
- "34.402s t/b/x retain|112; 34.407s t/a/y retain|113; 34.409s t/b/y|114; 34.417s t/a/y retain|115; 34.417s t/a/x|116; 34.42s t/b/y|117; 34.421s t/b/x retain|118; 34.421s t/b/x retain|119"
- "34.421s t/b/y|120; 34.422s t/a/x|121; 34.422s t/b/y|122; 34.422s t/b/y|123; 34.422s t/a/x|124; 34.423s t/b/x retain|125; 34.423s t/a/y retain|126; 34.424s t/b/y|127"
- "34.424s t/b/x retain|128; 34.424s t/b/y|129; 34.424s t/b/y|130; 34.424s t/a/y retain|131; 34.424s t/a/x|132; 34.424s t/b/y|133; 34.424s t/b/y|134; 34.424s t/a/x|135"
- "34.424s t/a/y retain|136; 34.424s t/b/y|137; 34.424s t/b/x retain|138; 34.424s t/b/x retain|139; 34.424s t/b/x retain|140; 34.424s t/b/x retain|141; 34.424s t/b/y|142; 34.424s t/a/x|143"
- "34.424s t/b/y|144; 34.424s t/a/x|145; 34.424s t/a/x|146; 34.424s t/a/x|147; 34.424s t/b/y|148; 34.424s t/a/y retain|149; 34.424s t/a/x|150; 34.424s t/b/x retain|151"
- "34.424s t/a/y retain|152; 34.424s t/a/y retain|153; 34.424s t/b/y|154; 34.424s t/a/y retain|155; 34.424s t/a/y retain|156; 34.424s t/b/x retain|157; 34.424s t/b/x retain|158; 34.424s t/b/x retain|159"
- "34.424s t/b/y|160; 34.424s t/a/y retain|161; 34.424s t/b/x retain|162; 34.424s t/a/y retain|163; 34.424s t/a/x|164; 34.424s t/a/x|165; 34.424s t/b/y|166; 34.424s t/a/x|167"
- "34.424s t/b/y|168; 34.424s t/b/y|169; 34.424s t/a/y retain|170; 34.424s t/a/x|171; 34.424s t/b/x retain|172; 34.424s t/b/x retain|173; 34.424s t/a/y retain|174; 34.424s t/a/y retain|175"
- "34.424s t/a/x|176; 34.424s t/a/x|177; 34.424s t/a/x|178; 34.424s t/b/y|179; 34.424s t/b/x retain|180; 34.424s t/a/y retain|181; 34.424s t/b/x retain|182; 34.424s t/a/x|183"
- "34.424s t/a/y retain|184; 34.424s t/a/y retain|185; 34.424s t/a/x|186; 34.424s t/b/x retain|187; 34.424s t/a/y retain|188; 34.424s t/b/x retain|189; 34.424s t/a/x|190; 34.424s t/b/x retain|191"
- "34.424s t/a/y retain|192; 34.424s t/b/y|193; 34.424s t/a/x|194; 34.424s t/a/y retain|195; 34.424s t/b/x retain|196; 34.424s t/a/y retain|197; 34.424s t/b/y|198; 34.424s t/a/x|199"
- "34.424s t/b/x retain|200; 34.424s t/b/x retain|201; 34.424s t/b/y|202; 34.424s t/a/x|203; 34.424s t/a/y retain|204; 34.424s t/a/x|205; 34.424s t/b/x retain|206; 34.424s t/b/y|207"
- "34.424s t/b/y|208; 34.424s t/b/y|209; 34.424s t/a/y retain|210; 34.424s t/a/x|211; 34.424s t/b/y|212; 34.424s t/a/y retain|213; 34.424s t/b/y|214; 34.424s t/b/x retain|215"
- "34.424s t/b/x retain|216; 34.424s t/a/x|217; 34.424s t/b/y|218; 34.424s t/b/y|219; 34.424s t/a/x|220; 34.424s t/a/x|221; 34.424s t/b/y|222; 34.424s t/a/y retain|223"
- "34.424s t/b/y|224; 34.424s t/a/x|225; 34.424s t/b/y|226; 34.424s t/a/y retain|227; 34.424s t/b/x retain|228; 34.424s t/a/x|229; 34.424s t/a/x|230; 34.424s t/a/x|231"
- "34.424s t/a/y retain|232; 34.424s t/a/y retain|233; 34.424s t/a/y retain|234; 34.424s t/b/x retain|235; 34.424s t/a/x|236; 34.424s t/b/x retain|237; 34.424s t/a/x|238; 34.424s t/b/x retain|239"
- "34.424s t/b/y|240; 34.424s t/a/x|241; 34.424s t/a/x|242; 34.424s t/b/x retain|243; 34.424s t/a/y retain|244; 34.424s t/b/x retain|245; 34.424s t/b/x retain|246; 34.424s t/a/y retain|247"
- "34.424s t/a/x|248; 34.424s t/b/y|249; 34.424s t/a/x|250; 34.424s t/a/x|251; 34.424s t/a/y retain|252; 34.424s t/a/y retain|253; 34.424s t/a/x|254; 34.424s t/b/x retain|255"
- "34.424s t/b/x retain|256; 34.424s t/b/x retain|257; 34.424s t/b/y|258; 34.424s t/b/x retain|259; 34.424s t/a/x|260; 34.424s t/a/y retain|261; 34.424s t/b/x retain|262; 34.424s t/a/x|263"
- "34.424s t/a/y retain|264; 34.424s t/a/x|265; 34.424s t/a/y retain|266; 34.424s t/b/x retain|267; 34.424s t/a/x|268; 34.424s t/b/x retain|269; 34.424s t/a/x|270; 34.424s t/b/y|271"
- "34.424s t/b/y|272; 34.424s t/a/x|273; 34.424s t/a/x|274; 34.424s t/a/y retain|275; 34.424s t/b/x retain|276; 34.437s t/a/y retain|277; 34.446s t/a/x|278; 34.451s t/b/y|279"
- "34.451s t/b/x retain|280; 34.452s t/b/x retain|281; 34.465s t/a/x|282; 34.471s t/a/y retain|283; 34.476s t/b/y|284; 34.477s t/a/x|285; 34.547s t/b/x retain|286; 34.547s t/b/x retain|287"
- "34.56s t/b/x retain|288; 34.564s t/b/x retain|289; 34.57s t/a/x|290; 34.583s t/a/x|291; 34.65s t/b/x retain|292; 34.663s t/a/y retain|293; 34.674s t/b/x retain|294; 34.678s t/b/y|295"
- "34.764s t/b/y|296; 34.771s t/a/x|297; 34.779s t/a/y retain|298; 34.786s t/a/y retain|299; 34.787s t/a/x|300; 34.797s t/a/x|301; 34.809s t/a/y retain|302; 34.939s t/b/y|303"
- "34.954s t/a/y retain|304; 35.114s t/a/x|305; 35.249s t/a/y retain|306; 35.253s t/a/x|307; 35.319s t/a/x|308; 35.361s t/a/y retain|309; 35.375s t/b/x retain|310; 35.655s t/b/x retain|311"
- "36.037s t/a/x|312; 36.539s t/a/x|313; 36.59s t/b/x retain|314; 36.632s t/b/x retain|315; 36.845s t/b/y|316; 36.88s t/a/y retain|317; 36.984s t/a/y retain|318; 36.999s t/b/y|319"
- "37.034s t/a/x|320; 37.127s t/b/y|321; 37.626s t/a/y retain|322; 37.774s t/b/x retain|323; 38.131s t/a/x|324; 38.708s t/a/y retain|325; 39.069s t/a/y retain|326; 39.294s t/b/y|327"
- "39.914s t/b/y|328; 40.214s t/b/x retain|329; 40.245s t/b/x retain|330; 40.258s t/a/x|331; 40.425s t/a/y retain|332; 40.508s t/a/y retain|333; 40.51s t/b/y|334; 40.589s t/b/x retain|335"
- "40.682s t/a/x|336; 40.728s t/a/y retain|337; 41.016s t/b/x retain|338; 41.146s t/a/x|339; 41.159s t/a/x|340; 41.314s t/b/x retain|341; 41.324s t/a/y retain|342; 41.388s t/a/y retain|343"
- "41.402s t/a/x|344; 41.415s t/a/x|345; 41.417s t/b/y|346; 41.425s t/a/y retain|347; 41.427s t/a/y retain|348; 41.429s t/b/y|349; 41.43s t/b/x retain|350; 41.433s t/b/x retain|351"
- "41.434s t/a/x|352; 41.435s t/b/y|353; 41.436s t/a/x|354; 41.437s t/b/y|355; 41.437s t/a/x|356; 41.439s t/b/x retain|357; 41.439s t/a/y retain|358; 41.439s t/a/y retain|359"
- "41.44s t/b/x retain|360; 41.443s t/a/x|361; 41.443s t/a/x|362; 41.443s t/a/x|363; 41.445s t/a/x|364; 41.446s t/b/x retain|365; 41.446s t/b/y|366; 41.446s t/b/y|367"
- "41.446s t/b/x retain|368; 41.446s t/b/y|369; 41.446s t/a/y retain|370; 41.446s t/b/y|371; 41.446s t/a/x|372; 41.446s t/a/x|373; 41.446s t/a/x|374; 41.446s t/a/x|375"
- "41.446s t/b/y|376; 41.446s t/b/y|377; 41.446s t/a/y retain|378; 41.446s t/b/x retain|379; 41.446s t/b/x retain|380; 41.446s t/a/y retain|381; 41.446s t/b/y|382; 41.446s t/b/y|383"
- "41.446s t/b/x retain|384; 41.446s t/b/y|385; 41.446s t/b/y|386; 41.446s t/a/x|387; 41.446s t/a/y retain|388; 41.446s t/a/y retain|389; 41.446s t/a/y retain|390; 41.446s t/b/y|391"
- "41.446s t/b/x retain|392; 41.446s t/a/y retain|393; 41.446s t/b/y|394; 41.446s t/a/x|395; 41.446s t/b/x retain|396; 41.446s t/a/y retain|397; 41.446s t/a/x|398; 41.446s t/a/y retain|399"
- "41.446s t/a/y retain|400; 41.446s t/a/y retain|401; 41.446s t/a/x|402; 41.446s t/a/y retain|403; 41.446s t/b/y|404; 41.446s t/a/x|405; 41.446s t/a/y retain|406; 41.446s t/a/x|407"
- "41.446s t/b/x retain|408; 41.446s t/b/y|409; 41.446s t/b/y|410; 41.446s t/a/x|411; 41.446s t/a/x|412; 41.446s t/a/y retain|413; 41.446s t/b/x retain|414; 41.446s t/a/y retain|415"
- "41.446s t/b/x retain|416; 41.446s t/a/x|417; 41.446s t/a/y retain|418; 41.446s t/b/x retain|419; 41.446s t/b/y|420; 41.446s t/a/y retain|421; 41.446s t/b/x retain|422; 41.446s t/a/y retain|423"
- "41.446s t/a/x|424; 41.446s t/a/y retain|425; 41.446s t/b/y|426; 41.446s t/b/y|427; 41.446s t/a/x|428; 41.446s t/a/x|429; 41.446s t/a/y retain|430; 41.446s t/a/x|431"
- "41.446s t/b/y|432; 41.446s t/b/x retain|433; 41.446s t/a/y retain|434; 41.446s t/b/x retain|435; 41.446s t/a/x|436; 41.446s t/b/x retain|437; 41.446s t/b/y|438; 41.446s t/a/y retain|439"
- "41.446s t/b/x retain|440; 41.446s t/a/y retain|441; 41.446s t/b/y|442; 41.446s t/b/x retain|443; 41.446s t/b/y|444; 41.446s t/b/y|445; 41.446s t/a/x|446; 41.446s t/b/y|447"
- "41.446s t/a/y retain|448; 41.446s t/b/y|449; 41.446s t/b/y|450; 41.446s t/a/x|451; 41.446s t/a/x|452; 41.446s t/a/y retain|453; 41.446s t/a/x|454; 41.446s t/a/y retain|455"
- "41.446s t/b/x retain|456; 41.446s t/a/y retain|457; 41.446s t/a/x|458; 41.446s t/b/y|459; 41.446s t/b/x retain|460; 41.446s t/a/y retain|461; 41.446s t/b/y|462; 41.446s t/b/x retain|463"
- "41.446s t/b/y|464; 41.446s t/b/y|465; 41.446s t/a/y retain|466; 41.446s t/a/y retain|467; 41.446s t/b/x retain|468; 41.446s t/a/y retain|469; 41.446s t/b/y|470; 41.446s t/a/y retain|471"
- "41.446s t/a/y retain|472; 41.446s t/b/x retain|473; 41.446s t/a/y retain|474; 41.446s t/b/x retain|475; 41.446s t/a/y retain|476; 41.446s t/a/y retain|477; 41.446s t/a/x|478; 41.446s t/a/y retain|479"
- "41.446s t/b/y|480; 41.446s t/a/y retain|481; 41.446s t/a/x|482; 41.446s t/b/y|483; 41.446s t/b/x retain|484; 41.446s t/a/x|485; 41.446s t/a/x|486; 41.446s t/b/y|487"
- "41.446s t/b/y|488; 41.446s t/a/y retain|489; 41.446s t/a/y retain|490; 41.446s t/a/x|491; 41.446s t/a/y retain|492; 41.446s t/b/y|493; 41.446s t/b/x retain|494; 41.446s t/b/x retain|495"
- "41.446s t/b/x retain|496; 41.446s t/a/x|497; 41.446s t/a/x|498; 41.446s t/a/x|499; 41.446s t/b/x retain|500; 41.446s t/b/x retain|501; 41.446s t/b/y|502; 41.446s t/b/x retain|503"
- "41.446s t/a/y retain|504; 41.446s t/b/x retain|505; 41.446s t/b/x retain|506; 41.446s t/b/x retain|507; 41.446s t/a/x|508; 41.446s t/a/y retain|509; 41.446s t/b/y|510; 41.446s t/a/x|511"
- "41.446s t/a/x|512; 41.446s t/a/x|513; 41.446s t/b/x retain|514; 41.455s t/b/x retain|515; 41.458s t/b/x retain|516; 41.461s t/a/y retain|517; 41.462s t/a/x|518; 41.463s t/a/x|519"
- "41.472s t/a/y retain|520; 41.475s t/a/y retain|521; 41.48s t/b/y|522; 41.481s t/b/x retain|523; 41.497s t/b/y|524; 41.501s t/b/y|525; 41.522s t/a/x|526; 41.524s t/a/y retain|527"
- "41.526s t/b/y|528; 41.534s t/b/x retain|529; 41.536s t/b/y|530; 41.544s t/a/x|531; 41.546s t/b/x retain|532; 41.62s t/b/x retain|533; 41.697s t/a/x|534; 41.761s t/b/y|535"
- "41.785s t/a/y retain|536; 41.797s t/a/x|537; 41.8s t/b/y|538; 41.801s t/b/y|539; 41.801s t/a/x|540; 41.802s t/b/x retain|541; 41.802s t/b/y|542; 41.802s t/a/x|543"
- "41.802s t/a/x|544; 41.802s t/a/y retain|545; 41.802s t/a/y retain|546; 41.802s t/a/y retain|547; 41.802s t/b/y|548; 41.802s t/a/y retain|549; 41.802s t/a/x|550; 41.802s t/a/x|551"
- "41.802s t/b/y|552; 41.802s t/a/x|553; 41.802s t/b/y|554; 41.802s t/b/x retain|555; 41.802s t/b/x retain|556; 41.802s t/b/x retain|557; 41.802s t/a/x|558; 41.802s t/a/y retain|559"
- "41.802s t/a/y retain|560; 41.802s t/b/y|561; 41.802s t/b/y|562; 41.802s t/a/y retain|563; 41.802s t/b/x retain|564; 41.802s t/a/x|565; 41.802s t/b/y|566; 41.802s t/a/y retain|567"
- "41.802s t/b/x retain|568; 41.802s t/b/y|569; 41.802s t/a/x|570; 41.802s t/a/x|571; 41.802s t/a/y retain|572; 41.802s t/b/x retain|573; 41.802s t/b/y|574; 41.802s t/b/y|575"
- "41.802s t/a/x|576; 41.802s t/b/x retain|577; 41.802s t/b/y|578; 41.802s t/b/x retain|579; 41.802s t/a/x|580; 41.802s t/a/x|581; 41.802s t/a/x|582; 41.802s t/b/x retain|583"
- "41.802s t/a/y retain|584; 41.802s t/a/y retain|585; 41.802s t/b/x retain|586; 41.802s t/b/y|587; 41.802s t/a/x|588; 41.802s t/a/y retain|589; 41.802s t/a/x|590; 41.802s t/b/y|591"
- "41.802s t/b/y|592; 41.802s t/b/y|593; 41.802s t/a/x|594; 41.802s t/a/x|595; 41.802s t/a/x|596; 41.802s t/b/y|597; 41.802s t/b/x retain|598; 41.802s t/b/y|599"
- "41.802s t/b/x retain|600; 41.802s t/b/y|601; 41.802s t/a/x|602; 41.802s t/b/y|603; 41.802s t/a/x|604; 41.802s t/b/x retain|605; 41.802s t/a/y retain|606; 41.802s t/b/y|607"
- "41.802s t/b/x retain|608; 41.802s t/b/x retain|609; 41.802s t/a/x|610; 41.802s t/a/x|611; 41.802s t/a/x|612; 41.802s t/b/x retain|613; 41.802s t/a/x|614; 41.802s t/b/x retain|615"
- "41.802s t/a/x|616; 41.802s t/a/y retain|617; 41.802s t/b/y|618; 41.802s t/b/x retain|619; 41.802s t/a/y retain|620; 41.802s t/a/x|621; 41.802s t/b/x retain|622; 41.802s t/b/y|623"
- "41.802s t/a/y retain|624; 41.802s t/a/x|625; 41.802s t/b/y|626; 41.802s t/b/x retain|627; 41.802s t/a/y retain|628; 41.802s t/a/y retain|629; 41.802s t/a/x|630; 41.802s t/b/x retain|631"
- "41.802s t/b/y|632; 41.802s t/b/x retain|633; 41.802s t/b/x retain|634; 41.802s t/a/x|635; 41.802s t/a/x|636; 41.802s t/a/y retain|637; 41.802s t/a/x|638; 41.802s t/a/y retain|639"
- "41.802s t/a/y retain|640; 41.802s t/b/x retain|641; 41.802s t/b/y|642; 41.802s t/b/x retain|643; 41.802s t/b/y|644; 41.802s t/a/x|645; 41.802s t/b/y|646; 41.802s t/a/y retain|647"
- "41.802s t/a/y retain|648; 41.802s t/a/x|649; 41.802s t/a/y retain|650; 41.802s t/a/x|651; 41.802s t/b/x retain|652; 41.802s t/b/x retain|653; 41.802s t/a/y retain|654; 41.802s t/a/x|655"
- "41.802s t/b/y|656; 41.802s t/b/y|657; 41.802s t/b/x retain|658; 41.802s t/b/x retain|659; 41.802s t/a/x|660; 41.802s t/b/x retain|661; 41.802s t/b/y|662; 41.802s t/b/x retain|663"
- "41.802s t/a/x|664; 41.802s t/b/x retain|665; 41.802s t/a/x|666; 41.802s t/b/y|667; 41.802s t/b/x retain|668; 41.802s t/b/x retain|669; 41.802s t/a/y retain|670; 41.802s t/a/y retain|671"
- "41.802s t/b/y|672; 41.802s t/b/y|673; 41.802s t/a/x|674; 41.802s t/b/y|675; 41.802s t/a/y retain|676; 41.802s t/a/x|677; 41.802s t/a/x|678; 41.802s t/a/y retain|679"
- "41.802s t/b/x retain|680; 41.802s t/a/x|681; 41.802s t/a/x|682; 41.802s t/b/y|683; 41.802s t/b/y|684; 41.802s t/a/x|685; 41.802s t/b/y|686; 41.802s t/b/x retain|687"
- "41.802s t/b/x retain|688; 41.802s t/a/x|689; 41.802s t/b/y|690; 41.804s t/a/y retain|691; 41.805s t/a/x|692; 41.806s t/a/y retain|693; 41.806s t/a/x|694; 41.807s t/b/y|695"
- "41.807s t/b/y|696; 41.807s t/a/x|697; 41.817s t/a/x|698; 41.819s t/a/x|699; 41.827s t/a/x|700; 41.835s t/a/y retain|701; 41.836s t/b/y|702; 41.837s t/b/y|703"
- "41.849s t/b/x retain|704; 41.867s t/a/x|705; 41.875s t/a/x|706; 41.89s t/a/x|707; 41.896s t/b/y|708; 41.898s t/a/y retain|709; 41.959s t/b/y|710; 42.036s t/b/y|711"
- "42.111s t/b/y|712; 42.204s t/a/y retain|713; 42.214s t/a/y retain|714; 42.701s t/a/x|715; 42.741s t/b/y|716; 42.743s t/b/x|717; 43.031s t/a/x|718; 43.542s t/a/y retain|719"
- "44.103s t/b/x|720; 44.615s t/b/x|721; 44.757s t/b/x|722; 44.795s t/a/x|723; 45.371s t/b/y|724; 45.603s t/a/x|725; 45.733s t/b/x|726; 46.147s t/a/x|727"
- "46.756s t/a/y retain|728; 47.377s t/b/x|729; 48.814s t/a/y retain|730; 48.956s t/a/y retain|731; 50.629s t/b/x|732; 51.346s t/b/x|733; 52.563s t/b/x|734; 53.496s t/b/y|735"
- "53.617s t/b/x|736; 53.977s t/b/x|737; 54.998s t/b/x|738; 55.062s t/a/y retain|739; 56.534s t/a/x|740; 60.129s t/a/x|741; 60.182s t/b/x|742; 62.139s t/b/x|743"
- "63.002s t/a/x|744; 63.814s t/b/y|745; 64.181s t/a/y retain|746; 64.357s t/a/x|747; 64.438s t/b/x|748; 70.195s t/a/y retain|749"
