# A replica with the old file did not wait for the queue of a split route.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"keep","receiver":"two","sink":3}],"filters":["t/a/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"2.263s","lasts":"7.818s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"7.698s","lasts":"8.44s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"50.783s","trouble":{"Change":{"by":"Reload","choice":9154,"cleans_up":false,"edit":"Split"}}}
- {"at":"10.014s","lasts":"785ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 10
seed: 2406741115
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.579s t/b/y retain|0; 3.769s t/a/x|1; 5.61s t/a/y retain|2; 6.5s t/a/x|3; 8.929s t/a/x|4; 9.107s t/b/x|5; 9.141s t/b/x|6; 9.359s t/b/x|7"
- "9.475s t/a/y retain|8; 9.501s t/a/y retain|9; 9.518s t/a/x|10; 9.586s t/b/x|11; 9.633s t/b/x|12; 9.734s t/a/x|13; 9.767s t/b/x|14; 9.806s t/b/x|15"
- "9.86s t/a/x|16; 9.885s t/a/y retain|17; 9.919s t/a/x|18; 9.929s t/b/y retain|19; 9.952s t/a/y retain|20; 9.956s t/b/y retain|21; 9.956s t/b/y retain|22; 9.956s t/a/x|23"
- "9.956s t/b/x|24; 9.956s t/b/y retain|25; 9.956s t/b/y retain|26; 9.956s t/a/x|27; 9.956s t/b/y retain|28; 9.956s t/a/y retain|29; 9.956s t/b/y retain|30; 9.956s t/a/y retain|31"
- "9.956s t/b/x|32; 9.956s t/b/y retain|33; 9.956s t/a/y retain|34; 9.956s t/a/x|35; 9.956s t/a/x|36; 9.956s t/a/y|37; 9.956s t/b/y retain|38; 9.956s t/b/x|39"
- "9.956s t/a/x|40; 9.956s t/a/x|41; 9.956s t/b/y retain|42; 9.956s t/a/x|43; 9.956s t/b/y retain|44; 9.956s t/b/y retain|45; 9.956s t/a/x|46; 9.956s t/b/y retain|47"
- "9.956s t/a/y|48; 9.956s t/a/x|49; 9.956s t/b/y retain|50; 9.956s t/a/x|51; 9.956s t/b/y retain|52; 9.956s t/b/y retain|53; 9.956s t/b/x|54; 9.956s t/b/y retain|55"
- "9.956s t/b/y retain|56; 9.956s t/a/x|57; 9.956s t/b/x|58; 9.956s t/a/y|59; 9.956s t/a/y|60; 9.956s t/b/y retain|61; 9.956s t/a/y|62; 9.956s t/b/x|63"
- "9.956s t/a/x|64; 9.956s t/b/y retain|65; 9.956s t/a/x|66; 9.956s t/a/x|67; 9.956s t/b/y retain|68; 9.956s t/a/x|69; 9.956s t/a/x|70; 9.956s t/a/y|71"
- "9.956s t/a/y|72; 9.956s t/b/y retain|73; 9.956s t/a/x|74; 9.956s t/a/x|75; 9.956s t/b/y retain|76; 9.956s t/a/x|77; 9.956s t/a/x|78; 9.956s t/b/y retain|79"
- "9.956s t/b/y retain|80; 9.956s t/b/x|81; 9.956s t/b/y retain|82; 9.956s t/b/x|83; 9.956s t/a/y|84; 9.956s t/b/y retain|85; 9.956s t/a/x|86; 9.956s t/a/y|87"
- "9.956s t/b/y retain|88; 9.956s t/b/y retain|89; 9.956s t/b/y retain|90; 9.956s t/a/x|91; 9.956s t/b/y retain|92; 9.956s t/a/x|93; 9.956s t/a/y|94; 9.956s t/b/x|95"
- "9.956s t/b/y retain|96; 9.956s t/b/x|97; 9.956s t/b/x|98; 9.956s t/a/x|99; 9.956s t/b/x|100; 9.956s t/b/x|101; 9.956s t/b/y retain|102; 9.956s t/b/x|103"
- "9.956s t/b/y retain|104; 9.956s t/a/x|105; 9.956s t/a/y|106; 9.956s t/b/y retain|107; 9.956s t/b/x|108; 9.956s t/a/x|109; 9.956s t/b/y|110; 9.956s t/a/x|111"
- "9.956s t/a/y|112; 9.956s t/b/y|113; 9.956s t/b/x|114; 9.956s t/a/y|115; 9.956s t/a/x|116; 9.956s t/b/x|117; 9.956s t/b/x|118; 9.956s t/a/y|119"
- "9.956s t/a/x|120; 9.956s t/b/y|121; 9.956s t/a/y|122; 9.956s t/a/y|123; 9.956s t/b/y|124; 9.956s t/a/y|125; 9.956s t/a/y|126; 9.956s t/a/x|127"
- "9.956s t/a/x|128; 9.956s t/b/x|129; 9.956s t/a/x|130; 9.956s t/a/y|131; 9.956s t/a/x|132; 9.956s t/a/x|133; 9.956s t/a/y|134; 9.956s t/a/y|135"
- "9.956s t/a/y|136; 9.956s t/a/y|137; 9.956s t/a/y|138; 9.956s t/b/y|139; 9.956s t/b/y|140; 9.956s t/b/y|141; 9.956s t/a/y|142; 9.956s t/b/y|143"
- "9.956s t/a/x|144; 9.956s t/a/x|145; 9.956s t/a/x|146; 9.956s t/a/y|147; 9.956s t/a/x|148; 9.956s t/b/y|149; 9.956s t/a/y|150; 9.956s t/b/y|151"
- "9.956s t/b/x|152; 9.956s t/a/y|153; 9.956s t/a/x|154; 9.956s t/b/x|155; 9.956s t/a/x|156; 9.956s t/a/x|157; 9.956s t/a/x|158; 9.956s t/a/y|159"
- "9.956s t/b/y|160; 9.956s t/b/x|161; 9.956s t/a/x|162; 9.956s t/a/y|163; 9.956s t/b/y|164; 9.956s t/b/y|165; 9.956s t/a/x|166; 9.956s t/a/x|167"
- "9.956s t/a/y|168; 9.956s t/a/y|169; 9.956s t/b/y|170; 9.963s t/a/x|171; 9.978s t/a/x|172; 9.979s t/a/x|173; 9.988s t/b/x|174; 9.99s t/b/y|175"
- "9.991s t/b/y|176; 9.992s t/a/y|177; 9.997s t/b/y|178; 9.997s t/a/y|179; 10.008s t/b/y|180; 10.011s t/a/y|181; 10.012s t/b/y|182; 10.015s t/b/x|183"
- "10.024s t/b/x|184; 10.027s t/a/y|185; 10.04s t/a/y|186; 10.049s t/b/x|187; 10.072s t/a/y|188; 10.106s t/a/x|189; 10.107s t/a/x|190; 10.128s t/a/x|191"
- "10.176s t/b/y|192; 10.301s t/b/x|193; 10.467s t/a/x|194; 10.518s t/a/y|195; 10.609s t/a/x|196; 10.848s t/a/y|197; 11.341s t/a/y|198; 11.358s t/a/x|199"
- "11.856s t/a/x|200; 13.392s t/b/y|201; 13.857s t/b/y|202; 16.773s t/b/y|203; 16.87s t/a/x|204; 20.751s t/a/x|205; 24.831s t/a/x|206; 25.654s t/b/x|207"
- "26.754s t/a/y|208; 37.284s t/b/y|209; 52.808s t/b/x|210; 54s t/a/x|211; 54.229s t/a/y|212; 55.072s t/b/x|213; 56.418s t/b/y|214; 57.343s t/b/x|215"
- "59.38s t/a/x|216; 59.456s t/a/y|217; 59.538s t/a/y|218; 59.786s t/a/y|219; 60.011s t/b/x|220; 60.026s t/b/x|221; 60.217s t/b/y|222; 60.305s t/a/x|223"
- "60.47s t/b/y|224; 60.529s t/b/y|225; 60.642s t/b/y|226; 60.692s t/b/y|227; 60.745s t/b/y|228; 60.753s t/a/y|229; 60.764s t/b/x|230; 60.764s t/a/y|231"
- "60.764s t/b/y|232; 60.764s t/b/y|233; 60.764s t/a/x|234; 60.764s t/a/y|235; 60.764s t/a/x|236; 60.764s t/b/y|237; 60.764s t/b/x|238; 60.764s t/a/y|239"
- "60.764s t/b/y|240; 60.764s t/a/x|241; 60.764s t/b/x|242; 60.764s t/a/y|243; 60.764s t/a/x|244; 60.764s t/b/y|245; 60.764s t/b/y|246; 60.764s t/a/x|247"
- "60.764s t/a/y|248; 60.764s t/a/y|249; 60.764s t/b/x|250; 60.764s t/a/x|251; 60.764s t/a/y|252; 60.764s t/a/y|253; 60.764s t/b/y|254; 60.764s t/b/y|255"
- "60.764s t/a/y|256; 60.764s t/a/y|257; 60.764s t/a/y|258; 60.764s t/a/y|259; 60.764s t/a/x|260; 60.764s t/b/x|261; 60.764s t/b/x|262; 60.764s t/a/y|263"
- "60.764s t/b/x|264; 60.764s t/b/y|265; 60.764s t/b/x|266; 60.764s t/b/y|267; 60.764s t/b/x|268; 60.764s t/b/x|269; 60.764s t/a/x|270; 60.764s t/a/x|271"
- "60.764s t/b/y|272; 60.764s t/a/y|273; 60.764s t/b/x|274; 60.764s t/a/x|275; 60.764s t/b/y|276; 60.764s t/b/y|277; 60.764s t/b/y|278; 60.764s t/b/x|279"
- "60.764s t/b/x|280; 60.764s t/b/x|281; 60.764s t/a/x|282; 60.764s t/a/x|283; 60.764s t/a/y|284; 60.764s t/a/y|285; 60.764s t/a/x|286; 60.764s t/a/x|287"
- "60.764s t/b/y|288; 60.764s t/b/y|289; 60.764s t/a/x|290; 60.764s t/a/y|291; 60.764s t/b/x|292; 60.764s t/a/x|293; 60.764s t/b/y|294; 60.764s t/b/y|295"
- "60.764s t/b/x|296; 60.764s t/b/x|297; 60.764s t/a/x|298; 60.764s t/a/y|299; 60.764s t/a/y|300; 60.764s t/b/x|301; 60.764s t/a/y|302; 60.764s t/b/x|303"
- "60.764s t/b/y|304; 60.764s t/a/y|305; 60.764s t/b/y|306; 60.764s t/a/x|307; 60.764s t/b/x|308; 60.764s t/b/x|309; 60.764s t/b/x|310; 60.764s t/a/y|311"
- "60.764s t/b/y|312; 60.764s t/b/x|313; 60.764s t/b/x|314; 60.764s t/a/y|315; 60.764s t/b/y|316; 60.764s t/a/x|317; 60.764s t/b/x|318; 60.764s t/a/y|319"
- "60.764s t/a/y|320; 60.764s t/b/x|321; 60.764s t/b/x|322; 60.764s t/a/y|323; 60.764s t/b/x|324; 60.764s t/b/y|325; 60.764s t/b/x|326; 60.764s t/b/y|327"
- "60.764s t/a/x|328; 60.764s t/a/x|329; 60.764s t/b/y|330; 60.764s t/b/y|331; 60.764s t/a/x|332; 60.764s t/a/x|333; 60.764s t/a/x|334; 60.764s t/b/x|335"
- "60.764s t/b/x|336; 60.764s t/a/x|337; 60.764s t/a/y|338; 60.764s t/a/y|339; 60.764s t/a/x|340; 60.764s t/b/y|341; 60.764s t/a/x|342; 60.764s t/b/x|343"
- "60.764s t/a/x|344; 60.764s t/a/y|345; 60.764s t/a/y|346; 60.764s t/a/x|347; 60.764s t/a/y|348; 60.764s t/b/x|349; 60.764s t/a/y|350; 60.764s t/a/x|351"
- "60.764s t/a/y|352; 60.764s t/b/x|353; 60.764s t/b/x|354; 60.764s t/a/y|355; 60.764s t/a/y|356; 60.764s t/b/y|357; 60.764s t/b/y|358; 60.764s t/b/x|359"
- "60.764s t/a/y|360; 60.764s t/b/x|361; 60.764s t/b/y|362; 60.764s t/a/x|363; 60.764s t/a/y|364; 60.764s t/a/y|365; 60.764s t/a/x|366; 60.764s t/b/x|367"
- "60.764s t/a/y|368; 60.764s t/a/y|369; 60.764s t/b/x|370; 60.764s t/a/x|371; 60.764s t/a/y|372; 60.764s t/a/x|373; 60.764s t/b/x|374; 60.764s t/a/y|375"
- "60.764s t/b/y|376; 60.764s t/a/y|377; 60.764s t/b/x|378; 60.764s t/a/x|379; 60.765s t/b/x|380; 60.766s t/a/x|381; 60.77s t/a/x|382; 60.774s t/a/y|383"
- "60.774s t/b/y|384; 60.778s t/a/x|385; 60.779s t/a/y|386; 60.78s t/b/x|387; 60.782s t/b/y|388; 60.782s t/a/x|389; 60.792s t/a/x|390; 60.797s t/b/y|391"
- "60.798s t/b/y|392; 60.8s t/a/x|393; 60.802s t/b/x|394; 60.805s t/b/x|395; 60.831s t/a/x|396; 60.835s t/b/x|397; 60.87s t/b/x|398; 60.882s t/b/y|399"
- "60.893s t/b/x|400; 60.9s t/b/y|401; 61.014s t/a/x|402; 61.044s t/a/x|403; 61.139s t/b/y|404; 61.192s t/b/y|405; 61.382s t/b/y|406; 61.391s t/b/y|407"
- "61.496s t/a/x|408; 62.159s t/a/y|409; 62.242s t/b/y|410; 62.576s t/a/x|411; 62.622s t/a/y|412; 63.426s t/a/y|413; 67.376s t/b/y|414; 69.49s t/b/y|415"
- "72.817s t/b/x|416; 80.724s t/b/x|417; 82.196s t/b/x|418; 87.999s t/b/x|419"
