# A route moves without the record, or is split in a pair.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"keep","receiver":"one","sink":2}],"filters":["t/+/+"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"1.06s","lasts":"67.581s","trouble":{"Refused":"east"}}
- {"at":"1.359s","lasts":"99.195s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"14.254s","trouble":{"Change":{"by":"Reload","choice":1585,"cleans_up":true,"edit":"Split"}}}
- {"at":"10.265s","lasts":"158ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 20
seed: 2533000219
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "6.361s t/a/x retain|0; 6.436s t/a/x retain|1; 7.282s t/b/y retain|2; 7.424s t/a/y retain|3; 8.121s t/a/y retain|4; 9.267s t/a/x retain|5; 9.355s t/a/x retain|6; 9.43s t/b/y retain|7"
- "9.532s t/b/x retain|8; 9.599s t/a/y retain|9; 9.68s t/a/x retain|10; 9.71s t/a/y retain|11; 9.774s t/b/y retain|12; 9.775s t/a/y retain|13; 9.797s t/b/y retain|14; 9.878s t/b/x retain|15"
- "9.9s t/a/x|16; 9.913s t/a/y retain|17; 9.947s t/a/y retain|18; 9.959s t/a/y retain|19; 9.984s t/b/x retain|20; 9.985s t/b/x retain|21; 9.991s t/a/x|22; 9.993s t/b/y retain|23"
- "9.993s t/b/y retain|24; 9.993s t/b/y retain|25; 9.995s t/a/x|26; 9.997s t/a/y retain|27; 9.999s t/a/y retain|28; 9.999s t/a/y retain|29; 10s t/a/x|30; 10s t/a/x|31"
- "10s t/a/x|32; 10s t/a/x|33; 10s t/a/x|34; 10s t/b/y retain|35; 10s t/b/x retain|36; 10s t/a/y retain|37; 10s t/a/x|38; 10s t/a/y retain|39"
- "10s t/a/y retain|40; 10s t/a/y retain|41; 10s t/a/y retain|42; 10s t/b/y retain|43; 10s t/a/y retain|44; 10s t/a/x|45; 10s t/b/y retain|46; 10s t/b/y retain|47"
- "10s t/a/y retain|48; 10s t/a/y retain|49; 10s t/a/x|50; 10s t/b/x retain|51; 10s t/a/x|52; 10s t/a/y retain|53; 10s t/a/x|54; 10s t/b/x retain|55"
- "10s t/a/y retain|56; 10s t/a/x|57; 10s t/a/y retain|58; 10s t/a/x|59; 10s t/b/y retain|60; 10s t/b/x retain|61; 10s t/b/x retain|62; 10s t/b/y retain|63"
- "10s t/a/x|64; 10s t/a/y retain|65; 10s t/a/x|66; 10s t/a/x|67; 10s t/a/x|68; 10s t/b/y retain|69; 10s t/b/y retain|70; 10s t/b/y retain|71"
- "10s t/a/y retain|72; 10s t/b/x retain|73; 10s t/b/x retain|74; 10s t/a/x|75; 10s t/b/y retain|76; 10s t/a/x|77; 10s t/a/x|78; 10s t/a/x|79"
- "10s t/a/y retain|80; 10s t/a/y retain|81; 10s t/b/x retain|82; 10s t/a/x|83; 10s t/a/x|84; 10s t/a/x|85; 10s t/a/x|86; 10s t/a/y retain|87"
- "10s t/a/y retain|88; 10s t/b/y retain|89; 10s t/a/x|90; 10s t/b/x retain|91; 10s t/b/y retain|92; 10s t/a/y retain|93; 10s t/a/x|94; 10s t/b/y retain|95"
- "10s t/b/y retain|96; 10s t/b/y retain|97; 10s t/b/y retain|98; 10s t/a/x|99; 10s t/b/y retain|100; 10s t/b/x retain|101; 10s t/a/y retain|102; 10s t/a/x|103"
- "10s t/a/x|104; 10s t/a/x|105; 10s t/b/y retain|106; 10s t/a/x|107; 10s t/b/x retain|108; 10s t/b/y retain|109; 10s t/a/x|110; 10s t/a/x|111"
- "10s t/a/x|112; 10s t/a/x|113; 10s t/b/y retain|114; 10s t/a/x|115; 10s t/a/y retain|116; 10s t/a/y retain|117; 10s t/a/y retain|118; 10s t/a/y retain|119"
- "10s t/a/y retain|120; 10s t/a/y retain|121; 10s t/b/y retain|122; 10s t/a/x|123; 10s t/b/x retain|124; 10s t/a/x|125; 10s t/a/y retain|126; 10s t/a/y retain|127"
- "10s t/a/y retain|128; 10s t/b/y retain|129; 10s t/b/x retain|130; 10s t/b/x retain|131; 10s t/b/y retain|132; 10s t/a/y retain|133; 10s t/b/y retain|134; 10s t/b/x retain|135"
- "10s t/b/y retain|136; 10s t/b/x retain|137; 10s t/a/y retain|138; 10s t/a/x|139; 10s t/a/x|140; 10s t/a/x|141; 10s t/a/y retain|142; 10s t/b/y retain|143"
- "10s t/a/x|144; 10s t/a/y retain|145; 10s t/a/y retain|146; 10s t/a/x|147; 10s t/b/y retain|148; 10s t/a/x|149; 10s t/b/y retain|150; 10s t/a/x|151"
- "10s t/b/x retain|152; 10s t/b/y retain|153; 10s t/b/x retain|154; 10s t/a/x|155; 10s t/a/y retain|156; 10s t/b/x retain|157; 10s t/b/x retain|158; 10s t/b/y retain|159"
- "10s t/a/y retain|160; 10s t/b/y retain|161; 10s t/b/x retain|162; 10s t/a/x|163; 10s t/a/y retain|164; 10s t/b/x retain|165; 10s t/b/x retain|166; 10s t/b/y retain|167"
- "10s t/a/y retain|168; 10s t/b/x retain|169; 10s t/a/y retain|170; 10s t/a/x|171; 10s t/b/x retain|172; 10s t/a/y retain|173; 10s t/b/x retain|174; 10s t/b/x retain|175"
- "10s t/a/y retain|176; 10s t/a/x|177; 10s t/a/x|178; 10s t/a/x|179; 10.011s t/b/y retain|180; 10.011s t/a/x|181; 10.012s t/b/x retain|182; 10.015s t/a/y retain|183"
- "10.015s t/a/y retain|184; 10.025s t/b/y retain|185; 10.029s t/b/x retain|186; 10.048s t/b/y retain|187; 10.058s t/a/y retain|188; 10.067s t/b/x retain|189; 10.069s t/b/y retain|190; 10.09s t/b/y retain|191"
- "10.113s t/b/x retain|192; 10.115s t/b/x retain|193; 10.203s t/a/x|194; 10.217s t/a/x|195; 10.242s t/b/x retain|196; 10.314s t/b/x retain|197; 10.346s t/b/y retain|198; 10.924s t/a/y retain|199"
- "11.525s t/b/x retain|200; 11.558s t/a/y retain|201; 11.839s t/a/y retain|202; 14.2s t/b/x retain|203; 16.352s t/a/x|204; 19.752s t/b/y retain|205; 20.232s t/a/y retain|206; 20.593s t/a/x|207"
- "20.721s t/a/x|208; 21.018s t/a/x|209; 21.693s t/a/y retain|210; 21.955s t/b/x retain|211; 22.882s t/b/y retain|212; 23.077s t/b/x retain|213; 23.245s t/a/y retain|214; 23.324s t/a/x|215"
- "23.352s t/a/x|216; 23.771s t/a/y retain|217; 23.87s t/b/x retain|218; 23.879s t/b/x retain|219; 23.947s t/b/x retain|220; 24.036s t/b/x retain|221; 24.043s t/b/x retain|222; 24.065s t/a/x|223"
- "24.113s t/a/x|224; 24.17s t/b/y retain|225; 24.198s t/a/y retain|226; 24.224s t/a/y retain|227; 24.229s t/b/y retain|228; 24.235s t/b/y retain|229; 24.245s t/b/y retain|230; 24.246s t/b/x retain|231"
- "24.247s t/a/x|232; 24.248s t/a/x|233; 24.251s t/a/x|234; 24.251s t/b/x retain|235; 24.252s t/b/y retain|236; 24.252s t/b/y retain|237; 24.254s t/a/y retain|238; 24.254s t/b/y retain|239"
- "24.254s t/a/y retain|240; 24.254s t/b/y retain|241; 24.254s t/b/y retain|242; 24.254s t/a/x|243; 24.254s t/b/x retain|244; 24.254s t/a/x|245; 24.254s t/a/y retain|246; 24.254s t/b/x retain|247"
- "24.254s t/a/y retain|248; 24.254s t/a/x|249; 24.254s t/a/x|250; 24.254s t/a/y retain|251; 24.254s t/b/x retain|252; 24.254s t/b/y retain|253; 24.254s t/a/x|254; 24.254s t/b/y retain|255"
- "24.254s t/b/x retain|256; 24.254s t/b/y retain|257; 24.254s t/b/x retain|258; 24.254s t/a/x|259; 24.254s t/a/x|260; 24.254s t/b/x retain|261; 24.254s t/a/x|262; 24.254s t/a/x|263"
- "24.254s t/a/y retain|264; 24.254s t/a/x|265; 24.254s t/a/x|266; 24.254s t/a/y retain|267; 24.254s t/a/x|268; 24.254s t/b/x retain|269; 24.254s t/b/x retain|270; 24.254s t/a/y retain|271"
- "24.254s t/b/y retain|272; 24.254s t/a/y retain|273; 24.254s t/a/x|274; 24.254s t/a/x|275; 24.254s t/b/x retain|276; 24.254s t/b/y retain|277; 24.254s t/a/y retain|278; 24.254s t/a/y retain|279"
- "24.254s t/b/x retain|280; 24.254s t/b/x retain|281; 24.254s t/a/x|282; 24.254s t/b/x retain|283; 24.254s t/a/y retain|284; 24.254s t/a/y retain|285; 24.254s t/a/y retain|286; 24.254s t/b/y retain|287"
- "24.254s t/a/y retain|288; 24.254s t/b/x retain|289; 24.254s t/b/x retain|290; 24.254s t/b/y retain|291; 24.254s t/a/x|292; 24.254s t/b/y retain|293; 24.254s t/a/y retain|294; 24.254s t/b/x retain|295"
- "24.254s t/b/x retain|296; 24.254s t/a/x|297; 24.254s t/a/x|298; 24.254s t/a/y retain|299; 24.254s t/b/x retain|300; 24.254s t/a/y retain|301; 24.254s t/b/y retain|302; 24.254s t/a/x|303"
- "24.254s t/a/y retain|304; 24.254s t/a/x|305; 24.254s t/b/y retain|306; 24.254s t/b/y retain|307; 24.254s t/b/x retain|308; 24.254s t/b/y retain|309; 24.254s t/b/x retain|310; 24.254s t/a/x|311"
- "24.254s t/a/y retain|312; 24.254s t/b/x retain|313; 24.254s t/a/x|314; 24.254s t/b/x retain|315; 24.254s t/b/y retain|316; 24.254s t/a/y retain|317; 24.254s t/b/x retain|318; 24.254s t/a/x|319"
- "24.254s t/a/y retain|320; 24.254s t/a/x|321; 24.254s t/b/x retain|322; 24.254s t/b/x retain|323; 24.254s t/a/x|324; 24.254s t/b/y retain|325; 24.254s t/a/y retain|326; 24.254s t/a/x|327"
- "24.254s t/a/y retain|328; 24.254s t/a/y retain|329; 24.254s t/b/x retain|330; 24.254s t/b/y retain|331; 24.254s t/a/x|332; 24.254s t/b/x retain|333; 24.254s t/a/y retain|334; 24.254s t/b/x retain|335"
- "24.254s t/a/y retain|336; 24.254s t/a/y retain|337; 24.254s t/b/x retain|338; 24.254s t/b/x retain|339; 24.254s t/b/x retain|340; 24.254s t/b/y retain|341; 24.254s t/a/y retain|342; 24.254s t/a/x|343"
- "24.254s t/b/x retain|344; 24.254s t/a/x|345; 24.254s t/b/y retain|346; 24.254s t/a/y retain|347; 24.254s t/a/y retain|348; 24.254s t/b/y retain|349; 24.254s t/a/y retain|350; 24.254s t/b/x retain|351"
- "24.254s t/a/y retain|352; 24.254s t/b/x retain|353; 24.254s t/b/y retain|354; 24.254s t/b/x retain|355; 24.254s t/b/y retain|356; 24.254s t/a/x|357; 24.254s t/b/x retain|358; 24.254s t/a/x|359"
- "24.254s t/b/y retain|360; 24.254s t/a/x|361; 24.254s t/a/x|362; 24.254s t/a/x|363; 24.254s t/b/y retain|364; 24.254s t/b/x retain|365; 24.254s t/a/x|366; 24.254s t/b/x retain|367"
- "24.254s t/b/y retain|368; 24.254s t/b/y retain|369; 24.254s t/a/x|370; 24.254s t/b/y retain|371; 24.254s t/a/y retain|372; 24.254s t/b/y retain|373; 24.254s t/a/y retain|374; 24.254s t/b/x retain|375"
- "24.254s t/b/x retain|376; 24.254s t/b/y retain|377; 24.254s t/b/x retain|378; 24.254s t/a/y retain|379; 24.254s t/a/y retain|380; 24.254s t/a/y retain|381; 24.254s t/b/x retain|382; 24.254s t/b/x retain|383"
- "24.254s t/a/x|384; 24.254s t/a/x|385; 24.254s t/a/x|386; 24.254s t/b/y retain|387; 24.263s t/a/y retain|388; 24.263s t/a/y retain|389; 24.265s t/a/y retain|390; 24.267s t/b/y retain|391"
- "24.312s t/b/y retain|392; 24.326s t/b/y retain|393; 24.396s t/b/x retain|394; 24.441s t/b/x retain|395; 24.544s t/a/y retain|396; 24.978s t/b/x retain|397; 25.009s t/a/x|398; 25.081s t/a/y retain|399"
- "25.247s t/b/y retain|400; 25.604s t/a/x|401; 25.813s t/b/y retain|402; 26.773s t/a/y retain|403; 27.666s t/a/y retain|404; 27.719s t/a/x|405; 27.818s t/a/y retain|406; 28.044s t/a/y retain|407"
- "29.088s t/a/x|408; 29.481s t/a/x|409; 30.971s t/b/y retain|410; 31.323s t/b/x retain|411; 33.132s t/b/x retain|412; 36.133s t/b/x retain|413; 36.887s t/b/x retain|414; 37.612s t/b/y retain|415"
- "37.705s t/b/x retain|416; 39.902s t/b/x retain|417; 48.243s t/a/x|418; 52.421s t/b/x retain|419"
