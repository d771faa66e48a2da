# Two messages are stored for the old session of a binding, and acknowledged only after the change.
# I33: two/t/b/y: 160 is lost
bindings: []
changes: {"first":[{"filters":["t/+/y"],"receivers":["one"],"source":"in1"},{"filters":["t/a/x","t/b/y"],"receivers":["two"],"source":"in2"}],"max_in_flight":1,"overlap":"One"}
ephemeral: false
faults:
- {"at":"16.276s","lasts":"54.592s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"17.281s","lasts":"17ms","trouble":{"Change":{"by":"Reload","choice":1373,"cleans_up":true,"declared":false,"edit":"Redirect"}}}
- {"at":"43.344s","lasts":"23ms","trouble":"Kill"}
- {"at":"69.108s","lasts":"7.435s","trouble":{"Refused":"source"}}
- {"at":"71.364s","lasts":"287ms","trouble":{"Change":{"by":"Reload","choice":4118,"cleans_up":true,"declared":false,"edit":"Revert"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 2
seed: 2815358729
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.644s t/a/x retain|0; 2.864s t/a/x retain|1; 3.793s t/a/y retain|2; 5.335s t/a/x retain|3; 6.284s t/a/x retain|4; 6.402s t/b/y retain|5; 6.794s t/a/y retain|6; 6.953s t/b/y retain|7"
- "7.449s t/b/x retain|8; 7.639s t/b/x retain|9; 7.694s t/a/y retain|10; 7.709s t/b/y retain|11; 8.058s t/b/y retain|12; 8.148s t/a/x retain|13; 8.375s t/b/y retain|14; 8.694s t/b/x retain|15"
- "9.055s t/b/x retain|16; 9.654s t/a/y retain|17; 9.674s t/a/x retain|18; 9.715s t/a/x retain|19; 9.812s t/b/y retain|20; 9.839s t/a/y retain|21; 9.935s t/a/y retain|22; 9.938s t/b/y retain|23"
- "9.946s t/b/y retain|24; 9.956s t/b/y retain|25; 9.96s t/b/x retain|26; 9.964s t/b/y retain|27; 9.987s t/b/y retain|28; 9.988s t/a/y retain|29; 9.992s t/a/y retain|30; 9.993s t/b/y retain|31"
- "9.995s t/b/x retain|32; 9.997s t/b/y retain|33; 9.997s t/a/y retain|34; 9.997s t/a/x retain|35; 9.998s t/b/x retain|36; 10.007s t/b/x retain|37; 10.007s t/a/x retain|38; 10.007s t/b/x retain|39"
- "10.016s t/b/y retain|40; 10.043s t/b/x retain|41; 10.055s t/a/x retain|42; 10.074s t/a/x retain|43; 10.077s t/a/y retain|44; 10.079s t/b/y retain|45; 10.089s t/b/y retain|46; 10.106s t/b/y retain|47"
- "10.161s t/a/y retain|48; 10.203s t/b/x retain|49; 10.227s t/a/y retain|50; 10.234s t/b/x retain|51; 10.284s t/b/y retain|52; 10.311s t/b/x retain|53; 10.314s t/b/x retain|54; 10.363s t/a/x retain|55"
- "10.433s t/b/x retain|56; 10.482s t/a/y retain|57; 10.502s t/b/y retain|58; 10.502s t/a/y retain|59; 10.502s t/b/y retain|60; 10.502s t/b/x retain|61; 10.502s t/a/y retain|62; 10.502s t/b/y retain|63"
- "10.502s t/a/x retain|64; 10.502s t/b/x retain|65; 10.502s t/b/y retain|66; 10.502s t/a/y retain|67; 10.502s t/a/x retain|68; 10.502s t/a/x retain|69; 10.502s t/b/y retain|70; 10.502s t/b/x retain|71"
- "10.502s t/b/y retain|72; 10.502s t/a/y retain|73; 10.502s t/b/y retain|74; 10.502s t/a/x retain|75; 10.502s t/b/x retain|76; 10.502s t/a/x retain|77; 10.502s t/b/y retain|78; 10.502s t/b/y retain|79"
- "10.502s t/a/x retain|80; 10.502s t/b/x retain|81; 10.502s t/a/y retain|82; 10.502s t/b/x retain|83; 10.502s t/b/y retain|84; 10.502s t/a/x retain|85; 10.502s t/b/x retain|86; 10.502s t/b/y retain|87"
- "10.502s t/a/x retain|88; 10.502s t/a/y retain|89; 10.502s t/b/y retain|90; 10.502s t/a/y retain|91; 10.502s t/b/y retain|92; 10.502s t/a/y retain|93; 10.502s t/b/x retain|94; 10.502s t/a/y retain|95"
- "10.502s t/b/x retain|96; 10.502s t/b/y retain|97; 10.538s t/b/y retain|98; 10.541s t/a/y retain|99; 10.553s t/b/x retain|100; 10.574s t/b/y retain|101; 10.589s t/a/x retain|102; 10.598s t/b/y retain|103"
- "10.603s t/b/y retain|104; 10.609s t/a/x retain|105; 10.615s t/b/x retain|106; 10.622s t/a/x retain|107; 10.623s t/a/y retain|108; 10.624s t/b/y retain|109; 10.626s t/b/x retain|110; 10.628s t/b/y retain|111"
- "10.629s t/b/y retain|112; 10.631s t/a/x retain|113; 10.634s t/a/y retain|114; 10.634s t/b/x retain|115; 10.634s t/a/x retain|116; 10.636s t/a/y retain|117; 10.64s t/a/x retain|118; 10.65s t/b/x retain|119"
- "10.654s t/a/y retain|120; 10.658s t/a/x retain|121; 10.659s t/b/y retain|122; 10.663s t/a/x retain|123; 10.668s t/a/x retain|124; 10.68s t/b/y retain|125; 10.685s t/b/x retain|126; 10.69s t/b/x retain|127"
- "10.725s t/b/x retain|128; 10.745s t/a/y retain|129; 10.756s t/b/y retain|130; 10.784s t/b/y retain|131; 10.796s t/a/y retain|132; 10.822s t/a/y retain|133; 11.005s t/a/x retain|134; 11.028s t/b/y retain|135"
- "11.067s t/a/x retain|136; 11.286s t/b/y retain|137; 11.355s t/b/y retain|138; 11.65s t/b/x retain|139; 11.683s t/a/x retain|140; 11.808s t/b/x retain|141; 11.877s t/b/y retain|142; 12.26s t/a/x retain|143"
- "12.559s t/b/y retain|144; 12.617s t/a/x retain|145; 12.735s t/a/y retain|146; 13.446s t/b/x retain|147; 13.471s t/b/y retain|148; 13.533s t/a/y retain|149; 13.67s t/b/y retain|150; 14.228s t/b/x retain|151"
- "14.497s t/a/y retain|152; 14.856s t/a/x retain|153; 14.858s t/a/x retain|154; 15.254s t/b/x retain|155; 15.688s t/b/x retain|156; 16.186s t/b/x retain|157; 16.328s t/b/y retain|158; 16.484s t/b/x retain|159"
- "16.839s t/b/y retain|160; 16.951s t/a/x retain|161; 17.061s t/b/x retain|162; 17.14s t/b/x retain|163; 17.146s t/b/y retain|164; 17.161s t/b/x retain|165; 17.162s t/a/x retain|166; 17.207s t/b/x retain|167"
- "17.241s t/b/y retain|168; 17.244s t/b/y retain|169; 17.257s t/a/y retain|170; 17.271s t/b/y retain|171; 17.271s t/b/x retain|172; 17.271s t/a/x retain|173; 17.271s t/a/y retain|174; 17.271s t/b/y retain|175"
- "17.271s t/b/x retain|176; 17.271s t/a/y retain|177; 17.271s t/b/y retain|178; 17.271s t/a/y retain|179; 17.271s t/a/x retain|180; 17.271s t/a/x retain|181; 17.271s t/b/y retain|182; 17.271s t/b/x retain|183"
- "17.271s t/a/y retain|184; 17.271s t/a/x retain|185; 17.271s t/a/y retain|186; 17.271s t/a/x retain|187; 17.271s t/b/y retain|188; 17.271s t/a/x retain|189; 17.271s t/b/x retain|190; 17.271s t/b/x retain|191"
- "17.271s t/a/y retain|192; 17.271s t/b/y retain|193; 17.271s t/b/y retain|194; 17.271s t/b/x retain|195; 17.271s t/a/x retain|196; 17.271s t/a/y retain|197; 17.271s t/a/y retain|198; 17.271s t/a/y retain|199"
- "17.271s t/a/y retain|200; 17.271s t/b/x retain|201; 17.271s t/a/x retain|202; 17.271s t/a/y retain|203; 17.271s t/b/x retain|204; 17.271s t/b/y retain|205; 17.271s t/b/y retain|206; 17.271s t/b/x retain|207"
- "17.271s t/b/y retain|208; 17.271s t/a/x retain|209; 17.271s t/a/x retain|210; 17.271s t/b/y retain|211; 17.271s t/b/x retain|212; 17.271s t/a/x retain|213; 17.271s t/b/x retain|214; 17.271s t/a/x retain|215"
- "17.271s t/b/x retain|216; 17.271s t/b/x retain|217; 17.271s t/b/x retain|218; 17.271s t/a/x retain|219; 17.271s t/b/y retain|220; 17.271s t/a/y retain|221; 17.271s t/a/y retain|222; 17.271s t/b/y retain|223"
- "17.271s t/b/y retain|224; 17.271s t/b/y retain|225; 17.271s t/b/y retain|226; 17.271s t/b/y retain|227; 17.271s t/a/x retain|228; 17.271s t/b/y retain|229; 17.271s t/b/y retain|230; 17.271s t/a/x retain|231"
- "17.271s t/a/y retain|232; 17.271s t/b/x retain|233; 17.271s t/b/x retain|234; 17.271s t/b/y retain|235; 17.271s t/b/x retain|236; 17.271s t/a/x retain|237; 17.271s t/a/y retain|238; 17.271s t/a/x retain|239"
- "17.271s t/a/x retain|240; 17.271s t/b/y retain|241; 17.271s t/a/x retain|242; 17.271s t/b/x retain|243; 17.271s t/a/x retain|244; 17.271s t/a/x retain|245; 17.271s t/a/x retain|246; 17.271s t/b/y retain|247"
- "17.271s t/b/y retain|248; 17.271s t/a/y retain|249; 17.271s t/b/y retain|250; 17.271s t/a/y retain|251; 17.271s t/a/y retain|252; 17.271s t/b/x retain|253; 17.271s t/b/y retain|254; 17.271s t/b/x retain|255"
- "17.271s t/b/y retain|256; 17.271s t/b/x retain|257; 17.271s t/b/y retain|258; 17.271s t/a/x retain|259; 17.271s t/a/x retain|260; 17.271s t/b/x retain|261; 17.271s t/a/y retain|262; 17.271s t/b/x retain|263"
- "17.271s t/a/x retain|264; 17.271s t/a/x retain|265; 17.271s t/a/x retain|266; 17.271s t/b/x retain|267; 17.271s t/b/y retain|268; 17.271s t/a/x retain|269; 17.271s t/a/y retain|270; 17.271s t/a/y retain|271"
- "17.271s t/a/y retain|272; 17.271s t/b/x retain|273; 17.271s t/a/x retain|274; 17.271s t/b/x retain|275; 17.271s t/a/y|276; 17.271s t/a/y|277; 17.271s t/a/x retain|278; 17.271s t/b/y retain|279"
- "17.271s t/a/y|280; 17.271s t/b/y retain|281; 17.271s t/b/y retain|282; 17.271s t/b/y retain|283; 17.271s t/b/y retain|284; 17.271s t/a/x retain|285; 17.271s t/a/y|286; 17.271s t/b/y retain|287"
- "17.271s t/a/y|288; 17.271s t/a/y|289; 17.271s t/a/x retain|290; 17.271s t/b/x retain|291; 17.271s t/a/y|292; 17.271s t/b/y retain|293; 17.271s t/b/y retain|294; 17.271s t/b/y retain|295"
- "17.271s t/a/y|296; 17.271s t/a/y|297; 17.271s t/b/y retain|298; 17.271s t/b/x retain|299; 17.271s t/a/x retain|300; 17.271s t/a/y|301; 17.271s t/a/x retain|302; 17.271s t/a/x retain|303"
- "17.271s t/a/x retain|304; 17.271s t/a/y|305; 17.271s t/b/y retain|306; 17.271s t/b/y retain|307; 17.271s t/b/y retain|308; 17.271s t/b/x retain|309; 17.271s t/b/x retain|310; 17.271s t/b/y retain|311"
- "17.271s t/a/x retain|312; 17.271s t/b/x retain|313; 17.271s t/a/y|314; 17.271s t/a/x retain|315; 17.271s t/a/y|316; 17.271s t/a/x retain|317; 17.271s t/b/y retain|318; 17.271s t/a/x retain|319"
- "17.271s t/a/y|320; 17.273s t/a/x retain|321; 17.274s t/a/y|322; 17.274s t/a/x retain|323; 17.275s t/b/y retain|324; 17.276s t/b/y retain|325; 17.277s t/a/x retain|326; 17.278s t/a/x retain|327"
- "17.278s t/a/y|328; 17.279s t/b/y retain|329; 17.292s t/a/x retain|330; 17.292s t/b/y retain|331; 17.297s t/b/y retain|332; 17.31s t/a/x retain|333; 17.331s t/a/x retain|334; 17.34s t/b/y retain|335"
- "17.354s t/b/y retain|336; 17.356s t/a/y|337; 17.357s t/a/y|338; 17.456s t/b/y retain|339; 17.472s t/a/y|340; 17.474s t/b/x retain|341; 17.613s t/b/x retain|342; 17.668s t/a/y|343"
- "17.829s t/b/x retain|344; 17.834s t/a/y|345; 18.104s t/a/x|346; 18.105s t/b/y retain|347; 18.158s t/b/y retain|348; 18.218s t/b/y retain|349; 18.454s t/b/y retain|350; 18.673s t/a/y|351"
- "18.784s t/a/y|352; 19.149s t/b/x retain|353; 20.064s t/b/y retain|354; 20.563s t/b/y retain|355; 20.753s t/a/x|356; 24.954s t/b/x retain|357; 25.265s t/a/x|358; 28.041s t/b/x retain|359"
- "29.344s t/a/y|360; 30.052s t/b/y retain|361; 31.057s t/a/y|362; 31.137s t/b/x retain|363; 31.146s t/a/y|364; 33.401s t/b/y retain|365; 35.038s t/b/x retain|366; 36.677s t/b/y retain|367"
- "41.339s t/a/x|368; 46.272s t/a/x|369; 64.747s t/b/x retain|370; 65.562s t/b/y retain|371; 66.41s t/a/y|372; 69.37s t/a/x|373; 69.38s t/b/y retain|374; 69.47s t/a/y|375"
- "69.598s t/b/x retain|376; 69.651s t/a/x|377; 70.066s t/a/y|378; 70.157s t/a/y|379; 71.083s t/a/x|380; 71.083s t/b/x retain|381; 71.123s t/b/y retain|382; 71.2s t/b/y retain|383"
- "71.238s t/b/y retain|384; 71.265s t/b/y retain|385; 71.302s t/a/y|386; 71.306s t/a/x|387; 71.307s t/a/y|388; 71.333s t/a/x|389; 71.336s t/a/y|390; 71.343s t/a/y|391"
- "71.35s t/b/y retain|392; 71.356s t/b/x retain|393; 71.357s t/a/x|394; 71.357s t/a/x|395; 71.359s t/b/x retain|396; 71.361s t/a/x|397; 71.363s t/a/y|398; 71.363s t/b/x retain|399"
- "71.371s t/b/x retain|400; 71.379s t/a/y|401; 71.384s t/b/x retain|402; 71.391s t/b/y retain|403; 71.396s t/b/y retain|404; 71.407s t/a/x|405; 71.41s t/b/y retain|406; 71.417s t/a/x|407"
- "71.508s t/a/x|408; 71.544s t/a/y|409; 71.576s t/a/x|410; 71.594s t/a/y|411; 71.672s t/a/y|412; 71.673s t/a/y|413; 71.677s t/a/x|414; 71.8s t/b/x retain|415"
- "71.845s t/a/x|416; 71.946s t/a/x|417; 72.174s t/b/y retain|418; 72.723s t/a/y|419; 73.032s t/b/y retain|420; 73.822s t/b/y retain|421; 75.103s t/b/y retain|422; 75.192s t/a/x|423"
- "75.471s t/a/y|424; 77.112s t/b/y retain|425; 77.905s t/b/x retain|426; 90.78s t/b/x retain|427; 91.23s t/a/x|428; 99.43s t/b/x retain|429"
