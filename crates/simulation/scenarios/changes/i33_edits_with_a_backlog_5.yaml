# Edits of the configuration with a backlog have lost messages or changed their order.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"dead_letter","receiver":"one","sink":2}],"filters":["t/+/+"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"dead_letter","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.915s","lasts":"49.601s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"3.073s","trouble":{"Change":{"by":"Stop","choice":1719,"cleans_up":false,"edit":"Widen"}}}
- {"at":"203.219s","lasts":"11.027s","trouble":{"Refused":"west"}}
- {"at":"209.957s","lasts":"14.01s","trouble":{"Change":{"by":"Stop","choice":7501,"cleans_up":false,"edit":"Move"}}}
- {"at":"224.418s","lasts":"555ms","trouble":{"Change":{"by":"Reload","choice":3704,"cleans_up":false,"edit":"Narrow"}}}
- {"at":"456.829s","lasts":"54.846s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"457.968s","lasts":"1.793s","trouble":{"Change":{"by":{"KilledReload":"8ms"},"choice":9037,"cleans_up":true,"edit":"Split"}}}
- {"at":"459.581s","lasts":"414ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 10
seed: 2898269153
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "5.148s t/a/y retain|0; 7.333s t/b/x retain|1; 8.028s t/a/y retain|2; 9.307s t/a/y retain|3; 9.601s t/a/y retain|4; 9.698s t/a/y retain|5; 9.703s t/a/y retain|6; 9.71s t/b/y retain|7"
- "9.711s t/a/x retain|8; 9.751s t/b/y retain|9; 9.838s t/a/y retain|10; 9.839s t/b/x retain|11; 9.876s t/a/y retain|12; 9.915s t/a/y retain|13; 9.948s t/a/x retain|14; 9.964s t/b/x retain|15"
- "9.971s t/b/x retain|16; 9.972s t/b/x retain|17; 9.973s t/b/x retain|18; 9.978s t/a/y retain|19; 9.985s t/b/x retain|20; 9.986s t/a/y retain|21; 9.988s t/b/y retain|22; 9.988s t/b/x retain|23"
- "9.993s t/a/y retain|24; 9.994s t/b/y retain|25; 9.995s t/b/x retain|26; 9.997s t/a/y retain|27; 9.999s t/a/x retain|28; 9.999s t/b/y retain|29; 10.012s t/b/x|30; 10.012s t/a/x retain|31"
- "10.016s t/a/x retain|32; 10.032s t/b/y retain|33; 10.033s t/b/y retain|34; 10.037s t/a/x retain|35; 10.038s t/b/x|36; 10.044s t/a/y retain|37; 10.054s t/b/y retain|38; 10.088s t/a/y retain|39"
- "10.12s t/b/y retain|40; 10.151s t/b/y retain|41; 10.234s t/a/x retain|42; 10.275s t/b/y retain|43; 10.277s t/a/y retain|44; 10.428s t/a/y retain|45; 10.834s t/b/x|46; 11.07s t/a/y retain|47"
- "11.115s t/a/x retain|48; 11.799s t/a/x retain|49; 11.873s t/b/x|50; 12.543s t/a/x retain|51; 12.648s t/a/y retain|52; 15.2s t/a/y retain|53; 17.991s t/a/x retain|54; 19.339s t/b/y retain|55"
- "22.177s t/a/x retain|56; 23.865s t/a/x retain|57; 34.957s t/b/y retain|58; 38.424s t/a/y retain|59; 204.618s t/b/y retain|60; 205.301s t/a/y retain|61; 206.008s t/a/x retain|62; 206.832s t/b/x|63"
- "208.275s t/b/y retain|64; 208.366s t/b/x|65; 208.475s t/b/x|66; 208.99s t/b/x|67; 209.333s t/a/y retain|68; 209.534s t/b/y retain|69; 209.676s t/b/x|70; 209.693s t/a/x retain|71"
- "209.75s t/a/y retain|72; 209.829s t/b/y retain|73; 209.87s t/a/x retain|74; 209.879s t/b/x|75; 209.893s t/a/x retain|76; 209.913s t/a/y retain|77; 209.917s t/b/y retain|78; 209.928s t/b/x|79"
- "209.942s t/a/y retain|80; 209.944s t/b/x|81; 209.945s t/b/x|82; 209.946s t/a/x retain|83; 209.948s t/b/x|84; 209.95s t/b/x|85; 209.951s t/b/x|86; 209.954s t/a/y|87"
- "209.954s t/a/x retain|88; 209.954s t/b/y retain|89; 209.957s t/a/x retain|90; 209.957s t/a/y|91; 209.957s t/b/x|92; 209.957s t/a/x retain|93; 209.957s t/a/y|94; 209.957s t/a/x retain|95"
- "209.957s t/a/y|96; 209.957s t/b/y retain|97; 209.957s t/b/x|98; 209.957s t/a/y|99; 209.957s t/a/x retain|100; 209.957s t/a/y|101; 209.957s t/b/y retain|102; 209.957s t/a/x retain|103"
- "209.957s t/b/y retain|104; 209.957s t/b/y retain|105; 209.957s t/a/y|106; 209.957s t/b/y retain|107; 209.957s t/b/y retain|108; 209.957s t/a/y|109; 209.957s t/b/y retain|110; 209.957s t/a/x retain|111"
- "209.957s t/a/y|112; 209.957s t/b/x|113; 209.957s t/a/x retain|114; 209.957s t/b/x|115; 209.957s t/a/x retain|116; 209.957s t/b/y retain|117; 209.957s t/a/x retain|118; 209.957s t/b/y retain|119"
- "209.957s t/a/y|120; 209.957s t/b/y retain|121; 209.957s t/b/x|122; 209.957s t/b/x|123; 209.957s t/a/y|124; 209.957s t/a/y|125; 209.957s t/a/y|126; 209.957s t/b/x|127"
- "209.957s t/a/x retain|128; 209.957s t/a/x retain|129; 209.957s t/a/y|130; 209.957s t/b/y retain|131; 209.957s t/a/x retain|132; 209.957s t/b/x|133; 209.957s t/a/y|134; 209.957s t/b/y retain|135"
- "209.957s t/b/y retain|136; 209.957s t/b/y retain|137; 209.957s t/a/x retain|138; 209.957s t/b/y retain|139; 209.957s t/b/y retain|140; 209.957s t/a/y|141; 209.957s t/b/y retain|142; 209.957s t/b/y retain|143"
- "209.957s t/b/y retain|144; 209.957s t/b/y retain|145; 209.957s t/b/x|146; 209.957s t/a/x retain|147; 209.957s t/a/x retain|148; 209.957s t/a/y|149; 209.957s t/a/x retain|150; 209.957s t/a/x retain|151"
- "209.957s t/a/x retain|152; 209.957s t/a/y|153; 209.957s t/a/x retain|154; 209.957s t/b/x|155; 209.957s t/b/y retain|156; 209.957s t/b/x|157; 209.957s t/b/x|158; 209.957s t/a/x retain|159"
- "209.957s t/a/y|160; 209.957s t/a/y|161; 209.957s t/b/x|162; 209.957s t/a/x retain|163; 209.957s t/b/x|164; 209.957s t/b/y retain|165; 209.957s t/a/y|166; 209.957s t/b/y retain|167"
- "209.957s t/b/y retain|168; 209.957s t/a/y|169; 209.957s t/b/y retain|170; 209.957s t/a/y|171; 209.957s t/b/x|172; 209.957s t/a/y|173; 209.957s t/b/x|174; 209.957s t/b/y retain|175"
- "209.957s t/b/x|176; 209.957s t/a/x retain|177; 209.957s t/b/y retain|178; 209.957s t/a/y|179; 209.957s t/a/y|180; 209.957s t/b/x|181; 209.957s t/b/y retain|182; 209.957s t/a/y|183"
- "209.957s t/b/x|184; 209.957s t/a/y|185; 209.957s t/a/y|186; 209.957s t/b/x|187; 209.957s t/a/x retain|188; 209.957s t/b/y retain|189; 209.957s t/a/x retain|190; 209.957s t/b/y retain|191"
- "209.957s t/a/y|192; 209.957s t/b/y retain|193; 209.957s t/a/x retain|194; 209.957s t/a/x retain|195; 209.957s t/b/y retain|196; 209.957s t/b/y retain|197; 209.957s t/a/y|198; 209.957s t/a/x retain|199"
- "209.957s t/b/y retain|200; 209.957s t/a/x retain|201; 209.957s t/b/x|202; 209.957s t/a/y|203; 209.957s t/b/x|204; 209.957s t/b/y retain|205; 209.957s t/a/x retain|206; 209.957s t/a/x retain|207"
- "209.957s t/b/y retain|208; 209.957s t/b/x|209; 209.957s t/b/y retain|210; 209.957s t/a/x retain|211; 209.957s t/b/x|212; 209.957s t/a/x retain|213; 209.957s t/b/y retain|214; 209.957s t/a/x retain|215"
- "209.957s t/a/x retain|216; 209.957s t/b/y retain|217; 209.957s t/a/y|218; 209.957s t/a/y|219; 209.957s t/a/x retain|220; 209.957s t/b/x|221; 209.957s t/a/x retain|222; 209.957s t/a/x retain|223"
- "209.957s t/b/x|224; 209.957s t/a/x retain|225; 209.957s t/a/x retain|226; 209.957s t/b/x|227; 209.957s t/b/x|228; 209.957s t/b/x|229; 209.957s t/b/y retain|230; 209.957s t/a/y|231"
- "209.957s t/a/x retain|232; 209.957s t/b/y retain|233; 209.957s t/a/y|234; 209.957s t/a/y|235; 209.957s t/a/y|236; 209.957s t/b/x|237; 209.957s t/b/x|238; 209.957s t/b/y retain|239"
- "209.966s t/b/y retain|240; 209.968s t/a/x retain|241; 209.971s t/b/x|242; 209.973s t/a/y|243; 209.974s t/a/y|244; 209.975s t/b/y retain|245; 209.989s t/b/x|246; 209.995s t/a/x retain|247"
- "210s t/b/y retain|248; 210.003s t/b/x|249; 210.036s t/b/y retain|250; 210.039s t/b/y retain|251; 210.069s t/a/x retain|252; 210.225s t/a/y|253; 210.256s t/a/y|254; 210.349s t/b/x|255"
- "210.392s t/a/y|256; 210.557s t/b/x|257; 210.686s t/a/x retain|258; 210.84s t/b/y retain|259; 210.878s t/b/y retain|260; 212.002s t/a/x retain|261; 212.071s t/b/x|262; 212.709s t/a/y|263"
- "215.973s t/a/x retain|264; 216.842s t/b/x|265; 216.988s t/a/y|266; 217.944s t/b/x|267; 218.731s t/a/y|268; 219.07s t/a/x retain|269; 219.255s t/b/x|270; 222.642s t/a/y|271"
- "222.884s t/b/x|272; 223.219s t/a/y|273; 223.755s t/b/x|274; 224.214s t/a/y|275; 224.23s t/a/y|276; 224.272s t/a/x retain|277; 224.295s t/b/y retain|278; 224.327s t/a/y|279"
- "224.346s t/a/y|280; 224.356s t/a/y|281; 224.359s t/b/x|282; 224.363s t/a/x retain|283; 224.378s t/b/y retain|284; 224.382s t/a/y|285; 224.388s t/a/x retain|286; 224.405s t/a/x retain|287"
- "224.411s t/a/y|288; 224.411s t/b/y retain|289; 224.411s t/a/x retain|290; 224.412s t/b/x|291; 224.415s t/b/y retain|292; 224.416s t/a/x retain|293; 224.416s t/a/x retain|294; 224.416s t/a/x retain|295"
- "224.427s t/a/x retain|296; 224.427s t/a/x retain|297; 224.432s t/b/x|298; 224.439s t/a/x retain|299; 224.443s t/a/y|300; 224.445s t/a/y|301; 224.449s t/b/y retain|302; 224.471s t/b/x|303"
- "224.524s t/a/x retain|304; 224.546s t/a/y|305; 224.549s t/a/x retain|306; 224.609s t/b/y retain|307; 224.668s t/b/x|308; 224.691s t/a/x retain|309; 224.723s t/b/y retain|310; 224.745s t/a/x retain|311"
- "224.864s t/a/x retain|312; 224.931s t/b/y retain|313; 225.699s t/b/x|314; 226.209s t/a/x retain|315; 226.352s t/b/x|316; 228.07s t/a/y|317; 230.489s t/a/x retain|318; 230.666s t/a/y|319"
- "230.876s t/b/y retain|320; 231.366s t/b/x|321; 231.862s t/b/y retain|322; 233.249s t/a/y|323; 239.287s t/b/y retain|324; 239.87s t/b/y retain|325; 242.767s t/a/y|326; 247.429s t/a/x retain|327"
- "250.358s t/b/x|328; 252.267s t/b/x|329; 452.017s t/b/x|330; 452.331s t/b/x|331; 454.04s t/b/x|332; 454.889s t/a/y|333; 454.926s t/a/y|334; 456.086s t/b/y retain|335"
- "456.597s t/a/y|336; 456.799s t/a/y|337; 456.974s t/b/x|338; 457.011s t/b/y retain|339; 457.031s t/b/x|340; 457.194s t/b/x|341; 457.305s t/a/x|342; 457.615s t/a/x|343"
- "457.78s t/a/y|344; 457.854s t/b/x|345; 457.89s t/b/y retain|346; 457.89s t/a/x|347; 457.906s t/a/x|348; 457.912s t/b/x|349; 457.932s t/b/y retain|350; 457.94s t/b/y retain|351"
- "457.949s t/a/y|352; 457.953s t/a/x|353; 457.958s t/b/y retain|354; 457.961s t/b/x|355; 457.964s t/a/y|356; 457.965s t/a/x|357; 457.966s t/a/x|358; 457.967s t/a/y|359"
- "457.975s t/a/x|360; 457.977s t/a/y|361; 457.978s t/b/y retain|362; 457.979s t/b/y retain|363; 457.992s t/a/x|364; 458.019s t/b/y retain|365; 458.048s t/a/x|366; 458.125s t/b/y retain|367"
- "458.155s t/b/y retain|368; 458.236s t/a/y|369; 458.251s t/a/x|370; 458.443s t/a/y|371; 458.589s t/b/x|372; 458.889s t/a/x|373; 459.44s t/a/y|374; 460.872s t/b/y retain|375"
- "460.932s t/a/y|376; 461.571s t/b/y retain|377; 461.6s t/b/x|378; 463.006s t/b/y retain|379; 463.464s t/a/y|380; 463.672s t/b/x|381; 464.022s t/b/y retain|382; 464.034s t/a/x|383"
- "464.778s t/a/x|384; 465.298s t/a/y|385; 470.165s t/b/y retain|386; 473.818s t/a/x|387; 474.007s t/a/x|388; 479.762s t/b/x|389"
