# The configuration changes while the database is away, or beside a replica with the old file.
bindings: []
changes: {"first":[{"filters":["t/+/+"],"receivers":["one","two"],"source":"in2"}],"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"1.143s","lasts":"9.909s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"12.422s","trouble":{"Change":{"by":"Reload","choice":6681,"cleans_up":false,"declared":true,"edit":"Split"}}}
- {"at":"10.098s","lasts":"198ms","trouble":"Kill"}
- {"at":"51.793s","lasts":"9.551s","trouble":{"Refused":"east"}}
- {"at":"57.099s","lasts":"22.755s","trouble":{"Refused":"source"}}
- {"at":"58.234s","lasts":"60ms","trouble":{"Change":{"by":"Stop","choice":1016,"cleans_up":false,"declared":true,"edit":"Move"}}}
- {"at":"67.524s","lasts":"4.277s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"69.388s","lasts":"10.508s","trouble":{"Refused":"west"}}
- {"at":"70.39s","lasts":"30ms","trouble":{"Change":{"by":"Kill","choice":2170,"cleans_up":false,"declared":true,"edit":"RenameRoute"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V311"
receive_maximum: 20
seed: 2406741375
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.114s t/a/x retain|0; 4.069s t/b/x retain|1; 6.02s t/b/y retain|2; 6.177s t/a/y|3; 7.315s t/b/y retain|4; 7.615s t/a/y|5; 8.332s t/a/x retain|6; 8.569s t/b/x retain|7"
- "8.613s t/a/x retain|8; 8.86s t/a/y|9; 9.076s t/a/y|10; 9.309s t/a/x retain|11; 9.35s t/b/x retain|12; 9.528s t/a/y|13; 9.603s t/a/y|14; 9.72s t/a/x retain|15"
- "9.721s t/b/y retain|16; 9.73s t/b/x retain|17; 9.872s t/b/x retain|18; 9.926s t/b/x retain|19; 9.937s t/a/x retain|20; 9.969s t/a/x retain|21; 9.97s t/a/x retain|22; 9.975s t/b/y retain|23"
- "9.983s t/a/y|24; 9.987s t/b/y retain|25; 9.991s t/a/x retain|26; 9.994s t/b/y retain|27; 9.995s t/b/y retain|28; 9.998s t/a/x retain|29; 9.998s t/b/x retain|30; 9.998s t/b/y retain|31"
- "9.998s t/b/x retain|32; 9.998s t/b/y retain|33; 9.998s t/b/y retain|34; 9.998s t/a/y|35; 9.998s t/b/x retain|36; 9.998s t/a/x retain|37; 9.998s t/a/y|38; 9.998s t/a/x retain|39"
- "9.998s t/a/y|40; 9.998s t/a/y|41; 9.998s t/a/x retain|42; 9.998s t/b/y retain|43; 9.998s t/b/x retain|44; 9.998s t/a/y|45; 9.998s t/a/x retain|46; 9.998s t/b/y retain|47"
- "9.998s t/b/x retain|48; 9.998s t/a/x retain|49; 9.998s t/b/x retain|50; 9.998s t/a/y|51; 9.998s t/a/y|52; 9.998s t/b/y retain|53; 9.998s t/b/y retain|54; 9.998s t/a/y|55"
- "9.998s t/b/y retain|56; 9.998s t/b/x retain|57; 9.998s t/a/x retain|58; 9.998s t/b/y retain|59; 9.998s t/b/x retain|60; 9.998s t/a/y|61; 9.998s t/b/x retain|62; 9.998s t/b/x retain|63"
- "9.998s t/a/y|64; 9.998s t/b/y retain|65; 9.998s t/b/y retain|66; 9.998s t/a/y|67; 9.998s t/b/y retain|68; 9.998s t/a/y|69; 9.998s t/a/y|70; 9.998s t/a/x retain|71"
- "9.998s t/b/y retain|72; 9.998s t/b/x retain|73; 9.998s t/b/x retain|74; 9.998s t/a/y|75; 9.998s t/a/y|76; 9.998s t/b/y retain|77; 9.998s t/b/x retain|78; 9.998s t/a/y|79"
- "9.998s t/a/y|80; 9.998s t/b/y retain|81; 9.998s t/b/y retain|82; 9.998s t/b/y retain|83; 9.998s t/a/y|84; 9.998s t/b/x retain|85; 9.998s t/a/x retain|86; 9.998s t/b/y retain|87"
- "9.998s t/b/y retain|88; 9.998s t/a/y|89; 9.998s t/b/x retain|90; 9.998s t/a/y|91; 9.998s t/a/y|92; 9.998s t/b/x retain|93; 9.998s t/a/y|94; 9.998s t/b/x retain|95"
- "9.998s t/b/x retain|96; 9.998s t/a/y|97; 9.998s t/b/x retain|98; 9.998s t/a/y|99; 9.998s t/a/y|100; 9.998s t/a/x retain|101; 9.998s t/a/y|102; 9.998s t/b/x retain|103"
- "9.998s t/a/y|104; 9.998s t/b/x retain|105; 9.998s t/a/y|106; 9.998s t/a/x retain|107; 9.998s t/b/x retain|108; 9.998s t/b/y retain|109; 9.998s t/b/x retain|110; 9.998s t/b/y retain|111"
- "9.998s t/a/y|112; 9.998s t/a/y|113; 9.998s t/a/y|114; 9.998s t/a/y|115; 9.998s t/b/x retain|116; 9.998s t/b/x retain|117; 9.998s t/b/y retain|118; 9.998s t/a/y|119"
- "9.998s t/a/x retain|120; 9.998s t/b/x retain|121; 9.998s t/a/x retain|122; 9.998s t/a/y|123; 9.998s t/a/x retain|124; 9.998s t/a/x retain|125; 9.998s t/b/x retain|126; 9.998s t/b/y retain|127"
- "9.998s t/a/y|128; 9.998s t/a/y|129; 9.998s t/b/y retain|130; 9.998s t/a/y|131; 9.998s t/b/y retain|132; 9.998s t/b/y retain|133; 9.998s t/a/x retain|134; 9.998s t/b/x retain|135"
- "9.998s t/b/x retain|136; 9.998s t/a/x retain|137; 9.998s t/b/x retain|138; 9.998s t/b/y retain|139; 9.998s t/a/x retain|140; 9.998s t/a/y|141; 9.998s t/b/y retain|142; 9.998s t/a/x retain|143"
- "9.998s t/a/y|144; 9.998s t/a/y|145; 9.998s t/b/x retain|146; 9.998s t/b/y retain|147; 9.998s t/b/y retain|148; 9.998s t/a/x retain|149; 9.998s t/a/y|150; 9.998s t/a/x retain|151"
- "9.998s t/a/y|152; 9.998s t/b/x retain|153; 9.998s t/b/x retain|154; 9.998s t/a/y|155; 9.998s t/a/x retain|156; 9.998s t/a/y|157; 9.998s t/b/y retain|158; 9.998s t/a/y|159"
- "9.998s t/a/x retain|160; 9.998s t/b/x retain|161; 9.998s t/b/y retain|162; 9.998s t/b/x retain|163; 9.998s t/b/x retain|164; 9.998s t/a/y|165; 9.998s t/a/x retain|166; 9.998s t/b/y retain|167"
- "9.998s t/b/x retain|168; 9.998s t/b/x retain|169; 9.998s t/b/x retain|170; 9.998s t/a/y|171; 9.998s t/a/y|172; 9.998s t/a/y|173; 9.998s t/a/x retain|174; 9.998s t/b/x retain|175"
- "9.998s t/a/y|176; 9.998s t/b/y|177; 9.998s t/b/x retain|178; 9.999s t/b/x retain|179; 10.012s t/a/x retain|180; 10.014s t/b/x retain|181; 10.019s t/a/y|182; 10.035s t/b/y|183"
- "10.035s t/b/y|184; 10.058s t/b/x retain|185; 10.058s t/a/y|186; 10.114s t/a/y|187; 10.214s t/a/y|188; 10.227s t/b/x retain|189; 10.281s t/a/y|190; 10.353s t/a/x retain|191"
- "10.423s t/b/x retain|192; 10.599s t/b/y|193; 10.704s t/a/x retain|194; 10.786s t/a/y|195; 10.881s t/b/y|196; 11.052s t/b/x retain|197; 11.462s t/a/y|198; 11.625s t/b/y|199"
- "12.059s t/a/y|200; 12.378s t/a/y|201; 12.935s t/b/y|202; 13.137s t/a/y|203; 13.384s t/b/x retain|204; 14.421s t/a/y|205; 15.048s t/a/y|206; 15.411s t/b/y|207"
- "18.055s t/b/y|208; 18.605s t/b/y|209; 18.697s t/b/y|210; 19.929s t/a/x retain|211; 20.36s t/a/y|212; 20.44s t/b/y|213; 20.548s t/b/x retain|214; 21.225s t/a/y|215"
- "21.382s t/a/x retain|216; 21.405s t/b/y|217; 21.443s t/a/y|218; 21.851s t/a/y|219; 22.001s t/a/y|220; 22.192s t/a/y|221; 22.202s t/b/y|222; 22.224s t/b/x retain|223"
- "22.231s t/a/x retain|224; 22.241s t/a/x retain|225; 22.267s t/b/y|226; 22.3s t/b/x retain|227; 22.338s t/a/y|228; 22.356s t/b/y|229; 22.368s t/a/x retain|230; 22.372s t/b/y|231"
- "22.382s t/b/x retain|232; 22.415s t/b/y|233; 22.416s t/b/y|234; 22.416s t/a/y|235; 22.418s t/a/y|236; 22.418s t/b/x retain|237; 22.419s t/a/x retain|238; 22.429s t/b/x retain|239"
- "22.435s t/a/x retain|240; 22.436s t/b/x retain|241; 22.436s t/b/y|242; 22.441s t/b/x retain|243; 22.445s t/b/y|244; 22.447s t/a/x retain|245; 22.448s t/b/y|246; 22.448s t/b/x retain|247"
- "22.449s t/b/y|248; 22.449s t/a/y|249; 22.462s t/b/x retain|250; 22.472s t/a/x retain|251; 22.475s t/a/y|252; 22.507s t/b/x retain|253; 22.59s t/a/y|254; 22.635s t/a/y|255"
- "22.993s t/b/x retain|256; 23.13s t/a/y|257; 23.198s t/b/x retain|258; 23.754s t/a/x retain|259; 23.979s t/a/x retain|260; 24.201s t/a/y|261; 24.866s t/b/x retain|262; 25.253s t/b/x retain|263"
- "25.654s t/a/x retain|264; 27.208s t/b/x retain|265; 28.235s t/a/y|266; 39.318s t/b/x retain|267; 42.922s t/a/x retain|268; 43.553s t/b/x retain|269; 51.269s t/b/x retain|270; 51.639s t/a/x retain|271"
- "51.717s t/b/y|272; 51.909s t/b/y|273; 52.653s t/a/y|274; 52.919s t/a/x retain|275; 52.976s t/b/y|276; 53.51s t/b/x retain|277; 54.586s t/a/x retain|278; 54.704s t/b/x retain|279"
- "54.819s t/a/y|280; 54.829s t/a/x retain|281; 55.038s t/a/y|282; 55.515s t/b/y|283; 55.878s t/b/x retain|284; 55.962s t/a/x retain|285; 56.364s t/b/x retain|286; 56.692s t/a/x retain|287"
- "56.752s t/b/y|288; 56.753s t/a/x retain|289; 57.321s t/a/y|290; 57.664s t/b/y|291; 57.788s t/a/y|292; 57.788s t/a/x retain|293; 57.791s t/b/x retain|294; 57.855s t/b/y|295"
- "58.035s t/b/y|296; 58.047s t/b/x retain|297; 58.059s t/b/y|298; 58.07s t/a/x retain|299; 58.133s t/b/y|300; 58.14s t/a/y|301; 58.153s t/a/y|302; 58.16s t/b/y|303"
- "58.16s t/b/y|304; 58.173s t/b/x retain|305; 58.176s t/a/x retain|306; 58.178s t/b/y|307; 58.18s t/b/y|308; 58.194s t/a/y|309; 58.201s t/b/x retain|310; 58.21s t/b/y|311"
- "58.218s t/b/x retain|312; 58.219s t/a/x retain|313; 58.22s t/b/x retain|314; 58.224s t/a/y|315; 58.232s t/b/x retain|316; 58.232s t/b/y|317; 58.242s t/b/x retain|318; 58.245s t/b/x retain|319"
- "58.246s t/a/x retain|320; 58.248s t/b/x retain|321; 58.248s t/a/x retain|322; 58.25s t/b/y|323; 58.253s t/a/x retain|324; 58.263s t/b/x retain|325; 58.263s t/a/x retain|326; 58.263s t/b/x retain|327"
- "58.264s t/b/y|328; 58.264s t/a/x retain|329; 58.268s t/b/x retain|330; 58.279s t/a/y|331; 58.279s t/a/x retain|332; 58.284s t/a/y|333; 58.284s t/a/y|334; 58.289s t/b/y|335"
- "58.291s t/b/y|336; 58.292s t/a/y|337; 58.303s t/a/x retain|338; 58.307s t/b/y|339; 58.309s t/b/x retain|340; 58.316s t/a/y|341; 58.32s t/a/y|342; 58.323s t/a/y|343"
- "58.325s t/a/y|344; 58.335s t/a/y|345; 58.339s t/a/x retain|346; 58.348s t/b/y|347; 58.353s t/a/x retain|348; 58.354s t/b/x retain|349; 58.366s t/b/x retain|350; 58.384s t/a/y|351"
- "58.408s t/a/y|352; 58.501s t/b/y|353; 58.63s t/a/y|354; 58.664s t/a/y|355; 58.729s t/b/y|356; 58.81s t/b/y|357; 58.968s t/a/y|358; 59.017s t/b/x retain|359"
- "59.029s t/a/x retain|360; 59.075s t/b/x retain|361; 59.103s t/a/y|362; 59.497s t/b/x retain|363; 59.528s t/a/y|364; 59.926s t/a/x retain|365; 59.986s t/a/x retain|366; 60.406s t/a/x retain|367"
- "61.154s t/a/x retain|368; 61.809s t/b/x retain|369; 62.289s t/a/x retain|370; 62.403s t/b/y|371; 62.582s t/b/x retain|372; 63.126s t/b/x retain|373; 63.57s t/b/x retain|374; 63.744s t/b/x retain|375"
- "64.227s t/a/x retain|376; 64.836s t/b/x retain|377; 64.944s t/a/x retain|378; 65.267s t/a/y|379; 65.275s t/b/x retain|380; 65.29s t/b/y|381; 66.397s t/b/y|382; 66.549s t/b/x retain|383"
- "66.58s t/a/x retain|384; 66.624s t/b/x retain|385; 66.687s t/b/y|386; 67.039s t/a/y|387; 68.91s t/b/y|388; 69.281s t/a/y|389; 69.4s t/a/x retain|390; 69.481s t/b/x retain|391"
- "69.499s t/b/y|392; 69.569s t/a/y|393; 69.619s t/b/y|394; 69.667s t/b/x retain|395; 69.854s t/a/x retain|396; 69.875s t/a/y|397; 69.897s t/b/y|398; 69.948s t/a/x retain|399"
- "70.04s t/a/x retain|400; 70.209s t/b/y|401; 70.249s t/b/y|402; 70.267s t/b/y|403; 70.31s t/a/y|404; 70.319s t/b/y|405; 70.323s t/a/x retain|406; 70.328s t/b/y|407"
- "70.335s t/b/x retain|408; 70.341s t/a/x retain|409; 70.342s t/b/y|410; 70.342s t/a/y|411; 70.353s t/b/y|412; 70.359s t/b/y|413; 70.37s t/a/x retain|414; 70.37s t/a/y|415"
- "70.371s t/a/y|416; 70.376s t/a/x retain|417; 70.379s t/a/y|418; 70.384s t/b/x retain|419; 70.384s t/a/x retain|420; 70.387s t/b/y|421; 70.389s t/a/x retain|422; 70.39s t/b/x retain|423"
- "70.39s t/a/x retain|424; 70.39s t/a/x retain|425; 70.39s t/a/x retain|426; 70.39s t/a/x retain|427; 70.39s t/b/y|428; 70.39s t/a/y|429; 70.39s t/b/x retain|430; 70.39s t/b/x retain|431"
- "70.39s t/a/y|432; 70.39s t/b/x retain|433; 70.39s t/a/y|434; 70.39s t/b/y|435; 70.39s t/a/x retain|436; 70.39s t/b/y|437; 70.39s t/a/y|438; 70.39s t/b/x retain|439"
- "70.39s t/b/y|440; 70.39s t/b/y|441; 70.39s t/b/y|442; 70.39s t/a/x retain|443; 70.39s t/a/y|444; 70.39s t/b/y|445; 70.39s t/b/y|446; 70.39s t/a/y|447"
- "70.39s t/b/x retain|448; 70.39s t/b/y|449; 70.39s t/b/y|450; 70.39s t/a/x retain|451; 70.39s t/b/y|452; 70.39s t/a/x retain|453; 70.39s t/b/y|454; 70.39s t/a/x retain|455"
- "70.39s t/b/x retain|456; 70.39s t/a/y|457; 70.39s t/b/y|458; 70.39s t/b/x retain|459; 70.39s t/a/x retain|460; 70.39s t/b/x retain|461; 70.39s t/b/x retain|462; 70.39s t/a/x retain|463"
- "70.39s t/a/y|464; 70.39s t/a/y|465; 70.39s t/b/x retain|466; 70.39s t/a/x retain|467; 70.39s t/a/x retain|468; 70.39s t/b/x retain|469; 70.39s t/a/y|470; 70.39s t/a/y|471"
- "70.39s t/b/x retain|472; 70.39s t/a/x retain|473; 70.39s t/a/y|474; 70.39s t/a/x retain|475; 70.39s t/a/y|476; 70.39s t/b/x retain|477; 70.39s t/b/x retain|478; 70.39s t/b/y|479"
- "70.39s t/a/x retain|480; 70.39s t/a/x retain|481; 70.39s t/a/x retain|482; 70.39s t/a/x retain|483; 70.39s t/b/x retain|484; 70.39s t/b/x retain|485; 70.39s t/a/y|486; 70.39s t/b/x retain|487"
- "70.39s t/b/y|488; 70.39s t/b/x retain|489; 70.39s t/b/x retain|490; 70.39s t/a/x retain|491; 70.39s t/b/y|492; 70.39s t/b/y|493; 70.39s t/a/x retain|494; 70.39s t/b/y|495"
- "70.39s t/b/y|496; 70.39s t/b/x retain|497; 70.39s t/b/y|498; 70.39s t/b/x retain|499; 70.39s t/a/y|500; 70.39s t/b/x retain|501; 70.39s t/b/y|502; 70.39s t/b/x retain|503"
- "70.39s t/b/y|504; 70.39s t/b/x retain|505; 70.39s t/b/x retain|506; 70.39s t/a/y|507; 70.39s t/a/x retain|508; 70.39s t/a/x retain|509; 70.39s t/a/y|510; 70.39s t/b/x retain|511"
- "70.39s t/a/x retain|512; 70.39s t/a/x retain|513; 70.39s t/b/x retain|514; 70.39s t/b/y|515; 70.39s t/b/x retain|516; 70.39s t/a/x retain|517; 70.39s t/a/y|518; 70.39s t/b/x retain|519"
- "70.39s t/b/y|520; 70.39s t/b/y|521; 70.39s t/a/x retain|522; 70.39s t/a/x retain|523; 70.39s t/a/y|524; 70.39s t/b/y|525; 70.39s t/a/y|526; 70.39s t/b/y|527"
- "70.39s t/b/x retain|528; 70.39s t/a/y|529; 70.39s t/b/x retain|530; 70.39s t/a/x retain|531; 70.39s t/b/y|532; 70.39s t/b/x retain|533; 70.39s t/b/x retain|534; 70.39s t/a/x retain|535"
- "70.39s t/b/y|536; 70.39s t/a/y|537; 70.39s t/a/y|538; 70.39s t/a/y|539; 70.39s t/a/x retain|540; 70.39s t/a/y|541; 70.39s t/a/x retain|542; 70.39s t/a/y|543"
- "70.39s t/b/y|544; 70.39s t/b/x retain|545; 70.39s t/b/y|546; 70.39s t/b/y|547; 70.39s t/b/y|548; 70.39s t/b/y|549; 70.39s t/b/x retain|550; 70.39s t/a/x retain|551"
- "70.39s t/a/y|552; 70.39s t/a/y|553; 70.39s t/b/x retain|554; 70.39s t/b/x retain|555; 70.39s t/a/x retain|556; 70.39s t/a/x retain|557; 70.39s t/b/x retain|558; 70.39s t/b/y|559"
- "70.39s t/a/y|560; 70.39s t/b/y|561; 70.39s t/a/y|562; 70.39s t/b/y|563; 70.39s t/b/x retain|564; 70.39s t/a/y|565; 70.39s t/b/x retain|566; 70.39s t/b/y|567"
- "70.39s t/a/x retain|568; 70.39s t/a/x retain|569; 70.39s t/b/x retain|570; 70.39s t/b/y|571; 70.39s t/b/y|572; 70.397s t/a/x retain|573; 70.397s t/a/x retain|574; 70.403s t/a/y|575"
- "70.405s t/b/x retain|576; 70.407s t/b/x retain|577; 70.407s t/b/y|578; 70.407s t/a/y|579; 70.407s t/a/x retain|580; 70.409s t/b/y|581; 70.41s t/b/y|582; 70.412s t/a/x retain|583"
- "70.414s t/a/y|584; 70.414s t/a/x retain|585; 70.415s t/a/x retain|586; 70.415s t/a/x retain|587; 70.416s t/b/y|588; 70.417s t/a/y|589; 70.417s t/a/y|590; 70.418s t/a/x|591"
- "70.418s t/b/x retain|592; 70.418s t/a/y|593; 70.419s t/a/y|594; 70.427s t/b/x retain|595; 70.431s t/a/x|596; 70.443s t/a/y|597; 70.443s t/a/y|598; 70.465s t/a/x|599"
- "70.467s t/a/x|600; 70.489s t/a/y|601; 70.496s t/a/x|602; 70.508s t/b/x retain|603; 70.519s t/b/y|604; 70.527s t/a/x|605; 70.551s t/b/y|606; 70.593s t/a/x|607"
- "70.598s t/b/x retain|608; 70.603s t/a/x|609; 70.605s t/b/x retain|610; 70.611s t/a/x|611; 70.611s t/a/y|612; 70.667s t/a/x|613; 70.672s t/a/x|614; 70.674s t/a/y|615"
- "70.684s t/a/y|616; 70.714s t/b/y|617; 70.754s t/a/x|618; 70.801s t/b/x|619; 70.962s t/b/y|620; 70.981s t/b/y|621; 71.151s t/b/x|622; 71.294s t/a/y|623"
- "71.304s t/b/x|624; 71.635s t/a/x|625; 72.005s t/b/y|626; 72.1s t/b/y|627; 72.166s t/a/y|628; 72.363s t/a/y|629; 72.447s t/b/y|630; 72.603s t/b/x|631"
- "72.716s t/a/x|632; 72.782s t/a/y|633; 72.938s t/b/x|634; 74.549s t/a/y|635; 75.077s t/b/x|636; 75.355s t/b/x|637; 75.776s t/b/x|638; 75.851s t/b/y|639"
- "76.568s t/a/y|640; 77.264s t/b/x|641; 77.808s t/b/y|642; 79.835s t/b/y|643; 80.231s t/a/y|644; 80.339s t/b/x|645; 80.463s t/a/x|646; 81.295s t/a/y|647"
- "81.469s t/b/x|648; 82.031s t/a/y|649; 82.629s t/a/x|650; 84.651s t/b/y|651; 84.995s t/a/x|652; 85.246s t/b/x|653; 85.673s t/a/x|654; 86.412s t/a/x|655"
- "87.962s t/b/y|656; 92.619s t/a/x|657; 94.959s t/b/y|658; 99.688s t/b/y|659"
