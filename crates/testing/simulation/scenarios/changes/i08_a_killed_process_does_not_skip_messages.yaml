# The simulator let a killed process go on with a disk that was off, so it skipped messages as unreadable.
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/x"],"receivers":["one"],"source":"in2"},{"filters":["t/+/+"],"receivers":["two"],"source":"in2"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.961s","lasts":"87.478s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"52ms","trouble":{"Change":{"by":"Kill","choice":8753,"cleans_up":true,"declared":true,"edit":"Add"}}}
- {"at":"13.357s","lasts":"3.548s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"15.915s","lasts":"40ms","trouble":{"Change":{"by":"Stop","choice":48,"cleans_up":true,"declared":false,"edit":"RenameSession"}}}
- {"at":"16.117s","lasts":"10.937s","trouble":"Kill"}
- {"at":"18.9s","lasts":"8.324s","trouble":{"Refused":"west"}}
- {"at":"19.907s","lasts":"14ms","trouble":{"Change":{"by":"Reload","choice":323,"cleans_up":true,"declared":false,"edit":"Narrow"}}}
- {"at":"85.402s","lasts":"2.954s","trouble":{"Refused":"source"}}
- {"at":"86.824s","lasts":"26.743s","trouble":{"Refused":"east"}}
- {"at":"88.288s","lasts":"28.888s","trouble":{"Change":{"by":"Stop","choice":4214,"cleans_up":true,"declared":true,"edit":"SwapNames"}}}
- {"at":"123.06s","lasts":"2.399s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"123.131s","lasts":"50.299s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"123.15s","lasts":"43.799s","trouble":{"Refused":"source"}}
- {"at":"124.152s","lasts":"20.27s","trouble":{"Change":{"by":"Stop","choice":8177,"cleans_up":false,"declared":false,"edit":"Remove"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 2913758888
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.659s t/a/y retain|0; 4.582s t/b/x retain|1; 7.035s t/b/y|2; 7.992s t/a/x retain|3; 8.023s t/a/x retain|4; 8.082s t/a/x retain|5; 9.141s t/a/y retain|6; 9.196s t/a/x retain|7"
- "9.211s t/b/y|8; 9.551s t/a/x retain|9; 9.555s t/a/y retain|10; 9.718s t/b/x retain|11; 9.745s t/a/x retain|12; 9.763s t/a/y retain|13; 9.792s t/b/y|14; 9.796s t/b/x retain|15"
- "9.924s t/b/y|16; 9.958s t/a/y retain|17; 9.962s t/a/y retain|18; 9.965s t/a/y retain|19; 9.972s t/a/y retain|20; 9.976s t/a/y retain|21; 9.976s t/a/x retain|22; 9.976s t/a/x retain|23"
- "9.976s t/b/y|24; 9.976s t/a/y retain|25; 9.976s t/b/x retain|26; 9.976s t/b/y|27; 9.976s t/a/x retain|28; 9.976s t/a/x retain|29; 9.976s t/a/x retain|30; 9.976s t/a/x retain|31"
- "9.976s t/a/y retain|32; 9.976s t/b/x retain|33; 9.976s t/a/y retain|34; 9.976s t/a/x retain|35; 9.976s t/b/y|36; 9.976s t/b/y|37; 9.976s t/b/x retain|38; 9.976s t/a/x retain|39"
- "9.976s t/b/y|40; 9.976s t/b/x retain|41; 9.976s t/b/x retain|42; 9.976s t/b/x retain|43; 9.976s t/a/x retain|44; 9.976s t/a/x retain|45; 9.976s t/b/y|46; 9.976s t/b/x retain|47"
- "9.976s t/b/y|48; 9.976s t/a/x retain|49; 9.976s t/a/y retain|50; 9.976s t/b/x retain|51; 9.976s t/a/x retain|52; 9.976s t/a/y retain|53; 9.976s t/a/x retain|54; 9.976s t/a/x retain|55"
- "9.976s t/b/y|56; 9.976s t/b/y|57; 9.976s t/b/y|58; 9.976s t/b/x retain|59; 9.976s t/a/y retain|60; 9.985s t/a/x retain|61; 9.986s t/b/x retain|62; 9.993s t/b/x retain|63"
- "9.994s t/b/x retain|64; 9.994s t/b/y|65; 9.994s t/b/y|66; 9.997s t/a/x retain|67; 9.998s t/b/y|68; 9.998s t/b/x retain|69; 10.008s t/b/y|70; 10.011s t/a/y retain|71"
- "10.014s t/a/x retain|72; 10.014s t/a/x retain|73; 10.027s t/a/x retain|74; 10.029s t/b/y|75; 10.03s t/b/y|76; 10.046s t/a/y retain|77; 10.073s t/b/y|78; 10.096s t/b/x retain|79"
- "10.101s t/a/y retain|80; 10.162s t/b/y|81; 10.23s t/b/x retain|82; 10.344s t/a/y retain|83; 10.574s t/b/x retain|84; 10.602s t/b/x retain|85; 10.792s t/b/x retain|86; 10.835s t/a/x retain|87"
- "11.003s t/b/x retain|88; 11.241s t/a/y retain|89; 11.449s t/a/x retain|90; 11.813s t/a/x retain|91; 12.036s t/b/y|92; 12.375s t/b/y|93; 12.747s t/b/x retain|94; 12.779s t/b/y|95"
- "12.793s t/a/x retain|96; 13.497s t/b/y|97; 13.852s t/a/x retain|98; 13.936s t/b/x retain|99; 14.146s t/b/y|100; 14.349s t/b/x retain|101; 14.353s t/b/x retain|102; 14.735s t/a/y retain|103"
- "14.941s t/b/y|104; 15.042s t/a/y retain|105; 15.417s t/a/x retain|106; 15.505s t/b/y|107; 15.586s t/b/y|108; 15.606s t/b/y|109; 15.613s t/b/x retain|110; 15.733s t/a/x retain|111"
- "15.825s t/a/x retain|112; 15.826s t/a/y retain|113; 15.856s t/a/x retain|114; 15.86s t/a/y retain|115; 15.861s t/a/y retain|116; 15.868s t/a/y retain|117; 15.875s t/a/y retain|118; 15.875s t/b/y|119"
- "15.894s t/a/x retain|120; 15.895s t/a/y retain|121; 15.895s t/a/y retain|122; 15.895s t/b/x retain|123; 15.895s t/a/y retain|124; 15.895s t/b/y|125; 15.895s t/a/x retain|126; 15.895s t/a/y retain|127"
- "15.895s t/b/y|128; 15.895s t/b/x retain|129; 15.895s t/b/x retain|130; 15.895s t/a/x retain|131; 15.895s t/a/y retain|132; 15.895s t/a/x retain|133; 15.895s t/a/y retain|134; 15.895s t/a/y retain|135"
- "15.895s t/a/y retain|136; 15.895s t/a/y retain|137; 15.895s t/b/x retain|138; 15.895s t/a/y retain|139; 15.895s t/a/x retain|140; 15.895s t/b/x retain|141; 15.895s t/b/y|142; 15.895s t/b/x retain|143"
- "15.895s t/a/y retain|144; 15.895s t/a/y retain|145; 15.895s t/a/y retain|146; 15.895s t/a/x retain|147; 15.895s t/a/y retain|148; 15.895s t/a/y retain|149; 15.895s t/a/x retain|150; 15.895s t/a/y retain|151"
- "15.895s t/b/x retain|152; 15.895s t/b/x retain|153; 15.895s t/a/x retain|154; 15.895s t/a/y retain|155; 15.895s t/a/x retain|156; 15.895s t/a/y retain|157; 15.895s t/a/y retain|158; 15.895s t/b/y|159"
- "15.895s t/b/y|160; 15.9s t/a/y retain|161; 15.905s t/a/x retain|162; 15.909s t/a/y retain|163; 15.91s t/a/y retain|164; 15.91s t/a/y retain|165; 15.912s t/b/x retain|166; 15.912s t/a/y retain|167"
- "15.914s t/b/x retain|168; 15.914s t/a/y retain|169; 15.924s t/b/x retain|170; 15.931s t/a/x retain|171; 15.933s t/a/x retain|172; 15.934s t/a/y retain|173; 15.935s t/b/y|174; 15.938s t/b/x retain|175"
- "15.949s t/b/y|176; 15.971s t/b/y|177; 16.029s t/a/y retain|178; 16.052s t/a/y retain|179; 16.12s t/a/x retain|180; 16.123s t/b/y|181; 16.25s t/b/x retain|182; 16.368s t/a/y retain|183"
- "16.406s t/b/x retain|184; 16.414s t/a/x retain|185; 16.537s t/a/y retain|186; 16.553s t/b/y|187; 16.592s t/a/x retain|188; 16.801s t/a/x retain|189; 17.399s t/b/x retain|190; 18.111s t/b/x retain|191"
- "18.278s t/b/y|192; 18.62s t/b/x retain|193; 18.655s t/a/y retain|194; 18.66s t/a/y retain|195; 18.71s t/b/x retain|196; 18.873s t/a/y retain|197; 19.016s t/b/x retain|198; 19.176s t/a/x retain|199"
- "19.503s t/b/x retain|200; 19.525s t/b/y|201; 19.528s t/b/x retain|202; 19.571s t/b/y|203; 19.6s t/b/x retain|204; 19.663s t/b/y|205; 19.712s t/a/x retain|206; 19.817s t/a/y|207"
- "19.835s t/a/y|208; 19.845s t/b/y|209; 19.86s t/a/y|210; 19.865s t/b/y|211; 19.873s t/a/x retain|212; 19.873s t/b/y|213; 19.873s t/a/y|214; 19.873s t/a/x retain|215"
- "19.873s t/b/x retain|216; 19.873s t/b/x retain|217; 19.873s t/a/x retain|218; 19.873s t/a/y|219; 19.873s t/a/y|220; 19.873s t/b/y|221; 19.873s t/b/x retain|222; 19.873s t/a/y|223"
- "19.873s t/b/y|224; 19.873s t/b/y|225; 19.873s t/b/y|226; 19.873s t/b/x retain|227; 19.873s t/a/y|228; 19.873s t/b/y|229; 19.873s t/a/y|230; 19.873s t/a/x retain|231"
- "19.873s t/a/x retain|232; 19.873s t/a/y|233; 19.873s t/a/x retain|234; 19.873s t/a/y|235; 19.873s t/b/y|236; 19.873s t/a/x retain|237; 19.873s t/a/x retain|238; 19.873s t/a/x retain|239"
- "19.873s t/a/y|240; 19.873s t/b/x retain|241; 19.873s t/b/x retain|242; 19.873s t/a/x retain|243; 19.873s t/a/x retain|244; 19.873s t/b/x retain|245; 19.873s t/a/y|246; 19.873s t/b/y|247"
- "19.873s t/b/y|248; 19.873s t/a/x retain|249; 19.873s t/a/y|250; 19.873s t/b/y|251; 19.886s t/a/y|252; 19.889s t/b/y|253; 19.9s t/b/x retain|254; 19.902s t/b/y|255"
- "19.905s t/b/x retain|256; 19.906s t/b/x retain|257; 19.906s t/a/y|258; 19.914s t/a/x retain|259; 19.914s t/b/x retain|260; 19.915s t/b/x retain|261; 19.915s t/b/y|262; 19.924s t/b/x retain|263"
- "19.927s t/a/x retain|264; 19.928s t/b/x retain|265; 19.953s t/a/x retain|266; 20.006s t/a/x retain|267; 20.263s t/a/y|268; 20.279s t/b/y|269; 20.519s t/b/y|270; 20.907s t/a/y|271"
- "21.164s t/a/x retain|272; 21.421s t/b/x retain|273; 21.458s t/a/x retain|274; 21.658s t/b/y|275; 21.732s t/b/x retain|276; 21.819s t/a/x retain|277; 22.334s t/b/y|278; 22.512s t/a/x retain|279"
- "25.942s t/b/x retain|280; 26.582s t/b/x retain|281; 27.326s t/a/y|282; 27.485s t/a/x retain|283; 27.736s t/a/x retain|284; 27.838s t/a/x retain|285; 28.014s t/a/y|286; 30.054s t/b/x retain|287"
- "30.624s t/a/y|288; 31.884s t/a/x retain|289; 32.621s t/a/x retain|290; 32.636s t/b/x retain|291; 33.614s t/b/x retain|292; 33.921s t/b/x retain|293; 34.608s t/b/x retain|294; 34.902s t/a/y|295"
- "38.227s t/b/y|296; 42.616s t/a/y|297; 44.748s t/a/x retain|298; 48.098s t/a/x retain|299; 80.496s t/b/x retain|300; 82.723s t/b/x retain|301; 84.289s t/a/y|302; 85.582s t/b/x retain|303"
- "85.623s t/b/x retain|304; 85.625s t/b/x retain|305; 86.45s t/a/x retain|306; 86.737s t/b/x retain|307; 87.374s t/b/y|308; 87.65s t/b/x retain|309; 87.667s t/b/x retain|310; 87.672s t/b/y|311"
- "87.895s t/b/x retain|312; 88.123s t/a/x retain|313; 88.18s t/a/y|314; 88.181s t/b/y|315; 88.226s t/b/y|316; 88.233s t/a/x retain|317; 88.24s t/a/x retain|318; 88.242s t/b/x retain|319"
- "88.242s t/b/x retain|320; 88.264s t/b/x retain|321; 88.274s t/a/x retain|322; 88.275s t/a/y|323; 88.281s t/a/x retain|324; 88.282s t/b/y|325; 88.282s t/b/y|326; 88.285s t/b/x retain|327"
- "88.286s t/a/y|328; 88.286s t/b/x retain|329; 88.297s t/a/x retain|330; 88.297s t/b/x retain|331; 88.298s t/b/y|332; 88.298s t/b/y|333; 88.298s t/b/x retain|334; 88.308s t/a/x retain|335"
- "88.309s t/b/x retain|336; 88.314s t/a/y|337; 88.318s t/a/y|338; 88.326s t/a/y|339; 88.328s t/b/y|340; 88.339s t/a/x retain|341; 88.342s t/a/y|342; 88.393s t/b/y|343"
- "88.446s t/b/x retain|344; 88.579s t/b/y|345; 88.684s t/b/x retain|346; 88.899s t/b/x retain|347; 88.948s t/b/x retain|348; 89.407s t/b/x retain|349; 90.336s t/a/y|350; 90.484s t/b/y|351"
- "90.702s t/b/y|352; 90.777s t/b/x retain|353; 90.831s t/b/y|354; 92.287s t/b/x retain|355; 95.461s t/a/y|356; 96.677s t/b/y|357; 112.759s t/b/y|358; 116.607s t/a/x retain|359"
- "116.647s t/b/x retain|360; 117.024s t/a/x retain|361; 117.843s t/a/x retain|362; 118.328s t/a/y|363; 118.803s t/a/x retain|364; 120.288s t/a/y|365; 121.057s t/b/y|366; 121.149s t/b/x retain|367"
- "121.822s t/b/y|368; 122.415s t/b/x retain|369; 123.245s t/a/y|370; 123.248s t/a/x retain|371; 123.405s t/b/x retain|372; 123.751s t/a/x retain|373; 123.844s t/b/x retain|374; 123.95s t/a/x retain|375"
- "124.043s t/a/y|376; 124.049s t/b/y|377; 124.096s t/a/y|378; 124.106s t/b/x retain|379; 124.113s t/a/y|380; 124.118s t/b/x retain|381; 124.135s t/a/y|382; 124.138s t/b/x retain|383"
- "124.141s t/a/x retain|384; 124.144s t/a/x retain|385; 124.144s t/a/x retain|386; 124.145s t/a/x retain|387; 124.148s t/a/y|388; 124.151s t/b/x retain|389; 124.16s t/a/x retain|390; 124.166s t/b/x retain|391"
- "124.173s t/a/x retain|392; 124.187s t/b/y|393; 124.189s t/a/x retain|394; 124.211s t/b/y|395; 124.221s t/b/x retain|396; 124.235s t/b/y|397; 124.255s t/a/y|398; 124.262s t/b/x retain|399"
- "124.266s t/b/y|400; 124.276s t/b/x retain|401; 124.292s t/b/x retain|402; 124.33s t/a/x retain|403; 124.362s t/a/y|404; 124.451s t/b/x retain|405; 124.494s t/a/y|406; 124.505s t/b/x retain|407"
- "124.515s t/a/x retain|408; 125.104s t/a/x retain|409; 125.145s t/b/y|410; 125.759s t/b/x retain|411; 125.987s t/b/y|412; 126.292s t/b/x retain|413; 127.584s t/a/x retain|414; 127.714s t/a/y|415"
- "130.153s t/a/x retain|416; 131.888s t/a/y|417; 134.971s t/b/x retain|418; 146.569s t/a/y|419"
