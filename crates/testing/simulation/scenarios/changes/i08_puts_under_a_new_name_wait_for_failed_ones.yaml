# Puts under the new name of a binding passed failed ones under its old name.
bindings: []
changes: {"first":[{"filters":["t/a/#"],"receivers":["one"],"source":"in1"}],"max_in_flight":5,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"8.919s","lasts":"170.123s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"3.367s","trouble":{"Change":{"by":"Kill","choice":5411,"cleans_up":false,"declared":true,"edit":"Narrow"}}}
- {"at":"216.052s","lasts":"17.898s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"219.164s","lasts":"5.418s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"219.467s","lasts":"2.471s","trouble":{"Refused":"source"}}
- {"at":"219.564s","lasts":"1.508s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"220.421s","lasts":"6.62s","trouble":{"Refused":"source"}}
- {"at":"220.569s","lasts":"19ms","trouble":{"Change":{"by":"Reload","choice":1906,"cleans_up":false,"declared":true,"edit":"Narrow"}}}
- {"at":"222.457s","lasts":"1.437s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"222.466s","lasts":"1.348s","trouble":{"Refused":"west"}}
- {"at":"223.55s","lasts":"18.659s","trouble":{"Change":{"by":"Reload","choice":8718,"cleans_up":false,"declared":true,"edit":"RenameRoute"}}}
- {"at":"325.672s","lasts":"205ms","trouble":{"Change":{"by":"Stop","choice":6429,"cleans_up":false,"declared":true,"edit":"Widen"}}}
- {"at":"332.771s","lasts":"13ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 20
seed: 2570921559
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "2.68s t/b/y retain|0; 3.558s t/b/x retain|1; 6.907s t/b/y retain|2; 8.585s t/b/y retain|3; 8.938s t/a/x retain|4; 9s t/b/y retain|5; 9.048s t/a/y|6; 9.251s t/b/x retain|7"
- "9.468s t/a/y|8; 9.549s t/b/x retain|9; 9.672s t/b/y retain|10; 9.704s t/b/y retain|11; 9.758s t/b/y retain|12; 9.787s t/a/x retain|13; 9.851s t/a/x retain|14; 9.853s t/b/y retain|15"
- "9.943s t/a/y|16; 9.949s t/b/y retain|17; 9.961s t/b/y retain|18; 9.967s t/b/y retain|19; 9.975s t/a/x retain|20; 9.977s t/a/x retain|21; 9.98s t/b/y retain|22; 9.984s t/a/x retain|23"
- "9.988s t/a/x retain|24; 9.992s t/b/y retain|25; 9.993s t/a/x retain|26; 9.994s t/b/x retain|27; 9.996s t/a/y|28; 9.997s t/a/x retain|29; 9.997s t/a/x retain|30; 9.998s t/b/y retain|31"
- "10.008s t/a/y|32; 10.008s t/b/x retain|33; 10.013s t/a/y|34; 10.015s t/a/x retain|35; 10.03s t/a/x retain|36; 10.03s t/a/y|37; 10.078s t/a/y|38; 10.098s t/b/y retain|39"
- "10.108s t/a/x retain|40; 10.158s t/a/x retain|41; 10.161s t/b/x retain|42; 10.171s t/b/x retain|43; 10.214s t/a/x retain|44; 10.25s t/a/y|45; 10.348s t/a/y|46; 10.351s t/a/y|47"
- "10.405s t/b/y retain|48; 10.869s t/b/x retain|49; 10.873s t/a/y|50; 10.987s t/b/x retain|51; 11.011s t/a/x retain|52; 11.513s t/a/y|53; 11.872s t/a/y|54; 11.923s t/b/y retain|55"
- "12.298s t/b/x retain|56; 12.306s t/b/y retain|57; 12.368s t/a/x retain|58; 12.496s t/b/x retain|59; 12.953s t/a/x retain|60; 12.967s t/b/x retain|61; 13.179s t/b/y retain|62; 13.192s t/b/y retain|63"
- "13.203s t/a/y|64; 13.223s t/a/y|65; 13.27s t/a/y|66; 13.305s t/a/y|67; 13.324s t/b/y retain|68; 13.33s t/b/y retain|69; 13.334s t/a/x retain|70; 13.336s t/a/x retain|71"
- "13.347s t/b/y retain|72; 13.357s t/b/y retain|73; 13.357s t/b/x retain|74; 13.363s t/b/x retain|75; 13.363s t/b/y retain|76; 13.364s t/a/x retain|77; 13.365s t/a/y|78; 13.366s t/a/y|79"
- "13.374s t/b/x retain|80; 13.376s t/a/y|81; 13.381s t/a/y|82; 13.383s t/b/x retain|83; 13.384s t/a/x retain|84; 13.393s t/a/y|85; 13.4s t/b/y retain|86; 13.404s t/b/y retain|87"
- "13.409s t/a/y|88; 13.415s t/a/x retain|89; 13.419s t/b/y retain|90; 13.459s t/a/x retain|91; 13.468s t/a/y|92; 13.472s t/a/y|93; 13.503s t/a/x retain|94; 13.513s t/a/x retain|95"
- "13.513s t/a/x retain|96; 13.529s t/a/y|97; 13.549s t/a/y|98; 13.57s t/a/x retain|99; 14.495s t/a/y|100; 14.709s t/b/y retain|101; 14.852s t/a/y|102; 14.953s t/a/x retain|103"
- "15.615s t/a/x retain|104; 15.954s t/b/y retain|105; 15.981s t/a/x retain|106; 16.707s t/a/y|107; 16.879s t/a/y|108; 17.035s t/a/y|109; 18.154s t/a/y|110; 18.378s t/b/x retain|111"
- "18.559s t/a/x retain|112; 22.237s t/b/y retain|113; 22.299s t/a/y|114; 22.523s t/a/x retain|115; 26.747s t/a/x retain|116; 31.257s t/a/y|117; 32.019s t/b/y retain|118; 35.702s t/b/x retain|119"
- "215.67s t/a/x retain|120; 216.72s t/b/x retain|121; 217.016s t/b/x retain|122; 217.343s t/b/y retain|123; 217.506s t/b/x retain|124; 217.554s t/a/y|125; 217.709s t/a/y|126; 217.965s t/a/x retain|127"
- "218.161s t/a/x retain|128; 218.178s t/a/y|129; 218.59s t/a/y|130; 218.845s t/b/y retain|131; 219.021s t/a/x retain|132; 219.265s t/a/y|133; 219.366s t/b/y retain|134; 219.485s t/b/y retain|135"
- "219.573s t/a/x retain|136; 219.616s t/b/y retain|137; 219.833s t/a/y|138; 219.882s t/a/x retain|139; 220.025s t/a/x retain|140; 220.036s t/b/x retain|141; 220.085s t/a/y|142; 220.092s t/a/x retain|143"
- "220.1s t/b/x retain|144; 220.16s t/a/x retain|145; 220.162s t/a/x retain|146; 220.318s t/b/x retain|147; 220.324s t/a/y|148; 220.35s t/a/y|149; 220.395s t/b/x retain|150; 220.415s t/a/y|151"
- "220.435s t/a/y|152; 220.436s t/b/y retain|153; 220.451s t/a/x retain|154; 220.455s t/a/x retain|155; 220.473s t/b/y retain|156; 220.486s t/a/y|157; 220.495s t/a/x retain|158; 220.51s t/a/x retain|159"
- "220.523s t/b/x retain|160; 220.538s t/a/x retain|161; 220.538s t/b/y retain|162; 220.542s t/b/y retain|163; 220.544s t/b/y retain|164; 220.545s t/a/x retain|165; 220.548s t/b/y retain|166; 220.55s t/a/y|167"
- "220.554s t/a/y|168; 220.557s t/a/x retain|169; 220.562s t/b/x retain|170; 220.566s t/b/x retain|171; 220.566s t/a/x retain|172; 220.568s t/b/x retain|173; 220.569s t/b/y retain|174; 220.569s t/a/y|175"
- "220.569s t/a/y|176; 220.569s t/b/x retain|177; 220.569s t/a/x retain|178; 220.569s t/b/y retain|179; 220.569s t/b/y retain|180; 220.569s t/b/x retain|181; 220.569s t/b/x retain|182; 220.569s t/a/y|183"
- "220.569s t/a/y|184; 220.569s t/a/y|185; 220.569s t/b/x retain|186; 220.569s t/b/y retain|187; 220.569s t/b/y retain|188; 220.569s t/b/y retain|189; 220.569s t/b/x retain|190; 220.569s t/b/x retain|191"
- "220.569s t/b/y retain|192; 220.569s t/b/x retain|193; 220.569s t/b/x retain|194; 220.569s t/b/x retain|195; 220.569s t/b/y retain|196; 220.569s t/b/x retain|197; 220.569s t/b/x retain|198; 220.569s t/a/x retain|199"
- "220.569s t/b/y retain|200; 220.569s t/b/y retain|201; 220.569s t/b/y retain|202; 220.569s t/b/y retain|203; 220.569s t/b/y retain|204; 220.569s t/b/y retain|205; 220.569s t/a/x retain|206; 220.569s t/b/x retain|207"
- "220.569s t/a/x retain|208; 220.569s t/b/y retain|209; 220.569s t/a/x retain|210; 220.569s t/b/x retain|211; 220.569s t/b/x retain|212; 220.569s t/b/x retain|213; 220.569s t/a/y|214; 220.569s t/b/x retain|215"
- "220.569s t/a/x retain|216; 220.569s t/b/x retain|217; 220.569s t/a/x retain|218; 220.569s t/b/x retain|219; 220.569s t/a/y|220; 220.569s t/b/y retain|221; 220.569s t/b/x retain|222; 220.569s t/a/x retain|223"
- "220.569s t/a/x retain|224; 220.569s t/b/x retain|225; 220.569s t/a/x retain|226; 220.569s t/b/y retain|227; 220.569s t/b/x retain|228; 220.569s t/a/y|229; 220.569s t/a/y|230; 220.569s t/b/x retain|231"
- "220.569s t/b/x retain|232; 220.569s t/b/y retain|233; 220.569s t/a/x retain|234; 220.569s t/a/x retain|235; 220.569s t/b/x retain|236; 220.569s t/a/y|237; 220.569s t/b/y retain|238; 220.569s t/a/y|239"
- "220.569s t/a/y|240; 220.569s t/b/x retain|241; 220.569s t/b/x retain|242; 220.569s t/b/x retain|243; 220.569s t/b/y retain|244; 220.569s t/b/x retain|245; 220.569s t/b/x retain|246; 220.569s t/b/x retain|247"
- "220.569s t/b/x retain|248; 220.569s t/a/x retain|249; 220.569s t/b/y retain|250; 220.569s t/a/x retain|251; 220.569s t/a/y|252; 220.569s t/a/x retain|253; 220.569s t/b/y retain|254; 220.569s t/b/x retain|255"
- "220.569s t/b/x retain|256; 220.569s t/a/x retain|257; 220.569s t/b/y retain|258; 220.569s t/a/x retain|259; 220.569s t/b/x retain|260; 220.569s t/b/y retain|261; 220.569s t/b/x retain|262; 220.569s t/a/y|263"
- "220.569s t/b/y retain|264; 220.569s t/a/y|265; 220.569s t/a/y|266; 220.569s t/b/y retain|267; 220.569s t/a/x retain|268; 220.569s t/a/x retain|269; 220.569s t/a/y|270; 220.569s t/a/x retain|271"
- "220.569s t/b/y retain|272; 220.569s t/a/y|273; 220.569s t/a/x retain|274; 220.569s t/a/y|275; 220.569s t/b/x retain|276; 220.569s t/b/x retain|277; 220.569s t/a/y|278; 220.569s t/a/x retain|279"
- "220.569s t/b/x retain|280; 220.569s t/b/y retain|281; 220.569s t/a/x retain|282; 220.569s t/b/y retain|283; 220.569s t/b/x retain|284; 220.569s t/a/y|285; 220.569s t/b/y retain|286; 220.569s t/a/y|287"
- "220.569s t/b/y retain|288; 220.569s t/b/y retain|289; 220.569s t/a/y|290; 220.569s t/a/y|291; 220.569s t/a/x retain|292; 220.569s t/b/x retain|293; 220.569s t/a/y|294; 220.569s t/a/y|295"
- "220.569s t/a/x retain|296; 220.569s t/b/y retain|297; 220.569s t/a/x retain|298; 220.569s t/b/y retain|299; 220.569s t/a/x retain|300; 220.569s t/b/x retain|301; 220.569s t/b/x retain|302; 220.569s t/a/y|303"
- "220.569s t/b/x retain|304; 220.569s t/b/y retain|305; 220.569s t/b/x retain|306; 220.569s t/b/x retain|307; 220.569s t/b/x retain|308; 220.569s t/b/y retain|309; 220.569s t/a/x retain|310; 220.569s t/b/x retain|311"
- "220.569s t/b/y retain|312; 220.569s t/a/y|313; 220.569s t/a/y|314; 220.569s t/a/x retain|315; 220.569s t/a/y|316; 220.569s t/a/x retain|317; 220.569s t/a/x retain|318; 220.569s t/a/x retain|319"
- "220.569s t/a/y|320; 220.569s t/a/x retain|321; 220.569s t/a/y|322; 220.569s t/b/x retain|323; 220.571s t/b/y retain|324; 220.572s t/b/x retain|325; 220.573s t/b/y retain|326; 220.573s t/a/y|327"
- "220.574s t/b/y retain|328; 220.574s t/b/y retain|329; 220.574s t/a/x retain|330; 220.576s t/b/y retain|331; 220.577s t/b/y retain|332; 220.581s t/b/x retain|333; 220.582s t/b/x retain|334; 220.583s t/b/x retain|335"
- "220.586s t/a/x retain|336; 220.586s t/a/x retain|337; 220.587s t/b/y retain|338; 220.587s t/b/y retain|339; 220.597s t/b/x retain|340; 220.597s t/b/x retain|341; 220.598s t/b/x retain|342; 220.598s t/a/y|343"
- "220.602s t/b/y retain|344; 220.603s t/a/x retain|345; 220.607s t/a/x retain|346; 220.607s t/b/y retain|347; 220.612s t/a/x retain|348; 220.619s t/a/x retain|349; 220.624s t/a/y|350; 220.625s t/b/x retain|351"
- "220.626s t/b/x retain|352; 220.64s t/a/y|353; 220.653s t/a/y|354; 220.657s t/b/y retain|355; 220.666s t/b/x retain|356; 220.668s t/b/x retain|357; 220.675s t/b/x retain|358; 220.677s t/b/x retain|359"
- "220.685s t/a/y|360; 220.685s t/b/x retain|361; 220.697s t/a/x retain|362; 220.763s t/b/x retain|363; 220.765s t/b/y retain|364; 220.855s t/b/y retain|365; 220.882s t/a/x retain|366; 220.938s t/a/y|367"
- "220.965s t/b/x retain|368; 221.035s t/a/y|369; 221.037s t/b/x retain|370; 221.038s t/a/x retain|371; 221.047s t/a/y|372; 221.142s t/b/x retain|373; 221.152s t/a/x retain|374; 221.205s t/a/y|375"
- "221.239s t/a/y|376; 221.283s t/a/y|377; 221.356s t/a/y|378; 221.358s t/a/x retain|379; 221.382s t/b/x retain|380; 221.786s t/b/x retain|381; 222.551s t/a/x retain|382; 222.613s t/b/x retain|383"
- "222.625s t/a/x retain|384; 223.122s t/b/x retain|385; 223.13s t/b/x retain|386; 223.147s t/b/y retain|387; 223.277s t/b/y retain|388; 223.341s t/a/x retain|389; 223.368s t/a/y|390; 223.373s t/a/x retain|391"
- "223.471s t/a/y|392; 223.471s t/b/x retain|393; 223.471s t/b/y retain|394; 223.471s t/a/y|395; 223.471s t/a/x retain|396; 223.471s t/b/x retain|397; 223.471s t/a/x retain|398; 223.471s t/a/x retain|399"
- "223.471s t/a/y|400; 223.471s t/b/x retain|401; 223.471s t/b/x retain|402; 223.471s t/b/y retain|403; 223.471s t/b/x retain|404; 223.471s t/b/x retain|405; 223.471s t/a/x retain|406; 223.471s t/a/x retain|407"
- "223.471s t/a/y|408; 223.471s t/a/x retain|409; 223.471s t/a/x retain|410; 223.471s t/a/x retain|411; 223.471s t/a/y|412; 223.471s t/b/y retain|413; 223.471s t/b/x retain|414; 223.471s t/a/x retain|415"
- "223.471s t/b/y retain|416; 223.471s t/a/y|417; 223.471s t/b/y retain|418; 223.471s t/a/x retain|419; 223.471s t/b/x retain|420; 223.471s t/b/y retain|421; 223.471s t/b/y retain|422; 223.471s t/a/x retain|423"
- "223.471s t/b/y retain|424; 223.471s t/b/x retain|425; 223.471s t/a/x retain|426; 223.471s t/a/x retain|427; 223.471s t/b/x retain|428; 223.471s t/b/x retain|429; 223.471s t/a/y|430; 223.471s t/a/x retain|431"
- "223.471s t/a/x retain|432; 223.471s t/a/y|433; 223.471s t/b/x retain|434; 223.471s t/b/x retain|435; 223.471s t/b/x retain|436; 223.471s t/a/x retain|437; 223.471s t/a/y|438; 223.471s t/a/y|439"
- "223.471s t/a/y|440; 223.471s t/a/y|441; 223.471s t/b/y retain|442; 223.471s t/b/x retain|443; 223.471s t/a/x retain|444; 223.471s t/a/x retain|445; 223.471s t/b/x retain|446; 223.471s t/a/y|447"
- "223.471s t/a/y|448; 223.471s t/b/y retain|449; 223.471s t/b/x retain|450; 223.471s t/a/x retain|451; 223.471s t/b/y retain|452; 223.471s t/a/y|453; 223.471s t/b/x retain|454; 223.471s t/a/x retain|455"
- "223.471s t/a/x retain|456; 223.471s t/a/x retain|457; 223.471s t/a/x retain|458; 223.471s t/b/y retain|459; 223.471s t/b/x retain|460; 223.471s t/b/x retain|461; 223.471s t/b/x retain|462; 223.471s t/b/x retain|463"
- "223.471s t/b/x retain|464; 223.471s t/a/y|465; 223.471s t/a/y|466; 223.471s t/a/x retain|467; 223.471s t/a/y|468; 223.471s t/b/y retain|469; 223.471s t/a/x retain|470; 223.471s t/b/x retain|471"
- "223.471s t/b/y retain|472; 223.471s t/b/y retain|473; 223.471s t/a/y|474; 223.471s t/b/x retain|475; 223.471s t/b/x retain|476; 223.471s t/a/y|477; 223.471s t/b/x retain|478; 223.471s t/a/x retain|479"
- "223.471s t/b/y retain|480; 223.471s t/a/x retain|481; 223.471s t/a/x retain|482; 223.471s t/b/y retain|483; 223.471s t/b/y retain|484; 223.471s t/a/y|485; 223.471s t/b/x retain|486; 223.471s t/b/x retain|487"
- "223.471s t/b/x retain|488; 223.471s t/b/y retain|489; 223.471s t/b/y retain|490; 223.471s t/a/y|491; 223.471s t/b/x retain|492; 223.471s t/b/y retain|493; 223.471s t/a/y|494; 223.471s t/b/y retain|495"
- "223.471s t/a/x retain|496; 223.471s t/b/y retain|497; 223.471s t/b/x retain|498; 223.471s t/a/x retain|499; 223.471s t/a/y|500; 223.471s t/b/y retain|501; 223.471s t/b/y retain|502; 223.471s t/a/x retain|503"
- "223.471s t/a/x retain|504; 223.471s t/a/y|505; 223.471s t/b/y retain|506; 223.471s t/a/y|507; 223.471s t/a/x retain|508; 223.471s t/b/x retain|509; 223.471s t/b/y retain|510; 223.471s t/a/x retain|511"
- "223.471s t/a/x retain|512; 223.471s t/a/y|513; 223.471s t/a/x retain|514; 223.471s t/a/x retain|515; 223.471s t/a/y|516; 223.471s t/b/x retain|517; 223.471s t/a/x retain|518; 223.471s t/b/x retain|519"
- "223.471s t/b/x retain|520; 223.471s t/a/x retain|521; 223.471s t/b/y retain|522; 223.471s t/b/x retain|523; 223.471s t/a/x retain|524; 223.471s t/a/x retain|525; 223.471s t/a/y|526; 223.471s t/b/y retain|527"
- "223.471s t/b/y retain|528; 223.471s t/a/y|529; 223.471s t/b/x retain|530; 223.471s t/a/x retain|531; 223.471s t/a/x retain|532; 223.471s t/a/x retain|533; 223.471s t/a/x retain|534; 223.471s t/a/x retain|535"
- "223.471s t/a/x retain|536; 223.471s t/b/x retain|537; 223.471s t/a/y|538; 223.471s t/b/y retain|539; 223.471s t/b/x retain|540; 223.471s t/a/y|541; 223.499s t/a/x retain|542; 223.503s t/b/y retain|543"
- "223.504s t/b/y retain|544; 223.506s t/a/x retain|545; 223.532s t/b/x retain|546; 223.534s t/a/y|547; 223.538s t/a/x retain|548; 223.541s t/a/y|549; 223.543s t/b/x retain|550; 223.545s t/b/y retain|551"
- "223.547s t/a/x retain|552; 223.548s t/b/x retain|553; 223.549s t/b/x retain|554; 223.549s t/a/x retain|555; 223.557s t/a/y|556; 223.562s t/a/y|557; 223.562s t/b/y retain|558; 223.567s t/a/x retain|559"
- "223.573s t/a/y|560; 223.574s t/a/x retain|561; 223.575s t/b/y retain|562; 223.579s t/b/y retain|563; 223.592s t/b/y retain|564; 223.593s t/a/y|565; 223.608s t/a/y|566; 223.612s t/a/y|567"
- "223.656s t/b/y retain|568; 223.671s t/a/y|569; 223.748s t/a/x retain|570; 223.961s t/b/y retain|571; 224.007s t/a/y|572; 224.023s t/b/y retain|573; 224.459s t/b/y retain|574; 224.51s t/b/x retain|575"
- "225.217s t/b/x retain|576; 225.394s t/a/x retain|577; 225.435s t/b/y retain|578; 225.849s t/b/y retain|579; 226.121s t/a/y|580; 227.187s t/b/y retain|581; 227.989s t/b/y retain|582; 228.001s t/a/x retain|583"
- "228.464s t/a/x retain|584; 228.844s t/b/x retain|585; 230.634s t/b/y retain|586; 231.175s t/b/y retain|587; 234.322s t/a/x retain|588; 234.356s t/b/y retain|589; 234.435s t/b/y retain|590; 235.643s t/a/x retain|591"
- "239.152s t/b/x retain|592; 239.543s t/a/y|593; 240.305s t/a/x retain|594; 240.374s t/a/y|595; 240.449s t/b/x retain|596; 240.669s t/b/y retain|597; 241.091s t/a/y|598; 241.304s t/b/x retain|599"
- "241.593s t/b/x retain|600; 241.738s t/b/x retain|601; 241.874s t/b/x retain|602; 241.946s t/a/y|603; 241.978s t/b/y retain|604; 241.994s t/a/y|605; 242.008s t/b/x retain|606; 242.016s t/b/y retain|607"
- "242.063s t/b/x retain|608; 242.085s t/b/x retain|609; 242.105s t/a/x retain|610; 242.138s t/b/x retain|611; 242.148s t/a/x retain|612; 242.155s t/b/y retain|613; 242.162s t/a/x retain|614; 242.172s t/b/y retain|615"
- "242.179s t/b/x retain|616; 242.193s t/b/x retain|617; 242.194s t/a/x retain|618; 242.194s t/b/y retain|619; 242.195s t/b/x retain|620; 242.199s t/b/y retain|621; 242.204s t/a/x retain|622; 242.205s t/b/y retain|623"
- "242.206s t/b/x retain|624; 242.206s t/a/y|625; 242.216s t/b/y retain|626; 242.22s t/b/x retain|627; 242.228s t/b/y retain|628; 242.233s t/a/y|629; 242.233s t/a/x retain|630; 242.234s t/a/y|631"
- "242.245s t/b/y retain|632; 242.248s t/b/x retain|633; 242.25s t/a/x retain|634; 242.258s t/a/x retain|635; 242.258s t/b/x retain|636; 242.267s t/a/x retain|637; 242.277s t/b/x retain|638; 242.294s t/b/y retain|639"
- "242.374s t/a/x retain|640; 242.453s t/b/x retain|641; 242.466s t/b/y retain|642; 242.579s t/b/x retain|643; 242.596s t/a/x retain|644; 242.634s t/b/y retain|645; 242.693s t/a/x retain|646; 242.801s t/a/x retain|647"
- "243.119s t/a/x retain|648; 245.154s t/a/y|649; 245.245s t/a/x retain|650; 245.246s t/a/x retain|651; 245.254s t/b/y retain|652; 250.419s t/a/y|653; 250.492s t/b/y retain|654; 250.788s t/b/y retain|655"
- "251.045s t/a/y|656; 264.998s t/b/y retain|657; 267.394s t/b/y retain|658; 269.226s t/a/x retain|659; 318.373s t/b/x retain|660; 319.861s t/b/x retain|661; 321.964s t/a/y|662; 322.124s t/a/x retain|663"
- "322.435s t/a/x retain|664; 322.46s t/b/y retain|665; 322.786s t/a/y|666; 322.996s t/b/y retain|667; 323.397s t/b/x retain|668; 323.553s t/b/x retain|669; 323.581s t/b/y retain|670; 324.019s t/b/y retain|671"
- "324.059s t/b/x retain|672; 324.222s t/b/x retain|673; 324.686s t/b/y retain|674; 324.915s t/a/x retain|675; 324.957s t/a/y|676; 325.064s t/b/y retain|677; 325.277s t/a/y|678; 325.327s t/a/y|679"
- "325.402s t/b/y retain|680; 325.429s t/a/x retain|681; 325.431s t/a/x retain|682; 325.517s t/b/y retain|683; 325.529s t/b/x retain|684; 325.557s t/a/y|685; 325.571s t/b/x retain|686; 325.595s t/a/x retain|687"
- "325.613s t/a/y|688; 325.615s t/a/x retain|689; 325.651s t/a/x retain|690; 325.665s t/a/x retain|691; 325.666s t/b/y retain|692; 325.666s t/b/y retain|693; 325.667s t/a/x retain|694; 325.668s t/a/y|695"
- "325.669s t/b/x retain|696; 325.669s t/a/y|697; 325.669s t/a/y|698; 325.67s t/a/y|699; 325.671s t/a/y|700; 325.681s t/b/x retain|701; 325.686s t/b/x retain|702; 325.686s t/a/x retain|703"
- "325.688s t/a/y|704; 325.689s t/b/x retain|705; 325.695s t/b/y retain|706; 325.696s t/b/y retain|707; 325.697s t/b/x retain|708; 325.712s t/b/y retain|709; 325.713s t/b/y retain|710; 325.721s t/b/y retain|711"
- "325.724s t/b/y retain|712; 325.742s t/b/y retain|713; 325.744s t/a/y|714; 325.745s t/b/y retain|715; 325.762s t/a/y|716; 325.773s t/a/x retain|717; 325.779s t/a/x retain|718; 325.779s t/b/y retain|719"
- "325.788s t/b/x retain|720; 325.798s t/a/x retain|721; 325.816s t/a/x retain|722; 325.819s t/a/x retain|723; 325.829s t/a/x retain|724; 325.832s t/b/y retain|725; 325.837s t/b/y retain|726; 325.851s t/b/y retain|727"
- "325.862s t/a/x retain|728; 325.867s t/a/x retain|729; 325.868s t/a/y|730; 325.87s t/b/x retain|731; 325.87s t/b/x retain|732; 325.871s t/b/y retain|733; 325.874s t/a/y|734; 325.874s t/a/x retain|735"
- "325.875s t/b/y retain|736; 325.876s t/b/y retain|737; 325.877s t/a/x retain|738; 325.888s t/b/y retain|739; 325.891s t/b/y retain|740; 325.894s t/a/y|741; 325.901s t/b/y retain|742; 325.905s t/b/x retain|743"
- "325.911s t/b/x retain|744; 325.914s t/b/x retain|745; 325.915s t/a/y|746; 325.92s t/a/x retain|747; 325.928s t/a/y|748; 326.025s t/a/y|749; 326.076s t/b/y retain|750; 326.134s t/a/y|751"
- "326.203s t/b/x retain|752; 326.529s t/b/y retain|753; 326.603s t/a/y|754; 326.722s t/a/y|755; 326.873s t/b/x retain|756; 326.931s t/b/x retain|757; 327.029s t/b/x retain|758; 327.866s t/b/y retain|759"
- "327.942s t/a/y|760; 328.088s t/b/x retain|761; 328.396s t/a/y|762; 328.999s t/a/y|763; 329.282s t/b/x retain|764; 330.013s t/a/y|765; 330.048s t/a/x retain|766; 332.064s t/b/x retain|767"
- "332.575s t/a/x retain|768; 332.93s t/a/y|769; 337.892s t/b/y retain|770; 338.416s t/b/x retain|771; 339.474s t/b/x retain|772; 339.676s t/a/y|773; 340.196s t/a/x retain|774; 340.255s t/a/x retain|775"
- "340.454s t/a/x retain|776; 344.69s t/b/x retain|777; 350.347s t/a/y|778; 354.154s t/b/x retain|779"
