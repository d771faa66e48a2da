# A part of a split route got the backlog of another route's session before its own.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"keep","receiver":"one","sink":2}],"filters":["t/a/#","t/b/x"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/a/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"1.781s","lasts":"8.287s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"3.708s","lasts":"74.09s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"10.427s","trouble":{"Change":{"by":"Reload","choice":475,"cleans_up":true,"edit":"Widen"}}}
- {"at":"10.055s","lasts":"167ms","trouble":"Kill"}
- {"at":"28.152s","lasts":"2.498s","trouble":{"Refused":"west"}}
- {"at":"29.362s","lasts":"1.336s","trouble":{"Refused":"west"}}
- {"at":"29.89s","lasts":"208ms","trouble":{"Change":{"by":"Stop","choice":1361,"cleans_up":true,"edit":"Split"}}}
- {"at":"30.073s","lasts":"13.225s","trouble":"Kill"}
- {"at":"30.387s","lasts":"1.792s","trouble":{"Change":{"by":"Kill","choice":8013,"cleans_up":false,"edit":"Narrow"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 2
seed: 2294348639
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.282s t/a/y|0; 3.797s t/b/y retain|1; 7.239s t/a/y|2; 7.999s t/b/x|3; 8.124s t/a/y|4; 8.164s t/a/x retain|5; 8.468s t/b/y retain|6; 8.565s t/b/x|7"
- "8.8s t/a/x retain|8; 9.397s t/a/y|9; 9.727s t/a/x retain|10; 9.758s t/a/x retain|11; 9.802s t/a/x retain|12; 9.828s t/b/y retain|13; 9.871s t/b/y retain|14; 9.882s t/a/x retain|15"
- "9.911s t/b/x|16; 9.912s t/b/y retain|17; 9.961s t/b/x|18; 9.968s t/b/x|19; 9.971s t/a/x retain|20; 9.983s t/a/y|21; 9.984s t/a/x retain|22; 9.988s t/a/y|23"
- "9.988s t/b/x|24; 9.992s t/b/y retain|25; 9.995s t/a/y|26; 9.996s t/a/x retain|27; 9.997s t/b/y retain|28; 9.998s t/a/y|29; 10.01s t/b/x|30; 10.014s t/b/x|31"
- "10.02s t/b/x|32; 10.027s t/a/x retain|33; 10.048s t/b/y retain|34; 10.054s t/b/x|35; 10.059s t/b/y retain|36; 10.063s t/b/y retain|37; 10.097s t/a/x retain|38; 10.132s t/a/y|39"
- "10.178s t/b/x|40; 10.191s t/b/y retain|41; 10.208s t/b/x|42; 10.377s t/a/x retain|43; 10.528s t/a/x retain|44; 10.926s t/a/y|45; 11.617s t/a/x retain|46; 11.654s t/a/x retain|47"
- "11.823s t/a/x retain|48; 12.061s t/b/y retain|49; 12.714s t/b/y retain|50; 15.186s t/b/x|51; 15.493s t/b/x|52; 16.233s t/a/x retain|53; 17.016s t/b/y retain|54; 17.054s t/b/x|55"
- "17.082s t/b/x|56; 18.109s t/a/y|57; 18.884s t/b/x|58; 18.896s t/a/y|59; 19.194s t/a/y|60; 19.246s t/a/x retain|61; 19.741s t/a/x retain|62; 19.972s t/a/x retain|63"
- "20.021s t/b/x|64; 20.173s t/a/x retain|65; 20.199s t/a/y|66; 20.239s t/b/y retain|67; 20.244s t/b/x|68; 20.294s t/b/y retain|69; 20.294s t/a/y|70; 20.304s t/a/x retain|71"
- "20.333s t/b/y retain|72; 20.339s t/a/y|73; 20.367s t/b/y retain|74; 20.384s t/b/x|75; 20.399s t/b/y retain|76; 20.4s t/a/x retain|77; 20.409s t/b/y retain|78; 20.412s t/a/y|79"
- "20.412s t/b/x|80; 20.412s t/b/x|81; 20.417s t/a/x retain|82; 20.419s t/a/x retain|83; 20.42s t/b/y retain|84; 20.423s t/a/y|85; 20.427s t/b/y retain|86; 20.427s t/a/y|87"
- "20.427s t/b/y retain|88; 20.427s t/a/x retain|89; 20.427s t/a/x retain|90; 20.427s t/b/x|91; 20.427s t/b/x|92; 20.427s t/b/y retain|93; 20.427s t/b/y retain|94; 20.427s t/a/x retain|95"
- "20.427s t/a/y|96; 20.427s t/b/x|97; 20.427s t/a/x retain|98; 20.427s t/a/y|99; 20.427s t/b/x|100; 20.427s t/b/x|101; 20.427s t/b/y retain|102; 20.427s t/a/y|103"
- "20.427s t/b/x|104; 20.427s t/a/y|105; 20.427s t/a/x retain|106; 20.427s t/b/x|107; 20.427s t/b/x|108; 20.427s t/b/x|109; 20.427s t/b/y retain|110; 20.427s t/a/y|111"
- "20.427s t/b/x|112; 20.427s t/b/x|113; 20.427s t/a/x retain|114; 20.427s t/a/x retain|115; 20.427s t/a/x retain|116; 20.427s t/a/x retain|117; 20.427s t/b/x|118; 20.427s t/b/y retain|119"
- "20.427s t/a/y|120; 20.427s t/b/x|121; 20.427s t/a/y|122; 20.427s t/a/y|123; 20.427s t/a/y|124; 20.427s t/b/y retain|125; 20.427s t/a/x retain|126; 20.427s t/b/x|127"
- "20.427s t/a/x retain|128; 20.427s t/a/x retain|129; 20.427s t/a/y|130; 20.427s t/a/y|131; 20.427s t/b/x|132; 20.427s t/b/x|133; 20.427s t/a/y|134; 20.427s t/b/x|135"
- "20.427s t/a/x retain|136; 20.427s t/a/y|137; 20.427s t/a/x retain|138; 20.427s t/a/x retain|139; 20.427s t/a/y|140; 20.427s t/a/x retain|141; 20.427s t/b/y retain|142; 20.427s t/b/y retain|143"
- "20.427s t/a/x retain|144; 20.427s t/b/x|145; 20.427s t/a/x retain|146; 20.427s t/a/x retain|147; 20.427s t/b/x|148; 20.427s t/a/y|149; 20.427s t/b/x|150; 20.427s t/a/x retain|151"
- "20.427s t/b/x|152; 20.427s t/a/x retain|153; 20.427s t/b/x|154; 20.427s t/a/x retain|155; 20.427s t/b/x|156; 20.427s t/b/x|157; 20.427s t/b/x|158; 20.427s t/a/x retain|159"
- "20.427s t/b/y retain|160; 20.427s t/b/x|161; 20.427s t/a/x retain|162; 20.427s t/a/x retain|163; 20.427s t/b/x|164; 20.427s t/a/y|165; 20.427s t/a/y|166; 20.427s t/b/y retain|167"
- "20.427s t/b/y retain|168; 20.427s t/a/x retain|169; 20.427s t/b/y retain|170; 20.427s t/a/x retain|171; 20.427s t/b/y retain|172; 20.427s t/b/y retain|173; 20.427s t/a/y|174; 20.427s t/b/y retain|175"
- "20.427s t/a/x retain|176; 20.427s t/b/y retain|177; 20.427s t/a/x retain|178; 20.427s t/b/y retain|179; 20.427s t/b/x|180; 20.427s t/b/x|181; 20.427s t/a/y|182; 20.427s t/b/y retain|183"
- "20.427s t/b/y retain|184; 20.427s t/a/y|185; 20.427s t/b/x|186; 20.427s t/b/y retain|187; 20.427s t/a/x retain|188; 20.427s t/b/x|189; 20.427s t/a/x retain|190; 20.427s t/b/y retain|191"
- "20.427s t/a/y|192; 20.427s t/a/y|193; 20.427s t/b/x|194; 20.427s t/b/y retain|195; 20.427s t/a/x retain|196; 20.427s t/a/y|197; 20.427s t/a/x retain|198; 20.427s t/a/y|199"
- "20.427s t/a/x retain|200; 20.427s t/a/y|201; 20.427s t/b/x|202; 20.427s t/a/y|203; 20.427s t/a/y|204; 20.427s t/b/x|205; 20.427s t/a/y|206; 20.427s t/a/y|207"
- "20.427s t/b/x|208; 20.427s t/b/x|209; 20.427s t/a/y|210; 20.427s t/b/y retain|211; 20.427s t/b/y retain|212; 20.427s t/b/x|213; 20.427s t/b/x|214; 20.427s t/b/x|215"
- "20.427s t/b/y retain|216; 20.427s t/b/y retain|217; 20.427s t/a/x retain|218; 20.427s t/a/y|219; 20.427s t/b/x|220; 20.427s t/a/y|221; 20.427s t/b/x|222; 20.427s t/a/x retain|223"
- "20.427s t/a/x retain|224; 20.427s t/b/y retain|225; 20.427s t/b/y retain|226; 20.427s t/b/x|227; 20.427s t/b/y retain|228; 20.427s t/a/y|229; 20.427s t/a/x retain|230; 20.427s t/a/x retain|231"
- "20.427s t/a/y|232; 20.427s t/b/x|233; 20.427s t/b/y retain|234; 20.427s t/a/x retain|235; 20.435s t/b/y retain|236; 20.436s t/b/x|237; 20.439s t/a/x retain|238; 20.443s t/b/y retain|239"
- "20.449s t/b/x|240; 20.453s t/a/x retain|241; 20.459s t/b/y retain|242; 20.461s t/b/x|243; 20.465s t/b/y retain|244; 20.485s t/b/y retain|245; 20.528s t/b/x|246; 20.602s t/a/y|247"
- "20.645s t/b/x|248; 20.679s t/b/x|249; 20.733s t/b/y retain|250; 20.833s t/b/x|251; 20.841s t/b/x|252; 20.844s t/a/y|253; 20.872s t/b/x|254; 20.973s t/b/y retain|255"
- "20.993s t/a/x retain|256; 21.519s t/a/y|257; 22.1s t/a/x retain|258; 22.793s t/b/y retain|259; 22.924s t/b/x|260; 23.068s t/a/x retain|261; 23.709s t/b/y retain|262; 24.181s t/b/y retain|263"
- "24.206s t/a/x retain|264; 24.493s t/b/x|265; 24.61s t/a/y|266; 25.419s t/b/x|267; 25.783s t/a/x retain|268; 25.793s t/a/y|269; 25.833s t/a/y|270; 26.034s t/a/y|271"
- "26.681s t/a/y|272; 27.074s t/b/y retain|273; 27.128s t/b/x|274; 27.516s t/b/x|275; 27.536s t/b/y retain|276; 27.677s t/a/y|277; 27.711s t/b/x|278; 27.791s t/a/x retain|279"
- "28.113s t/b/x|280; 28.208s t/b/x|281; 28.269s t/b/x|282; 28.281s t/a/x retain|283; 28.396s t/b/x|284; 28.546s t/a/y|285; 28.738s t/b/y|286; 28.768s t/a/y|287"
- "28.787s t/b/y|288; 29.076s t/b/x|289; 29.126s t/a/x retain|290; 29.214s t/a/y|291; 29.216s t/a/x retain|292; 29.239s t/a/y|293; 29.24s t/a/x retain|294; 29.261s t/b/y|295"
- "29.281s t/b/x|296; 29.345s t/b/y|297; 29.411s t/b/x|298; 29.535s t/b/x|299; 29.574s t/a/x retain|300; 29.661s t/b/y|301; 29.662s t/b/x|302; 29.694s t/b/y|303"
- "29.73s t/a/y|304; 29.758s t/a/x retain|305; 29.792s t/b/y|306; 29.803s t/b/x|307; 29.811s t/b/y|308; 29.831s t/b/x|309; 29.834s t/a/x retain|310; 29.834s t/b/y|311"
- "29.834s t/b/y|312; 29.834s t/b/y|313; 29.834s t/b/x|314; 29.834s t/a/x retain|315; 29.834s t/a/y|316; 29.834s t/b/x|317; 29.834s t/b/y|318; 29.834s t/a/y|319"
- "29.834s t/a/x retain|320; 29.834s t/b/y|321; 29.834s t/a/x retain|322; 29.834s t/a/y|323; 29.834s t/b/x|324; 29.834s t/b/y|325; 29.834s t/b/x|326; 29.834s t/a/x retain|327"
- "29.834s t/b/x|328; 29.834s t/a/y|329; 29.834s t/a/x retain|330; 29.834s t/a/y|331; 29.834s t/b/x|332; 29.834s t/a/x retain|333; 29.834s t/b/x|334; 29.834s t/a/y|335"
- "29.834s t/a/y|336; 29.834s t/a/x retain|337; 29.834s t/b/y|338; 29.834s t/a/x retain|339; 29.834s t/b/y|340; 29.834s t/a/y|341; 29.834s t/a/x retain|342; 29.834s t/b/y|343"
- "29.834s t/b/x|344; 29.834s t/a/x retain|345; 29.834s t/a/y|346; 29.834s t/a/y|347; 29.834s t/b/y|348; 29.834s t/b/y|349; 29.834s t/a/y|350; 29.834s t/b/y|351"
- "29.834s t/a/y|352; 29.834s t/a/x retain|353; 29.834s t/a/y|354; 29.834s t/a/y|355; 29.834s t/b/x|356; 29.834s t/b/x|357; 29.834s t/a/x retain|358; 29.834s t/b/y|359"
- "29.834s t/b/x|360; 29.834s t/a/x retain|361; 29.834s t/a/x retain|362; 29.834s t/a/y|363; 29.834s t/a/y|364; 29.834s t/a/y|365; 29.834s t/a/x retain|366; 29.834s t/a/y|367"
- "29.834s t/b/x|368; 29.834s t/b/x|369; 29.834s t/a/x retain|370; 29.834s t/b/x|371; 29.834s t/b/x|372; 29.834s t/a/x retain|373; 29.834s t/a/y|374; 29.834s t/b/x|375"
- "29.834s t/b/x|376; 29.834s t/b/x|377; 29.834s t/b/x|378; 29.834s t/a/y|379; 29.834s t/a/y|380; 29.834s t/a/x retain|381; 29.834s t/a/y|382; 29.834s t/b/y|383"
- "29.834s t/a/y|384; 29.834s t/b/y|385; 29.834s t/b/x|386; 29.834s t/b/y|387; 29.834s t/a/x retain|388; 29.834s t/b/x|389; 29.834s t/b/x|390; 29.834s t/a/y|391"
- "29.834s t/b/y|392; 29.834s t/b/x|393; 29.834s t/a/x retain|394; 29.834s t/b/x|395; 29.834s t/b/x|396; 29.834s t/a/y|397; 29.834s t/b/y|398; 29.834s t/a/x retain|399"
- "29.834s t/b/x|400; 29.834s t/a/y|401; 29.834s t/b/y|402; 29.834s t/a/y|403; 29.834s t/a/y|404; 29.834s t/a/x retain|405; 29.834s t/b/x|406; 29.834s t/a/x retain|407"
- "29.834s t/b/x|408; 29.834s t/a/y|409; 29.834s t/b/x|410; 29.834s t/a/x retain|411; 29.834s t/b/x|412; 29.834s t/b/x|413; 29.834s t/b/y|414; 29.834s t/b/x|415"
- "29.834s t/b/x|416; 29.834s t/a/y|417; 29.834s t/b/y|418; 29.834s t/b/x|419; 29.834s t/b/x|420; 29.834s t/b/y|421; 29.834s t/a/y|422; 29.834s t/a/x retain|423"
- "29.834s t/a/y|424; 29.834s t/a/y|425; 29.834s t/a/y|426; 29.834s t/a/y|427; 29.834s t/b/x|428; 29.834s t/b/y|429; 29.834s t/b/x|430; 29.834s t/b/x|431"
- "29.834s t/b/y|432; 29.834s t/a/y|433; 29.834s t/a/x retain|434; 29.834s t/b/y|435; 29.834s t/b/y|436; 29.834s t/a/x retain|437; 29.834s t/a/y|438; 29.834s t/a/y|439"
- "29.834s t/b/y|440; 29.834s t/b/y|441; 29.834s t/b/y|442; 29.834s t/a/x retain|443; 29.834s t/b/x|444; 29.834s t/b/y|445; 29.834s t/b/y|446; 29.834s t/b/y|447"
- "29.834s t/b/y|448; 29.834s t/b/x|449; 29.834s t/b/y|450; 29.834s t/a/x retain|451; 29.834s t/b/y|452; 29.834s t/b/y|453; 29.834s t/b/y|454; 29.834s t/b/x|455"
- "29.834s t/a/y|456; 29.834s t/a/y|457; 29.834s t/a/y|458; 29.834s t/a/y|459; 29.84s t/a/y|460; 29.843s t/b/y|461; 29.863s t/a/x retain|462; 29.868s t/a/x retain|463"
- "29.881s t/b/y|464; 29.881s t/b/y|465; 29.882s t/a/x retain|466; 29.883s t/b/x|467; 29.886s t/a/x retain|468; 29.887s t/a/y|469; 29.887s t/b/y|470; 29.887s t/a/y|471"
- "29.889s t/b/y|472; 29.889s t/a/x retain|473; 29.9s t/b/y|474; 29.9s t/a/x retain|475; 29.901s t/b/y|476; 29.905s t/b/y|477; 29.906s t/b/y|478; 29.908s t/a/y|479"
- "29.915s t/b/x|480; 29.923s t/a/y|481; 29.927s t/a/x retain|482; 29.936s t/a/x retain|483; 29.947s t/a/x retain|484; 29.948s t/b/x|485; 29.95s t/b/x|486; 29.953s t/a/x retain|487"
- "29.957s t/a/y|488; 29.974s t/a/x retain|489; 30.005s t/b/y|490; 30.013s t/b/x|491; 30.013s t/a/x retain|492; 30.024s t/b/x|493; 30.026s t/a/x retain|494; 30.041s t/b/y|495"
- "30.06s t/a/x retain|496; 30.061s t/b/x|497; 30.061s t/a/y|498; 30.069s t/a/x retain|499; 30.075s t/b/x|500; 30.08s t/b/x|501; 30.08s t/b/y|502; 30.082s t/a/x retain|503"
- "30.083s t/b/y|504; 30.094s t/b/x|505; 30.094s t/b/y|506; 30.096s t/a/y|507; 30.098s t/b/y|508; 30.098s t/a/x retain|509; 30.098s t/b/y|510; 30.098s t/a/x retain|511"
- "30.098s t/a/x retain|512; 30.098s t/a/y|513; 30.098s t/b/x|514; 30.098s t/b/x|515; 30.098s t/b/y|516; 30.098s t/b/y|517; 30.098s t/b/y|518; 30.098s t/a/x retain|519"
- "30.098s t/b/x|520; 30.098s t/b/y|521; 30.098s t/b/y|522; 30.098s t/b/x|523; 30.098s t/b/y|524; 30.098s t/a/x retain|525; 30.098s t/b/x|526; 30.098s t/b/y|527"
- "30.098s t/b/y|528; 30.098s t/a/x retain|529; 30.098s t/b/x|530; 30.098s t/b/y|531; 30.098s t/a/y|532; 30.098s t/b/y|533; 30.098s t/b/x|534; 30.098s t/a/x retain|535"
- "30.098s t/a/x retain|536; 30.098s t/a/x retain|537; 30.098s t/b/y|538; 30.098s t/b/x|539; 30.098s t/b/x|540; 30.098s t/a/y|541; 30.098s t/b/x|542; 30.098s t/b/x|543"
- "30.098s t/a/y|544; 30.098s t/a/x retain|545; 30.098s t/b/y|546; 30.098s t/a/x retain|547; 30.098s t/a/y|548; 30.098s t/b/y|549; 30.098s t/a/y|550; 30.098s t/a/y|551"
- "30.098s t/b/y|552; 30.098s t/b/x|553; 30.098s t/b/x|554; 30.098s t/b/y|555; 30.098s t/b/x|556; 30.098s t/a/x retain|557; 30.098s t/b/x|558; 30.098s t/b/y|559"
- "30.098s t/a/y|560; 30.098s t/a/x retain|561; 30.098s t/b/x|562; 30.098s t/b/x|563; 30.098s t/b/y|564; 30.098s t/b/y|565; 30.098s t/a/y|566; 30.098s t/b/x|567"
- "30.098s t/b/y|568; 30.098s t/b/y|569; 30.098s t/b/x|570; 30.098s t/b/y|571; 30.098s t/b/y|572; 30.098s t/b/y|573; 30.098s t/b/x|574; 30.098s t/a/y|575"
- "30.098s t/b/x|576; 30.098s t/b/x|577; 30.098s t/a/y|578; 30.098s t/a/x retain|579; 30.098s t/b/y|580; 30.098s t/b/y|581; 30.098s t/a/y|582; 30.098s t/a/y|583"
- "30.098s t/b/x|584; 30.098s t/a/x retain|585; 30.098s t/b/x|586; 30.098s t/a/x retain|587; 30.098s t/a/x retain|588; 30.098s t/b/x|589; 30.098s t/b/x|590; 30.098s t/b/x|591"
- "30.098s t/b/y|592; 30.098s t/b/x|593; 30.098s t/b/x|594; 30.098s t/b/x|595; 30.098s t/b/x|596; 30.098s t/b/y|597; 30.098s t/a/x retain|598; 30.098s t/a/y|599"
- "30.098s t/a/y|600; 30.098s t/b/x|601; 30.098s t/a/y|602; 30.098s t/a/y|603; 30.098s t/a/x retain|604; 30.098s t/a/x retain|605; 30.098s t/a/x retain|606; 30.098s t/a/y|607"
- "30.098s t/b/x|608; 30.098s t/b/y|609; 30.098s t/b/x|610; 30.098s t/a/y|611; 30.098s t/a/x retain|612; 30.098s t/a/x retain|613; 30.098s t/b/y|614; 30.098s t/a/x retain|615"
- "30.098s t/a/y|616; 30.098s t/b/x|617; 30.098s t/a/x retain|618; 30.098s t/b/y|619; 30.098s t/b/x|620; 30.098s t/b/x|621; 30.098s t/a/y|622; 30.098s t/b/x|623"
- "30.098s t/a/y|624; 30.098s t/a/x retain|625; 30.098s t/a/x retain|626; 30.098s t/a/y|627; 30.098s t/a/y|628; 30.098s t/a/y|629; 30.098s t/b/y|630; 30.098s t/b/x|631"
- "30.098s t/b/x|632; 30.098s t/a/y|633; 30.098s t/a/y|634; 30.098s t/b/y|635; 30.098s t/b/x|636; 30.098s t/b/x|637; 30.098s t/a/y|638; 30.098s t/a/x retain|639"
- "30.098s t/b/y|640; 30.098s t/a/y|641; 30.098s t/b/x|642; 30.098s t/a/y|643; 30.098s t/a/x retain|644; 30.098s t/a/x retain|645; 30.098s t/a/y|646; 30.098s t/a/x retain|647"
- "30.098s t/b/y|648; 30.098s t/b/x|649; 30.098s t/b/x|650; 30.098s t/b/x|651; 30.098s t/b/y|652; 30.098s t/b/x|653; 30.098s t/a/y|654; 30.098s t/b/y|655"
- "30.098s t/a/y|656; 30.098s t/b/y|657; 30.105s t/a/x retain|658; 30.111s t/b/x|659; 30.114s t/a/x retain|660; 30.118s t/a/x retain|661; 30.121s t/b/y|662; 30.127s t/b/y|663"
- "30.175s t/a/y|664; 30.185s t/a/y|665; 30.226s t/b/y|666; 30.231s t/b/x|667; 30.24s t/b/y|668; 30.267s t/a/y|669; 30.313s t/b/x|670; 30.327s t/a/y|671"
- "30.335s t/a/x retain|672; 30.341s t/a/x retain|673; 30.359s t/a/y|674; 30.359s t/a/y|675; 30.374s t/a/y|676; 30.38s t/a/y|677; 30.381s t/b/y|678; 30.383s t/a/x retain|679"
- "30.384s t/b/x|680; 30.384s t/a/y|681; 30.385s t/b/y|682; 30.394s t/b/y|683; 30.396s t/a/y|684; 30.397s t/b/x|685; 30.399s t/a/y|686; 30.409s t/a/y|687"
- "30.416s t/b/x|688; 30.431s t/a/x retain|689; 30.438s t/b/x|690; 30.443s t/b/x|691; 30.45s t/b/x|692; 30.45s t/b/x|693; 30.482s t/a/x retain|694; 30.49s t/b/x|695"
- "30.492s t/a/y|696; 30.494s t/a/x retain|697; 30.495s t/a/y|698; 30.54s t/b/y|699; 30.547s t/b/y|700; 30.548s t/a/x retain|701; 30.639s t/b/x|702; 30.641s t/b/x|703"
- "30.645s t/b/x|704; 30.673s t/b/x|705; 30.695s t/a/y|706; 30.717s t/b/x|707; 30.795s t/a/x retain|708; 30.843s t/b/y|709; 30.855s t/a/y|710; 30.985s t/a/y|711"
- "31.101s t/b/y|712; 31.294s t/b/y|713; 31.309s t/a/x retain|714; 31.543s t/b/y|715; 31.596s t/b/x|716; 31.666s t/b/y|717; 31.691s t/a/x retain|718; 31.696s t/b/x|719"
- "31.729s t/b/x|720; 31.783s t/b/y|721; 31.941s t/b/x|722; 31.975s t/a/y|723; 32.008s t/a/x|724; 32.019s t/a/y|725; 32.049s t/b/x|726; 32.059s t/b/x|727"
- "32.061s t/a/y|728; 32.062s t/b/y|729; 32.12s t/a/x|730; 32.12s t/b/x|731; 32.123s t/b/y|732; 32.135s t/a/y|733; 32.16s t/b/x|734; 32.16s t/b/x|735"
- "32.168s t/b/x|736; 32.169s t/a/x|737; 32.169s t/a/x|738; 32.174s t/a/y|739; 32.177s t/a/x|740; 32.177s t/b/y|741; 32.177s t/b/y|742; 32.177s t/a/x|743"
- "32.186s t/b/x|744; 32.187s t/a/y|745; 32.188s t/a/x|746; 32.193s t/b/y|747; 32.196s t/b/x|748; 32.201s t/b/y|749; 32.202s t/a/y|750; 32.207s t/b/x|751"
- "32.211s t/b/y|752; 32.221s t/b/y|753; 32.235s t/b/y|754; 32.263s t/b/y|755; 32.277s t/b/x|756; 32.469s t/b/y|757; 32.52s t/a/x|758; 32.522s t/a/y|759"
- "32.564s t/b/x|760; 32.617s t/b/y|761; 32.661s t/a/y|762; 32.845s t/a/y|763; 32.847s t/a/y|764; 32.954s t/a/y|765; 33.064s t/b/y|766; 33.193s t/b/x|767"
- "33.585s t/b/y|768; 33.833s t/b/y|769; 33.878s t/b/y|770; 33.88s t/a/x|771; 34.051s t/b/y|772; 34.107s t/a/y|773; 34.435s t/a/x|774; 34.448s t/b/x|775"
- "34.942s t/a/x|776; 34.991s t/b/y|777; 35.748s t/b/y|778; 36.002s t/a/x|779; 36.076s t/a/y|780; 36.494s t/a/x|781; 36.652s t/a/x|782; 36.719s t/a/x|783"
- "36.864s t/b/y|784; 37.562s t/a/x|785; 37.651s t/b/y|786; 38.185s t/b/x|787; 38.483s t/a/y|788; 38.509s t/a/y|789; 39.118s t/a/y|790; 39.893s t/a/y|791"
- "40.639s t/a/x|792; 41.09s t/b/y|793; 41.57s t/a/y|794; 42.588s t/a/x|795; 42.869s t/a/y|796; 43.506s t/a/y|797; 43.705s t/a/y|798; 44.91s t/b/y|799"
- "45.833s t/b/x|800; 46.521s t/b/x|801; 46.872s t/a/y|802; 51.04s t/b/x|803; 54.347s t/b/y|804; 56.603s t/a/x|805; 57.284s t/a/x|806; 57.764s t/a/y|807"
- "57.814s t/a/y|808; 59.067s t/a/x|809"
