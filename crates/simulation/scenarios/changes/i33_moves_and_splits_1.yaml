# A route moves without the record, or is split in a pair.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"dead_letter","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"8.114s","lasts":"152.594s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.997s","lasts":"163.607s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"21.078s","trouble":{"Change":{"by":"Stop","choice":8064,"cleans_up":false,"edit":"Widen"}}}
- {"at":"11.684s","lasts":"2.234s","trouble":"Kill"}
- {"at":"32.243s","lasts":"2.662s","trouble":{"Refused":"west"}}
- {"at":"33.254s","lasts":"7.289s","trouble":{"Change":{"by":"Reload","choice":8173,"cleans_up":false,"edit":"Remove"}}}
- {"at":"40.435s","lasts":"9.571s","trouble":{"Refused":"source"}}
- {"at":"40.825s","lasts":"3.854s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"41.831s","lasts":"19.699s","trouble":{"Change":{"by":{"KilledReload":"4ms"},"choice":9533,"cleans_up":true,"edit":"Restore"}}}
- {"at":"62.83s","lasts":"7.833s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"65.427s","lasts":"7.225s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"66.564s","lasts":"63ms","trouble":{"Change":{"by":"Reload","choice":8100,"cleans_up":true,"edit":"Move"}}}
- {"at":"66.801s","lasts":"2.151s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 20
seed: 2533001021
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "4.185s t/b/x retain|0; 7.122s t/a/y retain|1; 7.36s t/a/y retain|2; 8.136s t/a/y retain|3; 9.17s t/b/x retain|4; 9.426s t/a/x retain|5; 9.502s t/b/y|6; 9.554s t/b/x retain|7"
- "9.6s t/b/x retain|8; 9.643s t/a/x retain|9; 9.648s t/b/y|10; 9.798s t/b/x retain|11; 9.808s t/a/y retain|12; 9.813s t/a/x retain|13; 9.857s t/b/y|14; 9.873s t/a/y retain|15"
- "9.88s t/a/x retain|16; 9.882s t/b/y|17; 9.883s t/a/y retain|18; 9.891s t/a/y retain|19; 9.93s t/a/y retain|20; 9.95s t/b/y|21; 9.984s t/b/x retain|22; 9.985s t/b/y|23"
- "9.985s t/a/y retain|24; 9.988s t/b/x retain|25; 9.989s t/b/x retain|26; 9.989s t/b/x retain|27; 9.994s t/a/x retain|28; 9.995s t/b/y|29; 10.01s t/b/y|30; 10.012s t/b/x retain|31"
- "10.014s t/b/y|32; 10.015s t/a/x retain|33; 10.022s t/a/x retain|34; 10.023s t/a/y retain|35; 10.025s t/a/y retain|36; 10.029s t/b/x retain|37; 10.051s t/a/x retain|38; 10.101s t/b/y|39"
- "10.142s t/b/y|40; 10.206s t/b/x retain|41; 10.215s t/a/x retain|42; 10.308s t/b/x retain|43; 10.328s t/b/y|44; 10.364s t/a/y retain|45; 10.437s t/b/x retain|46; 10.44s t/b/x retain|47"
- "10.448s t/b/x retain|48; 10.7s t/a/y retain|49; 10.809s t/b/y|50; 10.858s t/a/x retain|51; 11.715s t/a/x retain|52; 13.297s t/a/y retain|53; 16.555s t/b/x retain|54; 18.266s t/a/y retain|55"
- "21.393s t/b/y|56; 21.676s t/b/x retain|57; 23.487s t/b/x retain|58; 26.688s t/a/x retain|59; 28.247s t/b/x retain|60; 29.273s t/b/y|61; 30.771s t/a/y retain|62; 31.578s t/b/y|63"
- "31.932s t/b/x retain|64; 32.328s t/b/x retain|65; 32.339s t/b/y|66; 32.44s t/a/x retain|67; 32.468s t/a/x retain|68; 32.71s t/a/y retain|69; 33.074s t/b/x retain|70; 33.119s t/b/y|71"
- "33.137s t/a/x retain|72; 33.143s t/a/y retain|73; 33.163s t/a/x retain|74; 33.163s t/b/y|75; 33.169s t/b/y|76; 33.169s t/b/x retain|77; 33.176s t/a/y retain|78; 33.191s t/a/x retain|79"
- "33.197s t/b/y|80; 33.204s t/a/x retain|81; 33.221s t/a/x retain|82; 33.241s t/b/y|83; 33.248s t/a/x retain|84; 33.248s t/b/x retain|85; 33.251s t/b/y|86; 33.251s t/b/x retain|87"
- "33.253s t/b/x retain|88; 33.265s t/b/y|89; 33.271s t/b/y|90; 33.273s t/a/y retain|91; 33.281s t/b/y|92; 33.282s t/b/y|93; 33.295s t/a/x retain|94; 33.31s t/a/y retain|95"
- "33.31s t/b/x retain|96; 33.327s t/a/x retain|97; 33.351s t/b/x retain|98; 33.358s t/b/x retain|99; 33.388s t/b/y|100; 33.502s t/a/y retain|101; 33.56s t/a/x retain|102; 33.813s t/a/y retain|103"
- "33.868s t/b/y|104; 34.064s t/a/x retain|105; 34.149s t/a/y retain|106; 34.181s t/b/y|107; 34.189s t/a/y retain|108; 34.325s t/a/y retain|109; 34.35s t/a/x retain|110; 34.826s t/b/y|111"
- "35.324s t/a/y retain|112; 35.499s t/a/x retain|113; 36.258s t/a/y retain|114; 36.838s t/b/y|115; 38.01s t/a/x retain|116; 39.015s t/b/x retain|117; 39.397s t/b/y|118; 39.772s t/a/y retain|119"
- "40.18s t/a/y retain|120; 40.357s t/b/y|121; 40.49s t/a/y retain|122; 40.655s t/b/y|123; 40.745s t/a/x retain|124; 41.039s t/a/x retain|125; 41.219s t/b/x retain|126; 41.401s t/b/x retain|127"
- "41.441s t/a/x retain|128; 41.612s t/b/y|129; 41.633s t/b/x retain|130; 41.642s t/a/y retain|131; 41.66s t/b/y|132; 41.756s t/b/x retain|133; 41.762s t/a/y retain|134; 41.773s t/b/y|135"
- "41.796s t/a/y retain|136; 41.804s t/a/y retain|137; 41.807s t/a/y retain|138; 41.81s t/a/x retain|139; 41.817s t/a/x retain|140; 41.819s t/a/y retain|141; 41.821s t/a/y retain|142; 41.825s t/b/x retain|143"
- "41.826s t/b/x retain|144; 41.828s t/b/x retain|145; 41.828s t/a/x retain|146; 41.828s t/b/y|147; 41.828s t/a/y retain|148; 41.828s t/b/y|149; 41.828s t/a/x retain|150; 41.828s t/a/x retain|151"
- "41.828s t/a/y retain|152; 41.828s t/a/x retain|153; 41.828s t/b/y|154; 41.828s t/a/y retain|155; 41.828s t/a/y retain|156; 41.828s t/b/x retain|157; 41.828s t/a/y retain|158; 41.828s t/a/x retain|159"
- "41.828s t/b/y|160; 41.828s t/a/x retain|161; 41.828s t/a/x retain|162; 41.828s t/b/x retain|163; 41.828s t/a/y retain|164; 41.828s t/b/x retain|165; 41.828s t/b/x retain|166; 41.828s t/a/x retain|167"
- "41.828s t/b/x retain|168; 41.828s t/a/y retain|169; 41.828s t/a/y retain|170; 41.828s t/a/x retain|171; 41.828s t/a/x retain|172; 41.828s t/a/y retain|173; 41.828s t/b/y|174; 41.828s t/a/y retain|175"
- "41.828s t/a/x retain|176; 41.828s t/a/x retain|177; 41.828s t/a/x retain|178; 41.828s t/b/y|179; 41.828s t/b/y|180; 41.828s t/a/y retain|181; 41.828s t/a/y retain|182; 41.828s t/a/y retain|183"
- "41.828s t/a/x retain|184; 41.828s t/b/x retain|185; 41.828s t/a/x retain|186; 41.828s t/b/x retain|187; 41.828s t/b/y|188; 41.828s t/b/y|189; 41.828s t/b/y|190; 41.828s t/b/y|191"
- "41.828s t/b/y|192; 41.828s t/a/y retain|193; 41.828s t/a/x retain|194; 41.828s t/a/y retain|195; 41.828s t/a/y retain|196; 41.828s t/a/y retain|197; 41.828s t/b/x|198; 41.828s t/a/y retain|199"
- "41.828s t/a/y retain|200; 41.828s t/b/x|201; 41.828s t/a/x retain|202; 41.828s t/a/x retain|203; 41.828s t/b/y|204; 41.828s t/a/x retain|205; 41.828s t/b/x|206; 41.828s t/a/y retain|207"
- "41.828s t/a/x retain|208; 41.828s t/a/y retain|209; 41.828s t/b/x|210; 41.828s t/a/y retain|211; 41.828s t/b/x|212; 41.828s t/a/y retain|213; 41.828s t/b/y|214; 41.828s t/a/y retain|215"
- "41.828s t/a/y retain|216; 41.828s t/a/y retain|217; 41.828s t/b/y|218; 41.828s t/b/x|219; 41.828s t/a/y retain|220; 41.828s t/a/y retain|221; 41.828s t/a/y retain|222; 41.828s t/a/y retain|223"
- "41.828s t/b/y|224; 41.828s t/a/y retain|225; 41.828s t/b/y|226; 41.828s t/b/x|227; 41.828s t/a/y retain|228; 41.828s t/b/x|229; 41.828s t/b/x|230; 41.828s t/b/y|231"
- "41.828s t/a/y retain|232; 41.828s t/b/x|233; 41.828s t/b/y|234; 41.828s t/b/y|235; 41.828s t/b/y|236; 41.828s t/a/x retain|237; 41.828s t/a/x retain|238; 41.828s t/a/y retain|239"
- "41.828s t/a/x|240; 41.828s t/a/y retain|241; 41.828s t/b/x|242; 41.828s t/b/y|243; 41.828s t/a/x|244; 41.828s t/a/x|245; 41.828s t/b/y|246; 41.828s t/b/y|247"
- "41.828s t/b/y|248; 41.828s t/a/x|249; 41.828s t/b/y|250; 41.828s t/b/y|251; 41.828s t/b/x|252; 41.828s t/a/y retain|253; 41.828s t/b/x|254; 41.828s t/a/y retain|255"
- "41.828s t/a/x|256; 41.828s t/b/y|257; 41.828s t/b/y|258; 41.828s t/a/x|259; 41.828s t/a/y retain|260; 41.828s t/a/x|261; 41.828s t/b/x|262; 41.828s t/b/y|263"
- "41.828s t/a/y retain|264; 41.828s t/a/y|265; 41.828s t/a/x|266; 41.828s t/b/y|267; 41.828s t/b/y|268; 41.828s t/b/y|269; 41.828s t/a/x|270; 41.828s t/b/y|271"
- "41.828s t/a/y|272; 41.828s t/a/x|273; 41.828s t/b/x|274; 41.828s t/a/x|275; 41.828s t/b/x|276; 41.828s t/a/y|277; 41.828s t/b/y|278; 41.828s t/a/x|279"
- "41.828s t/a/x|280; 41.828s t/b/x|281; 41.828s t/b/x|282; 41.828s t/b/x|283; 41.828s t/b/y|284; 41.828s t/a/y|285; 41.828s t/a/y|286; 41.828s t/a/y|287"
- "41.828s t/a/y|288; 41.828s t/a/y|289; 41.828s t/a/y|290; 41.828s t/a/y|291; 41.828s t/a/y|292; 41.828s t/b/y|293; 41.828s t/b/y|294; 41.828s t/b/y|295"
- "41.838s t/b/x|296; 41.844s t/b/x|297; 41.846s t/a/x|298; 41.849s t/b/y|299; 41.859s t/b/y|300; 41.877s t/a/y|301; 41.878s t/b/x|302; 41.896s t/a/x|303"
- "41.914s t/b/x|304; 41.919s t/a/x|305; 41.937s t/b/y|306; 41.942s t/a/x|307; 42.065s t/b/x|308; 42.076s t/a/y|309; 42.238s t/b/x|310; 42.247s t/a/x|311"
- "42.427s t/b/y|312; 42.486s t/b/x|313; 43.645s t/a/x|314; 43.73s t/a/x|315; 45.896s t/b/x|316; 47.635s t/a/x|317; 47.935s t/a/x|318; 48.487s t/b/y|319"
- "50.069s t/a/x|320; 50.288s t/a/x|321; 51.066s t/a/x|322; 51.622s t/b/y|323; 52.649s t/b/y|324; 58.819s t/b/x|325; 58.955s t/b/x|326; 62.746s t/a/y|327"
- "63.404s t/a/y|328; 64.713s t/b/x|329; 64.884s t/b/x|330; 65.09s t/b/x|331; 65.231s t/a/x|332; 65.46s t/b/x|333; 65.546s t/a/x|334; 65.618s t/a/y|335"
- "65.734s t/b/x|336; 66.263s t/b/x|337; 66.305s t/a/x|338; 66.323s t/a/y|339; 66.364s t/b/y|340; 66.375s t/a/x|341; 66.378s t/b/x|342; 66.403s t/a/y|343"
- "66.471s t/b/x|344; 66.487s t/a/y|345; 66.492s t/b/x|346; 66.512s t/b/y|347; 66.53s t/b/x|348; 66.547s t/a/y|349; 66.549s t/b/x|350; 66.55s t/a/y|351"
- "66.552s t/a/x|352; 66.556s t/b/y|353; 66.557s t/b/y|354; 66.561s t/a/y|355; 66.561s t/b/x|356; 66.561s t/a/x|357; 66.574s t/b/y|358; 66.574s t/b/x|359"
- "66.576s t/a/x|360; 66.576s t/b/y|361; 66.577s t/a/y|362; 66.583s t/b/x|363; 66.585s t/b/x|364; 66.592s t/a/y|365; 66.593s t/a/y|366; 66.749s t/a/x|367"
- "66.753s t/b/x|368; 66.789s t/b/x|369; 66.846s t/a/y|370; 66.868s t/a/y|371; 66.946s t/b/y|372; 66.971s t/a/y|373; 67.22s t/b/x|374; 67.3s t/b/y|375"
- "67.318s t/b/x|376; 67.435s t/b/x|377; 67.478s t/a/y|378; 67.481s t/b/x|379; 67.647s t/b/y|380; 67.999s t/b/x|381; 69.602s t/b/x|382; 70.304s t/b/x|383"
- "72.585s t/a/x|384; 73.049s t/a/x|385; 73.133s t/a/x|386; 77.521s t/a/x|387; 78.957s t/b/x|388; 96.533s t/a/y|389"
