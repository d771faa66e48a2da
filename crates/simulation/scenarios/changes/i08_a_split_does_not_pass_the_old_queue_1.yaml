# The new route of a split must not pass the queue of the old one.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2}],"filters":["t/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"dead_letter","receiver":"two","sink":3}],"filters":["t/a/x","t/b/y"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"One"}
ephemeral: false
faults:
- {"at":"10s","lasts":"560ms","trouble":{"Change":{"by":"Stop","choice":3900,"cleans_up":true,"edit":{"RenameRoute":{"back":true,"declared":true}}}}}
- {"at":"14.691s","lasts":"3.717s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"16.483s","lasts":"99.796s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"17.95s","lasts":"54.874s","trouble":{"Change":{"by":"Stop","choice":8032,"cleans_up":true,"edit":"Narrow"}}}
- {"at":"37.373s","lasts":"11.539s","trouble":"Kill"}
- {"at":"71.979s","lasts":"4.689s","trouble":{"Refused":"west"}}
- {"at":"72.177s","lasts":"28.29s","trouble":{"Refused":"east"}}
- {"at":"73.279s","lasts":"36.724s","trouble":{"Change":{"by":"Reload","choice":7965,"cleans_up":true,"edit":"Split"}}}
- {"at":"73.287s","lasts":"1.607s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2000000032
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.603s t/b/y retain|0; 4.854s t/a/y retain|1; 5.039s t/b/x|2; 8.006s t/a/y retain|3; 8.009s t/b/x|4; 8.207s t/a/y retain|5; 9.383s t/b/y retain|6; 9.396s t/b/x|7"
- "9.446s t/b/y retain|8; 9.526s t/b/x|9; 9.549s t/a/x|10; 9.577s t/b/y retain|11; 9.83s t/b/y retain|12; 9.852s t/b/y retain|13; 9.935s t/a/y retain|14; 9.942s t/b/x|15"
- "9.947s t/a/x|16; 9.947s t/b/x|17; 9.948s t/a/y retain|18; 9.963s t/b/x|19; 9.968s t/b/x|20; 9.973s t/b/y retain|21; 9.975s t/b/y retain|22; 9.976s t/b/y retain|23"
- "9.985s t/b/x|24; 9.988s t/a/x|25; 9.993s t/a/y retain|26; 9.993s t/a/y retain|27; 9.994s t/a/x|28; 9.996s t/b/y retain|29; 10.007s t/a/x|30; 10.019s t/a/y retain|31"
- "10.022s t/a/y retain|32; 10.026s t/a/x|33; 10.028s t/b/x|34; 10.043s t/b/y retain|35; 10.101s t/b/y retain|36; 10.15s t/a/x|37; 10.195s t/b/y retain|38; 10.204s t/a/x|39"
- "10.259s t/b/y retain|40; 10.342s t/a/x|41; 10.375s t/b/y retain|42; 10.391s t/b/y retain|43; 10.666s t/a/x|44; 10.711s t/b/x|45; 10.938s t/b/x|46; 11.391s t/a/x|47"
- "11.447s t/a/y retain|48; 11.475s t/b/x|49; 11.529s t/b/y retain|50; 11.648s t/b/x|51; 11.891s t/b/x|52; 12.121s t/a/y retain|53; 13.257s t/a/y retain|54; 13.366s t/b/y retain|55"
- "13.386s t/b/y retain|56; 13.546s t/b/x|57; 14.616s t/b/x|58; 14.656s t/a/y retain|59; 15.584s t/b/x|60; 16.068s t/b/y retain|61; 16.244s t/a/x|62; 16.257s t/a/y retain|63"
- "16.806s t/b/y retain|64; 17.285s t/a/y retain|65; 17.534s t/a/y retain|66; 17.552s t/a/x|67; 17.604s t/b/x|68; 17.634s t/b/x|69; 17.653s t/a/x|70; 17.669s t/b/y retain|71"
- "17.762s t/b/x|72; 17.817s t/b/x|73; 17.834s t/a/x|74; 17.874s t/a/x|75; 17.924s t/b/x|76; 17.93s t/a/x|77; 17.935s t/b/y retain|78; 17.935s t/a/x|79"
- "17.936s t/b/x|80; 17.943s t/b/y retain|81; 17.945s t/a/y retain|82; 17.947s t/b/x|83; 17.947s t/a/x|84; 17.948s t/a/y retain|85; 17.948s t/b/y retain|86; 17.95s t/b/y retain|87"
- "17.95s t/b/y retain|88; 17.95s t/b/x|89; 17.95s t/b/y retain|90; 17.95s t/a/y retain|91; 17.95s t/a/y retain|92; 17.95s t/b/y retain|93; 17.95s t/a/y retain|94; 17.95s t/b/x|95"
- "17.95s t/a/y retain|96; 17.95s t/a/x|97; 17.95s t/a/y retain|98; 17.95s t/b/y retain|99; 17.95s t/a/y retain|100; 17.95s t/b/y retain|101; 17.95s t/b/x|102; 17.95s t/a/y retain|103"
- "17.95s t/b/y retain|104; 17.95s t/a/y retain|105; 17.95s t/b/x|106; 17.95s t/b/x|107; 17.95s t/a/y retain|108; 17.95s t/a/x|109; 17.95s t/a/x|110; 17.95s t/b/x|111"
- "17.95s t/a/x|112; 17.95s t/a/x|113; 17.95s t/b/x|114; 17.95s t/a/x|115; 17.95s t/b/x|116; 17.95s t/b/y retain|117; 17.95s t/a/y retain|118; 17.95s t/a/x|119"
- "17.95s t/b/x|120; 17.95s t/b/y retain|121; 17.95s t/b/y retain|122; 17.95s t/a/x|123; 17.95s t/a/x|124; 17.95s t/b/x|125; 17.95s t/a/y retain|126; 17.95s t/b/y retain|127"
- "17.95s t/a/x|128; 17.95s t/b/y retain|129; 17.95s t/b/x|130; 17.95s t/a/x|131; 17.95s t/a/x|132; 17.95s t/b/x|133; 17.95s t/b/x|134; 17.95s t/b/y retain|135"
- "17.95s t/a/y retain|136; 17.95s t/b/y retain|137; 17.95s t/a/x|138; 17.95s t/a/y retain|139; 17.95s t/b/y retain|140; 17.95s t/a/x|141; 17.95s t/a/x|142; 17.95s t/a/y retain|143"
- "17.95s t/a/y retain|144; 17.95s t/a/y retain|145; 17.95s t/b/x|146; 17.95s t/a/x|147; 17.95s t/b/x|148; 17.95s t/b/x|149; 17.95s t/b/x|150; 17.95s t/b/y retain|151"
- "17.95s t/a/x|152; 17.95s t/a/x|153; 17.95s t/a/x|154; 17.95s t/a/y retain|155; 17.95s t/a/y retain|156; 17.95s t/a/y retain|157; 17.95s t/a/y retain|158; 17.95s t/b/x|159"
- "17.95s t/a/y retain|160; 17.95s t/b/y retain|161; 17.95s t/b/x|162; 17.95s t/b/y retain|163; 17.95s t/a/y retain|164; 17.95s t/b/x|165; 17.95s t/b/x|166; 17.95s t/a/x|167"
- "17.95s t/a/y retain|168; 17.95s t/a/x|169; 17.95s t/a/y retain|170; 17.95s t/a/y retain|171; 17.95s t/b/y retain|172; 17.95s t/a/y retain|173; 17.95s t/a/y retain|174; 17.95s t/b/y retain|175"
- "17.95s t/b/x|176; 17.95s t/b/y retain|177; 17.95s t/b/y retain|178; 17.95s t/a/x|179; 17.95s t/a/x|180; 17.95s t/b/y retain|181; 17.95s t/a/y retain|182; 17.95s t/b/x|183"
- "17.95s t/b/y retain|184; 17.95s t/b/y retain|185; 17.95s t/b/x|186; 17.95s t/b/x|187; 17.95s t/b/x|188; 17.95s t/a/x|189; 17.95s t/b/x|190; 17.95s t/a/y retain|191"
- "17.95s t/b/y retain|192; 17.95s t/b/y retain|193; 17.95s t/b/y retain|194; 17.95s t/a/x|195; 17.95s t/b/x|196; 17.95s t/b/y retain|197; 17.95s t/a/x|198; 17.95s t/a/y retain|199"
- "17.95s t/b/x|200; 17.95s t/a/x|201; 17.95s t/a/x|202; 17.95s t/a/x|203; 17.95s t/a/y retain|204; 17.95s t/a/x|205; 17.95s t/b/y retain|206; 17.95s t/a/y retain|207"
- "17.95s t/b/y retain|208; 17.95s t/a/x|209; 17.95s t/a/y retain|210; 17.95s t/b/x|211; 17.95s t/a/x|212; 17.95s t/a/y retain|213; 17.95s t/a/x|214; 17.95s t/b/y retain|215"
- "17.95s t/b/x|216; 17.95s t/a/y retain|217; 17.95s t/a/x|218; 17.95s t/a/y retain|219; 17.95s t/a/x|220; 17.95s t/b/x|221; 17.95s t/a/x|222; 17.95s t/b/x|223"
- "17.95s t/b/x|224; 17.95s t/b/y retain|225; 17.95s t/b/y retain|226; 17.95s t/b/y retain|227; 17.95s t/b/y retain|228; 17.95s t/b/x|229; 17.95s t/a/x|230; 17.95s t/b/x|231"
- "17.95s t/b/y retain|232; 17.95s t/a/x|233; 17.95s t/a/x|234; 17.95s t/b/y retain|235; 17.95s t/b/y retain|236; 17.958s t/b/y retain|237; 17.961s t/a/x|238; 17.964s t/a/x|239"
- "17.97s t/b/x|240; 17.971s t/a/x|241; 17.972s t/a/x|242; 17.977s t/b/y retain|243; 17.981s t/a/x|244; 17.995s t/a/x|245; 17.998s t/a/y retain|246; 18.006s t/a/x|247"
- "18.008s t/a/y retain|248; 18.055s t/a/x|249; 18.225s t/b/x|250; 18.307s t/b/x|251; 18.314s t/a/x|252; 18.359s t/a/y retain|253; 18.408s t/a/y retain|254; 18.624s t/a/x|255"
- "19.628s t/b/x|256; 20.184s t/a/x|257; 21.114s t/a/x|258; 21.237s t/a/y retain|259; 21.518s t/b/y retain|260; 21.667s t/a/x|261; 24.334s t/b/y retain|262; 24.448s t/b/x|263"
- "27.462s t/a/x|264; 28.368s t/b/y retain|265; 30.079s t/b/x|266; 31.945s t/a/y retain|267; 37.392s t/a/x|268; 43.095s t/a/x|269; 67.971s t/a/y retain|270; 69.497s t/a/x|271"
- "69.679s t/a/x|272; 70.111s t/b/y retain|273; 70.408s t/a/y retain|274; 70.603s t/a/y retain|275; 70.644s t/b/x|276; 71.85s t/b/x|277; 72.007s t/a/y retain|278; 72.666s t/a/y retain|279"
- "72.807s t/a/y retain|280; 73.091s t/b/y retain|281; 73.104s t/a/x|282; 73.134s t/a/x|283; 73.159s t/a/x|284; 73.18s t/b/y retain|285; 73.187s t/a/y retain|286; 73.228s t/a/y retain|287"
- "73.228s t/b/x|288; 73.245s t/a/y retain|289; 73.254s t/b/y retain|290; 73.254s t/b/x|291; 73.256s t/b/x|292; 73.26s t/b/x|293; 73.264s t/b/x|294; 73.27s t/b/y retain|295"
- "73.271s t/b/y retain|296; 73.272s t/b/y retain|297; 73.276s t/a/x|298; 73.278s t/b/y retain|299; 73.286s t/b/y retain|300; 73.291s t/b/x|301; 73.292s t/b/y retain|302; 73.292s t/a/x|303"
- "73.305s t/a/x|304; 73.337s t/b/y retain|305; 73.339s t/a/x|306; 73.374s t/a/y retain|307; 73.393s t/b/y retain|308; 73.487s t/b/x|309; 73.548s t/a/y retain|310; 73.702s t/b/y retain|311"
- "74.143s t/b/y retain|312; 74.299s t/a/y retain|313; 74.539s t/a/y retain|314; 74.673s t/a/y retain|315; 74.966s t/b/y retain|316; 76.603s t/a/y retain|317; 78.709s t/a/x|318; 80.183s t/b/x|319"
- "80.794s t/a/y retain|320; 82.535s t/b/x|321; 86.402s t/a/y retain|322; 87.981s t/a/x|323; 93.326s t/b/x|324; 93.358s t/a/y retain|325; 96.289s t/a/y retain|326; 96.998s t/a/y retain|327"
- "97.733s t/a/x|328; 99.521s t/b/y retain|329"
