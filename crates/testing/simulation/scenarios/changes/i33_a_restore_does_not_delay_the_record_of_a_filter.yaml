# A restore asks for values each second, while the new session of a move waits for its record.
bindings: []
changes: {"first":[{"filters":["t/+/+"],"receivers":["one"],"source":"in1"},{"filters":["t/a/x","t/b/y"],"receivers":["two"],"source":"in2"}],"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"10s","lasts":"37.272s","trouble":{"Change":{"by":"Kill","choice":664,"cleans_up":false,"declared":false,"edit":"Redirect"}}}
- {"at":"38.572s","lasts":"82.59s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"45.598s","lasts":"2.135s","trouble":{"Refused":"east"}}
- {"at":"47.349s","lasts":"124ms","trouble":{"Change":{"by":{"KilledReload":"2.13s"},"choice":8143,"cleans_up":false,"declared":true,"edit":"Remove"}}}
- {"at":"48.026s","lasts":"11.462s","trouble":{"Change":{"by":"Stop","choice":9701,"cleans_up":true,"declared":true,"edit":"Move"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 2
seed: 2690306737
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "6.593s t/b/y retain|0; 7.842s t/b/y retain|1; 8.232s t/b/x retain|2; 8.717s t/a/x retain|3; 8.883s t/b/x retain|4; 8.972s t/b/x retain|5; 9.083s t/b/y retain|6; 9.13s t/b/x retain|7"
- "9.61s t/a/x retain|8; 9.684s t/b/y retain|9; 9.699s t/a/x retain|10; 9.778s t/a/x retain|11; 9.889s t/a/y retain|12; 9.905s t/a/y retain|13; 9.909s t/a/x retain|14; 9.943s t/b/y retain|15"
- "9.974s t/a/y retain|16; 9.98s t/a/x retain|17; 9.986s t/a/y retain|18; 9.99s t/b/x retain|19; 9.99s t/b/x retain|20; 9.992s t/b/x retain|21; 9.993s t/a/x retain|22; 9.994s t/b/y retain|23"
- "9.994s t/a/x retain|24; 9.996s t/b/y retain|25; 9.997s t/b/y retain|26; 9.997s t/a/x retain|27; 9.997s t/a/y retain|28; 9.999s t/a/y retain|29; 10.009s t/b/y retain|30; 10.01s t/a/x retain|31"
- "10.01s t/a/y retain|32; 10.013s t/b/x retain|33; 10.014s t/b/y retain|34; 10.014s t/b/y retain|35; 10.015s t/a/y retain|36; 10.017s t/b/x retain|37; 10.035s t/b/x retain|38; 10.056s t/a/y retain|39"
- "10.104s t/b/x retain|40; 10.152s t/a/x retain|41; 10.16s t/a/x retain|42; 10.192s t/b/x retain|43; 10.299s t/b/y retain|44; 10.564s t/a/y retain|45; 10.654s t/a/x retain|46; 10.929s t/b/x retain|47"
- "11.179s t/b/y retain|48; 11.223s t/b/x retain|49; 11.879s t/a/y retain|50; 13.278s t/a/y retain|51; 13.415s t/a/y retain|52; 14.106s t/a/y retain|53; 16.894s t/a/x retain|54; 21.843s t/b/x retain|55"
- "24.208s t/b/y retain|56; 29.847s t/b/x retain|57; 37.234s t/a/x retain|58; 39.283s t/a/x retain|59; 40.302s t/a/x retain|60; 40.898s t/a/x retain|61; 41.881s t/b/x retain|62; 42.3s t/b/x retain|63"
- "42.61s t/a/x retain|64; 43.236s t/a/x retain|65; 43.459s t/a/x retain|66; 43.555s t/b/y retain|67; 43.639s t/a/y retain|68; 44.397s t/a/y retain|69; 45.633s t/b/x retain|70; 46.075s t/b/y retain|71"
- "46.3s t/a/x retain|72; 46.487s t/b/y retain|73; 46.649s t/a/x retain|74; 46.763s t/a/y retain|75; 46.807s t/a/x retain|76; 46.836s t/a/x retain|77; 46.866s t/b/x retain|78; 46.95s t/b/x retain|79"
- "47.003s t/a/y retain|80; 47.085s t/a/y retain|81; 47.166s t/a/x retain|82; 47.176s t/b/x retain|83; 47.178s t/a/y retain|84; 47.236s t/b/y retain|85; 47.246s t/b/y retain|86; 47.277s t/a/x retain|87"
- "47.335s t/a/x retain|88; 47.339s t/a/x retain|89; 47.341s t/b/y retain|90; 47.342s t/b/x retain|91; 47.344s t/a/x retain|92; 47.346s t/a/y retain|93; 47.346s t/b/y retain|94; 47.346s t/b/y retain|95"
- "47.347s t/b/x retain|96; 47.347s t/b/x retain|97; 47.348s t/b/y retain|98; 47.356s t/a/x retain|99; 47.357s t/a/y retain|100; 47.367s t/b/y retain|101; 47.375s t/a/y retain|102; 47.39s t/a/x retain|103"
- "47.393s t/a/y retain|104; 47.394s t/b/y retain|105; 47.403s t/a/x retain|106; 47.426s t/a/y retain|107; 47.525s t/a/y retain|108; 47.529s t/b/y retain|109; 47.537s t/a/x retain|110; 47.586s t/b/y retain|111"
- "47.642s t/b/x retain|112; 47.677s t/a/y retain|113; 47.681s t/a/x retain|114; 47.682s t/a/y retain|115; 47.724s t/b/y retain|116; 47.737s t/a/y retain|117; 47.795s t/a/x retain|118; 47.81s t/a/y retain|119"
- "47.827s t/a/x retain|120; 47.916s t/a/x retain|121; 47.979s t/b/x retain|122; 47.981s t/a/x retain|123; 47.983s t/a/x retain|124; 47.994s t/a/y retain|125; 47.995s t/a/y retain|126; 47.996s t/a/y retain|127"
- "47.997s t/b/x retain|128; 47.999s t/a/x retain|129; 48.015s t/a/y retain|130; 48.016s t/a/x retain|131; 48.016s t/a/x retain|132; 48.023s t/b/x retain|133; 48.023s t/b/x retain|134; 48.024s t/b/x retain|135"
- "48.025s t/b/x retain|136; 48.026s t/a/y retain|137; 48.026s t/b/y retain|138; 48.026s t/a/y retain|139; 48.026s t/b/y retain|140; 48.026s t/a/x retain|141; 48.026s t/a/y retain|142; 48.026s t/a/y retain|143"
- "48.026s t/b/x retain|144; 48.026s t/a/x retain|145; 48.026s t/b/y retain|146; 48.026s t/b/y retain|147; 48.026s t/b/y retain|148; 48.026s t/a/x retain|149; 48.026s t/b/x retain|150; 48.026s t/a/y retain|151"
- "48.026s t/b/x retain|152; 48.026s t/b/x retain|153; 48.026s t/b/x retain|154; 48.026s t/a/x retain|155; 48.026s t/b/x retain|156; 48.026s t/b/y retain|157; 48.026s t/b/x retain|158; 48.026s t/b/y retain|159"
- "48.026s t/a/y retain|160; 48.026s t/a/y retain|161; 48.026s t/b/x retain|162; 48.026s t/b/y retain|163; 48.026s t/b/x retain|164; 48.026s t/a/y retain|165; 48.026s t/a/x retain|166; 48.026s t/a/x retain|167"
- "48.026s t/b/y retain|168; 48.026s t/a/x retain|169; 48.026s t/b/x retain|170; 48.026s t/a/x retain|171; 48.026s t/b/x retain|172; 48.026s t/a/y retain|173; 48.026s t/a/y retain|174; 48.026s t/b/y retain|175"
- "48.026s t/b/y retain|176; 48.034s t/a/x retain|177; 48.034s t/b/x retain|178; 48.037s t/b/x retain|179; 48.039s t/b/x retain|180; 48.04s t/b/y retain|181; 48.044s t/a/x retain|182; 48.05s t/a/y retain|183"
- "48.055s t/b/x retain|184; 48.058s t/a/y retain|185; 48.082s t/a/x retain|186; 48.082s t/a/x retain|187; 48.089s t/b/x retain|188; 48.108s t/a/x retain|189; 48.123s t/a/x retain|190; 48.135s t/a/y retain|191"
- "48.253s t/b/y retain|192; 48.277s t/b/y retain|193; 48.3s t/a/y retain|194; 48.391s t/b/x retain|195; 48.391s t/a/x retain|196; 48.399s t/b/y retain|197; 48.42s t/a/y retain|198; 48.423s t/b/x retain|199"
- "48.588s t/a/y retain|200; 48.726s t/a/y retain|201; 48.881s t/b/x retain|202; 48.962s t/b/x retain|203; 49.116s t/b/y retain|204; 49.711s t/a/y retain|205; 49.947s t/a/x retain|206; 50.868s t/b/y retain|207"
- "51.816s t/a/x retain|208; 52.001s t/b/y retain|209; 53.494s t/a/x retain|210; 53.931s t/a/x retain|211; 54.198s t/b/y retain|212; 57.623s t/b/x retain|213; 59.012s t/a/y retain|214; 60.39s t/a/y retain|215"
- "62.525s t/b/y retain|216; 62.866s t/b/x retain|217; 65.256s t/b/x retain|218; 66.703s t/b/x retain|219; 68.975s t/b/x retain|220; 70.349s t/b/y retain|221; 70.924s t/a/y retain|222; 72.043s t/a/y retain|223"
- "72.986s t/a/x retain|224; 73.138s t/a/y retain|225; 73.181s t/a/x retain|226; 73.259s t/a/x retain|227; 73.31s t/b/y retain|228; 73.326s t/b/y retain|229; 73.334s t/b/y retain|230; 73.403s t/b/y retain|231"
- "73.405s t/a/y retain|232; 73.405s t/a/x retain|233; 73.428s t/b/y retain|234; 73.428s t/a/x retain|235; 73.432s t/b/x|236; 73.434s t/a/y retain|237; 73.441s t/a/y retain|238; 73.445s t/a/y retain|239"
- "73.446s t/b/y retain|240; 73.449s t/b/y retain|241; 73.449s t/a/x retain|242; 73.45s t/a/x retain|243; 73.45s t/a/y retain|244; 73.45s t/a/x retain|245; 73.45s t/a/x retain|246; 73.451s t/a/x retain|247"
- "73.452s t/b/x|248; 73.452s t/a/y retain|249; 73.469s t/b/y retain|250; 73.472s t/a/y retain|251; 73.476s t/b/y retain|252; 73.479s t/a/y retain|253; 73.481s t/b/x|254; 73.497s t/a/x retain|255"
- "73.51s t/b/x|256; 73.515s t/a/x retain|257; 73.625s t/a/x retain|258; 73.655s t/a/x retain|259; 73.81s t/a/x retain|260; 74.122s t/a/y retain|261; 74.299s t/b/x|262; 74.305s t/a/x retain|263"
- "74.351s t/a/y retain|264; 74.7s t/b/y retain|265; 74.853s t/a/x retain|266; 74.875s t/b/x|267; 75.219s t/b/x|268; 75.451s t/b/x|269; 75.864s t/a/y retain|270; 77.045s t/b/x|271"
- "77.605s t/b/x|272; 77.876s t/a/x retain|273; 77.943s t/a/y retain|274; 80.738s t/b/x|275; 81.478s t/b/x|276; 82.052s t/b/y retain|277; 82.089s t/a/y retain|278; 83.488s t/a/x retain|279"
- "84.107s t/a/y retain|280; 84.544s t/b/y retain|281; 85.78s t/a/x retain|282; 86.953s t/a/x retain|283; 87.08s t/b/x|284; 87.084s t/b/x|285; 88.328s t/a/y retain|286; 88.488s t/a/y retain|287"
- "88.521s t/a/y retain|288; 88.808s t/a/y retain|289; 89.026s t/b/x|290; 89.191s t/b/x|291; 89.328s t/b/y retain|292; 89.33s t/a/x retain|293; 89.379s t/b/x|294; 89.408s t/b/y retain|295"
- "89.451s t/b/x|296; 89.591s t/b/x|297; 89.634s t/a/y retain|298; 89.689s t/a/x retain|299; 89.765s t/a/y retain|300; 89.765s t/b/x|301; 89.771s t/a/x retain|302; 89.772s t/b/x|303"
- "89.784s t/b/x|304; 89.805s t/b/y retain|305; 89.812s t/b/x|306; 89.819s t/b/y retain|307; 89.821s t/b/x|308; 89.821s t/a/x retain|309; 89.824s t/a/y retain|310; 89.824s t/b/x|311"
- "89.824s t/b/y retain|312; 89.824s t/a/x retain|313; 89.824s t/b/y retain|314; 89.824s t/a/y retain|315; 89.824s t/a/x retain|316; 89.824s t/a/y retain|317; 89.824s t/a/x retain|318; 89.824s t/b/x|319"
- "89.824s t/a/y retain|320; 89.824s t/a/y retain|321; 89.824s t/a/x retain|322; 89.824s t/a/y retain|323; 89.824s t/a/y retain|324; 89.824s t/b/y retain|325; 89.824s t/a/y retain|326; 89.824s t/a/x retain|327"
- "89.824s t/a/y retain|328; 89.824s t/b/x|329; 89.824s t/b/x|330; 89.824s t/a/x retain|331; 89.824s t/a/x retain|332; 89.824s t/a/y retain|333; 89.824s t/a/y retain|334; 89.824s t/a/y retain|335"
- "89.824s t/a/x retain|336; 89.824s t/a/x retain|337; 89.824s t/a/y retain|338; 89.824s t/a/x retain|339; 89.824s t/b/x|340; 89.824s t/a/x retain|341; 89.824s t/b/y|342; 89.824s t/b/y|343"
- "89.824s t/a/y retain|344; 89.824s t/b/y|345; 89.824s t/b/x|346; 89.824s t/a/x retain|347; 89.824s t/b/y|348; 89.824s t/a/y retain|349; 89.824s t/a/y retain|350; 89.824s t/a/x retain|351"
- "89.824s t/a/y retain|352; 89.824s t/b/x|353; 89.824s t/b/x|354; 89.824s t/a/y retain|355; 89.824s t/b/x|356; 89.824s t/b/x|357; 89.824s t/b/x|358; 89.824s t/a/y retain|359"
- "89.824s t/a/y retain|360; 89.824s t/b/x|361; 89.824s t/b/y|362; 89.824s t/b/y|363; 89.824s t/a/x retain|364; 89.824s t/a/x retain|365; 89.824s t/a/y retain|366; 89.824s t/a/y retain|367"
- "89.824s t/a/y retain|368; 89.824s t/a/x retain|369; 89.824s t/a/y retain|370; 89.824s t/b/x|371; 89.824s t/a/y retain|372; 89.824s t/b/x|373; 89.824s t/b/y|374; 89.824s t/b/y|375"
- "89.824s t/b/x|376; 89.824s t/b/y|377; 89.824s t/a/y retain|378; 89.824s t/a/x retain|379; 89.824s t/a/x retain|380; 89.824s t/b/y|381; 89.824s t/a/y retain|382; 89.824s t/b/y|383"
- "89.824s t/a/y retain|384; 89.824s t/b/x|385; 89.824s t/a/x retain|386; 89.824s t/a/x retain|387; 89.824s t/a/y retain|388; 89.824s t/b/y|389; 89.824s t/b/x|390; 89.824s t/b/x|391"
- "89.824s t/a/x retain|392; 89.824s t/a/y retain|393; 89.824s t/b/y|394; 89.824s t/a/y retain|395; 89.824s t/a/y retain|396; 89.824s t/b/x|397; 89.824s t/a/x retain|398; 89.824s t/b/y|399"
- "89.824s t/a/x retain|400; 89.824s t/b/x|401; 89.824s t/a/y retain|402; 89.824s t/b/y|403; 89.824s t/a/x retain|404; 89.824s t/a/x retain|405; 89.824s t/a/x retain|406; 89.824s t/a/y retain|407"
- "89.824s t/b/x|408; 89.824s t/b/x|409; 89.824s t/b/y|410; 89.824s t/a/x retain|411; 89.824s t/a/x retain|412; 89.824s t/b/y|413; 89.824s t/a/y retain|414; 89.824s t/a/y retain|415"
- "89.824s t/b/y|416; 89.824s t/a/x retain|417; 89.824s t/b/y|418; 89.824s t/b/y|419; 89.824s t/b/y|420; 89.824s t/a/y retain|421; 89.824s t/a/x retain|422; 89.824s t/a/x retain|423"
- "89.824s t/b/y|424; 89.824s t/a/x retain|425; 89.824s t/a/x retain|426; 89.824s t/a/x retain|427; 89.824s t/b/x|428; 89.824s t/a/x retain|429; 89.824s t/a/x retain|430; 89.824s t/a/y retain|431"
- "89.824s t/b/x|432; 89.824s t/b/x|433; 89.824s t/a/x retain|434; 89.824s t/b/y|435; 89.824s t/a/x retain|436; 89.824s t/b/y|437; 89.824s t/a/y retain|438; 89.824s t/b/x|439"
- "89.824s t/a/x retain|440; 89.824s t/b/x|441; 89.824s t/b/y|442; 89.824s t/b/y|443; 89.824s t/b/x|444; 89.824s t/a/x retain|445; 89.824s t/a/y retain|446; 89.824s t/a/x retain|447"
- "89.824s t/a/x retain|448; 89.824s t/a/x retain|449; 89.824s t/b/y|450; 89.824s t/a/y retain|451; 89.824s t/a/x retain|452; 89.824s t/b/y|453; 89.824s t/b/y|454; 89.824s t/a/x retain|455"
- "89.824s t/b/x|456; 89.824s t/b/x|457; 89.824s t/a/y retain|458; 89.824s t/a/y retain|459; 89.833s t/b/x|460; 89.834s t/b/x|461; 89.838s t/a/x retain|462; 89.843s t/b/x|463"
- "89.845s t/a/x retain|464; 89.85s t/a/x retain|465; 89.852s t/b/y|466; 89.858s t/a/x retain|467; 89.89s t/a/x retain|468; 89.973s t/b/y|469; 89.984s t/b/y|470; 90.006s t/b/x|471"
- "90.075s t/b/x|472; 90.094s t/a/y retain|473; 90.271s t/a/x retain|474; 90.274s t/a/y retain|475; 90.28s t/a/x retain|476; 90.424s t/b/y|477; 91.28s t/a/y retain|478; 91.989s t/b/y|479"
- "93.241s t/a/y retain|480; 94.016s t/b/y|481; 95.474s t/b/y|482; 96.484s t/b/y|483; 96.978s t/a/y retain|484; 98.798s t/b/x|485; 100.72s t/a/x retain|486; 101.611s t/a/x retain|487"
- "119.265s t/a/y retain|488; 119.539s t/b/x|489"
