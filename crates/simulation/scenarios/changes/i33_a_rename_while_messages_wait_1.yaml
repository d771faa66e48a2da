# A binding or a route is renamed while messages wait in its queue.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"keep","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"keep","receiver":"two","sink":3}],"filters":["t/a/x","t/b/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.992s","lasts":"1.821s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"20.796s","trouble":{"Change":{"by":"Kill","choice":6849,"cleans_up":false,"edit":"Narrow"}}}
- {"at":"42.833s","lasts":"13.399s","trouble":{"Refused":"east"}}
- {"at":"45.13s","lasts":"4.219s","trouble":{"Change":{"by":"Reload","choice":8741,"cleans_up":true,"edit":{"RenameBinding":{"back":true,"declared":false}}}}}
- {"at":"47.164s","lasts":"13ms","trouble":"Kill"}
- {"at":"80.836s","lasts":"13.907s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"82.294s","lasts":"1.131s","trouble":{"Refused":"east"}}
- {"at":"83.349s","lasts":"26ms","trouble":{"Change":{"by":"Reload","choice":9255,"cleans_up":true,"edit":{"RenameSession":{"back":true,"changes_id":false}}}}}
- {"at":"83.493s","lasts":"1.813s","trouble":"Kill"}
- {"at":"90.061s","lasts":"49.178s","trouble":{"Refused":"west"}}
- {"at":"91.847s","lasts":"194.355s","trouble":{"Refused":"east"}}
- {"at":"92.85s","lasts":"36.787s","trouble":{"Change":{"by":"Reload","choice":1936,"cleans_up":false,"edit":"Split"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 2000000020
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.506s t/b/x retain|0; 3.817s t/b/x retain|1; 4.027s t/a/x retain|2; 5.755s t/a/y retain|3; 6.064s t/a/x retain|4; 6.181s t/b/y retain|5; 7.217s t/a/x retain|6; 8.917s t/a/x retain|7"
- "8.974s t/b/x retain|8; 9.069s t/b/y retain|9; 9.088s t/b/x retain|10; 9.137s t/a/y retain|11; 9.157s t/b/x retain|12; 9.524s t/b/x retain|13; 9.771s t/b/x retain|14; 9.927s t/a/x retain|15"
- "9.928s t/a/x retain|16; 9.933s t/b/y retain|17; 9.933s t/b/x retain|18; 9.933s t/b/y retain|19; 9.933s t/a/x retain|20; 9.933s t/a/x retain|21; 9.933s t/b/x retain|22; 9.933s t/a/x retain|23"
- "9.933s t/a/x retain|24; 9.933s t/b/x retain|25; 9.933s t/a/y retain|26; 9.933s t/a/y retain|27; 9.933s t/a/y retain|28; 9.933s t/b/y retain|29; 9.933s t/a/x retain|30; 9.933s t/a/x retain|31"
- "9.933s t/b/y retain|32; 9.933s t/b/x retain|33; 9.933s t/b/y retain|34; 9.933s t/b/y retain|35; 9.933s t/b/x retain|36; 9.933s t/b/x retain|37; 9.933s t/b/y retain|38; 9.933s t/b/y retain|39"
- "9.933s t/b/y retain|40; 9.933s t/a/y retain|41; 9.933s t/b/y retain|42; 9.933s t/a/y retain|43; 9.933s t/a/x retain|44; 9.933s t/a/x retain|45; 9.933s t/b/x retain|46; 9.933s t/a/y retain|47"
- "9.933s t/b/y retain|48; 9.933s t/b/y retain|49; 9.933s t/b/x retain|50; 9.933s t/a/x retain|51; 9.933s t/a/x retain|52; 9.933s t/a/y retain|53; 9.933s t/a/x retain|54; 9.933s t/b/y retain|55"
- "9.933s t/b/x retain|56; 9.933s t/a/x retain|57; 9.933s t/a/y retain|58; 9.933s t/b/x retain|59; 9.933s t/b/x retain|60; 9.933s t/a/y retain|61; 9.933s t/a/y retain|62; 9.933s t/b/x retain|63"
- "9.933s t/b/y retain|64; 9.933s t/a/x retain|65; 9.933s t/b/x retain|66; 9.933s t/a/y retain|67; 9.933s t/b/x retain|68; 9.933s t/a/x retain|69; 9.933s t/b/y retain|70; 9.933s t/b/y retain|71"
- "9.933s t/a/x retain|72; 9.933s t/a/y retain|73; 9.933s t/a/y retain|74; 9.933s t/b/x retain|75; 9.933s t/b/y retain|76; 9.933s t/a/y retain|77; 9.933s t/b/y retain|78; 9.933s t/a/y retain|79"
- "9.933s t/b/y retain|80; 9.933s t/a/x retain|81; 9.933s t/a/y retain|82; 9.933s t/b/y retain|83; 9.933s t/a/y retain|84; 9.933s t/b/x retain|85; 9.933s t/a/x retain|86; 9.933s t/a/y retain|87"
- "9.933s t/a/x retain|88; 9.933s t/b/x retain|89; 9.933s t/a/x retain|90; 9.933s t/a/y retain|91; 9.933s t/a/x retain|92; 9.933s t/b/x retain|93; 9.933s t/b/y retain|94; 9.933s t/a/x retain|95"
- "9.933s t/a/y retain|96; 9.933s t/a/x retain|97; 9.933s t/b/y retain|98; 9.933s t/a/x retain|99; 9.933s t/b/y retain|100; 9.933s t/b/x retain|101; 9.933s t/b/x retain|102; 9.933s t/a/y retain|103"
- "9.933s t/a/x retain|104; 9.933s t/b/x retain|105; 9.933s t/b/x retain|106; 9.933s t/b/y retain|107; 9.933s t/b/y retain|108; 9.933s t/b/y retain|109; 9.933s t/b/x retain|110; 9.933s t/b/y retain|111"
- "9.933s t/b/x retain|112; 9.933s t/b/x retain|113; 9.933s t/b/y retain|114; 9.933s t/a/x retain|115; 9.933s t/b/y retain|116; 9.933s t/a/x retain|117; 9.933s t/a/y retain|118; 9.933s t/b/x retain|119"
- "9.933s t/a/y retain|120; 9.933s t/a/x retain|121; 9.933s t/b/y retain|122; 9.933s t/b/y retain|123; 9.933s t/a/y retain|124; 9.933s t/b/x retain|125; 9.933s t/b/y retain|126; 9.933s t/a/x retain|127"
- "9.933s t/b/y retain|128; 9.933s t/a/y retain|129; 9.933s t/a/y retain|130; 9.933s t/a/x retain|131; 9.933s t/b/x retain|132; 9.933s t/b/y retain|133; 9.933s t/a/x retain|134; 9.933s t/b/x retain|135"
- "9.933s t/a/y retain|136; 9.933s t/a/x retain|137; 9.933s t/a/y retain|138; 9.933s t/a/y retain|139; 9.933s t/b/y retain|140; 9.933s t/a/x retain|141; 9.933s t/b/y retain|142; 9.933s t/b/x retain|143"
- "9.933s t/b/y retain|144; 9.933s t/a/x retain|145; 9.933s t/a/y retain|146; 9.933s t/a/x retain|147; 9.933s t/b/y retain|148; 9.933s t/b/y retain|149; 9.933s t/a/y retain|150; 9.933s t/b/y retain|151"
- "9.933s t/a/y retain|152; 9.933s t/a/y retain|153; 9.933s t/a/x retain|154; 9.933s t/b/x retain|155; 9.933s t/b/x retain|156; 9.933s t/a/x retain|157; 9.933s t/a/y retain|158; 9.933s t/a/y retain|159"
- "9.933s t/a/x retain|160; 9.933s t/a/x retain|161; 9.933s t/b/y retain|162; 9.933s t/b/x retain|163; 9.933s t/b/x retain|164; 9.933s t/b/x retain|165; 9.933s t/b/y retain|166; 9.959s t/a/x retain|167"
- "9.959s t/b/y retain|168; 9.965s t/b/x retain|169; 9.965s t/b/x retain|170; 9.989s t/b/x retain|171; 9.99s t/a/y retain|172; 9.991s t/a/y retain|173; 9.993s t/b/y retain|174; 9.993s t/a/x retain|175"
- "9.996s t/a/x retain|176; 9.997s t/b/y retain|177; 9.997s t/b/y retain|178; 9.998s t/a/x retain|179; 10.008s t/b/y retain|180; 10.01s t/b/y retain|181; 10.014s t/a/x retain|182; 10.014s t/a/x retain|183"
- "10.022s t/b/x retain|184; 10.033s t/b/y retain|185; 10.041s t/a/y retain|186; 10.042s t/b/y retain|187; 10.043s t/b/y retain|188; 10.085s t/a/x retain|189; 10.383s t/b/y retain|190; 10.388s t/b/x retain|191"
- "10.524s t/a/x retain|192; 10.617s t/a/y retain|193; 10.73s t/a/y retain|194; 10.834s t/a/x retain|195; 10.921s t/b/x retain|196; 11.05s t/b/y retain|197; 12.652s t/b/x retain|198; 12.752s t/b/y retain|199"
- "13.278s t/b/y retain|200; 13.302s t/b/y retain|201; 13.537s t/a/x retain|202; 14.579s t/b/y retain|203; 14.6s t/b/x retain|204; 15.171s t/b/x retain|205; 18.843s t/b/y retain|206; 23.64s t/b/y retain|207"
- "37.01s t/b/x retain|208; 38.724s t/a/y retain|209; 39.286s t/b/x retain|210; 39.517s t/b/y retain|211; 41.236s t/b/y retain|212; 41.597s t/b/y retain|213; 42.348s t/b/x retain|214; 43.105s t/b/x retain|215"
- "43.135s t/b/y retain|216; 43.269s t/a/y retain|217; 43.303s t/a/x retain|218; 43.517s t/b/y retain|219; 44.33s t/a/x retain|220; 44.618s t/a/x retain|221; 44.833s t/a/y retain|222; 44.95s t/a/x retain|223"
- "45.053s t/b/y retain|224; 45.076s t/b/x retain|225; 45.079s t/b/x retain|226; 45.079s t/b/y retain|227; 45.079s t/b/y retain|228; 45.079s t/a/y retain|229; 45.079s t/a/y retain|230; 45.079s t/a/y retain|231"
- "45.079s t/a/x retain|232; 45.079s t/b/x retain|233; 45.079s t/a/x retain|234; 45.079s t/a/y retain|235; 45.079s t/a/x retain|236; 45.079s t/a/x retain|237; 45.079s t/b/x retain|238; 45.079s t/b/y retain|239"
- "45.079s t/a/x retain|240; 45.079s t/a/x retain|241; 45.079s t/b/x retain|242; 45.079s t/a/x retain|243; 45.079s t/b/y retain|244; 45.079s t/a/y retain|245; 45.079s t/b/x retain|246; 45.079s t/b/y retain|247"
- "45.079s t/a/x retain|248; 45.079s t/b/y retain|249; 45.079s t/a/x retain|250; 45.079s t/b/y retain|251; 45.079s t/b/x retain|252; 45.079s t/a/x retain|253; 45.079s t/b/y retain|254; 45.079s t/b/x retain|255"
- "45.079s t/b/x retain|256; 45.079s t/b/x retain|257; 45.079s t/b/y retain|258; 45.079s t/b/x retain|259; 45.079s t/b/x retain|260; 45.079s t/b/x retain|261; 45.079s t/b/x retain|262; 45.079s t/a/x retain|263"
- "45.079s t/b/x retain|264; 45.079s t/b/x retain|265; 45.079s t/b/y retain|266; 45.079s t/a/x retain|267; 45.079s t/a/x retain|268; 45.079s t/b/x retain|269; 45.079s t/b/x retain|270; 45.079s t/b/x retain|271"
- "45.079s t/b/x retain|272; 45.079s t/a/x retain|273; 45.079s t/b/y retain|274; 45.079s t/a/y|275; 45.079s t/a/x retain|276; 45.079s t/b/x retain|277; 45.079s t/b/y retain|278; 45.079s t/b/x retain|279"
- "45.079s t/a/y|280; 45.079s t/b/y retain|281; 45.079s t/a/x retain|282; 45.079s t/b/x retain|283; 45.079s t/b/x retain|284; 45.079s t/b/y retain|285; 45.079s t/a/x retain|286; 45.079s t/a/y|287"
- "45.079s t/b/x retain|288; 45.079s t/b/y retain|289; 45.079s t/b/y retain|290; 45.079s t/b/x retain|291; 45.079s t/a/x retain|292; 45.079s t/a/y|293; 45.079s t/a/x retain|294; 45.079s t/b/y retain|295"
- "45.079s t/a/y|296; 45.079s t/b/y retain|297; 45.079s t/b/y retain|298; 45.079s t/a/y|299; 45.079s t/a/y|300; 45.079s t/a/x retain|301; 45.079s t/b/x retain|302; 45.079s t/b/y retain|303"
- "45.079s t/b/x retain|304; 45.079s t/b/x retain|305; 45.079s t/b/x retain|306; 45.079s t/b/y retain|307; 45.079s t/a/x retain|308; 45.079s t/a/x retain|309; 45.079s t/a/y|310; 45.079s t/a/x retain|311"
- "45.079s t/a/y|312; 45.079s t/b/y retain|313; 45.079s t/a/x retain|314; 45.079s t/b/y retain|315; 45.079s t/b/y retain|316; 45.079s t/b/y retain|317; 45.079s t/b/y retain|318; 45.079s t/b/y retain|319"
- "45.079s t/b/x retain|320; 45.079s t/b/y retain|321; 45.079s t/b/x retain|322; 45.079s t/a/y|323; 45.079s t/a/x retain|324; 45.079s t/a/y|325; 45.079s t/b/y retain|326; 45.079s t/a/x retain|327"
- "45.079s t/b/y retain|328; 45.079s t/a/y|329; 45.079s t/a/x retain|330; 45.079s t/a/y|331; 45.079s t/a/y|332; 45.079s t/a/x retain|333; 45.079s t/b/x retain|334; 45.079s t/a/y|335"
- "45.079s t/a/x retain|336; 45.079s t/a/x retain|337; 45.079s t/a/x retain|338; 45.079s t/a/y|339; 45.079s t/b/x retain|340; 45.079s t/a/y|341; 45.079s t/b/x retain|342; 45.079s t/b/y retain|343"
- "45.079s t/a/x retain|344; 45.079s t/b/y retain|345; 45.079s t/b/x retain|346; 45.079s t/b/y retain|347; 45.079s t/a/x retain|348; 45.079s t/b/x retain|349; 45.079s t/a/x retain|350; 45.079s t/a/y|351"
- "45.079s t/b/y retain|352; 45.079s t/a/y|353; 45.079s t/a/x retain|354; 45.079s t/b/x retain|355; 45.079s t/b/y retain|356; 45.079s t/b/y retain|357; 45.079s t/b/y retain|358; 45.079s t/b/x retain|359"
- "45.079s t/b/y retain|360; 45.079s t/a/y|361; 45.079s t/b/x retain|362; 45.079s t/a/y|363; 45.079s t/a/x retain|364; 45.079s t/b/x retain|365; 45.079s t/b/y retain|366; 45.079s t/b/x retain|367"
- "45.079s t/b/y retain|368; 45.079s t/b/y retain|369; 45.079s t/b/y retain|370; 45.079s t/b/y retain|371; 45.079s t/a/x retain|372; 45.079s t/b/y retain|373; 45.079s t/a/x retain|374; 45.079s t/a/y|375"
- "45.079s t/b/x retain|376; 45.099s t/b/x retain|377; 45.103s t/b/x retain|378; 45.103s t/a/x retain|379; 45.105s t/b/x retain|380; 45.107s t/b/x retain|381; 45.11s t/a/y|382; 45.11s t/b/x retain|383"
- "45.118s t/a/y|384; 45.124s t/a/y|385; 45.125s t/b/x retain|386; 45.126s t/a/y|387; 45.127s t/b/y retain|388; 45.128s t/a/x retain|389; 45.153s t/a/x retain|390; 45.159s t/b/y retain|391"
- "45.159s t/a/x retain|392; 45.183s t/b/y retain|393; 45.221s t/a/y|394; 45.225s t/b/x retain|395; 45.232s t/b/y retain|396; 45.234s t/a/y|397; 45.268s t/b/y retain|398; 45.298s t/b/x retain|399"
- "45.314s t/b/y retain|400; 45.474s t/b/y retain|401; 45.491s t/a/y|402; 45.496s t/b/y retain|403; 45.543s t/b/x retain|404; 45.688s t/b/x retain|405; 46.202s t/a/y|406; 46.283s t/a/x retain|407"
- "46.356s t/b/y retain|408; 46.818s t/b/x retain|409; 47.082s t/b/x retain|410; 47.33s t/b/x retain|411; 48.669s t/b/y retain|412; 49.137s t/a/y|413; 51.353s t/a/y|414; 55.205s t/b/y retain|415"
- "56.169s t/b/x retain|416; 59.392s t/a/x retain|417; 60.451s t/b/x retain|418; 68.096s t/a/x retain|419; 75.521s t/a/x retain|420; 76.024s t/a/y|421; 77.888s t/a/y|422; 78.061s t/a/x retain|423"
- "79.168s t/b/y retain|424; 79.259s t/a/y|425; 79.653s t/a/y|426; 80.342s t/b/y retain|427; 82.417s t/a/y|428; 82.583s t/b/y retain|429; 82.686s t/b/y retain|430; 82.812s t/b/x retain|431"
- "82.896s t/b/y retain|432; 83.012s t/a/y|433; 83.019s t/a/x retain|434; 83.032s t/b/x retain|435; 83.103s t/a/y|436; 83.146s t/b/y retain|437; 83.234s t/b/x retain|438; 83.292s t/b/x retain|439"
- "83.307s t/b/x retain|440; 83.308s t/b/x retain|441; 83.321s t/a/x retain|442; 83.323s t/a/x retain|443; 83.335s t/a/x retain|444; 83.336s t/b/y retain|445; 83.342s t/b/x retain|446; 83.347s t/a/y|447"
- "83.347s t/a/x retain|448; 83.348s t/b/x retain|449; 83.356s t/a/y|450; 83.358s t/b/x retain|451; 83.361s t/a/x retain|452; 83.378s t/b/y retain|453; 83.384s t/b/y retain|454; 83.388s t/a/x retain|455"
- "83.391s t/b/y retain|456; 83.421s t/b/x retain|457; 83.431s t/a/x retain|458; 83.432s t/a/y|459; 83.442s t/a/x retain|460; 83.447s t/b/y retain|461; 83.557s t/b/x retain|462; 83.563s t/a/x retain|463"
- "83.613s t/b/x retain|464; 83.768s t/b/y retain|465; 83.878s t/a/y|466; 84.184s t/a/x retain|467; 84.286s t/b/y retain|468; 84.578s t/a/y|469; 84.97s t/b/x retain|470; 85.123s t/b/x retain|471"
- "86.118s t/a/x retain|472; 86.166s t/a/x retain|473; 86.441s t/b/y retain|474; 86.611s t/b/x retain|475; 86.717s t/a/y|476; 88.294s t/b/x retain|477; 88.861s t/a/x retain|478; 88.87s t/a/y|479"
- "89.091s t/a/x retain|480; 89.777s t/b/y retain|481; 89.937s t/a/y|482; 91.546s t/a/y|483; 91.559s t/a/x retain|484; 91.882s t/a/y|485; 92.149s t/b/x retain|486; 92.149s t/a/y|487"
- "92.243s t/b/y retain|488; 92.396s t/a/y|489; 92.4s t/b/x retain|490; 92.571s t/b/x retain|491; 92.591s t/a/y|492; 92.597s t/a/y|493; 92.665s t/a/y|494; 92.673s t/a/x retain|495"
- "92.728s t/b/x retain|496; 92.751s t/a/y|497; 92.754s t/a/x retain|498; 92.788s t/a/y|499; 92.797s t/a/x retain|500; 92.809s t/a/x retain|501; 92.814s t/a/x retain|502; 92.843s t/a/y|503"
- "92.843s t/a/y|504; 92.844s t/a/x retain|505; 92.847s t/a/y|506; 92.847s t/b/y retain|507; 92.847s t/b/x retain|508; 92.85s t/b/x retain|509; 92.85s t/b/x retain|510; 92.85s t/a/y|511"
- "92.85s t/b/y retain|512; 92.85s t/b/y retain|513; 92.85s t/a/y|514; 92.85s t/b/x retain|515; 92.85s t/a/y|516; 92.85s t/a/x retain|517; 92.85s t/a/x retain|518; 92.85s t/a/y|519"
- "92.85s t/a/y|520; 92.85s t/a/y|521; 92.85s t/a/x retain|522; 92.85s t/a/x retain|523; 92.85s t/b/x retain|524; 92.85s t/b/y retain|525; 92.85s t/a/x retain|526; 92.85s t/a/x retain|527"
- "92.85s t/a/y|528; 92.85s t/a/y|529; 92.85s t/a/x retain|530; 92.85s t/a/x retain|531; 92.85s t/a/x retain|532; 92.85s t/a/y|533; 92.85s t/b/x retain|534; 92.85s t/a/x retain|535"
- "92.85s t/b/x retain|536; 92.85s t/b/y retain|537; 92.85s t/b/x retain|538; 92.85s t/a/y|539; 92.85s t/b/y retain|540; 92.85s t/b/x retain|541; 92.85s t/b/y retain|542; 92.85s t/a/x retain|543"
- "92.85s t/a/x retain|544; 92.85s t/b/y retain|545; 92.85s t/a/x retain|546; 92.85s t/a/x retain|547; 92.85s t/b/x retain|548; 92.85s t/b/y retain|549; 92.85s t/a/y|550; 92.85s t/b/x retain|551"
- "92.85s t/a/y|552; 92.85s t/a/x retain|553; 92.85s t/a/y|554; 92.85s t/b/y retain|555; 92.85s t/b/y retain|556; 92.85s t/b/y retain|557; 92.85s t/a/y|558; 92.85s t/a/y|559"
- "92.85s t/b/x retain|560; 92.85s t/b/y retain|561; 92.85s t/a/x retain|562; 92.85s t/b/y retain|563; 92.85s t/b/y retain|564; 92.85s t/b/y retain|565; 92.85s t/b/y retain|566; 92.85s t/a/x retain|567"
- "92.85s t/b/x retain|568; 92.85s t/b/x retain|569; 92.85s t/a/y|570; 92.85s t/a/x retain|571; 92.85s t/a/x retain|572; 92.85s t/b/x retain|573; 92.85s t/b/y retain|574; 92.85s t/b/y retain|575"
- "92.85s t/a/x retain|576; 92.85s t/b/y retain|577; 92.85s t/a/x retain|578; 92.85s t/a/x retain|579; 92.85s t/b/y retain|580; 92.85s t/a/y|581; 92.85s t/b/y retain|582; 92.85s t/a/y|583"
- "92.85s t/b/y retain|584; 92.85s t/b/x retain|585; 92.85s t/a/y|586; 92.85s t/a/x retain|587; 92.85s t/b/x retain|588; 92.85s t/a/y|589; 92.85s t/b/y retain|590; 92.85s t/b/x retain|591"
- "92.85s t/a/y|592; 92.85s t/b/x retain|593; 92.85s t/b/y retain|594; 92.85s t/a/x retain|595; 92.85s t/a/y|596; 92.85s t/a/y|597; 92.85s t/a/x retain|598; 92.85s t/a/y|599"
- "92.85s t/a/x retain|600; 92.85s t/a/x retain|601; 92.85s t/a/x retain|602; 92.85s t/b/y retain|603; 92.85s t/a/x retain|604; 92.85s t/a/y|605; 92.85s t/a/x retain|606; 92.85s t/a/x retain|607"
- "92.85s t/b/y retain|608; 92.85s t/a/x retain|609; 92.85s t/b/y retain|610; 92.85s t/a/y|611; 92.85s t/b/x retain|612; 92.85s t/a/x retain|613; 92.85s t/b/x retain|614; 92.85s t/a/x retain|615"
- "92.85s t/a/x retain|616; 92.85s t/a/y|617; 92.85s t/b/y retain|618; 92.85s t/b/y retain|619; 92.85s t/a/y|620; 92.85s t/a/y|621; 92.85s t/a/x retain|622; 92.85s t/a/y|623"
- "92.85s t/a/x retain|624; 92.85s t/a/x retain|625; 92.85s t/a/y|626; 92.85s t/b/x retain|627; 92.85s t/a/x retain|628; 92.85s t/b/x retain|629; 92.85s t/a/y|630; 92.85s t/b/y retain|631"
- "92.85s t/a/y|632; 92.85s t/a/y|633; 92.85s t/b/x retain|634; 92.85s t/a/y|635; 92.85s t/a/x retain|636; 92.85s t/a/y|637; 92.85s t/a/y|638; 92.85s t/a/x retain|639"
- "92.85s t/b/x retain|640; 92.85s t/b/y retain|641; 92.85s t/a/x retain|642; 92.85s t/b/y retain|643; 92.85s t/b/y retain|644; 92.85s t/a/y|645; 92.85s t/b/y retain|646; 92.85s t/b/x retain|647"
- "92.85s t/a/x retain|648; 92.85s t/b/x retain|649; 92.85s t/a/x retain|650; 92.85s t/a/y|651; 92.85s t/b/y retain|652; 92.85s t/a/y|653; 92.85s t/b/x retain|654; 92.85s t/a/x retain|655"
- "92.85s t/b/y retain|656; 92.85s t/a/x retain|657; 92.85s t/b/y retain|658; 92.868s t/b/y retain|659; 92.87s t/b/y retain|660; 92.871s t/a/x retain|661; 92.873s t/b/x retain|662; 92.875s t/b/y retain|663"
- "92.876s t/b/x retain|664; 92.882s t/a/x retain|665; 92.887s t/a/x retain|666; 92.897s t/a/y|667; 92.914s t/b/x retain|668; 92.933s t/b/x retain|669; 92.991s t/b/y retain|670; 93.005s t/a/y|671"
- "93.05s t/b/x retain|672; 93.204s t/b/x retain|673; 93.287s t/b/y retain|674; 93.582s t/b/x retain|675; 93.962s t/a/y|676; 94.145s t/a/x|677; 94.245s t/a/y|678; 94.81s t/b/y retain|679"
- "94.827s t/b/x retain|680; 95.619s t/a/y|681; 96.266s t/b/y retain|682; 97.303s t/b/y retain|683; 97.329s t/a/y|684; 106.906s t/a/y|685; 107.224s t/a/x|686; 109.343s t/a/x|687"
- "109.549s t/a/y|688; 118.561s t/b/y retain|689"
