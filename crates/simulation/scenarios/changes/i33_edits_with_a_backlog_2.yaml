# Edits of the configuration with a backlog have lost messages or changed their order.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"dead_letter","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/#"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"three"},"on_removed":"keep","receiver":"three","sink":2}],"filters":["t/a/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8.061s","lasts":"3.756s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.922s","lasts":"6.716s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"8.997s","lasts":"9.416s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"86ms","trouble":{"Change":{"by":"Reload","choice":7814,"cleans_up":true,"edit":"Move"}}}
- {"at":"21.881s","lasts":"667ms","trouble":"Kill"}
- {"at":"154.848s","lasts":"1.37s","trouble":{"Refused":"west"}}
- {"at":"155.863s","lasts":"1.791s","trouble":{"Change":{"by":"Reload","choice":4540,"cleans_up":true,"edit":"Move"}}}
- {"at":"182.351s","lasts":"21.305s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"182.435s","lasts":"42.855s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"182.438s","lasts":"2.428s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"183.444s","lasts":"638ms","trouble":{"Change":{"by":"Stop","choice":9321,"cleans_up":true,"edit":"Remove"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 2
seed: 2898268945
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.531s t/b/y|0; 2.892s t/b/x|1; 6.969s t/a/x|2; 7.447s t/b/y|3; 7.802s t/b/y|4; 8.177s t/b/x|5; 9.223s t/b/x|6; 9.276s t/b/x|7"
- "9.36s t/b/y|8; 9.432s t/a/y retain|9; 9.506s t/b/x|10; 9.564s t/b/y|11; 9.636s t/a/y retain|12; 9.684s t/a/y retain|13; 9.87s t/b/y|14; 9.932s t/a/x|15"
- "9.947s t/a/y retain|16; 9.963s t/a/x|17; 9.973s t/b/y|18; 9.978s t/a/x|19; 9.98s t/b/y|20; 9.98s t/a/x|21; 9.983s t/b/x|22; 9.99s t/a/x|23"
- "9.993s t/a/y retain|24; 9.995s t/a/x|25; 9.997s t/a/x|26; 9.999s t/b/y|27; 9.999s t/a/y retain|28; 9.999s t/a/x|29; 10.007s t/a/x|30; 10.009s t/a/x|31"
- "10.011s t/b/y|32; 10.013s t/b/y|33; 10.014s t/a/x|34; 10.015s t/a/y retain|35; 10.021s t/b/x|36; 10.023s t/a/y retain|37; 10.026s t/a/y retain|38; 10.059s t/a/y retain|39"
- "10.074s t/b/y|40; 10.191s t/a/y retain|41; 10.363s t/b/y|42; 10.468s t/a/x|43; 10.501s t/b/x|44; 10.659s t/b/y|45; 10.942s t/b/x|46; 11.226s t/a/x|47"
- "11.484s t/b/x|48; 11.545s t/a/y retain|49; 11.787s t/b/x|50; 12.701s t/a/y retain|51; 13.406s t/b/y|52; 14.65s t/a/y retain|53; 20.23s t/b/x|54; 24.584s t/b/y|55"
- "28.068s t/b/y|56; 31.51s t/b/x|57; 33.189s t/a/y retain|58; 34.913s t/a/x|59; 150.374s t/a/y retain|60; 150.871s t/b/x|61; 152.125s t/a/y retain|62; 152.389s t/a/y retain|63"
- "152.612s t/b/y|64; 153.687s t/b/x|65; 155.186s t/a/y retain|66; 155.222s t/a/y retain|67; 155.48s t/a/x|68; 155.614s t/b/y|69; 155.649s t/a/y retain|70; 155.652s t/b/y|71"
- "155.705s t/a/y retain|72; 155.737s t/a/x|73; 155.807s t/b/x|74; 155.821s t/b/x|75; 155.822s t/b/x|76; 155.824s t/a/y retain|77; 155.836s t/b/y|78; 155.846s t/a/x|79"
- "155.85s t/b/x|80; 155.854s t/a/y retain|81; 155.855s t/b/y|82; 155.856s t/b/x|83; 155.856s t/b/y|84; 155.857s t/a/y retain|85; 155.858s t/a/y retain|86; 155.862s t/a/x|87"
- "155.862s t/b/x|88; 155.862s t/a/y retain|89; 155.863s t/b/x|90; 155.863s t/a/x|91; 155.863s t/b/y|92; 155.863s t/b/x|93; 155.863s t/a/y retain|94; 155.863s t/b/x|95"
- "155.863s t/b/y|96; 155.863s t/b/y|97; 155.863s t/a/x|98; 155.863s t/a/y retain|99; 155.863s t/a/x|100; 155.863s t/a/y retain|101; 155.863s t/a/y retain|102; 155.863s t/b/x|103"
- "155.863s t/a/y retain|104; 155.863s t/a/y retain|105; 155.863s t/a/x|106; 155.863s t/b/y|107; 155.863s t/b/x|108; 155.863s t/b/y|109; 155.863s t/a/x|110; 155.863s t/b/y|111"
- "155.863s t/b/x|112; 155.863s t/b/y|113; 155.863s t/b/y|114; 155.863s t/b/y|115; 155.863s t/a/x|116; 155.863s t/b/x|117; 155.863s t/a/x|118; 155.863s t/a/x|119"
- "155.863s t/b/x|120; 155.863s t/a/y retain|121; 155.863s t/a/y retain|122; 155.863s t/b/y|123; 155.863s t/b/y|124; 155.863s t/b/x|125; 155.863s t/b/y|126; 155.863s t/b/y|127"
- "155.863s t/b/y|128; 155.863s t/b/y|129; 155.863s t/a/y retain|130; 155.863s t/b/x|131; 155.863s t/b/y|132; 155.863s t/a/y retain|133; 155.863s t/b/x|134; 155.863s t/b/x|135"
- "155.863s t/b/y|136; 155.863s t/a/y retain|137; 155.863s t/a/y retain|138; 155.863s t/b/y|139; 155.863s t/a/y retain|140; 155.863s t/a/y retain|141; 155.863s t/a/y retain|142; 155.863s t/b/x|143"
- "155.863s t/b/y|144; 155.863s t/b/y|145; 155.863s t/a/y retain|146; 155.863s t/a/x|147; 155.863s t/b/x|148; 155.863s t/b/y|149; 155.863s t/a/y retain|150; 155.863s t/b/y|151"
- "155.863s t/b/x|152; 155.863s t/b/x|153; 155.863s t/a/y retain|154; 155.863s t/a/y retain|155; 155.863s t/b/x|156; 155.863s t/b/x|157; 155.863s t/a/y retain|158; 155.863s t/b/x|159"
- "155.863s t/a/x|160; 155.863s t/a/x|161; 155.863s t/a/x|162; 155.863s t/a/x|163; 155.863s t/b/x|164; 155.863s t/b/x|165; 155.863s t/b/x|166; 155.863s t/a/x|167"
- "155.863s t/a/y retain|168; 155.863s t/b/x|169; 155.863s t/b/x|170; 155.863s t/a/x|171; 155.863s t/a/y retain|172; 155.863s t/a/y retain|173; 155.863s t/a/x|174; 155.863s t/b/y|175"
- "155.863s t/b/y|176; 155.863s t/a/y retain|177; 155.863s t/b/y|178; 155.863s t/b/x|179; 155.863s t/b/x|180; 155.863s t/a/x|181; 155.863s t/a/x|182; 155.863s t/a/y retain|183"
- "155.863s t/a/x|184; 155.863s t/b/y|185; 155.863s t/b/y|186; 155.863s t/a/y retain|187; 155.863s t/b/x|188; 155.863s t/b/y|189; 155.863s t/b/x|190; 155.863s t/b/x|191"
- "155.863s t/b/x|192; 155.863s t/a/x|193; 155.863s t/a/y retain|194; 155.863s t/b/x|195; 155.863s t/b/y|196; 155.863s t/b/y|197; 155.863s t/b/x|198; 155.863s t/a/y retain|199"
- "155.863s t/b/y|200; 155.863s t/a/x|201; 155.863s t/a/x|202; 155.863s t/b/x|203; 155.863s t/a/x|204; 155.863s t/a/x|205; 155.863s t/a/x|206; 155.863s t/a/x|207"
- "155.863s t/a/x|208; 155.863s t/a/x|209; 155.863s t/b/y|210; 155.863s t/b/y|211; 155.863s t/b/x|212; 155.863s t/a/x|213; 155.863s t/a/x|214; 155.863s t/a/y retain|215"
- "155.863s t/b/y|216; 155.863s t/a/x|217; 155.863s t/a/x|218; 155.863s t/a/y retain|219; 155.863s t/a/y retain|220; 155.863s t/a/x|221; 155.863s t/a/x|222; 155.863s t/a/y retain|223"
- "155.863s t/b/x|224; 155.863s t/a/x|225; 155.863s t/a/x|226; 155.863s t/a/x|227; 155.863s t/b/y|228; 155.863s t/a/y retain|229; 155.863s t/a/y retain|230; 155.863s t/a/x|231"
- "155.863s t/a/x|232; 155.863s t/b/x|233; 155.863s t/b/x|234; 155.863s t/a/y retain|235; 155.863s t/b/x|236; 155.863s t/b/x|237; 155.863s t/b/y|238; 155.863s t/b/y|239"
- "155.87s t/a/y retain|240; 155.876s t/b/x|241; 155.879s t/b/y|242; 155.879s t/b/x|243; 155.897s t/b/x|244; 155.907s t/a/x|245; 155.914s t/a/x|246; 155.921s t/a/x|247"
- "155.936s t/b/x|248; 155.979s t/a/y retain|249; 155.979s t/a/x|250; 156.029s t/b/x|251; 156.124s t/b/x|252; 156.144s t/a/y retain|253; 156.323s t/a/y retain|254; 156.428s t/b/x|255"
- "156.452s t/a/x|256; 157.043s t/b/y|257; 157.082s t/a/x|258; 157.139s t/b/x|259; 159.019s t/a/x|260; 159.26s t/b/y|261; 160.856s t/b/y|262; 161.069s t/a/y retain|263"
- "161.512s t/b/y|264; 162.148s t/a/x|265; 162.591s t/b/y|266; 171.147s t/b/x|267; 172.295s t/a/x|268; 175.874s t/a/y retain|269; 178.603s t/b/x|270; 178.689s t/a/y retain|271"
- "179.388s t/a/x|272; 179.675s t/a/y retain|273; 179.697s t/b/y|274; 180.047s t/a/y retain|275; 181.388s t/b/x|276; 182.022s t/a/y retain|277; 182.158s t/b/x|278; 182.442s t/b/x|279"
- "182.449s t/b/x|280; 182.534s t/a/x|281; 182.814s t/a/x|282; 182.829s t/a/y retain|283; 183.073s t/a/y retain|284; 183.128s t/a/x|285; 183.139s t/b/x|286; 183.163s t/b/x|287"
- "183.215s t/b/y|288; 183.331s t/b/x|289; 183.331s t/a/x|290; 183.331s t/a/x|291; 183.331s t/a/x|292; 183.331s t/b/x|293; 183.331s t/b/y|294; 183.331s t/b/x|295"
- "183.331s t/a/y retain|296; 183.331s t/b/x|297; 183.331s t/a/y retain|298; 183.331s t/a/y retain|299; 183.331s t/a/y retain|300; 183.331s t/a/x|301; 183.331s t/a/x|302; 183.331s t/b/y|303"
- "183.331s t/b/x|304; 183.331s t/a/x|305; 183.331s t/a/y retain|306; 183.331s t/a/y retain|307; 183.331s t/a/y retain|308; 183.331s t/a/x|309; 183.331s t/a/x|310; 183.331s t/a/x|311"
- "183.331s t/b/x|312; 183.331s t/b/y|313; 183.331s t/b/x|314; 183.331s t/b/y|315; 183.331s t/b/x|316; 183.331s t/b/y|317; 183.331s t/b/y|318; 183.331s t/a/x|319"
- "183.331s t/b/y|320; 183.331s t/a/y retain|321; 183.331s t/a/y retain|322; 183.331s t/a/y retain|323; 183.331s t/b/x|324; 183.331s t/b/x|325; 183.331s t/b/x|326; 183.331s t/b/y|327"
- "183.331s t/b/y|328; 183.331s t/a/y retain|329; 183.331s t/b/y|330; 183.331s t/a/x|331; 183.331s t/b/x|332; 183.331s t/a/x|333; 183.331s t/b/x|334; 183.331s t/a/x|335"
- "183.331s t/a/y retain|336; 183.331s t/a/y retain|337; 183.331s t/a/y retain|338; 183.331s t/b/x|339; 183.331s t/a/y retain|340; 183.331s t/b/x|341; 183.331s t/b/x|342; 183.331s t/b/y|343"
- "183.331s t/b/x|344; 183.331s t/a/x|345; 183.331s t/b/x|346; 183.331s t/b/y|347; 183.331s t/a/y retain|348; 183.331s t/a/x|349; 183.331s t/b/y|350; 183.331s t/a/x|351"
- "183.331s t/b/y|352; 183.331s t/a/y retain|353; 183.331s t/a/y retain|354; 183.331s t/a/x|355; 183.331s t/b/y|356; 183.331s t/a/x|357; 183.331s t/b/x|358; 183.331s t/a/x|359"
- "183.331s t/a/x|360; 183.331s t/a/y|361; 183.331s t/b/y|362; 183.331s t/a/y|363; 183.331s t/a/x|364; 183.331s t/a/y|365; 183.331s t/a/y|366; 183.331s t/a/x|367"
- "183.331s t/b/y|368; 183.331s t/a/x|369; 183.331s t/a/x|370; 183.331s t/a/x|371; 183.331s t/b/x|372; 183.331s t/b/y|373; 183.331s t/a/x|374; 183.331s t/a/y|375"
- "183.331s t/b/x|376; 183.331s t/a/y|377; 183.331s t/b/y|378; 183.331s t/b/y|379; 183.331s t/b/x|380; 183.331s t/b/y|381; 183.331s t/a/y|382; 183.331s t/b/y|383"
- "183.331s t/a/x|384; 183.331s t/a/y|385; 183.331s t/b/y|386; 183.331s t/a/y|387; 183.331s t/a/x|388; 183.331s t/b/x|389; 183.331s t/a/y|390; 183.331s t/b/x|391"
- "183.331s t/a/y|392; 183.331s t/a/y|393; 183.331s t/a/y|394; 183.331s t/a/y|395; 183.331s t/b/x|396; 183.331s t/a/y|397; 183.331s t/b/y|398; 183.331s t/a/x|399"
- "183.331s t/b/y|400; 183.331s t/b/x|401; 183.331s t/b/y|402; 183.331s t/a/x|403; 183.331s t/b/x|404; 183.331s t/a/y|405; 183.331s t/b/y|406; 183.331s t/b/y|407"
- "183.331s t/b/x|408; 183.331s t/b/y|409; 183.331s t/a/y|410; 183.331s t/a/x|411; 183.331s t/a/x|412; 183.331s t/a/y|413; 183.331s t/a/x|414; 183.331s t/b/y|415"
- "183.331s t/a/x|416; 183.331s t/b/x|417; 183.331s t/b/y|418; 183.331s t/a/y|419; 183.331s t/b/y|420; 183.331s t/a/x|421; 183.331s t/a/x|422; 183.331s t/a/x|423"
- "183.331s t/b/x|424; 183.331s t/b/x|425; 183.331s t/b/x|426; 183.331s t/a/y|427; 183.331s t/b/y|428; 183.331s t/a/x|429; 183.331s t/b/x|430; 183.331s t/a/x|431"
- "183.331s t/a/x|432; 183.331s t/b/x|433; 183.331s t/a/y|434; 183.331s t/a/y|435; 183.331s t/b/x|436; 183.331s t/a/y|437; 183.331s t/b/x|438; 183.338s t/b/y|439"
- "183.346s t/b/y|440; 183.399s t/a/y|441; 183.406s t/a/y|442; 183.432s t/a/x|443; 183.434s t/a/y|444; 183.439s t/a/y|445; 183.441s t/a/x|446; 183.441s t/a/x|447"
- "183.441s t/b/x|448; 183.443s t/b/y|449; 183.452s t/b/x|450; 183.457s t/b/y|451; 183.464s t/b/y|452; 183.465s t/a/y|453; 183.473s t/a/x|454; 183.473s t/a/y|455"
- "183.48s t/a/y|456; 183.51s t/a/x|457; 183.57s t/a/x|458; 183.573s t/b/y|459; 183.652s t/b/x|460; 183.766s t/a/y|461; 183.809s t/b/x|462; 183.854s t/b/y|463"
- "183.87s t/a/y|464; 183.896s t/b/y|465; 184.306s t/b/x|466; 185.014s t/a/y|467; 185.301s t/a/x|468; 185.448s t/a/y|469; 185.907s t/b/x|470; 186.474s t/b/y|471"
- "186.627s t/b/y|472; 186.71s t/a/y|473; 188.536s t/a/x|474; 192.24s t/b/x|475; 196.648s t/b/y|476; 197.469s t/b/x|477; 198.693s t/b/y|478; 202.719s t/b/y|479"
