# A message comes just before its route gets a new binding, and again after a kill. A second session has acknowledged it.
bindings: []
changes: {"first":[{"filters":["t/#"],"receivers":["one"],"source":"in1"},{"filters":["t/+/+"],"receivers":["two"],"source":"in2"}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"20.122s","lasts":"161ms","trouble":"Kill"}
- {"at":"21.885s","lasts":"31.177s","trouble":{"Change":{"by":{"KilledReload":"49ms"},"choice":9439,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2570411400
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.734s t/a/y retain|0; 4.814s t/b/y|1; 7.172s t/a/y retain|2; 7.735s t/a/x|3; 8.428s t/a/x|4; 8.525s t/a/y retain|5; 8.545s t/b/y|6; 8.706s t/a/x|7"
- "8.864s t/b/x|8; 9.231s t/b/y|9; 9.442s t/b/x|10; 9.57s t/b/y|11; 9.644s t/b/x|12; 9.694s t/a/x|13; 9.74s t/b/x|14; 9.8s t/b/x|15"
- "9.819s t/a/y retain|16; 9.88s t/a/x|17; 9.942s t/a/x|18; 9.948s t/a/x|19; 9.955s t/a/y retain|20; 9.97s t/a/x|21; 9.985s t/b/y|22; 9.988s t/a/y retain|23"
- "9.989s t/a/x|24; 9.989s t/b/y|25; 9.99s t/b/y|26; 9.991s t/b/x|27; 9.998s t/b/y|28; 9.999s t/a/y retain|29; 10.011s t/b/y|30; 10.019s t/b/x|31"
- "10.024s t/b/y|32; 10.057s t/a/x|33; 10.062s t/b/x|34; 10.117s t/a/x|35; 10.176s t/a/y retain|36; 10.251s t/b/x|37; 10.752s t/b/x|38; 10.884s t/b/y|39"
- "11.203s t/a/y retain|40; 11.232s t/a/x|41; 11.307s t/a/y retain|42; 11.863s t/b/x|43; 12.009s t/a/x|44; 12.471s t/a/y retain|45; 12.746s t/b/y|46; 12.9s t/a/x|47"
- "13.185s t/b/y|48; 13.336s t/a/x|49; 13.525s t/a/x|50; 13.562s t/a/x|51; 15.115s t/a/x|52; 15.302s t/b/y|53; 15.35s t/a/y retain|54; 16.157s t/b/y|55"
- "16.236s t/b/y|56; 16.453s t/b/x|57; 16.487s t/a/y retain|58; 16.693s t/a/y retain|59; 16.775s t/a/y retain|60; 16.947s t/b/y|61; 17.059s t/b/y|62; 17.157s t/a/x|63"
- "17.273s t/a/y retain|64; 17.302s t/b/y|65; 17.305s t/b/y|66; 17.466s t/a/x|67; 17.472s t/b/y|68; 17.758s t/b/x|69; 17.869s t/b/x|70; 18.137s t/b/y|71"
- "18.372s t/a/y retain|72; 18.385s t/a/x|73; 18.512s t/a/y retain|74; 18.555s t/b/x|75; 18.556s t/a/x|76; 18.968s t/b/y|77; 19.058s t/a/y retain|78; 19.311s t/a/x|79"
- "19.338s t/b/x|80; 19.608s t/b/x|81; 19.801s t/b/y|82; 19.826s t/b/y|83; 19.878s t/a/x|84; 19.923s t/a/y retain|85; 19.953s t/b/x|86; 20.052s t/a/y retain|87"
- "20.059s t/b/y|88; 20.059s t/b/x|89; 20.059s t/a/y retain|90; 20.059s t/a/y retain|91; 20.059s t/b/x|92; 20.059s t/b/x|93; 20.059s t/a/y retain|94; 20.059s t/a/x|95"
- "20.059s t/b/x|96; 20.059s t/b/y|97; 20.059s t/b/x|98; 20.059s t/a/x|99; 20.059s t/b/y|100; 20.059s t/b/x|101; 20.059s t/b/x|102; 20.059s t/b/x|103"
- "20.059s t/a/y retain|104; 20.059s t/b/y|105; 20.059s t/a/y retain|106; 20.059s t/b/x|107; 20.059s t/a/y retain|108; 20.059s t/a/y retain|109; 20.059s t/b/x|110; 20.059s t/a/y retain|111"
- "20.059s t/a/x|112; 20.059s t/a/x|113; 20.059s t/a/x|114; 20.059s t/a/x|115; 20.059s t/a/y retain|116; 20.059s t/b/x|117; 20.059s t/b/x|118; 20.059s t/b/x|119"
- "20.059s t/b/x|120; 20.059s t/b/x|121; 20.059s t/b/y|122; 20.059s t/b/y|123; 20.059s t/b/y|124; 20.059s t/b/x|125; 20.059s t/a/y retain|126; 20.059s t/b/x|127"
- "20.059s t/b/x|128; 20.059s t/a/x|129; 20.059s t/b/y|130; 20.059s t/a/y retain|131; 20.059s t/a/y retain|132; 20.059s t/a/y retain|133; 20.059s t/a/x|134; 20.059s t/b/x|135"
- "20.059s t/b/y|136; 20.059s t/a/x|137; 20.059s t/b/y|138; 20.059s t/b/x|139; 20.059s t/a/x|140; 20.059s t/b/x|141; 20.059s t/a/y retain|142; 20.059s t/b/x|143"
- "20.059s t/b/y|144; 20.059s t/b/y|145; 20.059s t/a/x|146; 20.059s t/b/x|147; 20.059s t/b/x|148; 20.059s t/a/x|149; 20.059s t/a/y retain|150; 20.059s t/b/y|151"
- "20.059s t/b/x|152; 20.059s t/a/y retain|153; 20.059s t/a/x|154; 20.059s t/b/x|155; 20.059s t/b/y|156; 20.059s t/b/x|157; 20.059s t/b/x|158; 20.059s t/a/x|159"
- "20.059s t/b/x|160; 20.059s t/a/x|161; 20.059s t/a/x|162; 20.059s t/a/y retain|163; 20.059s t/a/x|164; 20.059s t/b/x|165; 20.059s t/a/x|166; 20.059s t/a/x|167"
- "20.059s t/a/y retain|168; 20.059s t/b/y|169; 20.059s t/b/y|170; 20.059s t/a/y retain|171; 20.059s t/a/x|172; 20.059s t/a/x|173; 20.059s t/a/y retain|174; 20.059s t/a/y retain|175"
- "20.059s t/a/y retain|176; 20.059s t/b/x|177; 20.059s t/a/x|178; 20.059s t/a/x|179; 20.059s t/a/y retain|180; 20.059s t/a/y retain|181; 20.059s t/b/y|182; 20.059s t/a/x|183"
- "20.059s t/b/x|184; 20.059s t/a/y retain|185; 20.059s t/b/y|186; 20.059s t/a/x|187; 20.059s t/b/x|188; 20.059s t/a/x|189; 20.059s t/b/x|190; 20.059s t/b/x|191"
- "20.059s t/b/x|192; 20.059s t/a/x|193; 20.059s t/a/y retain|194; 20.059s t/b/y|195; 20.059s t/a/x|196; 20.059s t/a/y retain|197; 20.059s t/a/x|198; 20.059s t/b/x|199"
- "20.059s t/a/x|200; 20.059s t/a/x|201; 20.059s t/b/y|202; 20.059s t/a/x|203; 20.059s t/b/x|204; 20.059s t/b/y|205; 20.059s t/a/x|206; 20.059s t/b/x|207"
- "20.059s t/b/x|208; 20.059s t/a/y retain|209; 20.059s t/b/y|210; 20.059s t/a/x|211; 20.059s t/a/x|212; 20.059s t/a/y retain|213; 20.059s t/b/y|214; 20.059s t/b/x|215"
- "20.059s t/a/y retain|216; 20.059s t/b/y|217; 20.059s t/a/y retain|218; 20.059s t/b/y|219; 20.059s t/a/x|220; 20.059s t/b/x|221; 20.059s t/b/x|222; 20.059s t/a/y retain|223"
- "20.059s t/a/x|224; 20.059s t/b/x|225; 20.059s t/a/x|226; 20.059s t/b/x|227; 20.059s t/b/x|228; 20.059s t/b/y|229; 20.059s t/a/y retain|230; 20.059s t/a/y retain|231"
- "20.059s t/b/y|232; 20.059s t/b/y|233; 20.059s t/b/x|234; 20.059s t/b/y|235; 20.059s t/b/x|236; 20.059s t/a/y retain|237; 20.059s t/a/x|238; 20.073s t/b/x|239"
- "20.075s t/b/y|240; 20.079s t/b/y|241; 20.097s t/a/y retain|242; 20.1s t/a/x|243; 20.104s t/b/y|244; 20.104s t/b/y|245; 20.105s t/b/y|246; 20.116s t/b/y|247"
- "20.12s t/a/x|248; 20.121s t/b/y|249; 20.17s t/b/y|250; 20.202s t/a/y retain|251; 20.206s t/b/x|252; 20.206s t/a/y retain|253; 20.222s t/a/x|254; 20.226s t/b/y|255"
- "20.246s t/a/y retain|256; 20.278s t/a/x|257; 20.31s t/a/y retain|258; 20.379s t/a/x|259; 20.416s t/b/y|260; 20.462s t/a/x|261; 20.547s t/a/y retain|262; 20.595s t/b/y|263"
- "20.724s t/a/x|264; 20.845s t/a/x|265; 20.891s t/a/x|266; 21.233s t/b/x|267; 21.242s t/a/x|268; 21.313s t/b/y|269; 21.432s t/b/y|270; 21.501s t/b/x|271"
- "21.522s t/b/y|272; 21.647s t/a/y retain|273; 21.728s t/a/x|274; 21.748s t/b/x|275; 21.77s t/a/x|276; 21.786s t/a/x|277; 21.82s t/b/y|278; 21.834s t/a/y retain|279"
- "21.856s t/a/y retain|280; 21.859s t/b/x|281; 21.87s t/b/y|282; 21.871s t/a/x|283; 21.878s t/b/y|284; 21.878s t/a/x|285; 21.878s t/b/x|286; 21.882s t/a/x|287"
- "21.899s t/a/y retain|288; 21.899s t/b/y|289; 21.901s t/b/y|290; 21.901s t/a/y retain|291; 21.903s t/a/x|292; 21.923s t/b/x|293; 21.943s t/a/y retain|294; 21.984s t/b/y|295"
- "22.027s t/a/y retain|296; 22.225s t/a/y retain|297; 22.248s t/a/y retain|298; 22.276s t/a/y retain|299; 22.378s t/b/x|300; 22.384s t/b/y|301; 22.485s t/b/x|302; 22.574s t/a/x|303"
- "22.718s t/a/y retain|304; 22.798s t/b/x|305; 22.988s t/a/x|306; 23.264s t/a/x|307; 23.345s t/b/x|308; 23.492s t/b/y|309; 24.085s t/a/y retain|310; 24.125s t/b/y|311"
- "24.437s t/b/x|312; 24.478s t/a/y retain|313; 24.921s t/b/x|314; 25.107s t/a/x|315; 26.255s t/b/x|316; 26.466s t/a/y retain|317; 26.876s t/b/y|318; 27.79s t/b/y|319"
- "29.777s t/b/y|320; 30.339s t/a/y retain|321; 30.377s t/a/y retain|322; 32.367s t/b/x|323; 33.509s t/b/y|324; 35.121s t/a/x|325; 36.199s t/a/y retain|326; 36.962s t/b/x|327"
- "43.098s t/b/x|328; 46.349s t/b/y|329"
