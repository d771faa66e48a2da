# The configuration changes while the database is away, or beside a replica with the old file.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2}],"filters":["t/+/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"keep","receiver":"two","sink":3}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"3.931s","lasts":"6.417s","trouble":{"Refused":"east"}}
- {"at":"5.307s","lasts":"5.065s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"8.462s","lasts":"24.502s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"8.995s","lasts":"2.34s","trouble":{"Refused":"source"}}
- {"at":"10s","lasts":"13.262s","trouble":{"Change":{"by":"Stop","choice":7052,"cleans_up":true,"edit":"Move"}}}
- {"at":"118.457s","lasts":"2.51s","trouble":{"Refused":"west"}}
- {"at":"118.878s","lasts":"170.894s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"118.899s","lasts":"1.215s","trouble":{"Refused":"west"}}
- {"at":"118.9s","lasts":"7.372s","trouble":{"Refused":"source"}}
- {"at":"118.902s","lasts":"6.325s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"119.471s","lasts":"370ms","trouble":{"Change":{"by":"Reload","choice":9560,"cleans_up":false,"edit":"Widen"}}}
- {"at":"119.906s","lasts":"19.979s","trouble":{"Change":{"by":"Reload","choice":7723,"cleans_up":true,"edit":{"RenameBinding":{"back":false,"declared":true}}}}}
- {"at":"148.027s","lasts":"20.35s","trouble":{"Refused":"west"}}
- {"at":"149.213s","lasts":"3.216s","trouble":{"Change":{"by":"Stop","choice":8643,"cleans_up":true,"edit":"Split"}}}
- {"at":"152.497s","lasts":"114ms","trouble":{"Change":{"by":"Reload","choice":9468,"cleans_up":true,"edit":{"RenameSession":{"back":false,"changes_id":false}}}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 20
seed: 2406744757
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.053s t/a/x|0; 4.778s t/a/x|1; 5.217s t/a/y|2; 6.534s t/b/x retain|3; 7.691s t/b/y retain|4; 8.318s t/a/y|5; 8.356s t/b/y retain|6; 8.51s t/a/x|7"
- "8.646s t/a/x|8; 9.223s t/b/x retain|9; 9.349s t/a/y|10; 9.731s t/a/y|11; 9.764s t/a/x|12; 9.794s t/b/y retain|13; 9.833s t/b/x retain|14; 9.935s t/a/y|15"
- "9.943s t/b/y retain|16; 9.957s t/b/y retain|17; 9.969s t/a/y|18; 9.97s t/a/x|19; 9.976s t/b/x retain|20; 9.984s t/a/y|21; 9.985s t/b/y retain|22; 9.991s t/a/y|23"
- "9.991s t/a/x|24; 9.995s t/b/x retain|25; 9.997s t/b/x retain|26; 9.997s t/a/x|27; 9.998s t/b/x retain|28; 9.998s t/b/y retain|29; 10.01s t/a/x|30; 10.01s t/b/x retain|31"
- "10.042s t/a/x|32; 10.049s t/b/x retain|33; 10.05s t/b/x retain|34; 10.054s t/a/y|35; 10.075s t/b/x retain|36; 10.094s t/b/y retain|37; 10.183s t/a/y|38; 10.234s t/a/y|39"
- "10.255s t/a/x|40; 10.271s t/a/y|41; 10.276s t/b/x retain|42; 10.36s t/b/y retain|43; 10.422s t/a/y|44; 10.628s t/a/x|45; 10.745s t/b/x retain|46; 11.251s t/b/y retain|47"
- "11.376s t/b/x retain|48; 11.477s t/b/y retain|49; 11.929s t/a/y|50; 13.357s t/a/y|51; 16.902s t/b/y retain|52; 17.434s t/a/x|53; 17.464s t/a/x|54; 17.547s t/a/x|55"
- "18.194s t/a/x|56; 21.053s t/b/x retain|57; 27.526s t/a/y|58; 30.665s t/a/y|59; 113.347s t/a/y|60; 113.466s t/b/x retain|61; 114.022s t/b/x retain|62; 114.133s t/b/y retain|63"
- "114.513s t/a/y|64; 114.685s t/a/y|65; 115.622s t/a/y|66; 116.058s t/b/y retain|67; 116.368s t/a/x|68; 117.325s t/a/y|69; 117.413s t/b/x retain|70; 117.682s t/a/y|71"
- "117.72s t/b/y retain|72; 118.207s t/a/x|73; 118.501s t/b/y retain|74; 118.752s t/a/y|75; 119.116s t/a/y|76; 119.174s t/b/y retain|77; 119.262s t/b/x retain|78; 119.281s t/b/y retain|79"
- "119.288s t/a/x|80; 119.304s t/a/x|81; 119.355s t/b/y retain|82; 119.41s t/b/y retain|83; 119.414s t/b/y retain|84; 119.442s t/b/x retain|85; 119.448s t/b/x retain|86; 119.456s t/a/y|87"
- "119.459s t/b/x retain|88; 119.459s t/a/y|89; 119.459s t/b/y retain|90; 119.46s t/b/x retain|91; 119.461s t/a/y|92; 119.464s t/a/y|93; 119.464s t/a/y|94; 119.466s t/a/x|95"
- "119.468s t/a/y|96; 119.469s t/a/y|97; 119.47s t/b/x retain|98; 119.47s t/a/y|99; 119.48s t/a/y|100; 119.481s t/b/y retain|101; 119.482s t/a/y|102; 119.495s t/b/x retain|103"
- "119.513s t/b/x retain|104; 119.513s t/b/y retain|105; 119.519s t/b/x retain|106; 119.525s t/b/y retain|107; 119.527s t/a/y|108; 119.538s t/b/x retain|109; 119.571s t/a/x|110; 119.656s t/b/y retain|111"
- "119.687s t/a/y|112; 119.695s t/b/x retain|113; 119.696s t/a/y|114; 119.713s t/b/y retain|115; 119.727s t/b/x retain|116; 119.729s t/a/x|117; 119.75s t/b/x retain|118; 119.752s t/a/y|119"
- "119.774s t/a/x|120; 119.816s t/b/y retain|121; 119.829s t/a/x|122; 119.831s t/b/y retain|123; 119.859s t/a/y|124; 119.87s t/a/x|125; 119.877s t/a/x|126; 119.892s t/a/x|127"
- "119.897s t/a/x|128; 119.9s t/a/y|129; 119.902s t/b/x retain|130; 119.902s t/a/y|131; 119.904s t/a/y|132; 119.905s t/b/x retain|133; 119.905s t/b/x retain|134; 119.906s t/a/y|135"
- "119.906s t/a/x|136; 119.906s t/a/y|137; 119.906s t/a/y|138; 119.906s t/a/y|139; 119.906s t/a/y|140; 119.906s t/b/y retain|141; 119.906s t/b/y retain|142; 119.906s t/b/x retain|143"
- "119.906s t/a/y|144; 119.906s t/b/x retain|145; 119.906s t/a/x|146; 119.906s t/a/y|147; 119.906s t/a/x|148; 119.906s t/b/y retain|149; 119.906s t/b/x retain|150; 119.906s t/a/x|151"
- "119.906s t/b/x retain|152; 119.906s t/a/x|153; 119.906s t/b/x retain|154; 119.906s t/b/x retain|155; 119.906s t/a/y|156; 119.906s t/a/y|157; 119.906s t/a/x|158; 119.906s t/b/x retain|159"
- "119.906s t/b/x retain|160; 119.906s t/a/y|161; 119.906s t/b/x retain|162; 119.906s t/b/x retain|163; 119.906s t/b/x retain|164; 119.906s t/a/x|165; 119.906s t/b/y retain|166; 119.906s t/b/x retain|167"
- "119.906s t/b/y retain|168; 119.906s t/b/y retain|169; 119.906s t/b/x retain|170; 119.906s t/b/y retain|171; 119.906s t/a/y|172; 119.906s t/b/y retain|173; 119.906s t/a/y|174; 119.906s t/b/y retain|175"
- "119.906s t/a/x|176; 119.906s t/b/y retain|177; 119.906s t/a/y|178; 119.906s t/a/x|179; 119.906s t/a/x|180; 119.906s t/a/y|181; 119.906s t/b/x retain|182; 119.906s t/b/y retain|183"
- "119.906s t/b/y retain|184; 119.906s t/a/y|185; 119.906s t/a/y|186; 119.906s t/a/y|187; 119.906s t/b/y retain|188; 119.906s t/b/y retain|189; 119.906s t/a/x|190; 119.906s t/a/x|191"
- "119.906s t/a/y|192; 119.906s t/a/y|193; 119.906s t/b/y retain|194; 119.906s t/b/y retain|195; 119.906s t/b/x retain|196; 119.906s t/a/y|197; 119.906s t/b/y retain|198; 119.906s t/a/y|199"
- "119.906s t/a/x|200; 119.906s t/b/y retain|201; 119.906s t/a/x|202; 119.906s t/a/y|203; 119.906s t/b/y retain|204; 119.906s t/b/x retain|205; 119.906s t/a/y|206; 119.906s t/b/y retain|207"
- "119.906s t/b/x retain|208; 119.906s t/b/x retain|209; 119.906s t/a/y|210; 119.906s t/b/x retain|211; 119.906s t/a/y|212; 119.906s t/a/y|213; 119.906s t/b/x retain|214; 119.906s t/a/x|215"
- "119.906s t/b/x retain|216; 119.906s t/a/y|217; 119.906s t/b/x retain|218; 119.906s t/a/y|219; 119.906s t/a/y|220; 119.906s t/b/x retain|221; 119.906s t/b/y retain|222; 119.906s t/b/y retain|223"
- "119.906s t/a/x|224; 119.906s t/b/x retain|225; 119.906s t/b/y retain|226; 119.906s t/b/y retain|227; 119.906s t/b/x retain|228; 119.906s t/b/y retain|229; 119.906s t/b/y retain|230; 119.906s t/b/y retain|231"
- "119.906s t/a/y|232; 119.906s t/a/x|233; 119.906s t/b/y retain|234; 119.906s t/b/x retain|235; 119.906s t/a/x|236; 119.906s t/a/x|237; 119.906s t/a/y|238; 119.906s t/a/y|239"
- "119.906s t/b/y retain|240; 119.906s t/a/x|241; 119.906s t/b/x retain|242; 119.906s t/b/x retain|243; 119.906s t/b/x retain|244; 119.906s t/a/x|245; 119.906s t/a/y|246; 119.906s t/b/x retain|247"
- "119.906s t/b/x retain|248; 119.906s t/b/y retain|249; 119.906s t/a/x|250; 119.906s t/a/y|251; 119.906s t/a/x|252; 119.906s t/b/y retain|253; 119.906s t/a/y|254; 119.906s t/a/x|255"
- "119.906s t/a/y|256; 119.906s t/b/x retain|257; 119.906s t/b/y retain|258; 119.906s t/b/y retain|259; 119.906s t/b/x retain|260; 119.906s t/a/y|261; 119.906s t/b/y retain|262; 119.906s t/b/x retain|263"
- "119.906s t/a/y|264; 119.906s t/b/x retain|265; 119.906s t/b/x retain|266; 119.906s t/a/x|267; 119.906s t/b/x retain|268; 119.906s t/b/x retain|269; 119.906s t/a/y|270; 119.906s t/b/x retain|271"
- "119.906s t/a/y|272; 119.906s t/b/y retain|273; 119.906s t/b/x retain|274; 119.906s t/b/x retain|275; 119.906s t/a/y|276; 119.906s t/b/y retain|277; 119.906s t/a/x|278; 119.906s t/a/x|279"
- "119.906s t/a/x|280; 119.906s t/a/x|281; 119.906s t/b/y retain|282; 119.906s t/b/x retain|283; 119.906s t/a/y|284; 119.913s t/b/x retain|285; 119.915s t/a/x|286; 119.915s t/a/x|287"
- "119.917s t/b/x retain|288; 119.917s t/a/x|289; 119.955s t/b/y retain|290; 119.968s t/a/y|291; 119.973s t/a/x|292; 120.023s t/b/x retain|293; 120.033s t/b/y retain|294; 120.089s t/b/x retain|295"
- "120.219s t/a/y|296; 120.227s t/b/y retain|297; 120.246s t/a/y|298; 120.279s t/a/x|299; 120.313s t/b/x retain|300; 120.353s t/b/y retain|301; 120.613s t/b/y retain|302; 120.632s t/b/y retain|303"
- "120.806s t/b/x retain|304; 120.827s t/b/y retain|305; 120.889s t/a/y|306; 120.964s t/a/x|307; 120.985s t/a/x|308; 121.528s t/b/y retain|309; 121.697s t/a/x|310; 122.213s t/b/y retain|311"
- "123.356s t/a/y|312; 123.428s t/a/x|313; 125.304s t/b/x retain|314; 126.232s t/b/y retain|315; 126.435s t/a/y|316; 126.586s t/b/x retain|317; 126.632s t/b/y retain|318; 127.147s t/b/y retain|319"
- "127.736s t/a/y|320; 128.131s t/b/x retain|321; 128.944s t/b/x retain|322; 130.388s t/b/y retain|323; 132.047s t/b/x retain|324; 132.493s t/b/x retain|325; 132.934s t/b/x retain|326; 135.288s t/a/x|327"
- "143.364s t/b/y retain|328; 144.366s t/b/x retain|329; 145.841s t/a/x|330; 146.166s t/b/x retain|331; 147.148s t/a/x|332; 147.192s t/b/x retain|333; 147.465s t/b/x retain|334; 148.076s t/b/x retain|335"
- "148.283s t/b/x retain|336; 148.515s t/b/y retain|337; 148.615s t/b/y retain|338; 148.645s t/b/y retain|339; 148.766s t/a/x|340; 148.773s t/b/y retain|341; 148.827s t/b/y retain|342; 148.863s t/a/y|343"
- "148.972s t/a/y|344; 149s t/b/y retain|345; 149.105s t/b/y retain|346; 149.106s t/b/y retain|347; 149.125s t/a/x|348; 149.129s t/a/y|349; 149.149s t/a/x|350; 149.154s t/a/y|351"
- "149.189s t/a/y|352; 149.198s t/a/y|353; 149.199s t/a/y|354; 149.201s t/b/y retain|355; 149.207s t/a/y|356; 149.21s t/a/y|357; 149.211s t/b/x retain|358; 149.212s t/a/x|359"
- "149.212s t/a/y|360; 149.212s t/a/y|361; 149.212s t/b/x retain|362; 149.213s t/a/x|363; 149.213s t/b/x retain|364; 149.213s t/b/x retain|365; 149.213s t/b/x retain|366; 149.213s t/a/y|367"
- "149.213s t/b/x retain|368; 149.213s t/a/x|369; 149.213s t/a/y|370; 149.213s t/b/y retain|371; 149.213s t/b/x retain|372; 149.213s t/a/y|373; 149.213s t/a/y|374; 149.213s t/b/x retain|375"
- "149.213s t/a/y|376; 149.213s t/b/y retain|377; 149.213s t/b/x retain|378; 149.213s t/b/x retain|379; 149.213s t/b/y retain|380; 149.213s t/b/y retain|381; 149.213s t/b/x retain|382; 149.213s t/a/x|383"
- "149.213s t/a/x|384; 149.213s t/a/y|385; 149.213s t/a/y|386; 149.213s t/b/x retain|387; 149.213s t/a/x|388; 149.213s t/b/y retain|389; 149.213s t/a/y|390; 149.213s t/b/y retain|391"
- "149.213s t/b/y retain|392; 149.213s t/b/y retain|393; 149.213s t/b/x retain|394; 149.213s t/a/y|395; 149.213s t/a/x|396; 149.213s t/b/y retain|397; 149.213s t/a/y|398; 149.213s t/a/x|399"
- "149.213s t/b/x retain|400; 149.213s t/a/y|401; 149.213s t/a/y|402; 149.213s t/b/x retain|403; 149.213s t/b/y retain|404; 149.213s t/b/x retain|405; 149.213s t/b/y retain|406; 149.213s t/b/y retain|407"
- "149.213s t/a/y|408; 149.213s t/b/y retain|409; 149.213s t/b/y retain|410; 149.213s t/b/x retain|411; 149.213s t/a/y|412; 149.213s t/a/y|413; 149.213s t/a/x|414; 149.213s t/a/x|415"
- "149.213s t/b/y retain|416; 149.213s t/a/y|417; 149.213s t/b/y retain|418; 149.213s t/a/y|419; 149.213s t/a/x|420; 149.213s t/a/x|421; 149.213s t/b/y retain|422; 149.213s t/b/x retain|423"
- "149.213s t/b/y retain|424; 149.213s t/a/x|425; 149.213s t/a/x|426; 149.213s t/a/y|427; 149.213s t/a/y|428; 149.213s t/b/x retain|429; 149.213s t/b/x retain|430; 149.213s t/b/y retain|431"
- "149.213s t/b/y retain|432; 149.213s t/b/y retain|433; 149.213s t/b/y retain|434; 149.213s t/a/x|435; 149.213s t/b/x retain|436; 149.213s t/a/y|437; 149.213s t/a/y|438; 149.213s t/a/x|439"
- "149.213s t/a/x|440; 149.213s t/b/y retain|441; 149.213s t/a/y|442; 149.213s t/b/y retain|443; 149.213s t/b/x retain|444; 149.213s t/a/y|445; 149.213s t/b/x retain|446; 149.213s t/a/y|447"
- "149.213s t/a/y|448; 149.213s t/a/x|449; 149.213s t/b/y retain|450; 149.213s t/b/x|451; 149.213s t/a/x|452; 149.213s t/a/x|453; 149.213s t/b/x|454; 149.213s t/a/y|455"
- "149.213s t/a/y|456; 149.213s t/a/x|457; 149.213s t/a/y|458; 149.213s t/a/x|459; 149.213s t/a/x|460; 149.213s t/b/x|461; 149.213s t/a/x|462; 149.213s t/b/x|463"
- "149.213s t/a/x|464; 149.213s t/a/x|465; 149.213s t/a/y|466; 149.213s t/b/x|467; 149.213s t/b/x|468; 149.213s t/b/x|469; 149.213s t/a/x|470; 149.213s t/b/y retain|471"
- "149.213s t/a/y|472; 149.213s t/b/x|473; 149.213s t/b/x|474; 149.213s t/b/y retain|475; 149.213s t/a/y|476; 149.213s t/b/x|477; 149.213s t/a/x|478; 149.213s t/b/x|479"
- "149.213s t/b/y retain|480; 149.213s t/b/x|481; 149.213s t/b/y retain|482; 149.213s t/a/y|483; 149.213s t/b/y retain|484; 149.213s t/a/x|485; 149.213s t/b/x|486; 149.213s t/a/x|487"
- "149.213s t/a/y|488; 149.213s t/a/x|489; 149.213s t/b/y retain|490; 149.213s t/b/x|491; 149.213s t/a/x|492; 149.213s t/a/x|493; 149.213s t/a/x|494; 149.213s t/a/y|495"
- "149.213s t/a/x|496; 149.213s t/b/y retain|497; 149.213s t/b/y retain|498; 149.213s t/b/y retain|499; 149.213s t/a/x|500; 149.213s t/a/y|501; 149.213s t/b/x|502; 149.213s t/b/y retain|503"
- "149.213s t/a/y|504; 149.213s t/a/y|505; 149.213s t/a/x|506; 149.213s t/a/x|507; 149.213s t/b/y retain|508; 149.213s t/b/y retain|509; 149.213s t/b/x|510; 149.213s t/b/x|511"
- "149.213s t/a/y|512; 149.22s t/a/x|513; 149.221s t/a/x|514; 149.222s t/a/x|515; 149.239s t/a/y|516; 149.245s t/a/x|517; 149.245s t/a/x|518; 149.246s t/a/y|519"
- "149.285s t/a/y|520; 149.286s t/b/x|521; 149.293s t/b/y retain|522; 149.308s t/b/y retain|523; 149.312s t/b/x|524; 149.312s t/b/y retain|525; 149.405s t/a/y|526; 149.416s t/b/y retain|527"
- "149.772s t/a/y|528; 149.856s t/a/x|529; 149.926s t/a/y|530; 150.106s t/b/x|531; 150.207s t/b/x|532; 150.212s t/b/x|533; 150.239s t/b/y retain|534; 150.689s t/a/y|535"
- "150.84s t/b/x|536; 150.918s t/a/x|537; 150.947s t/b/x|538; 151.272s t/b/x|539; 151.604s t/a/x|540; 151.865s t/b/x|541; 151.933s t/b/y retain|542; 151.997s t/a/y|543"
- "152.279s t/a/y|544; 152.295s t/a/y|545; 152.296s t/a/x|546; 152.327s t/b/x|547; 152.388s t/a/x|548; 152.458s t/b/x|549; 152.485s t/b/x|550; 152.486s t/a/y|551"
- "152.487s t/a/y|552; 152.489s t/a/x|553; 152.49s t/b/x|554; 152.49s t/a/x|555; 152.492s t/b/x|556; 152.494s t/a/x|557; 152.494s t/a/x|558; 152.495s t/b/y retain|559"
- "152.495s t/b/x|560; 152.504s t/a/y|561; 152.505s t/b/x|562; 152.506s t/a/x|563; 152.507s t/a/y|564; 152.511s t/a/x|565; 152.511s t/a/y|566; 152.528s t/b/x|567"
- "152.572s t/b/y retain|568; 152.586s t/b/y retain|569; 152.61s t/b/y retain|570; 152.631s t/b/x|571; 152.716s t/b/x|572; 152.73s t/b/x|573; 152.804s t/a/x|574; 152.976s t/a/x|575"
- "152.99s t/b/x|576; 153.888s t/a/x|577; 154.09s t/b/y retain|578; 154.381s t/a/x|579; 155.653s t/a/x|580; 155.68s t/b/y retain|581; 155.733s t/a/x|582; 155.946s t/b/y retain|583"
- "156.129s t/b/x|584; 158.39s t/b/y retain|585; 159.022s t/a/x|586; 159.518s t/a/x|587; 159.685s t/a/x|588; 165.284s t/b/x|589; 165.824s t/b/y retain|590; 168.094s t/a/y|591"
- "170.177s t/b/x|592; 173.521s t/b/x|593; 173.568s t/b/y retain|594; 173.754s t/b/y retain|595; 175.224s t/a/y|596; 176.196s t/a/y|597; 178.927s t/a/y|598; 180.012s t/a/y|599"
