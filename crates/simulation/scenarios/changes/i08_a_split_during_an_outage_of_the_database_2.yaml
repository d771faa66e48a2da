# After an outage of the database, a part of a split route stored newer messages first.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"dead_letter","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/a/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"10s","lasts":"3.946s","trouble":{"Change":{"by":"Kill","choice":3520,"cleans_up":false,"edit":{"RenameBinding":{"back":true,"declared":true}}}}}
- {"at":"28.549s","lasts":"4.952s","trouble":{"Refused":"east"}}
- {"at":"28.55s","lasts":"1.086s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"29.557s","lasts":"28ms","trouble":{"Change":{"by":"Reload","choice":6167,"cleans_up":false,"edit":"Widen"}}}
- {"at":"29.612s","lasts":"28.612s","trouble":"Kill"}
- {"at":"84.349s","lasts":"1.506s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"84.626s","lasts":"1.083s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"84.627s","lasts":"202.188s","trouble":{"Refused":"east"}}
- {"at":"85.637s","lasts":"53.094s","trouble":{"Change":{"by":"Reload","choice":9882,"cleans_up":true,"edit":"Split"}}}
- {"at":"86.047s","lasts":"493ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2294356571
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "5.066s t/a/x retain|0; 6.902s t/a/x retain|1; 6.996s t/a/y|2; 7.105s t/a/y|3; 7.272s t/a/y|4; 7.375s t/a/y|5; 8.197s t/b/y|6; 8.646s t/a/y|7"
- "8.821s t/a/x retain|8; 9.061s t/b/y|9; 9.078s t/a/y|10; 9.294s t/a/y|11; 9.428s t/b/y|12; 9.597s t/b/x|13; 9.623s t/a/x retain|14; 9.626s t/a/y|15"
- "9.785s t/a/x retain|16; 9.797s t/a/x retain|17; 9.818s t/b/x|18; 9.867s t/a/y|19; 9.94s t/a/y|20; 9.942s t/a/x retain|21; 9.943s t/b/x|22; 9.952s t/b/y|23"
- "9.954s t/b/x|24; 9.973s t/b/x|25; 9.98s t/a/x retain|26; 9.985s t/b/x|27; 9.988s t/a/x retain|28; 9.993s t/a/y|29; 9.996s t/a/y|30; 9.997s t/a/y|31"
- "9.997s t/b/x|32; 9.998s t/b/x|33; 10.007s t/a/y|34; 10.009s t/b/y|35; 10.012s t/a/y|36; 10.021s t/b/x|37; 10.022s t/a/y|38; 10.028s t/a/y|39"
- "10.041s t/a/y|40; 10.052s t/b/y|41; 10.058s t/a/x retain|42; 10.058s t/b/y|43; 10.078s t/a/x retain|44; 10.126s t/a/x retain|45; 10.386s t/b/x|46; 10.633s t/b/x|47"
- "10.727s t/a/x retain|48; 10.91s t/a/x retain|49; 11.039s t/b/y|50; 11.168s t/b/x|51; 11.286s t/a/y|52; 12.181s t/a/x retain|53; 12.649s t/a/x retain|54; 13.287s t/b/x|55"
- "13.492s t/b/y|56; 13.571s t/a/x retain|57; 13.659s t/a/x retain|58; 13.662s t/b/y|59; 13.663s t/b/y|60; 13.776s t/b/y|61; 13.802s t/a/y|62; 13.859s t/b/y|63"
- "13.871s t/a/x retain|64; 13.893s t/a/y|65; 13.903s t/a/y|66; 13.907s t/a/y|67; 13.936s t/a/x retain|68; 13.939s t/b/x|69; 13.939s t/b/y|70; 13.94s t/a/y|71"
- "13.94s t/b/x|72; 13.943s t/a/y|73; 13.944s t/a/y|74; 13.944s t/b/x|75; 13.944s t/b/x|76; 13.945s t/b/y|77; 13.96s t/a/x retain|78; 13.963s t/b/x|79"
- "13.966s t/a/x retain|80; 13.995s t/a/x retain|81; 14.032s t/a/y|82; 14.048s t/b/y|83; 14.101s t/a/y|84; 14.103s t/a/x retain|85; 14.185s t/a/y|86; 14.21s t/a/x retain|87"
- "14.293s t/a/y|88; 14.294s t/b/x|89; 14.327s t/b/x|90; 14.352s t/a/x retain|91; 14.353s t/b/y|92; 15.39s t/a/x retain|93; 16.396s t/a/y|94; 17.314s t/b/x|95"
- "18.647s t/b/x|96; 19.152s t/b/x|97; 19.228s t/a/y|98; 19.334s t/b/y|99; 19.986s t/b/x|100; 20.043s t/b/x|101; 21.147s t/b/y|102; 21.21s t/b/y|103"
- "21.345s t/a/x retain|104; 21.764s t/a/x retain|105; 22.119s t/b/x|106; 22.826s t/a/y|107; 22.916s t/a/x retain|108; 23.136s t/b/x|109; 23.687s t/a/x retain|110; 23.822s t/b/x|111"
- "24.137s t/a/x retain|112; 24.256s t/b/x|113; 25.137s t/b/y|114; 25.617s t/b/y|115; 26.147s t/b/y|116; 26.438s t/a/x retain|117; 26.709s t/b/y|118; 27.189s t/a/y|119"
- "27.311s t/b/y|120; 27.316s t/b/y|121; 27.433s t/a/x retain|122; 27.492s t/a/x retain|123; 27.705s t/a/x retain|124; 27.731s t/b/y|125; 27.745s t/a/x retain|126; 27.908s t/b/x|127"
- "28.143s t/b/y|128; 28.15s t/b/x|129; 28.157s t/b/y|130; 28.185s t/a/x retain|131; 28.278s t/a/y|132; 28.447s t/b/y|133; 28.449s t/a/x retain|134; 28.636s t/a/y|135"
- "29.036s t/a/y|136; 29.047s t/b/x|137; 29.058s t/b/x|138; 29.286s t/a/y|139; 29.287s t/b/x|140; 29.36s t/a/y|141; 29.377s t/a/x retain|142; 29.407s t/a/y|143"
- "29.439s t/a/x retain|144; 29.441s t/a/x retain|145; 29.499s t/a/y|146; 29.51s t/b/y|147; 29.511s t/a/y|148; 29.516s t/a/x retain|149; 29.519s t/b/x|150; 29.524s t/b/x|151"
- "29.53s t/a/y|152; 29.531s t/a/y|153; 29.539s t/a/y|154; 29.542s t/a/y|155; 29.542s t/a/y|156; 29.542s t/b/y|157; 29.551s t/b/y|158; 29.551s t/b/y|159"
- "29.552s t/a/y|160; 29.554s t/b/y|161; 29.555s t/b/y|162; 29.555s t/a/x retain|163; 29.556s t/a/x retain|164; 29.557s t/b/y|165; 29.557s t/a/x retain|166; 29.557s t/b/x|167"
- "29.557s t/a/y|168; 29.557s t/b/y|169; 29.557s t/b/y|170; 29.557s t/b/x|171; 29.557s t/b/y|172; 29.557s t/a/x retain|173; 29.557s t/b/x|174; 29.557s t/b/x|175"
- "29.557s t/b/x|176; 29.557s t/a/y|177; 29.557s t/a/x retain|178; 29.557s t/a/x retain|179; 29.557s t/b/x|180; 29.557s t/a/y|181; 29.557s t/b/x|182; 29.557s t/b/y|183"
- "29.557s t/b/y|184; 29.557s t/b/x|185; 29.557s t/b/y|186; 29.557s t/b/x|187; 29.557s t/a/x retain|188; 29.557s t/b/x|189; 29.557s t/a/y|190; 29.557s t/b/y|191"
- "29.557s t/a/y|192; 29.557s t/b/y|193; 29.557s t/a/x retain|194; 29.557s t/b/x|195; 29.557s t/b/x|196; 29.557s t/b/x|197; 29.557s t/a/x retain|198; 29.557s t/b/x|199"
- "29.557s t/a/y|200; 29.557s t/a/x retain|201; 29.557s t/a/y|202; 29.557s t/b/y|203; 29.557s t/b/y|204; 29.557s t/b/y|205; 29.557s t/a/y|206; 29.557s t/b/x|207"
- "29.557s t/a/y|208; 29.557s t/a/y|209; 29.557s t/b/y|210; 29.557s t/a/y|211; 29.557s t/a/x retain|212; 29.557s t/a/x retain|213; 29.557s t/b/y|214; 29.557s t/a/x retain|215"
- "29.557s t/a/y|216; 29.557s t/b/x|217; 29.557s t/a/x retain|218; 29.557s t/a/y|219; 29.557s t/a/x retain|220; 29.557s t/a/x retain|221; 29.557s t/a/y|222; 29.557s t/a/y|223"
- "29.557s t/b/x|224; 29.557s t/a/y|225; 29.557s t/b/x|226; 29.557s t/b/x|227; 29.557s t/b/x|228; 29.557s t/b/y|229; 29.557s t/b/y|230; 29.557s t/b/y|231"
- "29.557s t/b/y|232; 29.557s t/b/x|233; 29.557s t/b/x|234; 29.557s t/b/y|235; 29.557s t/b/y|236; 29.557s t/b/y|237; 29.557s t/a/y|238; 29.557s t/a/x retain|239"
- "29.557s t/b/x|240; 29.557s t/a/x retain|241; 29.557s t/a/y|242; 29.557s t/b/y|243; 29.557s t/b/x|244; 29.557s t/a/y|245; 29.557s t/a/y|246; 29.557s t/b/y|247"
- "29.557s t/a/y|248; 29.557s t/a/x retain|249; 29.557s t/b/x|250; 29.557s t/a/x retain|251; 29.557s t/b/y|252; 29.557s t/b/y|253; 29.557s t/a/x retain|254; 29.557s t/a/y|255"
- "29.557s t/a/y|256; 29.557s t/b/y|257; 29.557s t/b/y|258; 29.557s t/b/x|259; 29.557s t/b/x|260; 29.557s t/b/y|261; 29.557s t/b/x|262; 29.557s t/a/x retain|263"
- "29.557s t/b/y|264; 29.557s t/a/y|265; 29.557s t/b/x|266; 29.557s t/a/y|267; 29.557s t/a/y|268; 29.557s t/a/y|269; 29.557s t/b/y|270; 29.557s t/b/y|271"
- "29.557s t/b/y|272; 29.557s t/a/x retain|273; 29.557s t/a/y|274; 29.557s t/a/x retain|275; 29.557s t/b/y|276; 29.557s t/a/x retain|277; 29.557s t/a/y|278; 29.557s t/a/x retain|279"
- "29.557s t/b/x|280; 29.557s t/b/y|281; 29.557s t/a/y|282; 29.557s t/a/x retain|283; 29.557s t/a/y|284; 29.557s t/a/y|285; 29.557s t/b/x|286; 29.557s t/b/x|287"
- "29.557s t/a/y|288; 29.557s t/a/y|289; 29.557s t/b/y|290; 29.557s t/b/y|291; 29.557s t/b/x|292; 29.557s t/a/y|293; 29.557s t/a/x retain|294; 29.557s t/b/x|295"
- "29.557s t/a/y|296; 29.557s t/a/y|297; 29.557s t/a/x retain|298; 29.557s t/a/y|299; 29.557s t/a/x retain|300; 29.557s t/b/y|301; 29.557s t/a/y|302; 29.557s t/b/x|303"
- "29.557s t/a/y|304; 29.557s t/b/y|305; 29.557s t/b/y|306; 29.557s t/b/y|307; 29.557s t/b/y|308; 29.557s t/a/x retain|309; 29.557s t/b/x|310; 29.557s t/a/x retain|311"
- "29.557s t/a/y|312; 29.557s t/b/x|313; 29.557s t/a/x retain|314; 29.565s t/b/y|315; 29.565s t/b/x|316; 29.565s t/b/y|317; 29.567s t/a/y|318; 29.569s t/a/y|319"
- "29.575s t/a/y|320; 29.575s t/b/y|321; 29.575s t/b/y|322; 29.579s t/a/x retain|323; 29.584s t/a/y|324; 29.586s t/a/x retain|325; 29.592s t/b/x|326; 29.593s t/a/x retain|327"
- "29.595s t/b/x|328; 29.598s t/b/y|329; 29.614s t/a/x retain|330; 29.628s t/b/y|331; 29.653s t/a/y|332; 29.654s t/b/y|333; 29.656s t/b/y|334; 29.678s t/a/x retain|335"
- "29.684s t/b/y|336; 29.691s t/a/x retain|337; 29.708s t/a/x retain|338; 29.71s t/b/y|339; 29.718s t/a/y|340; 29.746s t/a/y|341; 29.757s t/a/x retain|342; 29.796s t/a/y|343"
- "29.818s t/a/y|344; 29.837s t/b/x|345; 29.865s t/a/y|346; 29.873s t/b/y|347; 29.891s t/a/x retain|348; 29.98s t/a/y|349; 30.032s t/a/y|350; 30.13s t/b/y|351"
- "30.15s t/a/x retain|352; 30.164s t/b/x|353; 30.241s t/b/y|354; 30.267s t/b/y|355; 30.322s t/b/y|356; 30.333s t/b/x|357; 30.562s t/b/x|358; 30.616s t/a/y|359"
- "30.766s t/a/x retain|360; 31.315s t/b/x|361; 31.666s t/a/y|362; 32.087s t/a/y|363; 32.261s t/b/y|364; 32.362s t/b/y|365; 32.397s t/a/y|366; 32.563s t/a/y|367"
- "33.091s t/b/x|368; 33.281s t/b/x|369; 33.989s t/b/x|370; 34.904s t/a/x retain|371; 35.005s t/b/x|372; 35.174s t/b/y|373; 35.214s t/b/y|374; 35.324s t/a/y|375"
- "35.55s t/b/x|376; 35.871s t/b/y|377; 36.133s t/b/y|378; 36.913s t/a/x retain|379; 38.318s t/a/x retain|380; 38.867s t/b/x|381; 39.032s t/b/y|382; 39.084s t/a/y|383"
- "39.22s t/b/x|384; 41.706s t/a/y|385; 42.028s t/b/x|386; 42.13s t/b/y|387; 45.972s t/a/y|388; 50.223s t/b/x|389; 82.59s t/a/y|390; 83.155s t/b/y|391"
- "84.362s t/a/y|392; 84.551s t/b/x|393; 84.723s t/a/x retain|394; 84.729s t/b/x|395; 84.929s t/b/y|396; 85.104s t/b/x|397; 85.397s t/a/x retain|398; 85.511s t/b/y|399"
- "85.512s t/b/y|400; 85.526s t/b/x|401; 85.575s t/b/y|402; 85.575s t/a/y|403; 85.585s t/b/x|404; 85.585s t/b/y|405; 85.589s t/b/y|406; 85.598s t/a/x retain|407"
- "85.607s t/b/x|408; 85.616s t/a/x retain|409; 85.622s t/a/x retain|410; 85.623s t/b/x|411; 85.626s t/b/y|412; 85.634s t/b/y|413; 85.634s t/b/x|414; 85.634s t/b/y|415"
- "85.634s t/a/y|416; 85.636s t/b/x|417; 85.636s t/b/y|418; 85.636s t/b/y|419; 85.647s t/b/x|420; 85.653s t/b/y|421; 85.654s t/a/x retain|422; 85.666s t/b/y|423"
- "85.677s t/b/x|424; 85.682s t/a/y|425; 85.695s t/b/y|426; 85.71s t/a/y|427; 85.719s t/a/x retain|428; 85.74s t/b/y|429; 85.839s t/b/y|430; 85.988s t/a/x retain|431"
- "86.058s t/a/x retain|432; 86.244s t/a/x retain|433; 86.264s t/b/y|434; 86.3s t/a/x retain|435; 86.531s t/b/x|436; 86.581s t/b/x|437; 87.115s t/b/x|438; 87.404s t/a/y|439"
- "88.548s t/a/x retain|440; 88.696s t/a/x retain|441; 88.799s t/b/x|442; 89.015s t/a/y|443; 89.196s t/a/x retain|444; 89.536s t/b/y|445; 89.974s t/a/y|446; 95.408s t/a/x retain|447"
- "105.767s t/a/x retain|448; 115.445s t/a/y|449; 132.23s t/a/x retain|450; 132.854s t/b/x|451; 134.279s t/b/y|452; 135.175s t/b/y|453; 136.925s t/b/y|454; 137.133s t/b/x|455"
- "137.615s t/b/y|456; 137.617s t/b/x|457; 137.821s t/b/x|458; 137.911s t/a/y|459; 138.288s t/a/x retain|460; 138.386s t/b/y|461; 138.505s t/b/y|462; 138.62s t/b/x|463"
- "138.652s t/a/x retain|464; 138.672s t/a/x retain|465; 138.677s t/b/x|466; 138.678s t/b/x|467; 138.689s t/a/y|468; 138.69s t/b/y|469; 138.704s t/a/y|470; 138.707s t/b/y|471"
- "138.711s t/a/x retain|472; 138.718s t/a/y|473; 138.719s t/b/y|474; 138.719s t/a/x retain|475; 138.719s t/a/x retain|476; 138.719s t/b/y|477; 138.719s t/b/y|478; 138.719s t/a/y|479"
- "138.719s t/b/x|480; 138.719s t/b/y|481; 138.719s t/a/x retain|482; 138.719s t/b/y|483; 138.719s t/a/x retain|484; 138.719s t/a/y|485; 138.719s t/a/x retain|486; 138.719s t/a/y|487"
- "138.719s t/a/x retain|488; 138.719s t/b/x|489; 138.719s t/b/x|490; 138.719s t/a/x retain|491; 138.719s t/b/y|492; 138.719s t/a/x retain|493; 138.719s t/a/y|494; 138.719s t/b/y|495"
- "138.719s t/a/y|496; 138.719s t/a/x retain|497; 138.719s t/b/x|498; 138.719s t/a/y|499; 138.719s t/b/y|500; 138.719s t/b/y|501; 138.719s t/a/y|502; 138.719s t/a/x retain|503"
- "138.719s t/b/y|504; 138.719s t/a/x retain|505; 138.719s t/a/y|506; 138.719s t/b/y|507; 138.719s t/b/x|508; 138.719s t/b/x|509; 138.719s t/a/x retain|510; 138.719s t/b/y|511"
- "138.719s t/b/x|512; 138.719s t/b/x|513; 138.719s t/b/y|514; 138.719s t/b/y|515; 138.719s t/b/y|516; 138.719s t/a/y|517; 138.719s t/b/x|518; 138.719s t/a/y|519"
- "138.719s t/a/y|520; 138.719s t/b/y|521; 138.719s t/a/y|522; 138.719s t/a/x retain|523; 138.719s t/b/x|524; 138.719s t/b/x|525; 138.719s t/b/x|526; 138.719s t/b/y|527"
- "138.719s t/b/x|528; 138.719s t/b/x|529; 138.719s t/a/y|530; 138.719s t/b/x|531; 138.719s t/b/x|532; 138.719s t/a/y|533; 138.719s t/b/x|534; 138.719s t/b/x|535"
- "138.719s t/b/x|536; 138.719s t/a/x retain|537; 138.719s t/b/x|538; 138.719s t/b/y|539; 138.719s t/a/x retain|540; 138.719s t/b/x|541; 138.719s t/b/y|542; 138.719s t/b/x|543"
- "138.719s t/a/x retain|544; 138.719s t/a/x retain|545; 138.719s t/b/y|546; 138.719s t/b/y|547; 138.719s t/a/y|548; 138.719s t/b/x|549; 138.719s t/a/x retain|550; 138.719s t/a/x retain|551"
- "138.719s t/b/y|552; 138.719s t/a/x retain|553; 138.719s t/a/y|554; 138.719s t/a/x retain|555; 138.719s t/b/x|556; 138.719s t/a/y|557; 138.719s t/a/y|558; 138.719s t/a/y|559"
- "138.719s t/b/x|560; 138.719s t/a/y|561; 138.719s t/a/y|562; 138.719s t/b/x|563; 138.719s t/a/y|564; 138.719s t/b/x|565; 138.719s t/a/y|566; 138.719s t/a/y|567"
- "138.719s t/a/y|568; 138.719s t/a/x retain|569; 138.719s t/b/y|570; 138.719s t/b/x|571; 138.719s t/b/y|572; 138.719s t/a/x retain|573; 138.719s t/b/x|574; 138.719s t/a/y|575"
- "138.719s t/a/y|576; 138.719s t/b/y|577; 138.719s t/a/x retain|578; 138.719s t/a/x retain|579; 138.719s t/b/x|580; 138.719s t/a/y|581; 138.719s t/a/y|582; 138.719s t/a/y|583"
- "138.719s t/a/x retain|584; 138.719s t/b/x|585; 138.719s t/a/x retain|586; 138.719s t/a/x retain|587; 138.719s t/b/y|588; 138.719s t/b/x|589; 138.719s t/b/x|590; 138.719s t/a/x retain|591"
- "138.719s t/a/x retain|592; 138.719s t/b/y|593; 138.719s t/b/y|594; 138.719s t/b/x|595; 138.719s t/a/x retain|596; 138.719s t/b/y|597; 138.719s t/a/x retain|598; 138.719s t/a/y|599"
- "138.719s t/a/x retain|600; 138.719s t/b/x|601; 138.719s t/a/x retain|602; 138.719s t/a/y|603; 138.719s t/a/y|604; 138.719s t/a/x retain|605; 138.719s t/b/x|606; 138.719s t/b/x|607"
- "138.719s t/a/x retain|608; 138.719s t/a/y|609; 138.719s t/a/y|610; 138.719s t/b/x|611; 138.719s t/a/y|612; 138.719s t/b/x|613; 138.719s t/a/y|614; 138.719s t/a/x retain|615"
- "138.719s t/a/y|616; 138.719s t/b/x|617; 138.719s t/a/x retain|618; 138.719s t/a/x retain|619; 138.719s t/a/x retain|620; 138.719s t/b/x|621; 138.719s t/a/x retain|622; 138.719s t/b/x|623"
- "138.72s t/a/y|624; 138.72s t/a/y|625; 138.724s t/b/x|626; 138.727s t/b/x|627; 138.728s t/b/y|628; 138.73s t/b/x|629; 138.751s t/b/y|630; 138.774s t/b/x|631"
- "138.788s t/b/y|632; 138.804s t/b/y|633; 138.838s t/b/x|634; 138.926s t/b/x|635; 138.973s t/b/y|636; 138.98s t/b/x|637; 138.996s t/b/x|638; 139.021s t/a/x retain|639"
- "139.075s t/a/x retain|640; 139.427s t/b/y|641; 139.88s t/b/y|642; 139.941s t/b/x|643; 140.19s t/a/x retain|644; 141.016s t/b/x|645; 142.797s t/a/x retain|646; 143.209s t/b/y|647"
- "145.193s t/b/y|648; 145.418s t/b/y|649; 146.029s t/a/x|650; 147.23s t/a/x|651; 147.458s t/b/x|652; 148.347s t/b/y|653; 150.044s t/a/x|654; 152.244s t/b/y|655"
- "153.02s t/b/y|656; 159.985s t/b/y|657; 163.602s t/b/x|658; 164.148s t/b/x|659"
