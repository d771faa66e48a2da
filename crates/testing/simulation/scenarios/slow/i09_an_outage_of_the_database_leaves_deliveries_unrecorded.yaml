# The judge did not allow for deliveries that an outage of the database left unrecorded.
bindings: []
changes: {"first":[{"filters":["t/+/+"],"receivers":["one","two"],"source":"in2"}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.918s","lasts":"82.502s","trouble":{"Refused":"east"}}
- {"at":"8.97s","lasts":"219.784s","trouble":{"Refused":"west"}}
- {"at":"10s","lasts":"3.344s","trouble":{"Change":{"by":"Reload","choice":6499,"cleans_up":false,"declared":true,"edit":"RenameBinding"}}}
- {"at":"141.163s","lasts":"38.707s","trouble":{"Change":{"by":"Stop","choice":9883,"cleans_up":false,"declared":true,"edit":"RenameRoute"}}}
- {"at":"174.565s","lasts":"12.67s","trouble":{"Refused":"west"}}
- {"at":"180s","lasts":"1.175s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"181.01s","lasts":"5.515s","trouble":{"Change":{"by":"Stop","choice":5501,"cleans_up":false,"declared":true,"edit":"Widen"}}}
- {"at":"188.943s","lasts":"27.082s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"189.023s","lasts":"10.173s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"190.026s","lasts":"41ms","trouble":{"Change":{"by":"Stop","choice":3836,"cleans_up":true,"declared":true,"edit":"RenameSession"}}}
- {"at":"192.886s","lasts":"90ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 2
seed: 2093497159
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4.852s t/b/x retain|0; 4.992s t/b/y|1; 6.37s t/a/y retain|2; 7.05s t/a/x retain|3; 7.195s t/b/y|4; 8.11s t/a/y retain|5; 8.186s t/a/x retain|6; 8.781s t/a/x retain|7"
- "8.887s t/a/x retain|8; 9.144s t/a/x retain|9; 9.68s t/b/y|10; 9.718s t/a/x retain|11; 9.855s t/b/y|12; 9.869s t/b/y|13; 9.873s t/a/x retain|14; 9.885s t/b/x retain|15"
- "9.925s t/b/y|16; 9.95s t/b/x retain|17; 9.961s t/a/y retain|18; 9.968s t/b/x retain|19; 9.969s t/b/x retain|20; 9.978s t/a/y retain|21; 9.981s t/a/y retain|22; 9.99s t/a/y retain|23"
- "9.991s t/a/y retain|24; 9.993s t/a/y retain|25; 9.993s t/a/y retain|26; 9.993s t/a/x retain|27; 9.993s t/b/x retain|28; 9.996s t/a/x retain|29; 9.997s t/a/y retain|30; 9.998s t/b/x retain|31"
- "9.999s t/b/x retain|32; 10s t/a/x retain|33; 10s t/b/y|34; 10s t/a/x retain|35; 10s t/b/x retain|36; 10s t/a/y retain|37; 10s t/a/y retain|38; 10s t/b/y|39"
- "10s t/a/y retain|40; 10s t/b/x retain|41; 10s t/a/x retain|42; 10s t/b/y|43; 10s t/a/y retain|44; 10s t/b/x retain|45; 10s t/a/x retain|46; 10s t/b/x retain|47"
- "10s t/b/y|48; 10s t/a/y retain|49; 10s t/b/y|50; 10s t/a/y retain|51; 10s t/b/x retain|52; 10s t/a/y retain|53; 10s t/b/y|54; 10s t/b/x retain|55"
- "10s t/b/y|56; 10s t/a/x retain|57; 10s t/b/y|58; 10s t/b/x retain|59; 10s t/a/y retain|60; 10s t/a/x retain|61; 10s t/a/x retain|62; 10s t/a/y retain|63"
- "10s t/b/x retain|64; 10s t/b/y|65; 10s t/b/x retain|66; 10s t/a/x retain|67; 10s t/a/y retain|68; 10s t/b/y|69; 10s t/b/y|70; 10s t/b/x retain|71"
- "10s t/b/x retain|72; 10s t/a/y retain|73; 10s t/b/x retain|74; 10s t/a/y retain|75; 10s t/b/x retain|76; 10s t/a/y retain|77; 10s t/a/x retain|78; 10s t/b/y|79"
- "10s t/a/x retain|80; 10s t/a/x retain|81; 10s t/a/y retain|82; 10s t/b/x retain|83; 10s t/a/x retain|84; 10s t/b/y|85; 10s t/a/x retain|86; 10s t/a/y retain|87"
- "10s t/b/x retain|88; 10s t/b/x retain|89; 10s t/b/x retain|90; 10s t/b/x retain|91; 10s t/a/y retain|92; 10s t/b/x retain|93; 10s t/b/x retain|94; 10s t/b/x retain|95"
- "10s t/a/y retain|96; 10s t/a/y retain|97; 10s t/a/y retain|98; 10s t/a/y retain|99; 10s t/b/x retain|100; 10s t/b/y|101; 10s t/a/y retain|102; 10s t/b/y|103"
- "10s t/a/y retain|104; 10s t/b/y|105; 10s t/a/y retain|106; 10s t/b/y|107; 10s t/a/y retain|108; 10s t/a/x retain|109; 10s t/a/x retain|110; 10s t/b/x retain|111"
- "10s t/b/x retain|112; 10s t/b/x retain|113; 10s t/a/x retain|114; 10s t/b/y|115; 10s t/a/x retain|116; 10s t/a/y retain|117; 10s t/a/x retain|118; 10s t/b/y|119"
- "10s t/a/x retain|120; 10s t/b/y|121; 10s t/a/y retain|122; 10s t/a/y retain|123; 10s t/b/y|124; 10s t/a/y retain|125; 10s t/a/x retain|126; 10s t/b/y|127"
- "10s t/a/y retain|128; 10s t/a/y retain|129; 10s t/b/y|130; 10s t/b/y|131; 10s t/a/y retain|132; 10s t/a/x retain|133; 10s t/a/y retain|134; 10s t/a/y retain|135"
- "10s t/b/x retain|136; 10s t/b/x retain|137; 10s t/a/x retain|138; 10s t/a/y retain|139; 10s t/b/y|140; 10s t/b/y|141; 10s t/a/y retain|142; 10s t/b/x retain|143"
- "10s t/a/x retain|144; 10s t/a/x retain|145; 10s t/b/x retain|146; 10s t/b/x retain|147; 10s t/b/y|148; 10s t/a/y retain|149; 10s t/b/y|150; 10s t/a/x retain|151"
- "10s t/b/x retain|152; 10s t/a/x retain|153; 10s t/b/y|154; 10s t/b/y|155; 10s t/b/x retain|156; 10s t/a/x retain|157; 10s t/a/x retain|158; 10s t/b/y|159"
- "10s t/a/x retain|160; 10s t/b/x retain|161; 10s t/a/y retain|162; 10s t/b/y|163; 10s t/a/x retain|164; 10s t/a/x retain|165; 10s t/b/x retain|166; 10s t/b/x retain|167"
- "10s t/a/x retain|168; 10s t/a/x retain|169; 10s t/a/x retain|170; 10s t/a/y retain|171; 10s t/a/x retain|172; 10s t/b/x retain|173; 10s t/a/y retain|174; 10s t/b/y|175"
- "10s t/b/x retain|176; 10s t/a/x retain|177; 10s t/a/y retain|178; 10s t/b/x retain|179; 10s t/b/y|180; 10s t/b/y|181; 10s t/a/y retain|182; 10.013s t/a/x retain|183"
- "10.028s t/b/x retain|184; 10.031s t/b/x retain|185; 10.045s t/a/x retain|186; 10.053s t/b/y|187; 10.086s t/a/y retain|188; 10.087s t/b/x retain|189; 10.134s t/b/x retain|190; 10.173s t/b/y|191"
- "10.198s t/a/x retain|192; 10.298s t/a/y retain|193; 10.369s t/a/y retain|194; 10.599s t/b/x retain|195; 10.7s t/a/x retain|196; 10.861s t/b/x retain|197; 10.869s t/b/x retain|198; 10.882s t/b/x retain|199"
- "11.038s t/b/y|200; 11.283s t/b/x retain|201; 11.414s t/b/x retain|202; 11.815s t/a/y retain|203; 11.967s t/b/y|204; 11.979s t/a/x retain|205; 12.114s t/a/x retain|206; 12.389s t/b/x retain|207"
- "12.399s t/b/y|208; 12.406s t/b/x retain|209; 12.558s t/a/y retain|210; 12.781s t/b/y|211; 12.858s t/a/y|212; 12.989s t/a/y|213; 13.075s t/b/x retain|214; 13.132s t/b/x retain|215"
- "13.187s t/b/x retain|216; 13.261s t/b/y|217; 13.263s t/a/y|218; 13.281s t/a/x retain|219; 13.282s t/b/x retain|220; 13.288s t/a/y|221; 13.308s t/a/x retain|222; 13.317s t/b/x retain|223"
- "13.321s t/b/x retain|224; 13.335s t/a/x retain|225; 13.336s t/a/x retain|226; 13.339s t/a/y|227; 13.34s t/b/y|228; 13.341s t/b/x retain|229; 13.341s t/a/y|230; 13.342s t/a/y|231"
- "13.352s t/a/y|232; 13.356s t/b/y|233; 13.365s t/a/y|234; 13.371s t/a/x retain|235; 13.372s t/a/y|236; 13.381s t/b/x retain|237; 13.399s t/b/y|238; 13.418s t/b/x retain|239"
- "13.443s t/a/x retain|240; 13.458s t/a/x retain|241; 13.462s t/a/x retain|242; 13.469s t/b/x retain|243; 13.55s t/b/x retain|244; 13.696s t/b/y|245; 13.705s t/b/y|246; 13.717s t/a/x retain|247"
- "13.784s t/b/y|248; 13.814s t/b/y|249; 13.938s t/b/x retain|250; 14.221s t/a/x retain|251; 14.647s t/a/x retain|252; 14.761s t/b/x retain|253; 15.251s t/a/x retain|254; 16.121s t/a/y|255"
- "16.635s t/a/y|256; 19.436s t/a/x retain|257; 20.481s t/b/x retain|258; 21.174s t/b/x retain|259; 21.283s t/a/x retain|260; 21.899s t/b/x retain|261; 22.242s t/b/x retain|262; 22.356s t/b/x retain|263"
- "25.773s t/b/y|264; 29.788s t/b/y|265; 31.557s t/a/y|266; 33.79s t/b/y|267; 34.022s t/a/x retain|268; 40.154s t/a/y|269; 133.96s t/a/x retain|270; 134.973s t/a/y|271"
- "136.217s t/b/x retain|272; 137.003s t/a/x retain|273; 140.001s t/a/x retain|274; 140.445s t/a/y|275; 140.576s t/a/x retain|276; 140.85s t/a/x retain|277; 140.92s t/a/x retain|278; 140.954s t/b/x retain|279"
- "140.958s t/b/y|280; 140.978s t/a/y|281; 140.978s t/b/y|282; 140.991s t/b/x retain|283; 141.062s t/a/x retain|284; 141.063s t/a/x retain|285; 141.073s t/b/y|286; 141.079s t/a/y|287"
- "141.101s t/b/x retain|288; 141.107s t/b/x retain|289; 141.117s t/a/y|290; 141.129s t/a/x retain|291; 141.134s t/a/x retain|292; 141.134s t/b/y|293; 141.137s t/a/y|294; 141.142s t/b/x retain|295"
- "141.153s t/b/x retain|296; 141.154s t/b/y|297; 141.161s t/b/x retain|298; 141.162s t/a/y|299; 141.176s t/a/y|300; 141.181s t/b/y|301; 141.182s t/a/x retain|302; 141.185s t/a/y|303"
- "141.186s t/b/y|304; 141.194s t/b/y|305; 141.196s t/a/y|306; 141.209s t/a/x retain|307; 141.237s t/b/y|308; 141.281s t/b/y|309; 141.312s t/a/y|310; 141.348s t/a/y|311"
- "141.351s t/b/y|312; 141.532s t/a/x retain|313; 142.01s t/b/x retain|314; 142.553s t/a/y|315; 142.95s t/b/y|316; 143.377s t/b/x retain|317; 144.953s t/b/y|318; 145.698s t/a/x retain|319"
- "146.121s t/a/y|320; 147.515s t/b/x retain|321; 151.774s t/a/y|322; 156.125s t/b/y|323; 160.302s t/a/y|324; 160.841s t/a/y|325; 161.87s t/a/x retain|326; 166.863s t/a/y|327"
- "167.448s t/b/x retain|328; 170.691s t/b/y|329; 173.697s t/a/y|330; 175.192s t/b/y|331; 175.909s t/a/x retain|332; 175.975s t/a/x retain|333; 176.229s t/b/x retain|334; 177.056s t/a/y|335"
- "177.097s t/b/y|336; 177.331s t/a/y|337; 177.347s t/a/x retain|338; 178.525s t/a/y|339; 178.551s t/b/y|340; 178.932s t/b/x retain|341; 179.044s t/a/y|342; 179.11s t/a/y|343"
- "179.256s t/b/x retain|344; 179.319s t/b/x retain|345; 179.506s t/b/x retain|346; 179.508s t/b/y|347; 179.626s t/b/y|348; 179.646s t/a/y|349; 179.655s t/b/x retain|350; 179.667s t/b/y|351"
- "179.672s t/a/x retain|352; 179.745s t/b/x retain|353; 179.761s t/b/x retain|354; 179.774s t/a/x retain|355; 179.794s t/b/y|356; 179.798s t/a/x retain|357; 179.806s t/a/x retain|358; 179.812s t/a/x retain|359"
- "179.844s t/a/y|360; 179.851s t/b/x retain|361; 179.86s t/b/x retain|362; 179.862s t/a/x retain|363; 179.863s t/a/y|364; 179.864s t/b/x retain|365; 179.866s t/b/y|366; 179.866s t/b/x retain|367"
- "179.867s t/b/y|368; 179.868s t/b/x retain|369; 179.868s t/b/x retain|370; 179.868s t/a/y|371; 179.879s t/b/y|372; 179.881s t/b/y|373; 179.882s t/a/x retain|374; 179.883s t/b/x retain|375"
- "179.888s t/a/x retain|376; 179.892s t/a/y|377; 179.899s t/a/x retain|378; 179.91s t/a/x retain|379; 179.915s t/a/x retain|380; 179.958s t/b/y|381; 179.977s t/a/x retain|382; 180.118s t/b/x retain|383"
- "180.175s t/a/x retain|384; 180.195s t/a/y|385; 180.219s t/b/x retain|386; 180.341s t/a/x retain|387; 180.572s t/b/y|388; 180.686s t/b/y|389; 180.715s t/b/y|390; 180.761s t/a/y|391"
- "180.824s t/b/y|392; 180.931s t/b/x retain|393; 180.967s t/b/y|394; 180.979s t/a/x retain|395; 180.983s t/b/x retain|396; 180.987s t/a/x retain|397; 180.997s t/a/x retain|398; 181.003s t/b/y|399"
- "181.003s t/b/y|400; 181.006s t/a/y|401; 181.007s t/a/x retain|402; 181.008s t/a/y|403; 181.009s t/a/x retain|404; 181.009s t/b/x retain|405; 181.009s t/b/y|406; 181.021s t/a/y|407"
- "181.022s t/a/x retain|408; 181.024s t/a/y|409; 181.033s t/a/x retain|410; 181.035s t/b/x retain|411; 181.041s t/a/y|412; 181.044s t/a/x retain|413; 181.063s t/a/y|414; 181.068s t/a/x retain|415"
- "181.088s t/b/y|416; 181.127s t/a/y|417; 181.182s t/a/y|418; 181.224s t/a/x retain|419; 181.235s t/b/y|420; 181.306s t/b/x retain|421; 181.358s t/a/y|422; 181.451s t/b/x retain|423"
- "181.731s t/b/x retain|424; 181.748s t/a/y|425; 181.923s t/b/y|426; 182.071s t/a/x retain|427; 182.501s t/b/y|428; 182.503s t/a/x retain|429; 182.704s t/b/x retain|430; 182.709s t/b/y|431"
- "183.067s t/a/y|432; 183.167s t/a/y|433; 183.282s t/a/x retain|434; 183.502s t/b/y|435; 183.56s t/b/y|436; 183.624s t/b/x retain|437; 183.788s t/b/y|438; 184.118s t/b/x retain|439"
- "184.9s t/b/y|440; 184.946s t/b/x retain|441; 184.987s t/b/y|442; 185.314s t/b/y|443; 185.596s t/b/x retain|444; 185.609s t/a/x retain|445; 185.696s t/b/y|446; 185.973s t/a/y|447"
- "186.08s t/a/y|448; 186.105s t/a/y|449; 186.152s t/b/x retain|450; 186.26s t/b/y|451; 186.286s t/a/y|452; 186.311s t/b/y|453; 186.402s t/b/y|454; 186.406s t/b/x retain|455"
- "186.406s t/b/x retain|456; 186.416s t/b/x retain|457; 186.42s t/a/y|458; 186.429s t/a/x retain|459; 186.486s t/b/y|460; 186.508s t/b/x retain|461; 186.512s t/a/x retain|462; 186.514s t/b/x retain|463"
- "186.522s t/b/x retain|464; 186.523s t/a/x retain|465; 186.523s t/a/x retain|466; 186.523s t/b/x retain|467; 186.524s t/b/x retain|468; 186.532s t/b/y|469; 186.539s t/b/y|470; 186.54s t/a/y|471"
- "186.541s t/a/x retain|472; 186.556s t/a/x retain|473; 186.563s t/a/x retain|474; 186.565s t/b/x retain|475; 186.573s t/b/y|476; 186.591s t/a/y|477; 186.75s t/b/x retain|478; 186.766s t/a/x retain|479"
- "186.774s t/b/x retain|480; 186.886s t/a/x retain|481; 186.934s t/b/x retain|482; 186.941s t/b/y|483; 186.987s t/a/y|484; 187.072s t/a/y|485; 187.109s t/b/y|486; 187.329s t/b/x retain|487"
- "187.362s t/b/x retain|488; 187.576s t/a/x retain|489; 187.606s t/b/x retain|490; 187.655s t/b/y|491; 187.96s t/a/y|492; 187.999s t/a/x retain|493; 188.219s t/b/y|494; 188.309s t/a/y|495"
- "188.35s t/a/y|496; 188.432s t/a/y|497; 188.549s t/a/x retain|498; 188.568s t/a/x retain|499; 188.852s t/a/y|500; 189.131s t/a/x retain|501; 189.153s t/b/x retain|502; 189.167s t/b/y|503"
- "189.326s t/a/x retain|504; 189.423s t/b/x retain|505; 189.659s t/b/y|506; 189.661s t/a/x retain|507; 189.709s t/a/x retain|508; 189.709s t/a/y|509; 189.757s t/b/y|510; 189.786s t/a/y|511"
- "189.787s t/b/x retain|512; 189.791s t/a/x retain|513; 189.82s t/a/y|514; 189.835s t/b/x retain|515; 189.88s t/a/y|516; 189.902s t/b/y|517; 189.955s t/b/y|518; 189.958s t/a/y|519"
- "189.97s t/b/y|520; 189.981s t/b/y|521; 189.995s t/a/x retain|522; 189.996s t/b/y|523; 190.01s t/a/y|524; 190.011s t/a/x retain|525; 190.014s t/b/x retain|526; 190.014s t/b/y|527"
- "190.014s t/b/y|528; 190.017s t/b/x retain|529; 190.017s t/a/y|530; 190.018s t/a/y|531; 190.02s t/a/x retain|532; 190.023s t/a/x retain|533; 190.024s t/a/y|534; 190.024s t/b/x retain|535"
- "190.024s t/a/y|536; 190.025s t/a/x retain|537; 190.034s t/a/x retain|538; 190.034s t/b/y|539; 190.036s t/b/x retain|540; 190.037s t/a/x retain|541; 190.04s t/a/y|542; 190.041s t/a/y|543"
- "190.044s t/a/x retain|544; 190.056s t/a/x retain|545; 190.056s t/b/x retain|546; 190.058s t/a/x retain|547; 190.059s t/a/x retain|548; 190.06s t/a/y|549; 190.064s t/b/y|550; 190.064s t/a/x retain|551"
- "190.065s t/b/y|552; 190.066s t/a/y|553; 190.067s t/b/y|554; 190.067s t/b/y|555; 190.067s t/a/x retain|556; 190.067s t/a/y|557; 190.067s t/a/x retain|558; 190.067s t/a/x retain|559"
- "190.067s t/a/x retain|560; 190.067s t/b/y|561; 190.067s t/b/y|562; 190.067s t/b/y|563; 190.067s t/a/x retain|564; 190.067s t/a/x retain|565; 190.067s t/b/x retain|566; 190.067s t/a/x retain|567"
- "190.067s t/a/y|568; 190.067s t/b/y|569; 190.067s t/a/x retain|570; 190.067s t/b/x retain|571; 190.067s t/b/x retain|572; 190.067s t/a/x retain|573; 190.067s t/a/x retain|574; 190.067s t/b/x retain|575"
- "190.067s t/b/y|576; 190.067s t/a/x retain|577; 190.067s t/b/y|578; 190.067s t/b/x retain|579; 190.067s t/b/y|580; 190.067s t/b/x retain|581; 190.067s t/b/x retain|582; 190.067s t/b/y|583"
- "190.067s t/a/x retain|584; 190.067s t/a/y|585; 190.067s t/b/x retain|586; 190.067s t/a/y|587; 190.067s t/b/y|588; 190.067s t/b/y|589; 190.067s t/a/x retain|590; 190.067s t/a/y|591"
- "190.067s t/a/x retain|592; 190.067s t/a/x retain|593; 190.067s t/a/x retain|594; 190.067s t/a/y|595; 190.067s t/a/x retain|596; 190.067s t/a/y|597; 190.067s t/a/y|598; 190.067s t/b/x retain|599"
- "190.067s t/a/x retain|600; 190.067s t/a/y|601; 190.067s t/a/y|602; 190.067s t/a/x retain|603; 190.067s t/a/x retain|604; 190.067s t/b/x retain|605; 190.067s t/b/x retain|606; 190.067s t/a/y|607"
- "190.067s t/b/x retain|608; 190.067s t/a/y|609; 190.067s t/a/y|610; 190.067s t/b/y|611; 190.067s t/a/x retain|612; 190.067s t/b/y|613; 190.067s t/a/y|614; 190.067s t/a/x retain|615"
- "190.067s t/b/y|616; 190.067s t/b/y|617; 190.067s t/a/x retain|618; 190.067s t/a/y|619; 190.067s t/b/x retain|620; 190.067s t/a/y|621; 190.067s t/a/x retain|622; 190.067s t/a/y|623"
- "190.067s t/b/x retain|624; 190.067s t/b/y|625; 190.067s t/a/x retain|626; 190.067s t/b/x retain|627; 190.067s t/a/y|628; 190.067s t/b/y|629; 190.067s t/a/x|630; 190.067s t/a/x|631"
- "190.067s t/a/y|632; 190.067s t/a/y|633; 190.067s t/a/x|634; 190.067s t/a/x|635; 190.067s t/a/x|636; 190.067s t/b/y|637; 190.067s t/a/x|638; 190.067s t/b/y|639"
- "190.067s t/b/x retain|640; 190.067s t/b/y|641; 190.067s t/b/x retain|642; 190.067s t/a/y|643; 190.067s t/b/x retain|644; 190.067s t/a/y|645; 190.067s t/b/x retain|646; 190.067s t/a/y|647"
- "190.067s t/b/y|648; 190.067s t/b/x retain|649; 190.067s t/b/x retain|650; 190.067s t/b/x retain|651; 190.067s t/b/y|652; 190.067s t/b/y|653; 190.067s t/a/x|654; 190.067s t/b/y|655"
- "190.067s t/b/x retain|656; 190.067s t/b/x retain|657; 190.067s t/b/x retain|658; 190.067s t/a/x|659; 190.067s t/b/y|660; 190.067s t/b/x retain|661; 190.067s t/a/x|662; 190.067s t/b/x retain|663"
- "190.067s t/a/y|664; 190.067s t/a/y|665; 190.067s t/a/x|666; 190.067s t/a/y|667; 190.067s t/b/x retain|668; 190.067s t/b/x retain|669; 190.067s t/a/x|670; 190.067s t/b/y|671"
- "190.067s t/b/y|672; 190.067s t/a/y|673; 190.067s t/b/x retain|674; 190.067s t/b/y|675; 190.067s t/a/y|676; 190.067s t/a/x|677; 190.067s t/a/x|678; 190.067s t/b/y|679"
- "190.067s t/b/x retain|680; 190.067s t/a/y|681; 190.067s t/a/x|682; 190.067s t/b/x retain|683; 190.067s t/b/x retain|684; 190.067s t/b/x retain|685; 190.067s t/b/y|686; 190.067s t/b/x retain|687"
- "190.067s t/a/x|688; 190.067s t/b/y|689; 190.067s t/b/y|690; 190.067s t/a/x|691; 190.067s t/a/x|692; 190.067s t/b/x retain|693; 190.067s t/a/x|694; 190.067s t/a/y|695"
- "190.067s t/b/y|696; 190.067s t/a/y|697; 190.067s t/a/x|698; 190.067s t/a/x|699; 190.067s t/a/y|700; 190.067s t/a/y|701; 190.067s t/a/x|702; 190.067s t/b/x retain|703"
- "190.076s t/b/x retain|704; 190.077s t/a/y|705; 190.079s t/b/x retain|706; 190.081s t/b/x retain|707; 190.087s t/b/y|708; 190.095s t/a/x|709; 190.102s t/a/x|710; 190.105s t/a/x|711"
- "190.117s t/b/y|712; 190.12s t/a/y|713; 190.133s t/a/y|714; 190.138s t/a/y|715; 190.143s t/a/x|716; 190.148s t/a/y|717; 190.148s t/b/y|718; 190.15s t/b/x retain|719"
- "190.172s t/b/y|720; 190.182s t/a/y|721; 190.229s t/b/y|722; 190.272s t/a/x|723; 190.333s t/b/y|724; 190.372s t/b/x retain|725; 190.378s t/b/y|726; 190.425s t/a/y|727"
- "190.482s t/a/x|728; 190.523s t/a/x|729; 190.617s t/a/y|730; 190.633s t/b/y|731; 190.757s t/a/y|732; 190.944s t/b/y|733; 190.954s t/a/y|734; 191.32s t/b/y|735"
- "191.35s t/a/y|736; 191.6s t/b/x retain|737; 191.773s t/b/x retain|738; 191.826s t/a/y|739; 191.904s t/a/x|740; 192.186s t/a/x|741; 192.331s t/b/x retain|742; 192.432s t/b/y|743"
- "192.436s t/a/y|744; 192.501s t/a/y|745; 193.084s t/b/x retain|746; 193.679s t/a/x|747; 193.931s t/b/y|748; 194.355s t/a/y|749; 194.895s t/a/y|750; 195.694s t/b/x retain|751"
- "195.842s t/a/x|752; 196.357s t/b/y|753; 196.596s t/b/y|754; 196.688s t/b/y|755; 197.216s t/a/y|756; 197.566s t/b/x retain|757; 197.876s t/a/x|758; 198.189s t/b/x retain|759"
- "198.409s t/b/x retain|760; 198.845s t/a/x|761; 199.585s t/a/x|762; 199.997s t/a/x|763; 200.374s t/a/y|764; 200.663s t/b/y|765; 201.265s t/a/y|766; 201.777s t/a/y|767"
- "203.567s t/a/y|768; 204.852s t/a/y|769; 205.259s t/a/y|770; 206.383s t/b/y|771; 208.182s t/b/y|772; 208.374s t/b/y|773; 209.697s t/b/y|774; 213.908s t/a/y|775"
- "215.644s t/a/x|776; 215.883s t/a/x|777; 218.411s t/a/y|778; 218.993s t/b/x retain|779"
