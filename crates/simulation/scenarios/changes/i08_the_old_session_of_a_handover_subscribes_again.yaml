# The old session of a handover subscribed again, and passed what the new one held back.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"keep","receiver":"two","sink":3}],"filters":["t/+/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"three"},"on_removed":"keep","receiver":"three","sink":2}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"7.739s","lasts":"34.142s","trouble":{"Refused":"west"}}
- {"at":"8.993s","lasts":"11.77s","trouble":{"Refused":"west"}}
- {"at":"9.29s","lasts":"12.381s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"164ms","trouble":{"Change":{"by":"Reload","choice":3296,"cleans_up":false,"edit":"Move"}}}
- {"at":"10.291s","lasts":"18.742s","trouble":{"Change":{"by":"Reload","choice":7453,"cleans_up":true,"edit":"Widen"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 20
seed: 2232063652
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.293s t/b/x retain|0; 2.556s t/a/y retain|1; 4s t/a/y retain|2; 6.041s t/a/y retain|3; 6.381s t/a/y retain|4; 7.51s t/b/x retain|5; 7.876s t/a/y retain|6; 7.916s t/a/y retain|7"
- "8.035s t/a/y retain|8; 8.301s t/b/y retain|9; 8.353s t/b/x retain|10; 8.414s t/b/x retain|11; 8.55s t/b/x retain|12; 8.806s t/b/y retain|13; 9.008s t/a/x retain|14; 9.032s t/b/x retain|15"
- "9.032s t/a/x retain|16; 9.195s t/a/x retain|17; 9.349s t/b/x retain|18; 9.374s t/a/x retain|19; 9.414s t/a/y retain|20; 9.423s t/b/y retain|21; 9.436s t/a/x retain|22; 9.445s t/a/x retain|23"
- "9.567s t/a/x retain|24; 9.632s t/a/y retain|25; 9.636s t/a/x retain|26; 9.756s t/b/y retain|27; 9.758s t/b/y retain|28; 9.827s t/a/y retain|29; 9.879s t/a/y retain|30; 9.888s t/b/y retain|31"
- "9.898s t/b/x retain|32; 9.916s t/b/y retain|33; 9.939s t/b/y retain|34; 9.943s t/a/x retain|35; 9.962s t/b/y retain|36; 9.966s t/a/x retain|37; 9.985s t/b/y retain|38; 9.985s t/a/y retain|39"
- "9.985s t/a/y retain|40; 9.985s t/a/y retain|41; 9.985s t/a/x retain|42; 9.985s t/b/x retain|43; 9.985s t/a/y retain|44; 9.985s t/b/y retain|45; 9.985s t/a/y retain|46; 9.985s t/a/x retain|47"
- "9.985s t/a/x retain|48; 9.985s t/a/x retain|49; 9.985s t/a/x retain|50; 9.985s t/a/y retain|51; 9.985s t/b/x retain|52; 9.985s t/b/x retain|53; 9.985s t/a/x retain|54; 9.985s t/a/y retain|55"
- "9.985s t/a/x retain|56; 9.985s t/b/x retain|57; 9.985s t/a/x retain|58; 9.985s t/a/x retain|59; 9.985s t/b/x retain|60; 9.985s t/b/y retain|61; 9.985s t/b/x retain|62; 9.985s t/a/x retain|63"
- "9.985s t/a/x retain|64; 9.985s t/b/x retain|65; 9.985s t/b/y retain|66; 9.985s t/a/y retain|67; 9.985s t/a/y retain|68; 9.985s t/b/y retain|69; 9.985s t/b/y retain|70; 9.985s t/a/x retain|71"
- "9.985s t/a/y retain|72; 9.985s t/a/x retain|73; 9.985s t/a/y retain|74; 9.985s t/a/y retain|75; 9.985s t/b/y retain|76; 9.985s t/b/y retain|77; 9.985s t/b/x retain|78; 9.985s t/a/y retain|79"
- "9.985s t/a/y retain|80; 9.985s t/b/x retain|81; 9.985s t/a/y retain|82; 9.985s t/b/x retain|83; 9.985s t/a/y retain|84; 9.985s t/a/y retain|85; 9.985s t/b/x retain|86; 9.985s t/a/y retain|87"
- "9.985s t/a/y retain|88; 9.985s t/b/x retain|89; 9.985s t/a/x retain|90; 9.985s t/a/x retain|91; 9.985s t/a/x retain|92; 9.985s t/b/x retain|93; 9.985s t/b/x retain|94; 9.985s t/a/x retain|95"
- "9.985s t/a/y retain|96; 9.985s t/b/y retain|97; 9.985s t/b/y retain|98; 9.985s t/b/x retain|99; 9.985s t/a/y retain|100; 9.985s t/a/y retain|101; 9.985s t/a/y retain|102; 9.985s t/a/y retain|103"
- "9.985s t/b/y retain|104; 9.985s t/b/y retain|105; 9.985s t/a/y retain|106; 9.985s t/a/x retain|107; 9.985s t/a/y retain|108; 9.985s t/a/y retain|109; 9.985s t/a/y retain|110; 9.985s t/a/y retain|111"
- "9.985s t/a/y retain|112; 9.985s t/b/y retain|113; 9.985s t/b/y retain|114; 9.985s t/a/y retain|115; 9.985s t/b/y retain|116; 9.985s t/b/y retain|117; 9.985s t/b/y retain|118; 9.985s t/b/x retain|119"
- "9.985s t/b/y retain|120; 9.985s t/a/x|121; 9.985s t/b/y retain|122; 9.985s t/a/x|123; 9.985s t/a/y retain|124; 9.985s t/b/x retain|125; 9.985s t/b/y retain|126; 9.985s t/a/y retain|127"
- "9.985s t/b/x retain|128; 9.985s t/a/x|129; 9.985s t/b/y retain|130; 9.985s t/b/x retain|131; 9.985s t/b/x retain|132; 9.985s t/a/x|133; 9.985s t/b/x retain|134; 9.985s t/a/x|135"
- "9.985s t/b/y retain|136; 9.985s t/a/y retain|137; 9.985s t/a/x|138; 9.985s t/a/y retain|139; 9.985s t/a/x|140; 9.985s t/b/x retain|141; 9.985s t/a/y retain|142; 9.985s t/b/y retain|143"
- "9.985s t/a/y retain|144; 9.985s t/a/x|145; 9.985s t/a/y retain|146; 9.985s t/a/x|147; 9.985s t/a/x|148; 9.985s t/b/x retain|149; 9.985s t/b/x retain|150; 9.985s t/b/x retain|151"
- "9.985s t/b/y retain|152; 9.985s t/b/x retain|153; 9.985s t/b/y retain|154; 9.985s t/a/y retain|155; 9.985s t/a/x|156; 9.985s t/b/y retain|157; 9.985s t/a/y retain|158; 9.985s t/a/x|159"
- "9.985s t/a/x|160; 9.985s t/b/y retain|161; 9.985s t/b/x retain|162; 9.985s t/a/y|163; 9.985s t/b/y retain|164; 9.985s t/b/x retain|165; 9.985s t/b/y retain|166; 9.985s t/b/x retain|167"
- "9.985s t/a/x|168; 9.985s t/a/y|169; 9.985s t/a/y|170; 9.985s t/b/y retain|171; 9.985s t/b/x retain|172; 9.985s t/b/y retain|173; 9.985s t/b/y retain|174; 9.985s t/b/x retain|175"
- "9.985s t/a/x|176; 9.985s t/a/y|177; 9.985s t/a/y|178; 9.985s t/a/x|179; 9.985s t/a/y|180; 9.985s t/a/x|181; 9.985s t/b/x retain|182; 9.985s t/a/y|183"
- "9.985s t/a/x|184; 9.985s t/b/y retain|185; 9.985s t/b/x retain|186; 9.985s t/b/x retain|187; 9.985s t/a/x|188; 9.989s t/a/x|189; 9.993s t/b/x retain|190; 9.995s t/a/y|191"
- "9.997s t/a/x|192; 10.008s t/b/y retain|193; 10.011s t/a/y|194; 10.021s t/a/y|195; 10.024s t/b/x retain|196; 10.027s t/a/y|197; 10.039s t/b/x retain|198; 10.058s t/a/x|199"
- "10.073s t/a/y|200; 10.081s t/b/y retain|201; 10.091s t/a/x|202; 10.095s t/a/x|203; 10.097s t/b/x retain|204; 10.105s t/a/x|205; 10.121s t/b/x retain|206; 10.126s t/a/x|207"
- "10.133s t/a/y|208; 10.192s t/b/y retain|209; 10.227s t/a/y|210; 10.24s t/b/y retain|211; 10.259s t/a/x|212; 10.265s t/b/x retain|213; 10.267s t/b/y retain|214; 10.275s t/b/y retain|215"
- "10.276s t/b/y retain|216; 10.276s t/b/x retain|217; 10.278s t/b/x retain|218; 10.279s t/b/y retain|219; 10.284s t/a/y|220; 10.285s t/a/y|221; 10.288s t/a/y|222; 10.288s t/b/y retain|223"
- "10.288s t/b/y retain|224; 10.288s t/a/x|225; 10.288s t/b/x retain|226; 10.288s t/a/y|227; 10.288s t/a/x|228; 10.288s t/a/x|229; 10.288s t/b/y retain|230; 10.288s t/b/x retain|231"
- "10.288s t/b/x retain|232; 10.288s t/b/y retain|233; 10.288s t/a/x|234; 10.288s t/b/y retain|235; 10.288s t/a/y|236; 10.288s t/a/y|237; 10.288s t/b/x retain|238; 10.288s t/b/y retain|239"
- "10.288s t/b/y retain|240; 10.288s t/b/y retain|241; 10.288s t/a/y|242; 10.288s t/a/y|243; 10.288s t/a/x|244; 10.288s t/b/y retain|245; 10.288s t/b/y retain|246; 10.288s t/b/y retain|247"
- "10.288s t/a/y|248; 10.288s t/b/x retain|249; 10.288s t/b/x retain|250; 10.288s t/b/y retain|251; 10.288s t/a/y|252; 10.288s t/b/y retain|253; 10.288s t/a/x|254; 10.288s t/b/y retain|255"
- "10.288s t/a/y|256; 10.288s t/a/x|257; 10.288s t/b/y retain|258; 10.288s t/b/y retain|259; 10.288s t/b/x retain|260; 10.288s t/b/x retain|261; 10.288s t/b/y retain|262; 10.288s t/b/x retain|263"
- "10.288s t/b/y retain|264; 10.288s t/b/y retain|265; 10.288s t/a/y|266; 10.288s t/b/x retain|267; 10.288s t/b/x retain|268; 10.288s t/a/x|269; 10.288s t/b/x retain|270; 10.288s t/a/y|271"
- "10.288s t/b/y retain|272; 10.288s t/b/x retain|273; 10.288s t/a/x|274; 10.288s t/b/x retain|275; 10.288s t/a/x|276; 10.288s t/a/x|277; 10.288s t/b/y retain|278; 10.288s t/b/x retain|279"
- "10.288s t/b/x retain|280; 10.288s t/a/y|281; 10.288s t/a/x|282; 10.288s t/a/y|283; 10.288s t/b/y retain|284; 10.288s t/b/x retain|285; 10.288s t/a/y|286; 10.288s t/a/x|287"
- "10.288s t/b/x retain|288; 10.288s t/b/y retain|289; 10.288s t/a/x|290; 10.288s t/a/y|291; 10.288s t/b/y retain|292; 10.288s t/b/x retain|293; 10.288s t/b/x retain|294; 10.288s t/a/y|295"
- "10.288s t/a/y|296; 10.288s t/b/x retain|297; 10.288s t/b/x retain|298; 10.288s t/b/y retain|299; 10.288s t/a/y|300; 10.288s t/b/x retain|301; 10.288s t/b/y retain|302; 10.288s t/b/x retain|303"
- "10.288s t/a/x|304; 10.288s t/b/y retain|305; 10.288s t/b/y retain|306; 10.288s t/a/y|307; 10.288s t/b/y retain|308; 10.288s t/b/x retain|309; 10.288s t/a/x|310; 10.288s t/b/y retain|311"
- "10.288s t/b/y retain|312; 10.288s t/b/y retain|313; 10.288s t/a/x|314; 10.288s t/a/x|315; 10.288s t/a/y|316; 10.288s t/b/y retain|317; 10.288s t/a/y|318; 10.288s t/a/x|319"
- "10.288s t/a/y|320; 10.288s t/b/x retain|321; 10.288s t/b/x retain|322; 10.288s t/a/x|323; 10.288s t/b/x retain|324; 10.288s t/b/x retain|325; 10.288s t/b/y retain|326; 10.288s t/a/y|327"
- "10.288s t/b/x retain|328; 10.288s t/b/y retain|329; 10.288s t/a/y|330; 10.288s t/b/x retain|331; 10.288s t/a/x|332; 10.288s t/b/x retain|333; 10.288s t/a/x|334; 10.288s t/b/y retain|335"
- "10.288s t/b/y retain|336; 10.288s t/a/y|337; 10.288s t/b/y retain|338; 10.288s t/a/y|339; 10.288s t/b/y retain|340; 10.288s t/b/x retain|341; 10.288s t/a/y|342; 10.288s t/a/y|343"
- "10.288s t/a/x|344; 10.288s t/b/y retain|345; 10.288s t/b/y retain|346; 10.288s t/a/y|347; 10.288s t/a/y|348; 10.288s t/b/y retain|349; 10.288s t/a/y|350; 10.288s t/a/x|351"
- "10.288s t/b/x retain|352; 10.288s t/a/y|353; 10.288s t/a/x|354; 10.288s t/b/y retain|355; 10.288s t/b/y retain|356; 10.288s t/a/x|357; 10.288s t/b/y retain|358; 10.288s t/b/x retain|359"
- "10.288s t/a/y|360; 10.288s t/a/y|361; 10.288s t/a/x|362; 10.288s t/b/y retain|363; 10.288s t/a/x|364; 10.288s t/b/x retain|365; 10.288s t/b/x retain|366; 10.288s t/a/x|367"
- "10.288s t/a/x|368; 10.288s t/a/y|369; 10.288s t/a/x|370; 10.288s t/a/x|371; 10.288s t/a/x|372; 10.289s t/b/y retain|373; 10.29s t/a/x|374; 10.298s t/a/x|375"
- "10.299s t/a/y|376; 10.301s t/b/y retain|377; 10.303s t/b/x retain|378; 10.305s t/b/y retain|379; 10.308s t/a/y|380; 10.317s t/b/y retain|381; 10.334s t/b/y retain|382; 10.336s t/b/y retain|383"
- "10.339s t/a/y|384; 10.348s t/a/x|385; 10.363s t/b/x retain|386; 10.402s t/b/x retain|387; 10.462s t/b/y retain|388; 10.496s t/a/y|389; 10.549s t/b/y retain|390; 10.603s t/a/x|391"
- "10.671s t/b/y retain|392; 10.685s t/a/y|393; 10.694s t/b/x retain|394; 10.811s t/b/y retain|395; 10.839s t/a/x|396; 10.849s t/b/y retain|397; 10.861s t/a/x|398; 10.959s t/a/x|399"
- "10.991s t/a/x|400; 11.567s t/b/y retain|401; 13.366s t/a/y|402; 13.487s t/b/y retain|403; 13.597s t/a/x|404; 14.62s t/b/y retain|405; 14.793s t/b/x retain|406; 17.381s t/b/y retain|407"
- "17.395s t/b/y retain|408; 17.472s t/b/x retain|409; 18.78s t/a/y|410; 19.104s t/b/x retain|411; 19.211s t/a/y|412; 19.689s t/a/x|413; 20.857s t/b/y retain|414; 23.505s t/b/y retain|415"
- "24.702s t/b/y retain|416; 27.994s t/a/y|417; 33.285s t/b/x retain|418; 35.856s t/b/x retain|419"
