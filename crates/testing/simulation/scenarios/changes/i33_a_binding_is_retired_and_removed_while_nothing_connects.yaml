# I33: two/t/a/x: 11 is lost
# I33: two/t/a/x: 13 is lost
# I33: two/t/a/x: 21 is lost
# I33: two/t/a/x: 22 is lost
# I33: two/t/a/x: 29 is lost
bindings: []
changes: {"first":[{"filters":["t/a/#","t/b/#"],"receivers":["one","two"],"source":"in2"},{"filters":["t/a/#","t/b/#"],"receivers":["three"],"source":"in1"}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"6.692s","lasts":"6.508s","trouble":{"Refused":"east"}}
- {"at":"8.987s","lasts":"50.784s","trouble":{"Refused":"source"}}
- {"at":"10s","lasts":"471ms","trouble":{"Change":{"by":"Kill","choice":7288,"cleans_up":true,"declared":true,"edit":"Remove"}}}
- {"at":"10.264s","lasts":"2.242s","trouble":{"Refused":"west"}}
- {"at":"11.27s","lasts":"80ms","trouble":{"Change":{"by":"Kill","choice":7203,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 2
seed: 2284288940
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.082s t/a/y retain|0; 6.452s t/a/y retain|1; 7.823s t/b/y retain|2; 8.517s t/a/y retain|3; 8.731s t/a/y retain|4; 8.744s t/a/y retain|5; 8.855s t/b/x retain|6; 8.942s t/b/x retain|7"
- "9.004s t/a/y retain|8; 9.005s t/b/y retain|9; 9.173s t/b/y retain|10; 9.195s t/a/x|11; 9.314s t/b/x retain|12; 9.358s t/a/x|13; 9.418s t/b/y retain|14; 9.614s t/a/y retain|15"
- "9.781s t/b/x retain|16; 9.8s t/b/y retain|17; 9.811s t/b/x retain|18; 9.812s t/b/x retain|19; 9.869s t/a/y retain|20; 9.887s t/a/x|21; 9.917s t/a/x|22; 9.944s t/b/y retain|23"
- "9.964s t/b/x retain|24; 9.977s t/b/y retain|25; 9.986s t/a/y retain|26; 9.988s t/a/y retain|27; 9.99s t/b/x retain|28; 9.993s t/a/x|29; 9.994s t/a/y retain|30; 9.994s t/b/y retain|31"
- "9.996s t/a/x|32; 9.999s t/b/x retain|33; 9.999s t/a/x|34; 9.999s t/b/x retain|35; 9.999s t/a/x|36; 9.999s t/b/x retain|37; 9.999s t/b/y retain|38; 9.999s t/b/x retain|39"
- "9.999s t/a/x|40; 9.999s t/b/y retain|41; 9.999s t/b/y retain|42; 9.999s t/b/y retain|43; 9.999s t/a/y retain|44; 9.999s t/a/y retain|45; 9.999s t/a/x|46; 9.999s t/b/x retain|47"
- "9.999s t/b/x retain|48; 9.999s t/a/y retain|49; 9.999s t/a/y retain|50; 9.999s t/b/y retain|51; 9.999s t/a/x|52; 9.999s t/a/y retain|53; 9.999s t/a/y retain|54; 9.999s t/b/y retain|55"
- "9.999s t/a/y retain|56; 9.999s t/b/y retain|57; 9.999s t/a/x|58; 9.999s t/a/y retain|59; 9.999s t/b/y retain|60; 9.999s t/b/y retain|61; 9.999s t/a/x|62; 9.999s t/b/x retain|63"
- "9.999s t/b/y retain|64; 9.999s t/a/x|65; 9.999s t/a/x|66; 9.999s t/b/y retain|67; 9.999s t/a/y retain|68; 9.999s t/b/x retain|69; 9.999s t/a/x|70; 9.999s t/b/x retain|71"
- "9.999s t/b/x retain|72; 9.999s t/b/y retain|73; 9.999s t/a/y retain|74; 9.999s t/b/y retain|75; 9.999s t/a/y|76; 9.999s t/b/x retain|77; 9.999s t/b/y retain|78; 9.999s t/a/x|79"
- "9.999s t/a/y|80; 9.999s t/a/x|81; 9.999s t/b/x retain|82; 9.999s t/b/y retain|83; 9.999s t/a/y|84; 9.999s t/a/y|85; 9.999s t/a/y|86; 9.999s t/b/x retain|87"
- "9.999s t/a/x|88; 9.999s t/a/y|89; 9.999s t/a/x|90; 9.999s t/a/x|91; 9.999s t/a/y|92; 9.999s t/b/x retain|93; 9.999s t/a/y|94; 9.999s t/b/x retain|95"
- "9.999s t/b/x retain|96; 9.999s t/b/y retain|97; 9.999s t/a/x|98; 9.999s t/a/x|99; 9.999s t/a/x|100; 9.999s t/b/y retain|101; 9.999s t/b/y retain|102; 9.999s t/b/x retain|103"
- "9.999s t/b/y retain|104; 9.999s t/a/x|105; 9.999s t/a/y|106; 9.999s t/b/x retain|107; 9.999s t/a/x|108; 9.999s t/b/x retain|109; 9.999s t/a/x|110; 9.999s t/a/y|111"
- "9.999s t/a/x|112; 9.999s t/b/x retain|113; 9.999s t/a/x|114; 9.999s t/b/x retain|115; 9.999s t/b/y retain|116; 9.999s t/a/y|117; 9.999s t/b/x retain|118; 9.999s t/b/x retain|119"
- "9.999s t/a/x|120; 9.999s t/a/y|121; 9.999s t/a/x|122; 9.999s t/a/x|123; 9.999s t/a/y|124; 9.999s t/b/y retain|125; 9.999s t/a/y|126; 9.999s t/a/y|127"
- "9.999s t/a/y|128; 9.999s t/b/y retain|129; 9.999s t/a/x|130; 9.999s t/a/x|131; 9.999s t/b/y retain|132; 9.999s t/b/y retain|133; 9.999s t/a/y|134; 9.999s t/b/x retain|135"
- "9.999s t/b/x retain|136; 9.999s t/a/y|137; 9.999s t/a/y|138; 9.999s t/b/x retain|139; 9.999s t/a/x|140; 9.999s t/a/x|141; 9.999s t/a/y|142; 9.999s t/b/x retain|143"
- "9.999s t/a/x|144; 9.999s t/a/x|145; 9.999s t/b/x retain|146; 9.999s t/b/y retain|147; 9.999s t/a/y|148; 9.999s t/b/x retain|149; 9.999s t/a/x|150; 9.999s t/b/y retain|151"
- "9.999s t/b/y retain|152; 9.999s t/a/y|153; 9.999s t/a/x|154; 9.999s t/b/y retain|155; 9.999s t/a/y|156; 9.999s t/b/y retain|157; 9.999s t/b/y retain|158; 9.999s t/b/y retain|159"
- "9.999s t/a/x|160; 9.999s t/b/y retain|161; 9.999s t/a/x|162; 9.999s t/b/x retain|163; 9.999s t/b/x retain|164; 9.999s t/b/x retain|165; 9.999s t/a/x|166; 9.999s t/b/x retain|167"
- "9.999s t/a/x|168; 9.999s t/b/y retain|169; 9.999s t/b/y retain|170; 9.999s t/b/y retain|171; 9.999s t/a/x|172; 9.999s t/b/y retain|173; 9.999s t/a/y|174; 9.999s t/b/x retain|175"
- "9.999s t/b/x retain|176; 9.999s t/a/y|177; 9.999s t/b/x retain|178; 9.999s t/a/y|179; 9.999s t/a/y|180; 9.999s t/b/x retain|181; 9.999s t/b/y retain|182; 9.999s t/a/x|183"
- "10.008s t/b/y retain|184; 10.017s t/b/x retain|185; 10.021s t/a/y|186; 10.027s t/a/x|187; 10.038s t/a/x|188; 10.066s t/a/x|189; 10.085s t/b/x retain|190; 10.089s t/b/y retain|191"
- "10.105s t/a/x|192; 10.105s t/a/y|193; 10.121s t/b/x retain|194; 10.152s t/b/x retain|195; 10.152s t/a/y|196; 10.256s t/b/y retain|197; 10.27s t/b/x retain|198; 10.286s t/a/y|199"
- "10.323s t/a/y|200; 10.327s t/b/y retain|201; 10.367s t/b/y retain|202; 10.455s t/a/y|203; 10.696s t/a/x|204; 10.7s t/b/y retain|205; 10.725s t/b/y retain|206; 10.959s t/b/y retain|207"
- "10.964s t/a/y|208; 11.065s t/b/y retain|209; 11.077s t/b/y retain|210; 11.097s t/b/y retain|211; 11.112s t/b/y retain|212; 11.112s t/a/y|213; 11.113s t/a/x|214; 11.116s t/b/x retain|215"
- "11.15s t/b/y retain|216; 11.208s t/a/x|217; 11.217s t/a/y|218; 11.258s t/b/y retain|219; 11.258s t/a/x|220; 11.258s t/a/x|221; 11.258s t/a/y|222; 11.258s t/a/y|223"
- "11.258s t/a/y|224; 11.258s t/b/y retain|225; 11.258s t/a/y|226; 11.258s t/a/x|227; 11.258s t/a/x|228; 11.258s t/a/y|229; 11.258s t/a/y|230; 11.258s t/a/x|231"
- "11.258s t/a/x|232; 11.258s t/a/y|233; 11.258s t/a/y|234; 11.258s t/b/y retain|235; 11.258s t/b/y retain|236; 11.258s t/b/y retain|237; 11.258s t/a/x|238; 11.258s t/a/x|239"
- "11.258s t/a/y|240; 11.258s t/a/y|241; 11.258s t/b/x retain|242; 11.258s t/a/x|243; 11.258s t/b/x retain|244; 11.258s t/b/y retain|245; 11.258s t/b/x retain|246; 11.258s t/b/x retain|247"
- "11.258s t/b/y retain|248; 11.258s t/b/y retain|249; 11.258s t/b/x retain|250; 11.258s t/a/y|251; 11.258s t/b/y retain|252; 11.258s t/b/y retain|253; 11.258s t/b/y retain|254; 11.258s t/a/x|255"
- "11.258s t/a/x|256; 11.258s t/b/x retain|257; 11.258s t/b/x retain|258; 11.258s t/a/y|259; 11.258s t/b/x retain|260; 11.258s t/b/x retain|261; 11.258s t/b/x retain|262; 11.258s t/a/x|263"
- "11.258s t/a/y|264; 11.258s t/a/y|265; 11.258s t/b/y retain|266; 11.258s t/a/x|267; 11.258s t/a/y|268; 11.258s t/a/y|269; 11.258s t/b/y retain|270; 11.258s t/a/y|271"
- "11.258s t/a/y|272; 11.258s t/b/y retain|273; 11.258s t/a/x|274; 11.258s t/a/x|275; 11.258s t/a/x|276; 11.258s t/a/y|277; 11.258s t/a/y|278; 11.258s t/a/x|279"
- "11.258s t/a/x|280; 11.258s t/b/y retain|281; 11.258s t/b/y retain|282; 11.258s t/a/y|283; 11.258s t/a/y|284; 11.258s t/b/y retain|285; 11.258s t/a/x|286; 11.258s t/b/x retain|287"
- "11.258s t/a/y|288; 11.258s t/a/x|289; 11.258s t/b/y retain|290; 11.258s t/a/y|291; 11.258s t/a/x|292; 11.258s t/a/y|293; 11.258s t/b/y retain|294; 11.258s t/a/y|295"
- "11.258s t/b/y retain|296; 11.258s t/a/x|297; 11.258s t/a/y|298; 11.258s t/b/y retain|299; 11.258s t/a/x|300; 11.258s t/b/x retain|301; 11.258s t/b/x retain|302; 11.258s t/b/x retain|303"
- "11.258s t/a/y|304; 11.258s t/b/x retain|305; 11.258s t/b/y retain|306; 11.258s t/a/y|307; 11.258s t/b/y retain|308; 11.258s t/a/y|309; 11.258s t/b/y|310; 11.258s t/a/y|311"
- "11.258s t/a/y|312; 11.258s t/b/x retain|313; 11.258s t/a/y|314; 11.258s t/b/y|315; 11.258s t/b/y|316; 11.258s t/b/x retain|317; 11.258s t/a/y|318; 11.258s t/b/y|319"
- "11.258s t/a/x|320; 11.258s t/b/x retain|321; 11.258s t/b/x retain|322; 11.258s t/a/y|323; 11.258s t/a/x|324; 11.258s t/a/x|325; 11.258s t/a/x|326; 11.258s t/a/x|327"
- "11.258s t/a/x|328; 11.258s t/b/y|329; 11.258s t/a/x|330; 11.258s t/b/y|331; 11.258s t/b/y|332; 11.258s t/b/y|333; 11.258s t/a/y|334; 11.258s t/b/x retain|335"
- "11.258s t/a/y|336; 11.258s t/a/x|337; 11.258s t/a/y|338; 11.258s t/a/x|339; 11.258s t/a/x|340; 11.258s t/b/y|341; 11.258s t/b/y|342; 11.258s t/b/x retain|343"
- "11.258s t/b/x retain|344; 11.258s t/b/y|345; 11.258s t/b/x retain|346; 11.258s t/a/x|347; 11.258s t/b/x retain|348; 11.258s t/a/x|349; 11.258s t/a/y|350; 11.258s t/a/x|351"
- "11.258s t/b/x retain|352; 11.258s t/b/y|353; 11.258s t/b/x retain|354; 11.258s t/a/y|355; 11.258s t/b/y|356; 11.258s t/a/y|357; 11.258s t/a/x|358; 11.258s t/a/x|359"
- "11.258s t/a/x|360; 11.258s t/b/x retain|361; 11.258s t/b/x retain|362; 11.258s t/a/y|363; 11.258s t/a/y|364; 11.258s t/b/y|365; 11.258s t/a/x|366; 11.258s t/a/x|367"
- "11.258s t/a/x|368; 11.265s t/a/y|369; 11.265s t/a/x|370; 11.267s t/a/x|371; 11.267s t/a/x|372; 11.267s t/b/x retain|373; 11.267s t/a/y|374; 11.268s t/a/y|375"
- "11.268s t/b/y|376; 11.268s t/b/y|377; 11.269s t/a/y|378; 11.269s t/a/y|379; 11.28s t/a/y|380; 11.284s t/a/y|381; 11.289s t/b/x retain|382; 11.303s t/a/x|383"
- "11.313s t/b/x retain|384; 11.327s t/b/y|385; 11.348s t/b/y|386; 11.375s t/a/x|387; 11.392s t/a/x|388; 11.411s t/b/y|389; 11.444s t/b/y|390; 11.468s t/a/y|391"
- "11.641s t/a/x|392; 11.675s t/b/x retain|393; 11.698s t/b/x retain|394; 11.798s t/b/y|395; 11.998s t/a/x|396; 12.106s t/b/x retain|397; 12.417s t/b/y|398; 12.797s t/b/y|399"
- "13.291s t/b/y|400; 13.306s t/b/x retain|401; 13.678s t/a/y|402; 13.816s t/a/x|403; 15.324s t/b/x retain|404; 15.402s t/b/x retain|405; 16.892s t/a/x|406; 17.677s t/a/y|407"
- "18.733s t/a/y|408; 19.564s t/a/x|409; 19.572s t/b/x retain|410; 19.662s t/a/x|411; 19.802s t/a/y|412; 22.984s t/a/x|413; 23.755s t/b/y|414; 24.435s t/b/y|415"
- "25.354s t/b/x|416; 25.997s t/b/x|417; 36.809s t/a/x|418; 39.331s t/b/y|419"
