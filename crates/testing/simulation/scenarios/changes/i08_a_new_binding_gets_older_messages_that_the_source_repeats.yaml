# The judge expected these in order, although they had first come before the binding was added.
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/#"],"receivers":["one"],"source":"in2"}],"max_in_flight":20,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.512s","lasts":"120.464s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"8.997s","lasts":"2.181s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"10s","lasts":"30.491s","trouble":{"Change":{"by":"Reload","choice":9085,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 20
seed: 2571212931
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "4.76s t/b/x|0; 8.07s t/b/x|1; 8.188s t/a/y retain|2; 9.261s t/b/y retain|3; 9.28s t/a/x retain|4; 9.315s t/b/y retain|5; 9.46s t/a/x retain|6; 9.487s t/a/y retain|7"
- "9.763s t/b/x|8; 9.831s t/b/x|9; 9.89s t/a/x retain|10; 9.929s t/b/x|11; 9.939s t/a/x retain|12; 9.941s t/a/y retain|13; 9.955s t/b/x|14; 9.969s t/a/x retain|15"
- "9.97s t/b/x|16; 9.972s t/a/y retain|17; 9.977s t/b/y retain|18; 9.978s t/b/y retain|19; 9.981s t/b/y retain|20; 9.993s t/b/y retain|21; 9.994s t/a/x retain|22; 9.995s t/b/x|23"
- "9.996s t/a/x retain|24; 9.997s t/a/y retain|25; 9.997s t/b/y retain|26; 9.997s t/a/y retain|27; 9.997s t/b/y retain|28; 9.999s t/a/y retain|29; 10.017s t/b/x|30; 10.018s t/a/x retain|31"
- "10.022s t/a/y retain|32; 10.027s t/b/y retain|33; 10.028s t/b/y retain|34; 10.04s t/a/x retain|35; 10.051s t/a/y retain|36; 10.057s t/b/y retain|37; 10.075s t/b/x|38; 10.091s t/b/x|39"
- "10.108s t/a/y retain|40; 10.116s t/b/y retain|41; 10.116s t/a/y retain|42; 10.21s t/b/x|43; 10.23s t/a/y retain|44; 10.309s t/a/x retain|45; 10.418s t/a/y retain|46; 10.429s t/a/y retain|47"
- "10.664s t/a/x retain|48; 10.685s t/b/y retain|49; 10.728s t/b/y retain|50; 10.728s t/b/y retain|51; 11.438s t/a/x retain|52; 11.604s t/a/x retain|53; 13.22s t/a/x retain|54; 13.789s t/b/y retain|55"
- "14.229s t/b/x|56; 14.521s t/a/x retain|57; 15.312s t/a/x retain|58; 20.929s t/b/x|59; 32.681s t/a/y retain|60; 33.367s t/b/y retain|61; 35.234s t/a/x retain|62; 35.286s t/a/y retain|63"
- "36.533s t/b/x|64; 36.721s t/b/x|65; 38.9s t/a/y retain|66; 39.456s t/b/x|67; 39.64s t/b/y retain|68; 39.701s t/b/x|69; 39.98s t/a/y retain|70; 39.992s t/a/x retain|71"
- "40.08s t/a/x retain|72; 40.161s t/b/x|73; 40.322s t/a/y retain|74; 40.342s t/b/y retain|75; 40.402s t/b/y retain|76; 40.405s t/b/y retain|77; 40.422s t/a/y retain|78; 40.424s t/a/x retain|79"
- "40.434s t/a/x retain|80; 40.439s t/b/x|81; 40.457s t/a/y retain|82; 40.467s t/b/y retain|83; 40.467s t/a/y retain|84; 40.467s t/a/x retain|85; 40.467s t/b/y retain|86; 40.467s t/a/x retain|87"
- "40.467s t/a/x retain|88; 40.467s t/b/x|89; 40.467s t/b/y retain|90; 40.467s t/b/x|91; 40.467s t/a/x retain|92; 40.467s t/b/y retain|93; 40.467s t/b/x|94; 40.467s t/a/y retain|95"
- "40.467s t/b/x|96; 40.467s t/a/y retain|97; 40.467s t/b/y retain|98; 40.467s t/b/y retain|99; 40.467s t/a/x retain|100; 40.467s t/a/x retain|101; 40.467s t/a/x retain|102; 40.467s t/a/x retain|103"
- "40.467s t/b/y retain|104; 40.467s t/a/y retain|105; 40.467s t/a/x retain|106; 40.467s t/b/x|107; 40.467s t/a/y retain|108; 40.467s t/a/y retain|109; 40.467s t/a/y retain|110; 40.467s t/b/y retain|111"
- "40.467s t/b/y retain|112; 40.467s t/a/y retain|113; 40.467s t/b/x|114; 40.467s t/a/y retain|115; 40.467s t/a/y retain|116; 40.467s t/b/x|117; 40.467s t/a/x retain|118; 40.467s t/b/x|119"
- "40.467s t/a/x retain|120; 40.467s t/a/x retain|121; 40.467s t/b/y retain|122; 40.467s t/a/y retain|123; 40.467s t/a/x retain|124; 40.467s t/a/x retain|125; 40.467s t/a/x retain|126; 40.467s t/a/y retain|127"
- "40.467s t/b/y retain|128; 40.467s t/b/y retain|129; 40.467s t/a/y retain|130; 40.467s t/b/y retain|131; 40.467s t/b/y retain|132; 40.467s t/a/y retain|133; 40.467s t/a/y retain|134; 40.467s t/a/y retain|135"
- "40.467s t/b/y retain|136; 40.467s t/b/x|137; 40.467s t/a/y retain|138; 40.467s t/b/y retain|139; 40.467s t/a/y retain|140; 40.467s t/b/y retain|141; 40.467s t/b/x|142; 40.467s t/b/y retain|143"
- "40.467s t/b/x|144; 40.467s t/b/y retain|145; 40.467s t/a/x retain|146; 40.467s t/a/x retain|147; 40.467s t/a/y retain|148; 40.467s t/b/y retain|149; 40.467s t/b/y retain|150; 40.467s t/a/x retain|151"
- "40.467s t/b/x|152; 40.467s t/b/y retain|153; 40.467s t/a/x|154; 40.467s t/a/x|155; 40.467s t/b/y retain|156; 40.467s t/a/y retain|157; 40.467s t/a/x|158; 40.467s t/b/y retain|159"
- "40.467s t/b/x|160; 40.467s t/b/x|161; 40.467s t/a/x|162; 40.467s t/a/x|163; 40.467s t/b/x|164; 40.467s t/a/y retain|165; 40.467s t/a/y retain|166; 40.467s t/b/y retain|167"
- "40.467s t/a/x|168; 40.467s t/b/x|169; 40.467s t/b/y retain|170; 40.467s t/a/y retain|171; 40.467s t/b/y retain|172; 40.467s t/a/x|173; 40.467s t/b/x|174; 40.467s t/a/y retain|175"
- "40.467s t/b/y retain|176; 40.467s t/b/y retain|177; 40.467s t/b/x|178; 40.467s t/b/x|179; 40.467s t/b/y retain|180; 40.467s t/b/x|181; 40.467s t/b/x|182; 40.467s t/b/y retain|183"
- "40.467s t/b/y retain|184; 40.467s t/b/x|185; 40.467s t/a/x|186; 40.467s t/a/y retain|187; 40.467s t/b/y retain|188; 40.467s t/b/x|189; 40.467s t/b/x|190; 40.467s t/a/y retain|191"
- "40.467s t/b/y retain|192; 40.467s t/b/x|193; 40.467s t/a/x|194; 40.467s t/a/y retain|195; 40.467s t/b/x|196; 40.467s t/a/x|197; 40.467s t/a/x|198; 40.467s t/a/x|199"
- "40.467s t/a/y retain|200; 40.467s t/b/x|201; 40.467s t/b/y retain|202; 40.467s t/a/x|203; 40.467s t/b/y retain|204; 40.467s t/b/y retain|205; 40.467s t/a/x|206; 40.467s t/b/y retain|207"
- "40.467s t/a/y retain|208; 40.467s t/a/x|209; 40.467s t/b/y retain|210; 40.467s t/a/x|211; 40.467s t/a/x|212; 40.467s t/b/y retain|213; 40.467s t/b/y retain|214; 40.467s t/b/x|215"
- "40.467s t/b/x|216; 40.467s t/a/x|217; 40.467s t/b/y retain|218; 40.467s t/a/x|219; 40.467s t/a/y retain|220; 40.467s t/b/y retain|221; 40.467s t/a/x|222; 40.467s t/b/y retain|223"
- "40.467s t/b/x|224; 40.467s t/b/y retain|225; 40.467s t/b/x|226; 40.467s t/a/x|227; 40.467s t/b/x|228; 40.467s t/a/x|229; 40.467s t/a/x|230; 40.467s t/a/y retain|231"
- "40.467s t/b/y retain|232; 40.474s t/a/y retain|233; 40.478s t/b/y retain|234; 40.48s t/b/x|235; 40.484s t/a/x|236; 40.487s t/a/y retain|237; 40.489s t/b/y retain|238; 40.49s t/a/x|239"
- "40.504s t/a/x|240; 40.506s t/b/x|241; 40.511s t/a/x|242; 40.515s t/a/x|243; 40.53s t/b/x|244; 40.53s t/b/x|245; 40.533s t/b/y retain|246; 40.596s t/a/y retain|247"
- "40.841s t/b/y retain|248; 40.857s t/b/x|249; 41.02s t/b/x|250; 41.118s t/a/y retain|251; 41.161s t/a/y retain|252; 41.563s t/a/x|253; 41.938s t/b/x|254; 42.006s t/b/y retain|255"
- "42.749s t/b/x|256; 43.07s t/a/x|257; 45.262s t/a/y retain|258; 46.055s t/a/x|259; 46.242s t/a/y retain|260; 46.721s t/a/y retain|261; 47.049s t/b/x|262; 48.102s t/a/x|263"
- "48.162s t/b/y retain|264; 48.432s t/b/y retain|265; 50.439s t/b/x|266; 50.54s t/b/x|267; 50.8s t/b/x|268; 50.848s t/a/x|269; 51.265s t/a/y retain|270; 51.404s t/b/x|271"
- "51.453s t/a/x|272; 51.5s t/a/y retain|273; 52.466s t/b/x|274; 52.757s t/b/y retain|275; 52.842s t/b/x|276; 52.943s t/b/y retain|277; 52.961s t/b/x|278; 53.067s t/b/x|279"
- "53.09s t/b/y retain|280; 53.102s t/b/y retain|281; 53.483s t/a/y|282; 53.499s t/a/x|283; 53.712s t/b/x|284; 53.725s t/a/x|285; 53.759s t/a/y|286; 53.832s t/b/y retain|287"
- "53.857s t/a/x|288; 53.866s t/a/y|289; 53.888s t/b/x|290; 53.901s t/a/y|291; 53.903s t/a/x|292; 53.903s t/a/x|293; 53.909s t/a/x|294; 53.909s t/a/x|295"
- "53.909s t/a/y|296; 53.909s t/b/x|297; 53.909s t/a/y|298; 53.909s t/a/y|299; 53.909s t/b/x|300; 53.909s t/a/x|301; 53.909s t/b/x|302; 53.909s t/a/x|303"
- "53.909s t/a/y|304; 53.909s t/b/y retain|305; 53.909s t/b/x|306; 53.909s t/b/y retain|307; 53.909s t/b/x|308; 53.909s t/a/y|309; 53.909s t/a/y|310; 53.909s t/b/y retain|311"
- "53.909s t/a/y|312; 53.909s t/b/x|313; 53.909s t/a/y|314; 53.909s t/b/y retain|315; 53.909s t/b/y retain|316; 53.909s t/b/x|317; 53.909s t/a/y|318; 53.909s t/a/y|319"
- "53.909s t/b/x|320; 53.909s t/b/x|321; 53.909s t/b/y retain|322; 53.909s t/b/y retain|323; 53.909s t/a/y|324; 53.909s t/a/x|325; 53.909s t/b/y retain|326; 53.909s t/b/x|327"
- "53.909s t/b/x|328; 53.909s t/a/y|329; 53.909s t/a/x|330; 53.909s t/a/y|331; 53.909s t/a/y|332; 53.909s t/a/y|333; 53.909s t/a/x|334; 53.909s t/a/y|335"
- "53.909s t/b/y retain|336; 53.909s t/a/y|337; 53.909s t/a/x|338; 53.909s t/a/y|339; 53.909s t/a/y|340; 53.909s t/b/x|341; 53.909s t/b/x|342; 53.909s t/a/y|343"
- "53.909s t/b/y retain|344; 53.909s t/a/x|345; 53.909s t/a/x|346; 53.909s t/b/x|347; 53.909s t/b/x|348; 53.909s t/a/x|349; 53.909s t/b/y retain|350; 53.909s t/a/x|351"
- "53.909s t/b/x|352; 53.909s t/b/x|353; 53.909s t/a/x|354; 53.909s t/b/y retain|355; 53.909s t/b/x|356; 53.909s t/b/y retain|357; 53.909s t/b/x|358; 53.909s t/b/x|359"
- "53.909s t/b/x|360; 53.909s t/b/y retain|361; 53.909s t/b/x|362; 53.909s t/a/x|363; 53.909s t/b/y retain|364; 53.909s t/b/x|365; 53.909s t/a/y|366; 53.909s t/a/x|367"
- "53.909s t/a/x|368; 53.909s t/a/x|369; 53.909s t/a/x|370; 53.909s t/b/x|371; 53.909s t/b/y retain|372; 53.909s t/a/x|373; 53.909s t/b/x|374; 53.909s t/a/x|375"
- "53.909s t/a/y|376; 53.909s t/b/x|377; 53.909s t/a/x|378; 53.909s t/a/y|379; 53.909s t/b/x|380; 53.909s t/a/x|381; 53.909s t/a/y|382; 53.909s t/a/y|383"
- "53.909s t/b/x|384; 53.909s t/b/y retain|385; 53.909s t/a/x|386; 53.909s t/a/y|387; 53.909s t/a/y|388; 53.909s t/a/x|389; 53.909s t/a/y|390; 53.909s t/a/y|391"
- "53.909s t/a/y|392; 53.909s t/b/y retain|393; 53.909s t/b/x|394; 53.909s t/b/x|395; 53.909s t/a/y|396; 53.909s t/b/x|397; 53.909s t/b/x|398; 53.909s t/b/y retain|399"
- "53.909s t/a/y|400; 53.909s t/b/x|401; 53.909s t/a/y|402; 53.909s t/b/x|403; 53.909s t/a/y|404; 53.909s t/a/y|405; 53.909s t/a/y|406; 53.909s t/b/y retain|407"
- "53.909s t/a/x|408; 53.909s t/b/x|409; 53.909s t/b/x|410; 53.909s t/a/x|411; 53.909s t/b/x|412; 53.909s t/b/y retain|413; 53.909s t/a/x|414; 53.909s t/b/x|415"
- "53.909s t/b/y retain|416; 53.909s t/b/x|417; 53.909s t/a/x|418; 53.909s t/b/x|419; 53.909s t/a/x|420; 53.909s t/a/y|421; 53.909s t/b/y retain|422; 53.909s t/b/x|423"
- "53.909s t/b/y retain|424; 53.909s t/b/x|425; 53.909s t/a/y|426; 53.909s t/b/x|427; 53.909s t/a/y|428; 53.909s t/b/y retain|429; 53.909s t/a/x|430; 53.909s t/b/x|431"
- "53.909s t/a/x|432; 53.909s t/b/y retain|433; 53.909s t/a/x|434; 53.909s t/b/y retain|435; 53.909s t/a/y|436; 53.909s t/b/y retain|437; 53.909s t/a/x|438; 53.909s t/b/y retain|439"
- "53.909s t/a/y|440; 53.909s t/a/y|441; 53.909s t/a/x|442; 53.909s t/a/y|443; 53.911s t/b/x|444; 53.916s t/b/y retain|445; 53.918s t/b/y retain|446; 53.924s t/b/x|447"
- "53.925s t/a/y|448; 53.925s t/b/y retain|449; 53.926s t/b/y retain|450; 53.928s t/b/y|451; 53.928s t/b/y|452; 53.936s t/a/x|453; 53.943s t/a/y|454; 53.952s t/b/x|455"
- "53.954s t/b/x|456; 53.958s t/a/x|457; 53.968s t/b/y|458; 53.974s t/a/x|459; 53.977s t/b/y|460; 53.987s t/b/x|461; 54.043s t/a/x|462; 54.057s t/a/x|463"
- "54.072s t/b/x|464; 54.125s t/b/x|465; 54.157s t/a/y|466; 54.175s t/b/y|467; 54.185s t/a/y|468; 54.238s t/a/y|469; 54.254s t/b/y|470; 54.268s t/b/x|471"
- "54.434s t/a/x|472; 54.626s t/a/y|473; 54.656s t/a/y|474; 54.823s t/a/y|475; 54.875s t/a/y|476; 55.031s t/a/x|477; 55.033s t/b/y|478; 55.049s t/a/y|479"
- "55.129s t/a/y|480; 55.15s t/a/y|481; 55.15s t/a/x|482; 55.161s t/a/y|483; 55.184s t/a/y|484; 55.187s t/b/y|485; 55.189s t/a/y|486; 55.19s t/a/x|487"
- "55.191s t/a/y|488; 55.197s t/b/x|489; 55.2s t/a/x|490; 55.202s t/b/x|491; 55.203s t/b/x|492; 55.204s t/b/y|493; 55.209s t/a/x|494; 55.209s t/b/x|495"
- "55.209s t/a/x|496; 55.211s t/b/y|497; 55.212s t/b/y|498; 55.212s t/b/y|499; 55.212s t/b/x|500; 55.212s t/a/x|501; 55.212s t/a/x|502; 55.212s t/b/x|503"
- "55.212s t/b/y|504; 55.212s t/a/x|505; 55.212s t/b/y|506; 55.212s t/b/y|507; 55.212s t/b/y|508; 55.212s t/b/x|509; 55.212s t/b/y|510; 55.212s t/b/y|511"
- "55.212s t/a/y|512; 55.212s t/b/y|513; 55.212s t/b/x|514; 55.212s t/a/x|515; 55.212s t/a/y|516; 55.212s t/b/y|517; 55.212s t/b/y|518; 55.212s t/a/x|519"
- "55.212s t/a/y|520; 55.212s t/a/y|521; 55.212s t/b/y|522; 55.212s t/a/y|523; 55.212s t/b/x|524; 55.212s t/b/x|525; 55.212s t/a/y|526; 55.212s t/a/y|527"
- "55.212s t/b/y|528; 55.212s t/b/x|529; 55.212s t/b/y|530; 55.212s t/a/x|531; 55.212s t/b/x|532; 55.212s t/a/y|533; 55.212s t/a/x|534; 55.212s t/a/x|535"
- "55.212s t/a/y|536; 55.212s t/b/y|537; 55.226s t/b/x|538; 55.227s t/b/x|539; 55.228s t/a/y|540; 55.231s t/a/y|541; 55.232s t/b/x|542; 55.233s t/a/x|543"
- "55.236s t/a/x|544; 55.238s t/a/y|545; 55.238s t/b/x|546; 55.24s t/b/y|547; 55.241s t/a/x|548; 55.252s t/b/x|549; 55.285s t/b/y|550; 55.386s t/b/y|551"
- "55.397s t/b/y|552; 55.483s t/b/x|553; 55.553s t/a/x|554; 55.592s t/a/y|555; 55.83s t/b/y|556; 55.85s t/a/x|557; 56.035s t/a/x|558; 56.561s t/a/x|559"
- "56.65s t/b/y|560; 56.856s t/b/y|561; 57.16s t/b/y|562; 57.462s t/a/x|563; 57.652s t/a/y|564; 58.202s t/a/x|565; 59.489s t/b/y|566; 59.973s t/a/x|567"
- "60.936s t/a/y|568; 60.985s t/b/y|569; 61.747s t/b/x|570; 63.666s t/a/y|571; 63.883s t/b/y|572; 64.922s t/a/y|573; 66.371s t/b/x|574; 66.421s t/b/x|575"
- "67.184s t/b/y|576; 69.204s t/a/y|577; 69.636s t/a/y|578; 70.112s t/a/x|579"
