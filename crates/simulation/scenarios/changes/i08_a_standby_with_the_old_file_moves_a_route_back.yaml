# The judge did not see that a standby with the old file had moved a route back.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"dead_letter","receiver":"one","sink":2}],"filters":["t/a/x","t/b/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.209s","lasts":"2.578s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.909s","lasts":"11.765s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"20.243s","trouble":{"Change":{"by":{"KilledReload":"229ms"},"choice":445,"cleans_up":true,"edit":"Move"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2604461495
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.302s t/a/y retain|0; 4.812s t/b/y|1; 7.64s t/b/x retain|2; 8.285s t/b/y|3; 8.362s t/b/x retain|4; 9.05s t/a/y retain|5; 9.171s t/b/y|6; 9.238s t/a/x retain|7"
- "9.263s t/b/x retain|8; 9.347s t/b/y|9; 9.528s t/a/y retain|10; 9.577s t/a/y retain|11; 9.656s t/b/x retain|12; 9.657s t/b/x retain|13; 9.741s t/b/x retain|14; 9.757s t/b/x retain|15"
- "9.778s t/a/x retain|16; 9.812s t/b/x retain|17; 9.907s t/a/x retain|18; 9.91s t/b/x retain|19; 9.912s t/b/y|20; 9.945s t/a/y retain|21; 9.96s t/a/y retain|22; 9.986s t/b/x retain|23"
- "9.993s t/a/y retain|24; 9.993s t/b/x retain|25; 9.996s t/b/x retain|26; 9.997s t/a/x retain|27; 9.997s t/a/x retain|28; 9.998s t/a/y retain|29; 9.999s t/a/y retain|30; 9.999s t/a/y retain|31"
- "9.999s t/a/x retain|32; 9.999s t/a/y retain|33; 9.999s t/a/x retain|34; 9.999s t/b/y|35; 9.999s t/a/y retain|36; 9.999s t/b/x retain|37; 9.999s t/a/x retain|38; 9.999s t/b/x retain|39"
- "9.999s t/b/x retain|40; 9.999s t/b/y|41; 9.999s t/a/x retain|42; 9.999s t/a/y retain|43; 9.999s t/b/x retain|44; 9.999s t/b/y|45; 9.999s t/b/y|46; 9.999s t/b/x retain|47"
- "9.999s t/b/x retain|48; 9.999s t/a/x retain|49; 9.999s t/a/y retain|50; 9.999s t/a/x retain|51; 9.999s t/b/y|52; 9.999s t/a/x|53; 9.999s t/b/y|54; 9.999s t/b/y|55"
- "9.999s t/a/y retain|56; 9.999s t/a/y retain|57; 9.999s t/a/y retain|58; 9.999s t/b/x retain|59; 9.999s t/a/x|60; 9.999s t/b/y|61; 9.999s t/b/x retain|62; 9.999s t/b/y|63"
- "9.999s t/b/y|64; 9.999s t/a/y retain|65; 9.999s t/b/x retain|66; 9.999s t/b/x retain|67; 9.999s t/a/y retain|68; 9.999s t/a/x|69; 9.999s t/a/x|70; 9.999s t/b/y|71"
- "9.999s t/b/y|72; 9.999s t/b/x retain|73; 9.999s t/b/y|74; 9.999s t/a/y retain|75; 9.999s t/a/x|76; 9.999s t/b/x retain|77; 9.999s t/b/y|78; 9.999s t/a/y retain|79"
- "9.999s t/b/y|80; 9.999s t/b/y|81; 9.999s t/b/y|82; 9.999s t/b/y|83; 9.999s t/a/y retain|84; 9.999s t/a/x|85; 9.999s t/a/x|86; 9.999s t/b/y|87"
- "9.999s t/b/x retain|88; 9.999s t/a/y retain|89; 9.999s t/a/x|90; 9.999s t/b/y|91; 9.999s t/a/x|92; 9.999s t/b/x retain|93; 9.999s t/b/y|94; 9.999s t/a/x|95"
- "9.999s t/a/x|96; 9.999s t/a/x|97; 9.999s t/a/x|98; 9.999s t/b/x retain|99; 9.999s t/a/y retain|100; 9.999s t/a/x|101; 9.999s t/b/x retain|102; 9.999s t/a/y retain|103"
- "9.999s t/b/y|104; 9.999s t/a/y retain|105; 9.999s t/a/y retain|106; 9.999s t/a/y retain|107; 9.999s t/b/x retain|108; 9.999s t/b/x retain|109; 9.999s t/b/x retain|110; 9.999s t/a/x|111"
- "9.999s t/a/y retain|112; 9.999s t/b/y|113; 9.999s t/a/x|114; 9.999s t/b/x retain|115; 9.999s t/a/y retain|116; 9.999s t/a/x|117; 9.999s t/a/x|118; 9.999s t/b/x retain|119"
- "9.999s t/b/y|120; 9.999s t/a/x|121; 9.999s t/a/y retain|122; 9.999s t/b/x retain|123; 9.999s t/b/x retain|124; 9.999s t/a/y retain|125; 9.999s t/a/x|126; 9.999s t/a/y retain|127"
- "9.999s t/b/x retain|128; 9.999s t/a/x|129; 9.999s t/b/x retain|130; 9.999s t/a/y retain|131; 9.999s t/b/x retain|132; 9.999s t/a/x|133; 9.999s t/a/x|134; 9.999s t/a/x|135"
- "9.999s t/b/x retain|136; 9.999s t/a/y retain|137; 9.999s t/b/x retain|138; 9.999s t/b/y|139; 9.999s t/a/x|140; 9.999s t/a/x|141; 9.999s t/a/y retain|142; 9.999s t/b/y|143"
- "9.999s t/a/y retain|144; 9.999s t/a/y retain|145; 9.999s t/b/x retain|146; 9.999s t/a/x|147; 9.999s t/a/x|148; 9.999s t/b/y|149; 9.999s t/b/x retain|150; 9.999s t/a/y retain|151"
- "9.999s t/b/y|152; 9.999s t/a/x|153; 9.999s t/b/y|154; 9.999s t/b/y|155; 9.999s t/b/x retain|156; 9.999s t/b/y|157; 9.999s t/b/y|158; 9.999s t/b/y|159"
- "9.999s t/a/x|160; 9.999s t/b/y|161; 9.999s t/b/y|162; 9.999s t/b/x retain|163; 9.999s t/a/x|164; 9.999s t/b/x retain|165; 9.999s t/a/y retain|166; 9.999s t/a/x|167"
- "9.999s t/a/y retain|168; 9.999s t/b/x retain|169; 9.999s t/a/x|170; 9.999s t/a/y retain|171; 9.999s t/a/x|172; 9.999s t/b/x retain|173; 9.999s t/b/y|174; 9.999s t/b/x retain|175"
- "9.999s t/a/x|176; 9.999s t/b/y|177; 9.999s t/b/x retain|178; 9.999s t/a/x|179; 10.007s t/b/x retain|180; 10.008s t/b/x retain|181; 10.012s t/b/y|182; 10.017s t/a/x|183"
- "10.019s t/a/x|184; 10.042s t/a/y retain|185; 10.067s t/b/x retain|186; 10.09s t/b/y|187; 10.205s t/a/x|188; 10.209s t/a/x|189; 10.259s t/b/y|190; 10.369s t/b/x retain|191"
- "10.447s t/a/y retain|192; 10.45s t/a/y retain|193; 10.6s t/b/x retain|194; 10.891s t/b/x retain|195; 10.986s t/b/y|196; 11.128s t/b/y|197; 11.548s t/a/x|198; 12.326s t/a/x|199"
- "12.77s t/a/x|200; 13.602s t/a/x|201; 13.632s t/b/y|202; 17.255s t/a/x|203; 19.51s t/a/y retain|204; 20.809s t/b/x retain|205; 21.842s t/b/x retain|206; 24.893s t/a/y retain|207"
- "25.123s t/b/y|208; 26.289s t/b/x retain|209; 26.561s t/a/x|210; 26.733s t/b/x retain|211; 26.925s t/a/y retain|212; 27.663s t/b/y|213; 29.169s t/b/x retain|214; 29.539s t/a/x|215"
- "29.713s t/b/y|216; 29.839s t/a/y retain|217; 29.894s t/a/x|218; 29.902s t/b/x retain|219; 29.927s t/a/y retain|220; 30.043s t/b/y|221; 30.107s t/a/y retain|222; 30.132s t/a/x|223"
- "30.149s t/b/y|224; 30.189s t/b/y|225; 30.212s t/b/y|226; 30.213s t/b/x retain|227; 30.216s t/b/x retain|228; 30.22s t/a/y retain|229; 30.224s t/a/y retain|230; 30.232s t/b/y|231"
- "30.236s t/b/x retain|232; 30.239s t/a/y retain|233; 30.24s t/b/x retain|234; 30.241s t/b/x retain|235; 30.242s t/a/y retain|236; 30.242s t/a/y retain|237; 30.242s t/a/x|238; 30.242s t/a/x|239"
- "30.242s t/b/y|240; 30.242s t/a/x|241; 30.242s t/b/y|242; 30.242s t/a/x|243; 30.242s t/a/y retain|244; 30.242s t/a/x|245; 30.242s t/a/x|246; 30.242s t/a/x|247"
- "30.242s t/b/x|248; 30.242s t/a/y retain|249; 30.242s t/a/x|250; 30.242s t/b/x|251; 30.242s t/a/y retain|252; 30.242s t/a/x|253; 30.242s t/a/x|254; 30.242s t/a/y retain|255"
- "30.242s t/b/y|256; 30.242s t/b/x|257; 30.242s t/b/y|258; 30.242s t/b/x|259; 30.242s t/a/x|260; 30.242s t/a/x|261; 30.242s t/b/y|262; 30.242s t/a/x|263"
- "30.242s t/b/y|264; 30.242s t/b/x|265; 30.242s t/b/x|266; 30.242s t/b/x|267; 30.242s t/b/y|268; 30.242s t/b/y|269; 30.242s t/b/y|270; 30.242s t/a/y retain|271"
- "30.242s t/a/y retain|272; 30.242s t/b/y|273; 30.242s t/a/y retain|274; 30.242s t/a/x|275; 30.242s t/a/x|276; 30.242s t/b/x|277; 30.242s t/b/y|278; 30.242s t/a/x|279"
- "30.242s t/a/y retain|280; 30.242s t/a/x|281; 30.242s t/a/y retain|282; 30.242s t/b/y|283; 30.242s t/a/y retain|284; 30.242s t/b/y|285; 30.242s t/a/y retain|286; 30.242s t/a/x|287"
- "30.242s t/b/y|288; 30.242s t/b/y|289; 30.242s t/b/x|290; 30.242s t/a/x|291; 30.242s t/a/y retain|292; 30.242s t/b/x|293; 30.242s t/a/x|294; 30.242s t/a/y retain|295"
- "30.242s t/a/x|296; 30.242s t/a/y retain|297; 30.242s t/a/x|298; 30.242s t/a/x|299; 30.242s t/a/x|300; 30.242s t/b/x|301; 30.242s t/a/y retain|302; 30.242s t/a/x|303"
- "30.242s t/a/y retain|304; 30.242s t/b/y|305; 30.242s t/a/x|306; 30.242s t/a/y retain|307; 30.242s t/a/y retain|308; 30.242s t/b/y|309; 30.242s t/b/y|310; 30.242s t/a/x|311"
- "30.242s t/b/x|312; 30.242s t/b/x|313; 30.242s t/a/x|314; 30.242s t/a/x|315; 30.242s t/b/x|316; 30.242s t/a/y retain|317; 30.242s t/b/y|318; 30.242s t/a/x|319"
- "30.242s t/b/x|320; 30.242s t/b/y|321; 30.242s t/a/y retain|322; 30.242s t/a/x|323; 30.242s t/a/y retain|324; 30.242s t/a/y retain|325; 30.242s t/a/y retain|326; 30.242s t/b/x|327"
- "30.242s t/b/y|328; 30.242s t/b/x|329; 30.242s t/b/y|330; 30.242s t/b/x|331; 30.242s t/b/x|332; 30.242s t/b/y|333; 30.242s t/a/x|334; 30.242s t/a/x|335"
- "30.242s t/b/y|336; 30.242s t/b/x|337; 30.242s t/b/y|338; 30.242s t/b/y|339; 30.242s t/b/y|340; 30.242s t/b/y|341; 30.242s t/a/y retain|342; 30.242s t/a/x|343"
- "30.242s t/a/y retain|344; 30.242s t/a/y retain|345; 30.242s t/a/y retain|346; 30.242s t/b/x|347; 30.242s t/a/y retain|348; 30.242s t/b/x|349; 30.242s t/a/x|350; 30.242s t/a/x|351"
- "30.242s t/b/y|352; 30.242s t/b/x|353; 30.242s t/b/y|354; 30.242s t/a/x|355; 30.242s t/a/y retain|356; 30.242s t/b/x|357; 30.242s t/b/y|358; 30.242s t/a/y retain|359"
- "30.242s t/a/x|360; 30.242s t/b/x|361; 30.242s t/b/x|362; 30.242s t/a/x|363; 30.242s t/a/y retain|364; 30.242s t/b/y|365; 30.242s t/b/x|366; 30.242s t/a/y retain|367"
- "30.242s t/b/y|368; 30.242s t/b/y|369; 30.242s t/b/x|370; 30.242s t/b/x|371; 30.242s t/a/x|372; 30.242s t/b/y|373; 30.242s t/a/y retain|374; 30.242s t/a/x|375"
- "30.242s t/b/y|376; 30.242s t/b/x|377; 30.242s t/b/x|378; 30.242s t/a/y retain|379; 30.242s t/a/x|380; 30.242s t/a/y retain|381; 30.242s t/a/y retain|382; 30.242s t/b/y|383"
- "30.242s t/b/x|384; 30.242s t/a/x|385; 30.242s t/b/y|386; 30.242s t/b/y|387; 30.253s t/a/x|388; 30.253s t/a/y retain|389; 30.256s t/a/y retain|390; 30.26s t/a/x|391"
- "30.261s t/a/x|392; 30.265s t/a/y retain|393; 30.271s t/a/y retain|394; 30.271s t/b/y|395; 30.276s t/b/x|396; 30.307s t/b/x|397; 30.311s t/b/x|398; 30.326s t/a/x|399"
- "30.333s t/a/x|400; 30.338s t/a/x|401; 30.346s t/a/y retain|402; 30.349s t/a/x|403; 30.382s t/b/y|404; 30.385s t/a/x|405; 30.394s t/a/y retain|406; 30.489s t/a/x|407"
- "30.499s t/a/y retain|408; 30.596s t/b/x|409; 33.051s t/a/y retain|410; 35.226s t/b/x|411; 35.302s t/b/x|412; 37.488s t/b/x|413; 37.498s t/b/y|414; 39.239s t/b/x|415"
- "39.978s t/b/x|416; 42.127s t/b/y|417; 47.625s t/a/x|418; 58.682s t/a/y retain|419"
