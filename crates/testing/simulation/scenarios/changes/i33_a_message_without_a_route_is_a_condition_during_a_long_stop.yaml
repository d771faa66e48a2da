# The message is dropped just before a stop, which waits 10 s for the database.
bindings: []
changes: {"first":[{"filters":["t/b/#"],"receivers":["one"],"source":"in2"},{"filters":["t/a/#","t/b/#"],"receivers":["two"],"source":"in1"}],"max_in_flight":20,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"73.376s","lasts":"232.42s","trouble":{"Refused":"west"}}
- {"at":"152.462s","lasts":"4.195s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"153.632s","lasts":"2.47s","trouble":{"Change":{"by":{"KilledReload":"104ms"},"choice":264,"cleans_up":true,"declared":false,"edit":"Narrow"}}}
- {"at":"153.733s","lasts":"85.596s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"156.274s","lasts":"212ms","trouble":{"Change":{"by":"Stop","choice":564,"cleans_up":false,"declared":false,"edit":"RenameSession"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 2287260665
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "2.916s t/b/y|0; 2.94s t/a/y retain|1; 4.93s t/a/y retain|2; 6.2s t/b/y|3; 7.66s t/a/y retain|4; 8.096s t/a/x|5; 8.2s t/a/x|6; 8.76s t/a/y retain|7"
- "9.103s t/a/x|8; 9.106s t/b/x|9; 9.118s t/b/y|10; 9.553s t/a/x|11; 9.725s t/b/y|12; 9.732s t/b/x|13; 9.759s t/a/y retain|14; 9.775s t/a/y retain|15"
- "9.844s t/b/x|16; 9.873s t/a/x|17; 9.896s t/b/y|18; 9.946s t/b/x|19; 9.966s t/b/y|20; 9.978s t/a/x|21; 9.986s t/b/y|22; 9.99s t/a/x|23"
- "9.99s t/a/x|24; 9.995s t/b/x|25; 9.995s t/a/x|26; 9.997s t/b/y|27; 9.997s t/b/y|28; 9.999s t/b/x|29; 10s t/a/x|30; 10s t/a/y retain|31"
- "10s t/a/y retain|32; 10s t/a/y retain|33; 10s t/a/x|34; 10s t/b/y|35; 10s t/b/y|36; 10s t/b/x|37; 10s t/b/x|38; 10s t/b/y|39"
- "10s t/b/x|40; 10s t/b/y|41; 10s t/b/x|42; 10s t/b/y|43; 10s t/a/y retain|44; 10s t/a/x|45; 10s t/a/x|46; 10s t/b/y|47"
- "10s t/b/y|48; 10s t/b/x|49; 10s t/b/y|50; 10s t/b/y|51; 10s t/b/y|52; 10s t/b/y|53; 10s t/b/y|54; 10s t/b/y|55"
- "10s t/b/y|56; 10s t/a/y retain|57; 10s t/b/y|58; 10s t/b/y|59; 10s t/b/x|60; 10s t/b/y|61; 10s t/b/x|62; 10s t/a/x|63"
- "10s t/a/y retain|64; 10s t/b/y|65; 10s t/a/y retain|66; 10s t/a/y retain|67; 10s t/b/y|68; 10s t/b/x|69; 10.012s t/a/y retain|70; 10.016s t/b/y|71"
- "10.019s t/b/x|72; 10.031s t/b/x|73; 10.032s t/b/y|74; 10.073s t/b/x|75; 10.083s t/a/y retain|76; 10.116s t/b/y|77; 10.165s t/b/y|78; 10.191s t/b/y|79"
- "10.193s t/a/y retain|80; 10.202s t/b/y|81; 10.245s t/b/y|82; 10.395s t/a/y retain|83; 10.824s t/b/y|84; 10.953s t/b/y|85; 11.243s t/b/x|86; 11.805s t/b/y|87"
- "12.113s t/b/x|88; 14.596s t/b/y|89; 14.705s t/a/y retain|90; 15.916s t/a/x|91; 16.086s t/a/y retain|92; 16.275s t/b/x|93; 16.757s t/b/y|94; 23.497s t/a/y retain|95"
- "26.295s t/a/x|96; 30.186s t/a/y retain|97; 31.526s t/b/x|98; 36.034s t/b/y|99; 68.103s t/a/x|100; 70.779s t/a/y retain|101; 72.34s t/a/x|102; 72.703s t/b/y|103"
- "73.522s t/a/y retain|104; 73.705s t/a/y retain|105; 74.156s t/a/y retain|106; 74.275s t/a/y retain|107; 74.354s t/a/x|108; 74.471s t/b/x|109; 74.951s t/b/y|110; 75.459s t/a/x|111"
- "75.602s t/a/y retain|112; 75.766s t/a/y retain|113; 75.78s t/a/x|114; 75.814s t/a/y retain|115; 75.817s t/b/y|116; 75.823s t/a/x|117; 75.842s t/b/y|118; 75.881s t/a/x|119"
- "75.888s t/b/y|120; 75.912s t/b/x|121; 75.912s t/b/x|122; 75.915s t/b/y|123; 75.921s t/b/y|124; 75.923s t/b/x|125; 75.924s t/a/y retain|126; 75.924s t/b/x|127"
- "75.924s t/a/x|128; 75.925s t/b/x|129; 75.925s t/b/x|130; 75.925s t/a/y retain|131; 75.925s t/a/y retain|132; 75.925s t/b/y|133; 75.925s t/a/y retain|134; 75.925s t/b/y|135"
- "75.925s t/a/y retain|136; 75.925s t/a/y retain|137; 75.925s t/a/y retain|138; 75.925s t/b/y|139; 75.925s t/a/y retain|140; 75.925s t/b/y|141; 75.925s t/a/y retain|142; 75.925s t/b/x|143"
- "75.925s t/a/y retain|144; 75.925s t/b/y|145; 75.925s t/a/y retain|146; 75.925s t/b/y|147; 75.925s t/a/x|148; 75.925s t/b/x|149; 75.925s t/a/x|150; 75.925s t/b/y|151"
- "75.925s t/a/y retain|152; 75.925s t/b/x|153; 75.925s t/b/x|154; 75.925s t/a/y retain|155; 75.925s t/a/y retain|156; 75.925s t/b/x|157; 75.925s t/a/y retain|158; 75.925s t/b/y|159"
- "75.925s t/a/x|160; 75.925s t/a/x|161; 75.925s t/a/y retain|162; 75.925s t/a/y retain|163; 75.925s t/a/y retain|164; 75.925s t/b/x|165; 75.925s t/b/y|166; 75.925s t/b/x|167"
- "75.925s t/b/x|168; 75.925s t/a/x|169; 75.934s t/a/y retain|170; 75.944s t/b/x|171; 75.953s t/a/x|172; 75.962s t/b/x|173; 75.969s t/a/x|174; 75.971s t/a/y retain|175"
- "75.995s t/a/y retain|176; 76.017s t/a/y retain|177; 76.03s t/b/x|178; 76.034s t/b/x|179; 76.054s t/b/y|180; 76.067s t/a/x|181; 76.094s t/b/x|182; 76.153s t/a/x|183"
- "76.153s t/a/y retain|184; 76.285s t/a/x|185; 76.321s t/b/x|186; 76.364s t/a/x|187; 76.7s t/b/y|188; 76.849s t/a/y retain|189; 77.321s t/a/x|190; 77.616s t/a/y retain|191"
- "77.802s t/a/x|192; 78.548s t/b/x|193; 79.861s t/b/x|194; 82.271s t/a/y retain|195; 84.333s t/a/y retain|196; 85.552s t/a/y retain|197; 85.849s t/b/y|198; 86.425s t/b/y|199"
- "86.851s t/a/x|200; 86.883s t/b/x|201; 87.842s t/b/y|202; 88.09s t/a/y retain|203; 88.462s t/a/x|204; 88.557s t/a/y retain|205; 88.622s t/b/x|206; 88.827s t/a/x|207"
- "88.954s t/a/x|208; 89.035s t/a/y retain|209; 89.142s t/a/x|210; 89.554s t/b/x|211; 89.573s t/a/y retain|212; 89.704s t/a/x|213; 89.731s t/a/x|214; 89.804s t/a/y retain|215"
- "89.814s t/a/x|216; 89.817s t/b/x|217; 89.817s t/a/x|218; 89.823s t/a/x|219; 89.834s t/a/x|220; 89.835s t/b/x|221; 89.835s t/a/x|222; 89.835s t/a/y retain|223"
- "89.837s t/b/x|224; 89.846s t/a/x|225; 89.848s t/a/y retain|226; 89.848s t/b/x|227; 89.849s t/b/x|228; 89.877s t/a/x|229; 89.88s t/b/x|230; 89.889s t/a/x|231"
- "89.896s t/b/x|232; 89.924s t/a/y retain|233; 89.941s t/b/y|234; 90.023s t/a/x|235; 90.135s t/a/x|236; 90.219s t/b/x|237; 90.228s t/a/y retain|238; 90.263s t/b/y|239"
- "90.722s t/a/y retain|240; 91.18s t/b/y|241; 91.326s t/b/y|242; 93.04s t/a/y retain|243; 93.479s t/b/y|244; 93.78s t/b/x|245; 94.19s t/a/y retain|246; 95.827s t/b/x|247"
- "99.007s t/a/x|248; 101.594s t/b/y|249; 102.747s t/b/y|250; 102.928s t/b/x|251; 103.533s t/a/y retain|252; 105.81s t/a/x|253; 106.227s t/a/x|254; 107.832s t/a/y retain|255"
- "111.266s t/b/x|256; 115.839s t/b/x|257; 116.257s t/b/y|258; 116.772s t/b/y|259; 148.411s t/a/y retain|260; 148.954s t/a/y retain|261; 150.143s t/a/y retain|262; 150.257s t/b/y|263"
- "150.268s t/a/y retain|264; 151.071s t/a/x|265; 151.408s t/b/x|266; 152.404s t/b/y|267; 152.443s t/b/y|268; 152.754s t/a/x|269; 152.92s t/a/y retain|270; 153.05s t/a/x|271"
- "153.144s t/b/x|272; 153.256s t/a/y retain|273; 153.393s t/a/y retain|274; 153.454s t/a/y retain|275; 153.474s t/b/y|276; 153.487s t/a/y retain|277; 153.498s t/b/y|278; 153.52s t/a/x|279"
- "153.526s t/b/x|280; 153.569s t/a/y retain|281; 153.57s t/a/y retain|282; 153.574s t/b/y|283; 153.576s t/b/x|284; 153.59s t/a/x|285; 153.607s t/a/y retain|286; 153.614s t/a/x|287"
- "153.614s t/a/y retain|288; 153.614s t/b/x|289; 153.614s t/a/y retain|290; 153.614s t/b/y|291; 153.614s t/a/y retain|292; 153.614s t/a/y retain|293; 153.614s t/b/y|294; 153.614s t/a/y retain|295"
- "153.614s t/a/y retain|296; 153.614s t/a/x|297; 153.614s t/b/y|298; 153.614s t/a/x|299; 153.614s t/b/y|300; 153.614s t/a/y retain|301; 153.614s t/a/x|302; 153.614s t/a/y retain|303"
- "153.614s t/a/y retain|304; 153.614s t/a/y retain|305; 153.614s t/a/y retain|306; 153.614s t/b/y|307; 153.614s t/b/x|308; 153.614s t/b/y|309; 153.614s t/b/y|310; 153.614s t/b/y|311"
- "153.614s t/a/y retain|312; 153.614s t/a/y retain|313; 153.614s t/a/x|314; 153.614s t/a/y retain|315; 153.614s t/a/x|316; 153.614s t/a/y retain|317; 153.614s t/a/y retain|318; 153.614s t/a/y retain|319"
- "153.614s t/a/x|320; 153.614s t/b/x|321; 153.614s t/b/x|322; 153.614s t/b/x|323; 153.614s t/a/y retain|324; 153.614s t/b/x|325; 153.614s t/a/x|326; 153.614s t/a/x|327"
- "153.614s t/b/y|328; 153.614s t/b/y|329; 153.614s t/b/y|330; 153.614s t/a/y retain|331; 153.614s t/a/y retain|332; 153.614s t/b/x|333; 153.614s t/b/y|334; 153.614s t/a/y retain|335"
- "153.614s t/b/x|336; 153.614s t/b/x|337; 153.614s t/a/y retain|338; 153.614s t/a/y retain|339; 153.614s t/b/x|340; 153.614s t/b/y|341; 153.614s t/a/y retain|342; 153.614s t/a/x|343"
- "153.614s t/b/y|344; 153.614s t/a/y retain|345; 153.614s t/a/y retain|346; 153.614s t/a/y retain|347; 153.614s t/a/y retain|348; 153.614s t/b/y|349; 153.614s t/a/y retain|350; 153.614s t/b/y|351"
- "153.614s t/b/y|352; 153.614s t/a/x|353; 153.614s t/a/x|354; 153.614s t/a/x|355; 153.614s t/b/y|356; 153.614s t/a/x|357; 153.614s t/a/x|358; 153.614s t/b/y|359"
- "153.614s t/b/y|360; 153.614s t/b/y|361; 153.614s t/a/x|362; 153.614s t/a/x|363; 153.614s t/b/x|364; 153.614s t/a/y retain|365; 153.614s t/a/x|366; 153.614s t/b/x|367"
- "153.614s t/b/y|368; 153.614s t/a/y|369; 153.614s t/b/y|370; 153.614s t/b/y|371; 153.614s t/a/y|372; 153.614s t/b/y|373; 153.614s t/a/x|374; 153.614s t/b/x|375"
- "153.614s t/a/y|376; 153.614s t/a/y|377; 153.614s t/b/x|378; 153.614s t/a/y|379; 153.614s t/b/x|380; 153.614s t/a/x|381; 153.614s t/b/x|382; 153.614s t/b/x|383"
- "153.614s t/a/y|384; 153.614s t/b/y|385; 153.614s t/a/y|386; 153.614s t/b/y|387; 153.614s t/b/y|388; 153.614s t/a/y|389; 153.614s t/b/x|390; 153.614s t/b/y|391"
- "153.614s t/b/x|392; 153.614s t/a/x|393; 153.614s t/b/y|394; 153.614s t/a/x|395; 153.614s t/b/y|396; 153.614s t/a/x|397; 153.614s t/b/x|398; 153.614s t/a/y|399"
- "153.614s t/a/y|400; 153.614s t/b/x|401; 153.614s t/b/x|402; 153.614s t/b/x|403; 153.614s t/a/y|404; 153.614s t/b/y|405; 153.614s t/a/x|406; 153.614s t/b/x|407"
- "153.614s t/a/x|408; 153.614s t/a/x|409; 153.614s t/a/x|410; 153.614s t/a/x|411; 153.614s t/a/y|412; 153.614s t/b/x|413; 153.614s t/a/y|414; 153.614s t/a/y|415"
- "153.614s t/b/x|416; 153.614s t/b/x|417; 153.614s t/a/y|418; 153.614s t/a/y|419; 153.614s t/a/x|420; 153.614s t/a/y|421; 153.614s t/b/y|422; 153.614s t/a/x|423"
- "153.614s t/a/y|424; 153.614s t/a/x|425; 153.614s t/b/y|426; 153.614s t/a/y|427; 153.614s t/a/y|428; 153.614s t/b/y|429; 153.614s t/a/x|430; 153.614s t/b/y|431"
- "153.614s t/a/x|432; 153.614s t/b/y|433; 153.614s t/a/y|434; 153.614s t/a/y|435; 153.614s t/a/x|436; 153.616s t/b/y|437; 153.621s t/b/y|438; 153.625s t/a/x|439"
- "153.625s t/b/x|440; 153.625s t/a/x|441; 153.625s t/b/x|442; 153.627s t/b/y|443; 153.629s t/b/y|444; 153.63s t/a/y|445; 153.631s t/a/y|446; 153.64s t/b/x|447"
- "153.646s t/b/y|448; 153.653s t/b/x|449; 153.656s t/b/x|450; 153.661s t/b/x|451; 153.664s t/a/x|452; 153.678s t/a/x|453; 153.696s t/b/y|454; 153.708s t/a/y|455"
- "153.76s t/a/y|456; 153.808s t/a/x|457; 153.897s t/b/x|458; 154.086s t/a/y|459; 154.092s t/b/x|460; 154.125s t/b/x|461; 154.298s t/a/x|462; 154.335s t/b/x|463"
- "154.372s t/a/y|464; 154.488s t/a/y|465; 154.796s t/b/x|466; 154.829s t/a/y|467; 155.166s t/a/x|468; 155.365s t/b/y|469; 155.528s t/b/x|470; 155.533s t/a/y|471"
- "155.573s t/b/y|472; 156.001s t/a/x|473; 156.024s t/b/x|474; 156.077s t/b/x|475; 156.106s t/a/x|476; 156.136s t/a/x|477; 156.173s t/a/x|478; 156.186s t/b/x|479"
- "156.216s t/b/y|480; 156.23s t/a/y|481; 156.246s t/b/y|482; 156.247s t/a/y|483; 156.262s t/a/x|484; 156.269s t/a/y|485; 156.27s t/b/y|486; 156.271s t/b/x|487"
- "156.273s t/a/y|488; 156.273s t/b/x|489; 156.273s t/b/x|490; 156.282s t/b/x|491; 156.286s t/a/y|492; 156.288s t/a/y|493; 156.293s t/a/x|494; 156.3s t/b/x|495"
- "156.316s t/a/x|496; 156.319s t/b/y|497; 156.331s t/a/x|498; 156.348s t/a/y|499; 156.353s t/a/y|500; 156.403s t/a/y|501; 156.414s t/a/y|502; 156.422s t/a/y|503"
- "156.437s t/a/x|504; 156.467s t/b/x|505; 156.631s t/a/x|506; 156.712s t/b/x|507; 156.714s t/a/y|508; 156.742s t/b/x|509; 156.789s t/a/y|510; 156.798s t/b/y|511"
- "156.878s t/b/x|512; 156.98s t/b/x|513; 157.395s t/a/x|514; 157.75s t/a/y|515; 158.487s t/b/y|516; 158.609s t/a/y|517; 158.785s t/a/y|518; 159.2s t/a/x|519"
- "160.518s t/a/y|520; 160.919s t/a/x|521; 163.449s t/b/x|522; 164.918s t/a/y|523; 165.486s t/b/y|524; 165.49s t/b/x|525; 166.545s t/b/y|526; 176.38s t/b/y|527"
- "178.357s t/b/x|528; 183.403s t/a/x|529"
