# I33: declared edits have caused QueueOrphaned
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/x"],"receivers":["one"],"source":"in2"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.803s","lasts":"3.925s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"653ms","trouble":{"Change":{"by":"Reload","choice":9675,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
- {"at":"12.563s","lasts":"109.272s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"15.285s","lasts":"1.228s","trouble":{"Change":{"by":"Stop","choice":4706,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V5"
- "V311"
receive_maximum: 2
seed: 2405855843
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4.025s t/b/y retain|0; 4.743s t/a/y retain|1; 4.868s t/b/x|2; 6.793s t/b/y retain|3; 6.812s t/a/y retain|4; 6.86s t/b/y retain|5; 7.432s t/b/x|6; 7.768s t/a/x|7"
- "8.031s t/a/x|8; 8.622s t/a/y retain|9; 8.855s t/b/x|10; 8.866s t/a/y retain|11; 8.882s t/a/x|12; 8.978s t/b/x|13; 9.074s t/b/x|14; 9.095s t/b/y retain|15"
- "9.129s t/a/y retain|16; 9.182s t/b/y retain|17; 9.229s t/a/x|18; 9.288s t/b/x|19; 9.354s t/b/y retain|20; 9.578s t/b/x|21; 9.686s t/a/y retain|22; 9.773s t/a/y retain|23"
- "9.803s t/a/x|24; 9.817s t/a/x|25; 9.833s t/a/y retain|26; 9.922s t/b/x|27; 9.954s t/a/x|28; 9.961s t/a/x|29; 9.964s t/b/y retain|30; 9.974s t/a/y retain|31"
- "9.976s t/b/y retain|32; 9.981s t/b/x|33; 9.981s t/a/y retain|34; 9.983s t/a/y retain|35; 9.987s t/b/x|36; 9.994s t/a/y retain|37; 9.994s t/b/x|38; 9.995s t/b/x|39"
- "9.995s t/b/x|40; 9.995s t/b/y retain|41; 9.998s t/a/y retain|42; 9.998s t/a/x|43; 9.998s t/b/x|44; 10.009s t/a/x|45; 10.011s t/a/x|46; 10.011s t/a/y retain|47"
- "10.014s t/a/y retain|48; 10.016s t/b/x|49; 10.016s t/b/y retain|50; 10.024s t/b/y retain|51; 10.033s t/a/x|52; 10.034s t/b/x|53; 10.036s t/a/x|54; 10.057s t/a/x|55"
- "10.099s t/a/x|56; 10.128s t/b/x|57; 10.136s t/b/y retain|58; 10.186s t/b/y retain|59; 10.186s t/a/y retain|60; 10.294s t/a/x|61; 10.326s t/a/y retain|62; 10.393s t/b/x|63"
- "10.398s t/b/y retain|64; 10.425s t/b/y retain|65; 10.564s t/a/y retain|66; 10.595s t/a/y retain|67; 10.632s t/a/x|68; 10.639s t/b/y retain|69; 10.641s t/b/y retain|70; 10.641s t/a/y retain|71"
- "10.641s t/a/x|72; 10.641s t/b/x|73; 10.641s t/b/y retain|74; 10.641s t/b/y retain|75; 10.641s t/a/y retain|76; 10.641s t/a/y retain|77; 10.641s t/b/y retain|78; 10.641s t/a/x|79"
- "10.641s t/b/x|80; 10.641s t/a/y retain|81; 10.641s t/b/y retain|82; 10.641s t/b/y retain|83; 10.641s t/a/x|84; 10.641s t/a/y retain|85; 10.641s t/a/x|86; 10.641s t/a/x|87"
- "10.641s t/b/y retain|88; 10.641s t/b/y retain|89; 10.641s t/a/y retain|90; 10.641s t/a/y retain|91; 10.641s t/b/x|92; 10.641s t/a/x|93; 10.641s t/a/x|94; 10.641s t/b/x|95"
- "10.641s t/a/x|96; 10.641s t/a/x|97; 10.641s t/b/y retain|98; 10.641s t/a/x|99; 10.641s t/a/x|100; 10.641s t/a/y retain|101; 10.641s t/b/x|102; 10.641s t/b/y retain|103"
- "10.641s t/a/y retain|104; 10.641s t/a/x|105; 10.641s t/a/y retain|106; 10.641s t/a/x|107; 10.641s t/a/y retain|108; 10.641s t/a/x|109; 10.644s t/b/y retain|110; 10.644s t/b/x|111"
- "10.646s t/b/y retain|112; 10.646s t/a/y retain|113; 10.646s t/b/y retain|114; 10.646s t/a/x|115; 10.646s t/b/x|116; 10.65s t/b/x|117; 10.65s t/b/y retain|118; 10.65s t/b/y retain|119"
- "10.652s t/a/x|120; 10.66s t/a/y retain|121; 10.664s t/b/x|122; 10.666s t/a/y retain|123; 10.667s t/a/x|124; 10.67s t/b/x|125; 10.677s t/b/y retain|126; 10.681s t/a/y retain|127"
- "10.681s t/a/x|128; 10.702s t/a/x|129; 10.711s t/b/x|130; 10.718s t/a/x|131; 10.725s t/b/x|132; 10.748s t/b/x|133; 10.768s t/a/y retain|134; 10.777s t/a/y retain|135"
- "10.817s t/b/x|136; 10.822s t/b/x|137; 10.924s t/b/y retain|138; 10.994s t/a/y retain|139; 10.997s t/b/x|140; 11.005s t/b/x|141; 11.082s t/a/x|142; 11.11s t/b/y retain|143"
- "11.28s t/b/y retain|144; 11.304s t/a/x|145; 11.647s t/a/x|146; 11.689s t/a/x|147; 11.824s t/a/x|148; 11.834s t/a/x|149; 11.884s t/b/x|150; 11.934s t/b/y retain|151"
- "11.96s t/b/y retain|152; 12.067s t/a/x|153; 12.202s t/a/y retain|154; 12.299s t/a/x|155; 12.74s t/a/y retain|156; 12.909s t/a/x|157; 12.95s t/a/y retain|158; 12.957s t/b/y retain|159"
- "13.501s t/b/y retain|160; 13.701s t/a/x|161; 13.753s t/a/x|162; 13.819s t/a/y retain|163; 14.026s t/b/y retain|164; 14.311s t/a/x|165; 14.523s t/a/y retain|166; 14.621s t/b/x|167"
- "14.667s t/b/x|168; 14.675s t/b/y retain|169; 14.797s t/a/x|170; 14.825s t/a/y retain|171; 14.841s t/a/y retain|172; 14.882s t/b/y retain|173; 14.981s t/a/x|174; 14.983s t/b/y retain|175"
- "15.026s t/a/y retain|176; 15.127s t/a/y retain|177; 15.163s t/a/y retain|178; 15.171s t/a/x|179; 15.173s t/b/y retain|180; 15.217s t/b/x|181; 15.235s t/b/x|182; 15.242s t/b/x|183"
- "15.25s t/a/y retain|184; 15.255s t/b/y retain|185; 15.27s t/a/x|186; 15.278s t/b/y retain|187; 15.281s t/a/x|188; 15.282s t/b/x|189; 15.282s t/a/y retain|190; 15.284s t/a/y retain|191"
- "15.285s t/a/y retain|192; 15.285s t/a/y retain|193; 15.285s t/b/x|194; 15.285s t/a/y retain|195; 15.285s t/a/y retain|196; 15.285s t/b/x|197; 15.285s t/a/x|198; 15.285s t/b/y retain|199"
- "15.285s t/a/y retain|200; 15.285s t/a/y retain|201; 15.285s t/b/x|202; 15.285s t/b/y retain|203; 15.285s t/a/y retain|204; 15.285s t/a/x|205; 15.285s t/a/x|206; 15.285s t/b/x|207"
- "15.285s t/b/x|208; 15.285s t/a/y retain|209; 15.285s t/a/x|210; 15.285s t/b/x|211; 15.285s t/b/x|212; 15.285s t/b/y retain|213; 15.285s t/b/x|214; 15.285s t/b/x|215"
- "15.285s t/b/y retain|216; 15.285s t/a/y retain|217; 15.285s t/b/y retain|218; 15.285s t/a/x|219; 15.285s t/b/y retain|220; 15.285s t/a/y retain|221; 15.285s t/a/x|222; 15.285s t/b/x|223"
- "15.285s t/b/y retain|224; 15.285s t/b/y retain|225; 15.285s t/a/x|226; 15.285s t/a/y retain|227; 15.285s t/b/x|228; 15.285s t/b/y retain|229; 15.285s t/b/y retain|230; 15.285s t/a/x|231"
- "15.293s t/a/x|232; 15.294s t/a/y retain|233; 15.295s t/a/y retain|234; 15.297s t/b/y retain|235; 15.299s t/a/y retain|236; 15.316s t/b/y retain|237; 15.32s t/a/x|238; 15.322s t/a/x|239"
- "15.324s t/b/y retain|240; 15.347s t/b/y retain|241; 15.399s t/b/x|242; 15.451s t/b/y retain|243; 15.471s t/a/x|244; 15.487s t/a/y retain|245; 15.519s t/b/x|246; 15.553s t/a/y retain|247"
- "15.613s t/b/x|248; 15.643s t/b/x|249; 15.987s t/b/x|250; 16.038s t/a/x|251; 16.06s t/a/y retain|252; 16.113s t/b/x|253; 16.12s t/a/x|254; 16.143s t/b/x|255"
- "16.162s t/b/y retain|256; 16.185s t/a/y retain|257; 16.226s t/b/x|258; 16.269s t/a/y retain|259; 16.278s t/a/y retain|260; 16.449s t/b/y retain|261; 16.463s t/a/y|262; 16.472s t/b/y retain|263"
- "16.472s t/b/x|264; 16.475s t/b/y retain|265; 16.481s t/b/x|266; 16.486s t/a/x|267; 16.486s t/b/x|268; 16.486s t/a/x|269; 16.486s t/b/x|270; 16.486s t/b/x|271"
- "16.486s t/a/y|272; 16.486s t/a/y|273; 16.486s t/b/x|274; 16.486s t/a/x|275; 16.486s t/b/x|276; 16.486s t/b/y retain|277; 16.486s t/b/x|278; 16.486s t/a/y|279"
- "16.486s t/b/x|280; 16.486s t/a/x|281; 16.486s t/a/y|282; 16.486s t/a/y|283; 16.486s t/a/y|284; 16.486s t/b/x|285; 16.486s t/b/y retain|286; 16.486s t/a/x|287"
- "16.486s t/a/x|288; 16.486s t/b/x|289; 16.486s t/a/y|290; 16.486s t/a/x|291; 16.486s t/a/x|292; 16.486s t/b/y retain|293; 16.486s t/a/x|294; 16.486s t/b/y retain|295"
- "16.486s t/a/y|296; 16.486s t/a/y|297; 16.486s t/b/y retain|298; 16.486s t/a/y|299; 16.486s t/a/x|300; 16.486s t/b/y retain|301; 16.486s t/b/x|302; 16.486s t/a/x|303"
- "16.486s t/a/x|304; 16.486s t/a/y|305; 16.486s t/b/x|306; 16.486s t/a/x|307; 16.486s t/a/x|308; 16.486s t/b/y retain|309; 16.486s t/a/y|310; 16.486s t/a/y|311"
- "16.486s t/b/y retain|312; 16.486s t/a/y|313; 16.486s t/b/y retain|314; 16.486s t/b/x|315; 16.486s t/a/x|316; 16.486s t/a/x|317; 16.486s t/b/y retain|318; 16.486s t/b/y retain|319"
- "16.486s t/a/y|320; 16.486s t/b/x|321; 16.486s t/a/y|322; 16.486s t/a/x|323; 16.486s t/b/x|324; 16.486s t/b/y retain|325; 16.486s t/a/x|326; 16.486s t/a/x|327"
- "16.486s t/a/y|328; 16.486s t/a/y|329; 16.486s t/a/x|330; 16.486s t/a/x|331; 16.486s t/a/y|332; 16.486s t/a/y|333; 16.486s t/b/y retain|334; 16.486s t/b/y retain|335"
- "16.486s t/b/x|336; 16.486s t/a/y|337; 16.486s t/a/y|338; 16.486s t/a/x|339; 16.486s t/b/x|340; 16.486s t/a/x|341; 16.486s t/a/x|342; 16.486s t/b/y retain|343"
- "16.486s t/b/y retain|344; 16.486s t/a/y|345; 16.486s t/b/y retain|346; 16.486s t/b/x|347; 16.486s t/a/x|348; 16.486s t/b/y retain|349; 16.486s t/a/x|350; 16.486s t/b/y retain|351"
- "16.486s t/b/y retain|352; 16.486s t/b/y retain|353; 16.486s t/b/x|354; 16.486s t/a/x|355; 16.486s t/a/x|356; 16.486s t/a/y|357; 16.486s t/a/x|358; 16.486s t/a/x|359"
- "16.486s t/b/x|360; 16.486s t/a/y|361; 16.486s t/b/y retain|362; 16.486s t/a/x|363; 16.486s t/a/y|364; 16.486s t/a/x|365; 16.486s t/a/x|366; 16.486s t/b/x|367"
- "16.486s t/a/y|368; 16.486s t/b/y retain|369; 16.486s t/a/x|370; 16.486s t/a/y|371; 16.486s t/a/y|372; 16.486s t/a/y|373; 16.486s t/a/y|374; 16.486s t/b/x|375"
- "16.486s t/a/x|376; 16.486s t/b/y retain|377; 16.486s t/b/y retain|378; 16.486s t/a/x|379; 16.486s t/b/y retain|380; 16.486s t/a/x|381; 16.486s t/b/y retain|382; 16.486s t/b/y retain|383"
- "16.486s t/a/y|384; 16.486s t/a/y|385; 16.486s t/a/x|386; 16.486s t/b/x|387; 16.486s t/b/y retain|388; 16.486s t/a/y|389; 16.486s t/b/y retain|390; 16.486s t/b/y retain|391"
- "16.486s t/a/x|392; 16.486s t/b/x|393; 16.486s t/b/y retain|394; 16.486s t/b/x|395; 16.486s t/b/y retain|396; 16.486s t/b/x|397; 16.486s t/a/y|398; 16.486s t/b/y retain|399"
- "16.486s t/b/y retain|400; 16.486s t/b/x|401; 16.486s t/a/y|402; 16.486s t/a/x|403; 16.486s t/b/x|404; 16.486s t/b/x|405; 16.486s t/a/x|406; 16.486s t/a/x|407"
- "16.486s t/a/x|408; 16.486s t/b/x|409; 16.486s t/b/y retain|410; 16.486s t/a/y|411; 16.486s t/a/y|412; 16.486s t/b/y retain|413; 16.486s t/b/x|414; 16.486s t/b/x|415"
- "16.486s t/a/x|416; 16.491s t/b/x|417; 16.498s t/a/y|418; 16.498s t/a/x|419; 16.501s t/b/y retain|420; 16.507s t/a/x|421; 16.508s t/b/y retain|422; 16.51s t/b/y retain|423"
- "16.51s t/a/x|424; 16.511s t/a/x|425; 16.511s t/b/y retain|426; 16.511s t/b/y retain|427; 16.511s t/b/x|428; 16.512s t/b/x|429; 16.512s t/a/x|430; 16.523s t/a/x|431"
- "16.524s t/a/x|432; 16.532s t/b/y retain|433; 16.536s t/a/y|434; 16.543s t/b/x|435; 16.557s t/b/x|436; 16.558s t/a/y|437; 16.564s t/a/y|438; 16.567s t/b/y retain|439"
- "16.574s t/b/y retain|440; 16.583s t/a/y|441; 16.607s t/a/y|442; 16.609s t/b/y retain|443; 16.611s t/b/y retain|444; 16.617s t/a/y|445; 16.62s t/b/y retain|446; 16.629s t/a/y|447"
- "16.633s t/b/y retain|448; 16.646s t/a/x|449; 16.651s t/b/x|450; 16.652s t/a/x|451; 16.653s t/b/y retain|452; 16.653s t/b/y retain|453; 16.655s t/a/x|454; 16.655s t/a/y|455"
- "16.656s t/b/y retain|456; 16.659s t/a/y|457; 16.669s t/b/y retain|458; 16.67s t/b/x|459; 16.681s t/b/x|460; 16.686s t/b/y retain|461; 16.687s t/a/y|462; 16.713s t/b/y retain|463"
- "16.715s t/b/y retain|464; 16.772s t/a/x|465; 16.778s t/b/x|466; 16.878s t/a/y|467; 16.902s t/a/x|468; 16.902s t/a/x|469; 16.938s t/b/y retain|470; 16.96s t/a/x|471"
- "16.996s t/a/x|472; 17.01s t/b/x|473; 17.056s t/b/y retain|474; 17.112s t/b/x|475; 17.118s t/b/y retain|476; 17.14s t/b/x|477; 17.206s t/b/x|478; 17.271s t/b/y retain|479"
- "17.289s t/a/x|480; 17.315s t/a/x|481; 17.334s t/a/x|482; 17.346s t/a/y|483; 17.356s t/b/y retain|484; 17.412s t/a/y|485; 17.474s t/a/y|486; 17.533s t/a/y|487"
- "17.567s t/b/y retain|488; 17.748s t/a/y|489; 18.146s t/a/y|490; 18.161s t/a/y|491; 18.216s t/a/x|492; 18.283s t/b/y retain|493; 18.351s t/a/y|494; 18.407s t/a/x|495"
- "18.49s t/b/y retain|496; 18.543s t/b/y retain|497; 18.546s t/b/x|498; 19.357s t/a/x|499; 19.607s t/b/y retain|500; 19.848s t/a/x|501; 19.95s t/b/y retain|502; 20.019s t/b/y retain|503"
- "20.349s t/a/y|504; 21.804s t/a/x|505; 22.511s t/b/y retain|506; 22.862s t/b/y retain|507; 22.909s t/b/y retain|508; 23.527s t/a/x|509; 23.807s t/a/y|510; 24.847s t/a/x|511"
- "25.48s t/b/y retain|512; 25.614s t/a/y|513; 25.616s t/a/x|514; 27.868s t/a/x|515; 28.478s t/a/x|516; 29.363s t/b/x|517; 30.834s t/a/x|518; 32.241s t/a/y|519"
- "32.466s t/a/x|520; 33.721s t/a/x|521; 33.829s t/b/x|522; 33.951s t/b/x|523; 36.022s t/b/x|524; 37.002s t/a/x|525; 37.9s t/b/x|526; 40.373s t/a/y|527"
- "40.449s t/b/x|528; 42.801s t/a/y|529; 47.407s t/a/x|530; 49.299s t/b/x|531; 51.812s t/a/y|532; 52.431s t/b/x|533; 52.443s t/a/y|534; 52.483s t/b/x|535"
- "54.17s t/a/y|536; 54.331s t/a/x|537; 54.471s t/b/x|538; 54.52s t/b/y retain|539; 54.661s t/a/y|540; 54.792s t/a/y|541; 54.817s t/b/y retain|542; 54.822s t/a/x|543"
- "54.822s t/a/x|544; 54.859s t/a/x|545; 54.906s t/a/x|546; 55.041s t/b/x|547; 55.152s t/a/y|548; 55.233s t/b/x|549; 55.247s t/b/y retain|550; 55.248s t/a/x|551"
- "55.253s t/b/x|552; 55.273s t/b/x|553; 55.293s t/b/y retain|554; 55.297s t/b/y retain|555; 55.305s t/b/y retain|556; 55.306s t/b/x|557; 55.309s t/a/x|558; 55.309s t/a/x|559"
- "55.309s t/a/x|560; 55.309s t/a/y|561; 55.309s t/b/y retain|562; 55.309s t/b/y retain|563; 55.309s t/a/x|564; 55.309s t/b/y retain|565; 55.309s t/b/y retain|566; 55.309s t/a/y|567"
- "55.309s t/b/x|568; 55.309s t/a/x|569; 55.309s t/b/y retain|570; 55.309s t/b/y retain|571; 55.309s t/a/y|572; 55.309s t/b/y retain|573; 55.309s t/b/y retain|574; 55.309s t/a/y|575"
- "55.309s t/b/y retain|576; 55.309s t/a/y|577; 55.309s t/b/x|578; 55.309s t/b/y retain|579; 55.309s t/b/x|580; 55.309s t/a/y|581; 55.309s t/a/y|582; 55.309s t/b/x|583"
- "55.309s t/b/x|584; 55.309s t/b/x|585; 55.309s t/a/x|586; 55.309s t/b/y retain|587; 55.309s t/a/y|588; 55.309s t/a/x|589; 55.309s t/a/y|590; 55.309s t/b/x|591"
- "55.309s t/b/x|592; 55.309s t/b/x|593; 55.309s t/b/x|594; 55.309s t/a/x|595; 55.309s t/b/x|596; 55.309s t/a/y|597; 55.31s t/a/x|598; 55.31s t/a/x|599"
- "55.32s t/a/x|600; 55.324s t/a/y|601; 55.326s t/b/y retain|602; 55.326s t/b/y retain|603; 55.333s t/a/x|604; 55.335s t/b/y retain|605; 55.337s t/a/x|606; 55.371s t/a/x|607"
- "55.381s t/b/y retain|608; 55.391s t/b/y retain|609; 55.459s t/b/y retain|610; 55.485s t/b/x|611; 55.512s t/a/y|612; 55.518s t/a/x|613; 55.599s t/a/x|614; 55.645s t/a/y|615"
- "55.804s t/b/y retain|616; 55.842s t/a/x|617; 55.849s t/a/y|618; 56.41s t/a/x|619; 56.661s t/b/y retain|620; 56.727s t/a/y|621; 57.009s t/b/y retain|622; 57.725s t/b/x|623"
- "59.02s t/b/y retain|624; 60.915s t/b/y retain|625; 67.739s t/b/x|626; 70.513s t/a/y|627; 83.946s t/a/x|628; 84.198s t/b/x|629"
