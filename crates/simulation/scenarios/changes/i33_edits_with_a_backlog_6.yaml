# Edits of the configuration with a backlog have lost messages or changed their order.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"keep","receiver":"one","sink":2}],"filters":["t/+/x"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/+/+"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"5.383s","lasts":"4.97s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"8.96s","lasts":"2.132s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"212ms","trouble":{"Change":{"by":"Kill","choice":2504,"cleans_up":true,"edit":{"RenameBinding":{"back":false,"declared":true}}}}}
- {"at":"10.063s","lasts":"50.822s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"10.515s","lasts":"49.516s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10.693s","lasts":"7.884s","trouble":{"Refused":"source"}}
- {"at":"11.697s","lasts":"3.7s","trouble":{"Change":{"by":"Reload","choice":869,"cleans_up":true,"edit":"Widen"}}}
- {"at":"136.872s","lasts":"2.43s","trouble":{"Refused":"east"}}
- {"at":"137.596s","lasts":"1.537s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"137.744s","lasts":"8.2s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"138.747s","lasts":"27ms","trouble":{"Change":{"by":"Reload","choice":9668,"cleans_up":false,"edit":{"RenameRoute":{"back":true,"declared":true}}}}}
- {"at":"139.005s","lasts":"12.791s","trouble":{"Change":{"by":{"KilledReload":"29ms"},"choice":7316,"cleans_up":true,"edit":"Narrow"}}}
- {"at":"144.217s","lasts":"2.542s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 2898269179
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.419s t/b/x|0; 3.225s t/b/y retain|1; 4.452s t/b/y retain|2; 4.565s t/b/y retain|3; 5.114s t/a/x retain|4; 6.705s t/b/y retain|5; 7.103s t/a/x retain|6; 7.996s t/b/y retain|7"
- "8.239s t/b/x|8; 8.489s t/b/y retain|9; 8.503s t/a/x retain|10; 8.602s t/a/x retain|11; 8.92s t/a/x retain|12; 8.965s t/a/y|13; 9.029s t/b/y retain|14; 9.03s t/b/y retain|15"
- "9.103s t/b/y retain|16; 9.135s t/b/y retain|17; 9.205s t/b/y retain|18; 9.233s t/a/x retain|19; 9.355s t/b/x|20; 9.444s t/b/x|21; 9.445s t/b/y retain|22; 9.53s t/b/y retain|23"
- "9.54s t/b/y retain|24; 9.573s t/b/y retain|25; 9.638s t/a/x retain|26; 9.699s t/b/y retain|27; 9.75s t/b/x|28; 9.77s t/a/x retain|29; 9.795s t/b/y retain|30; 9.852s t/b/x|31"
- "9.873s t/b/x|32; 9.9s t/a/x retain|33; 9.912s t/b/x|34; 9.919s t/a/x retain|35; 9.929s t/b/y retain|36; 9.934s t/a/y|37; 9.941s t/a/x retain|38; 9.943s t/b/x|39"
- "9.963s t/a/y|40; 9.983s t/a/x retain|41; 9.986s t/a/y|42; 9.988s t/b/x|43; 9.991s t/a/y|44; 9.995s t/b/x|45; 9.997s t/a/x retain|46; 9.997s t/b/y retain|47"
- "9.997s t/b/x|48; 9.999s t/b/y retain|49; 10s t/a/x retain|50; 10s t/a/y|51; 10s t/a/y|52; 10s t/b/x|53; 10s t/b/y retain|54; 10s t/b/y retain|55"
- "10s t/b/y retain|56; 10s t/a/y|57; 10s t/b/y retain|58; 10s t/b/x|59; 10s t/b/y retain|60; 10s t/b/y retain|61; 10s t/a/x retain|62; 10s t/a/x retain|63"
- "10s t/a/y|64; 10s t/b/y retain|65; 10s t/b/y retain|66; 10s t/a/x retain|67; 10s t/b/y retain|68; 10s t/b/y retain|69; 10s t/b/x|70; 10s t/a/y|71"
- "10s t/a/x retain|72; 10s t/b/x|73; 10s t/b/x|74; 10s t/b/x|75; 10s t/a/x retain|76; 10s t/a/y|77; 10s t/a/y|78; 10s t/b/x|79"
- "10s t/a/y|80; 10s t/b/x|81; 10s t/a/y|82; 10s t/b/y retain|83; 10s t/a/y|84; 10s t/b/y retain|85; 10s t/b/x|86; 10s t/a/y|87"
- "10s t/b/x|88; 10s t/a/x retain|89; 10s t/b/y retain|90; 10s t/a/x retain|91; 10s t/b/x|92; 10s t/a/y|93; 10s t/b/y retain|94; 10s t/a/y|95"
- "10s t/b/x|96; 10s t/a/y|97; 10s t/b/y retain|98; 10s t/b/y retain|99; 10s t/a/y|100; 10s t/b/x|101; 10s t/b/y retain|102; 10s t/b/y retain|103"
- "10s t/b/x|104; 10s t/a/y|105; 10s t/b/y retain|106; 10s t/b/x|107; 10s t/a/x retain|108; 10s t/a/y|109; 10s t/a/x retain|110; 10s t/b/x|111"
- "10s t/b/x|112; 10s t/b/y retain|113; 10s t/a/x retain|114; 10s t/a/y|115; 10s t/b/x|116; 10s t/b/x|117; 10s t/b/x|118; 10s t/b/x|119"
- "10s t/b/y retain|120; 10s t/b/y retain|121; 10s t/b/x|122; 10s t/a/x retain|123; 10s t/a/y|124; 10s t/a/y|125; 10s t/b/x|126; 10s t/b/y retain|127"
- "10s t/a/x retain|128; 10s t/a/y|129; 10s t/a/y|130; 10s t/a/y|131; 10s t/a/x retain|132; 10s t/a/x retain|133; 10s t/a/x retain|134; 10s t/a/x retain|135"
- "10s t/a/y|136; 10s t/b/x|137; 10s t/a/y|138; 10s t/b/y retain|139; 10s t/a/y|140; 10s t/a/y|141; 10s t/b/y retain|142; 10s t/b/x|143"
- "10s t/a/y|144; 10s t/b/x|145; 10s t/a/y|146; 10s t/a/x retain|147; 10s t/b/y retain|148; 10s t/b/x|149; 10s t/b/x|150; 10s t/b/y retain|151"
- "10s t/b/y retain|152; 10s t/b/y retain|153; 10s t/b/x|154; 10s t/b/x|155; 10s t/a/x retain|156; 10s t/b/x|157; 10s t/a/y|158; 10s t/b/x|159"
- "10s t/b/y retain|160; 10s t/a/x retain|161; 10s t/a/x retain|162; 10s t/a/y|163; 10s t/b/y retain|164; 10s t/b/x|165; 10s t/b/x|166; 10s t/a/y|167"
- "10s t/a/x retain|168; 10s t/b/y retain|169; 10s t/a/y|170; 10s t/b/y retain|171; 10s t/b/x|172; 10s t/b/x|173; 10s t/b/x|174; 10s t/b/y retain|175"
- "10s t/b/x|176; 10s t/b/y retain|177; 10s t/a/x retain|178; 10s t/a/y|179; 10s t/b/y retain|180; 10s t/b/x|181; 10s t/a/x retain|182; 10s t/a/y|183"
- "10s t/b/y retain|184; 10s t/b/y retain|185; 10s t/b/x|186; 10s t/a/y|187; 10s t/a/y|188; 10s t/a/y|189; 10s t/a/x retain|190; 10s t/b/x|191"
- "10s t/b/x|192; 10s t/b/y retain|193; 10s t/a/y|194; 10s t/a/y|195; 10s t/b/x|196; 10s t/b/y retain|197; 10s t/a/x retain|198; 10s t/b/y retain|199"
- "10.01s t/a/x retain|200; 10.012s t/a/y|201; 10.018s t/a/x retain|202; 10.022s t/a/y|203; 10.037s t/b/y retain|204; 10.051s t/a/x retain|205; 10.053s t/b/y retain|206; 10.054s t/b/x|207"
- "10.068s t/a/y|208; 10.1s t/b/x|209; 10.111s t/b/y retain|210; 10.128s t/b/y retain|211; 10.14s t/a/y|212; 10.142s t/b/y retain|213; 10.15s t/a/x retain|214; 10.159s t/a/x retain|215"
- "10.169s t/b/x|216; 10.175s t/a/y|217; 10.191s t/b/y retain|218; 10.202s t/a/x retain|219; 10.208s t/a/x retain|220; 10.208s t/b/x|221; 10.209s t/b/x|222; 10.209s t/a/y|223"
- "10.21s t/a/y|224; 10.211s t/b/x|225; 10.22s t/a/x retain|226; 10.222s t/b/y retain|227; 10.222s t/b/x|228; 10.224s t/a/y|229; 10.225s t/a/x retain|230; 10.226s t/a/x retain|231"
- "10.229s t/b/y retain|232; 10.229s t/a/x retain|233; 10.229s t/a/x retain|234; 10.23s t/b/y retain|235; 10.262s t/a/y|236; 10.291s t/a/y|237; 10.297s t/a/y|238; 10.314s t/b/y retain|239"
- "10.317s t/a/x retain|240; 10.342s t/a/y|241; 10.351s t/a/y|242; 10.356s t/a/x retain|243; 10.449s t/b/y retain|244; 10.45s t/b/x|245; 10.488s t/b/y retain|246; 10.564s t/a/y|247"
- "10.63s t/b/x|248; 10.636s t/a/x retain|249; 10.772s t/a/y|250; 10.78s t/b/y retain|251; 10.87s t/a/x retain|252; 10.901s t/a/x retain|253; 10.955s t/b/y retain|254; 11.004s t/a/x retain|255"
- "11.154s t/a/y|256; 11.158s t/a/x retain|257; 11.296s t/b/y retain|258; 11.364s t/b/y retain|259; 11.443s t/a/x retain|260; 11.45s t/a/y|261; 11.458s t/b/x|262; 11.461s t/a/y|263"
- "11.475s t/a/x retain|264; 11.544s t/b/x|265; 11.595s t/a/x retain|266; 11.634s t/a/y|267; 11.643s t/b/y retain|268; 11.645s t/a/x retain|269; 11.671s t/a/x retain|270; 11.672s t/b/y retain|271"
- "11.673s t/b/y retain|272; 11.674s t/a/y|273; 11.677s t/a/x retain|274; 11.684s t/b/y retain|275; 11.685s t/b/y retain|276; 11.685s t/b/x|277; 11.688s t/b/x|278; 11.693s t/a/y|279"
- "11.693s t/a/y|280; 11.694s t/a/x retain|281; 11.694s t/a/y|282; 11.695s t/a/y|283; 11.71s t/a/y|284; 11.718s t/a/x retain|285; 11.718s t/a/y|286; 11.737s t/a/y|287"
- "11.751s t/b/x|288; 11.764s t/a/y|289; 11.785s t/a/x retain|290; 11.792s t/a/x retain|291; 11.811s t/a/x retain|292; 11.833s t/a/x retain|293; 11.853s t/a/x retain|294; 11.862s t/b/y retain|295"
- "11.915s t/b/x|296; 11.93s t/b/y retain|297; 11.953s t/a/y|298; 12.082s t/a/x retain|299; 12.161s t/a/x retain|300; 12.185s t/b/x|301; 12.228s t/a/x retain|302; 12.402s t/b/y retain|303"
- "12.412s t/a/y|304; 12.508s t/b/x|305; 12.516s t/a/y|306; 12.852s t/a/x retain|307; 13.006s t/a/y|308; 13.126s t/a/y|309; 13.135s t/a/x retain|310; 13.323s t/b/y retain|311"
- "13.437s t/b/y retain|312; 13.78s t/b/x|313; 13.783s t/b/y retain|314; 13.974s t/a/y|315; 14.226s t/a/x retain|316; 14.592s t/b/y retain|317; 14.617s t/a/x retain|318; 14.741s t/a/x retain|319"
- "14.757s t/a/y|320; 14.946s t/a/y|321; 14.946s t/b/x|322; 15.005s t/b/y retain|323; 15.063s t/a/x retain|324; 15.088s t/b/y retain|325; 15.125s t/b/y retain|326; 15.197s t/b/x|327"
- "15.201s t/a/y|328; 15.203s t/b/x|329; 15.226s t/b/y retain|330; 15.293s t/a/y|331; 15.353s t/b/x|332; 15.354s t/b/y retain|333; 15.377s t/a/y|334; 15.38s t/a/x retain|335"
- "15.388s t/a/y|336; 15.392s t/b/y retain|337; 15.395s t/b/x|338; 15.395s t/a/y|339; 15.401s t/b/y retain|340; 15.408s t/a/x retain|341; 15.423s t/b/y retain|342; 15.429s t/b/x|343"
- "15.443s t/b/y retain|344; 15.451s t/a/x retain|345; 15.465s t/a/x retain|346; 15.471s t/a/x retain|347; 15.474s t/b/x|348; 15.503s t/a/y|349; 15.559s t/b/x|350; 15.609s t/b/y retain|351"
- "15.61s t/a/x retain|352; 15.624s t/a/x retain|353; 15.9s t/b/x|354; 15.908s t/a/y|355; 16.062s t/a/y|356; 16.217s t/a/x retain|357; 16.253s t/b/x|358; 16.344s t/a/x retain|359"
- "16.709s t/b/y retain|360; 17.024s t/b/x|361; 17.705s t/b/x|362; 17.714s t/a/y|363; 17.736s t/a/y|364; 17.765s t/b/x|365; 18.001s t/a/x retain|366; 18.167s t/a/x retain|367"
- "18.534s t/b/y retain|368; 18.757s t/b/x|369; 19.065s t/b/x|370; 19.317s t/b/x|371; 19.318s t/a/x retain|372; 20.832s t/b/x|373; 21.16s t/b/y retain|374; 21.459s t/b/x|375"
- "21.545s t/b/y retain|376; 21.773s t/a/y|377; 22.186s t/b/y retain|378; 22.189s t/a/x retain|379; 23.385s t/b/x|380; 24.416s t/a/x retain|381; 25.919s t/a/x retain|382; 27.012s t/a/x retain|383"
- "27.771s t/a/x retain|384; 30.619s t/b/x|385; 31.403s t/a/x retain|386; 31.713s t/b/x|387; 34.915s t/a/x retain|388; 37.914s t/a/x retain|389; 130.871s t/b/x|390; 131.861s t/b/x|391"
- "132.761s t/a/y|392; 132.919s t/b/x|393; 133.158s t/a/x retain|394; 134.253s t/a/x retain|395; 134.882s t/a/x retain|396; 135.256s t/b/x|397; 135.326s t/b/x|398; 135.439s t/a/x retain|399"
- "135.441s t/a/x retain|400; 135.695s t/b/x|401; 135.921s t/a/x retain|402; 136.672s t/b/y retain|403; 136.874s t/b/x|404; 137.105s t/b/y retain|405; 137.176s t/a/y|406; 137.186s t/a/y|407"
- "137.556s t/b/x|408; 137.568s t/b/x|409; 137.578s t/b/y retain|410; 137.823s t/b/y retain|411; 137.823s t/b/x|412; 137.947s t/a/y|413; 137.991s t/a/y|414; 138.112s t/b/y retain|415"
- "138.264s t/a/x retain|416; 138.288s t/a/y|417; 138.356s t/b/x|418; 138.377s t/b/y retain|419; 138.445s t/a/x retain|420; 138.451s t/b/y retain|421; 138.482s t/a/x retain|422; 138.49s t/b/x|423"
- "138.559s t/b/x|424; 138.563s t/b/x|425; 138.588s t/b/x|426; 138.597s t/a/y|427; 138.611s t/b/y retain|428; 138.616s t/b/y retain|429; 138.629s t/b/x|430; 138.631s t/b/x|431"
- "138.631s t/a/y|432; 138.647s t/a/x retain|433; 138.647s t/b/y retain|434; 138.647s t/a/y|435; 138.647s t/b/x|436; 138.647s t/b/y retain|437; 138.647s t/b/x|438; 138.647s t/a/y|439"
- "138.647s t/b/x|440; 138.647s t/b/x|441; 138.647s t/a/x retain|442; 138.647s t/a/y|443; 138.647s t/b/y retain|444; 138.647s t/b/y retain|445; 138.647s t/b/x|446; 138.647s t/b/y retain|447"
- "138.647s t/a/y|448; 138.647s t/a/y|449; 138.647s t/a/y|450; 138.647s t/a/x retain|451; 138.647s t/a/x retain|452; 138.647s t/b/y retain|453; 138.647s t/a/y|454; 138.647s t/a/x retain|455"
- "138.647s t/a/y|456; 138.647s t/b/x|457; 138.647s t/a/x retain|458; 138.647s t/a/y|459; 138.647s t/a/x retain|460; 138.647s t/a/x retain|461; 138.647s t/b/x|462; 138.647s t/a/x retain|463"
- "138.647s t/b/x|464; 138.647s t/a/x retain|465; 138.647s t/b/y retain|466; 138.647s t/b/y retain|467; 138.647s t/b/y retain|468; 138.647s t/b/x|469; 138.647s t/a/x retain|470; 138.647s t/b/x|471"
- "138.647s t/a/y|472; 138.647s t/a/y|473; 138.647s t/b/y retain|474; 138.647s t/a/x retain|475; 138.647s t/b/y retain|476; 138.647s t/b/x|477; 138.647s t/b/y retain|478; 138.647s t/b/x|479"
- "138.647s t/b/x|480; 138.647s t/b/y retain|481; 138.647s t/a/x retain|482; 138.647s t/a/y|483; 138.647s t/a/y|484; 138.647s t/a/y|485; 138.647s t/a/x retain|486; 138.647s t/b/x|487"
- "138.647s t/b/y retain|488; 138.647s t/a/y|489; 138.647s t/a/y|490; 138.647s t/b/x|491; 138.647s t/b/y retain|492; 138.647s t/a/x retain|493; 138.647s t/b/x|494; 138.647s t/b/y retain|495"
- "138.647s t/b/y retain|496; 138.647s t/a/x retain|497; 138.647s t/a/x retain|498; 138.647s t/a/y|499; 138.647s t/b/x|500; 138.647s t/a/y|501; 138.647s t/a/y|502; 138.647s t/a/x retain|503"
- "138.647s t/a/y|504; 138.647s t/a/y|505; 138.647s t/a/x retain|506; 138.647s t/a/y|507; 138.647s t/b/y retain|508; 138.647s t/a/y|509; 138.647s t/a/y|510; 138.647s t/a/x retain|511"
- "138.647s t/b/y retain|512; 138.647s t/a/y|513; 138.647s t/b/x|514; 138.647s t/a/y|515; 138.647s t/a/x retain|516; 138.647s t/b/x|517; 138.647s t/a/y|518; 138.647s t/b/x|519"
- "138.647s t/b/y retain|520; 138.647s t/a/y|521; 138.647s t/a/y|522; 138.647s t/a/y|523; 138.647s t/b/y retain|524; 138.647s t/b/x|525; 138.647s t/b/x|526; 138.647s t/a/x retain|527"
- "138.647s t/b/y retain|528; 138.647s t/a/y|529; 138.647s t/b/x|530; 138.647s t/a/x retain|531; 138.647s t/b/y retain|532; 138.647s t/b/y retain|533; 138.647s t/b/y retain|534; 138.647s t/b/y retain|535"
- "138.647s t/b/x|536; 138.647s t/b/y retain|537; 138.647s t/b/x|538; 138.647s t/b/y retain|539; 138.647s t/b/y retain|540; 138.647s t/b/x|541; 138.647s t/a/x retain|542; 138.647s t/b/x|543"
- "138.647s t/a/y|544; 138.647s t/b/x|545; 138.647s t/b/y retain|546; 138.647s t/a/x retain|547; 138.647s t/b/y retain|548; 138.647s t/a/y|549; 138.647s t/b/y retain|550; 138.647s t/b/x|551"
- "138.647s t/b/y retain|552; 138.647s t/a/x retain|553; 138.647s t/b/x|554; 138.647s t/b/y retain|555; 138.647s t/b/x|556; 138.647s t/a/y|557; 138.647s t/b/x|558; 138.647s t/b/y retain|559"
- "138.647s t/b/x|560; 138.647s t/b/x|561; 138.647s t/a/y|562; 138.647s t/b/x|563; 138.647s t/b/x|564; 138.647s t/b/y retain|565; 138.647s t/a/x retain|566; 138.647s t/a/y|567"
- "138.647s t/a/x retain|568; 138.647s t/b/y retain|569; 138.647s t/b/y retain|570; 138.647s t/a/x retain|571; 138.647s t/a/y|572; 138.647s t/b/x|573; 138.647s t/b/x|574; 138.647s t/a/y|575"
- "138.647s t/b/y retain|576; 138.647s t/a/x retain|577; 138.647s t/b/y retain|578; 138.647s t/b/x|579; 138.647s t/a/y|580; 138.647s t/a/y|581; 138.647s t/b/x|582; 138.67s t/a/y|583"
- "138.677s t/a/x retain|584; 138.679s t/b/x|585; 138.704s t/b/x|586; 138.704s t/a/y|587; 138.705s t/b/x|588; 138.709s t/a/x retain|589; 138.714s t/b/y retain|590; 138.714s t/a/x retain|591"
- "138.719s t/b/y retain|592; 138.724s t/b/y retain|593; 138.725s t/b/y retain|594; 138.728s t/b/x|595; 138.729s t/b/x|596; 138.735s t/a/y|597; 138.736s t/b/x|598; 138.743s t/a/x retain|599"
- "138.743s t/b/y retain|600; 138.744s t/b/y retain|601; 138.746s t/a/x retain|602; 138.746s t/b/x|603; 138.747s t/a/y|604; 138.75s t/b/x|605; 138.757s t/a/y|606; 138.758s t/a/y|607"
- "138.76s t/a/y|608; 138.76s t/a/y|609; 138.761s t/a/x retain|610; 138.761s t/b/x|611; 138.763s t/b/y retain|612; 138.764s t/b/y retain|613; 138.768s t/b/x|614; 138.771s t/b/x|615"
- "138.771s t/b/x|616; 138.771s t/b/y retain|617; 138.771s t/a/y|618; 138.772s t/a/y|619; 138.773s t/a/y|620; 138.783s t/b/x|621; 138.783s t/b/y retain|622; 138.788s t/b/y retain|623"
- "138.794s t/a/x retain|624; 138.794s t/a/y|625; 138.795s t/a/x retain|626; 138.799s t/b/x|627; 138.805s t/b/x|628; 138.811s t/b/y retain|629; 138.819s t/a/y|630; 138.82s t/b/x|631"
- "138.841s t/b/x|632; 138.847s t/a/x retain|633; 138.853s t/b/x|634; 138.872s t/a/x retain|635; 138.884s t/b/x|636; 138.889s t/a/x retain|637; 138.895s t/b/y retain|638; 138.906s t/b/x|639"
- "138.908s t/b/x|640; 138.921s t/a/x retain|641; 138.936s t/b/y retain|642; 138.944s t/a/y|643; 138.95s t/a/x retain|644; 138.954s t/a/y|645; 138.966s t/a/y|646; 138.978s t/b/y retain|647"
- "138.988s t/b/x|648; 138.988s t/b/y retain|649; 138.989s t/a/x retain|650; 138.999s t/a/y|651; 138.999s t/b/y retain|652; 139.003s t/b/x|653; 139.004s t/a/y|654; 139.004s t/b/y retain|655"
- "139.014s t/b/y retain|656; 139.016s t/b/x|657; 139.026s t/a/x retain|658; 139.03s t/b/x|659; 139.03s t/a/y|660; 139.033s t/b/y retain|661; 139.034s t/b/y retain|662; 139.035s t/b/x|663"
- "139.051s t/b/x|664; 139.056s t/a/y|665; 139.062s t/a/y|666; 139.067s t/b/x|667; 139.085s t/a/x retain|668; 139.088s t/a/x retain|669; 139.118s t/a/x retain|670; 139.122s t/a/x retain|671"
- "139.123s t/b/y retain|672; 139.159s t/b/y retain|673; 139.163s t/a/y|674; 139.202s t/b/y retain|675; 139.216s t/a/y|676; 139.217s t/a/x|677; 139.217s t/b/y retain|678; 139.437s t/b/y retain|679"
- "139.45s t/a/y|680; 139.464s t/a/x|681; 139.581s t/a/y|682; 139.635s t/b/y retain|683; 139.662s t/a/x|684; 139.704s t/b/y retain|685; 139.758s t/b/y retain|686; 139.779s t/a/y|687"
- "139.802s t/a/x|688; 140.087s t/a/x|689; 140.092s t/b/y retain|690; 140.098s t/b/y retain|691; 140.398s t/a/y|692; 140.561s t/a/x|693; 140.568s t/a/x|694; 141.007s t/b/y retain|695"
- "141.329s t/a/x|696; 141.581s t/b/x|697; 141.824s t/a/y|698; 141.833s t/b/y retain|699; 141.935s t/b/x|700; 143.349s t/b/y retain|701; 143.882s t/b/x|702; 144.711s t/b/y retain|703"
- "144.958s t/a/x|704; 145.08s t/a/x|705; 145.229s t/a/x|706; 145.695s t/b/y retain|707; 146.022s t/a/x|708; 146.105s t/b/x|709; 147.63s t/a/x|710; 148.96s t/b/x|711"
- "149.452s t/b/x|712; 149.926s t/a/y|713; 150.334s t/a/y|714; 150.363s t/b/y retain|715; 150.511s t/b/y retain|716; 151.015s t/a/y|717; 151.258s t/a/y|718; 151.42s t/b/x|719"
- "151.424s t/a/x|720; 151.514s t/a/y|721; 151.56s t/a/x|722; 151.576s t/a/x|723; 151.577s t/a/x|724; 151.686s t/b/y retain|725; 151.687s t/a/x|726; 151.7s t/b/x|727"
- "151.71s t/a/x|728; 151.72s t/a/x|729; 151.746s t/a/x|730; 151.781s t/a/y|731; 151.782s t/b/y retain|732; 151.789s t/b/x|733; 151.793s t/a/y|734; 151.793s t/a/y|735"
- "151.794s t/a/y|736; 151.794s t/b/x|737; 151.795s t/a/y|738; 151.795s t/b/y retain|739; 151.805s t/b/y retain|740; 151.805s t/a/x|741; 151.806s t/b/x|742; 151.809s t/a/x|743"
- "151.812s t/a/x|744; 151.814s t/a/x|745; 151.83s t/a/y|746; 151.851s t/a/y|747; 151.873s t/a/y|748; 151.881s t/b/x|749; 151.886s t/a/x|750; 151.894s t/a/y|751"
- "151.939s t/a/x|752; 152.006s t/b/y retain|753; 152.016s t/a/y|754; 152.225s t/a/x|755; 152.331s t/b/y retain|756; 152.469s t/b/y retain|757; 152.477s t/b/x|758; 152.53s t/a/y|759"
- "152.846s t/b/y retain|760; 153.12s t/a/x|761; 154.078s t/a/y|762; 154.454s t/b/x|763; 155.074s t/b/y retain|764; 155.426s t/b/y retain|765; 155.594s t/b/y retain|766; 156.034s t/a/y|767"
- "158.402s t/b/x|768; 161.195s t/b/y retain|769; 162.088s t/b/y retain|770; 162.23s t/b/x|771; 163.363s t/a/x|772; 164.389s t/a/y|773; 164.703s t/b/y retain|774; 165.312s t/a/y|775"
- "165.987s t/a/y|776; 166.796s t/a/x|777; 167.538s t/a/y|778; 181.718s t/a/y|779"
