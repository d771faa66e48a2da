# A binding got a backlog of topics that it had taken from no other one.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"dead_letter","receiver":"two","sink":3}],"filters":["t/a/#","t/b/x"],"name":{"former":null,"is_declared":false,"now":"first"},"source":1},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"three"},"on_removed":"drain","receiver":"three","sink":2}],"filters":["t/a/x","t/b/y"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.942s","lasts":"2.479s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"8.957s","lasts":"2.611s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"7.364s","trouble":{"Change":{"by":"Reload","choice":5638,"cleans_up":true,"edit":"Move"}}}
- {"at":"12.527s","lasts":"46.752s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"14.175s","lasts":"18.11s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"17.958s","lasts":"857ms","trouble":{"Change":{"by":"Kill","choice":3605,"cleans_up":true,"edit":"Split"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V311"
- "V311"
receive_maximum: 2
seed: 2406743091
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "3.816s t/b/y|0; 4.905s t/a/y|1; 5.252s t/a/y|2; 7.594s t/b/y|3; 7.877s t/a/x|4; 8.278s t/a/y|5; 8.323s t/b/x retain|6; 8.932s t/a/y|7"
- "9.038s t/a/x|8; 9.1s t/b/x retain|9; 9.134s t/b/x retain|10; 9.247s t/b/x retain|11; 9.513s t/a/x|12; 9.548s t/b/x retain|13; 9.558s t/b/x retain|14; 9.61s t/a/x|15"
- "9.659s t/b/y|16; 9.673s t/a/x|17; 9.688s t/b/x retain|18; 9.884s t/a/y|19; 9.886s t/b/y|20; 9.92s t/b/x retain|21; 9.925s t/a/y|22; 9.927s t/b/y|23"
- "9.944s t/a/y|24; 9.946s t/b/x retain|25; 9.95s t/a/x|26; 9.969s t/a/x|27; 9.985s t/b/y|28; 9.989s t/b/y|29; 9.997s t/b/y|30; 9.999s t/b/x retain|31"
- "10s t/b/x retain|32; 10s t/a/y|33; 10s t/b/x retain|34; 10s t/a/y|35; 10s t/b/x retain|36; 10s t/a/y|37; 10s t/a/y|38; 10s t/b/x retain|39"
- "10s t/b/x retain|40; 10s t/a/y|41; 10s t/b/x retain|42; 10s t/a/x|43; 10s t/b/x retain|44; 10s t/a/y|45; 10s t/a/x|46; 10s t/b/x retain|47"
- "10s t/a/x|48; 10s t/b/x retain|49; 10s t/b/x retain|50; 10s t/a/y|51; 10s t/a/y|52; 10s t/b/y|53; 10s t/b/y|54; 10s t/a/x|55"
- "10s t/a/x|56; 10s t/b/x retain|57; 10s t/b/x retain|58; 10s t/b/y|59; 10s t/b/y|60; 10s t/a/x|61; 10s t/b/x retain|62; 10s t/b/x retain|63"
- "10s t/b/y|64; 10s t/a/y|65; 10s t/b/y|66; 10s t/a/x|67; 10s t/b/x retain|68; 10s t/a/x|69; 10s t/b/x retain|70; 10s t/b/y|71"
- "10s t/b/x retain|72; 10s t/b/x retain|73; 10s t/a/y|74; 10s t/b/y|75; 10s t/b/x retain|76; 10s t/b/y|77; 10s t/b/y|78; 10s t/a/x|79"
- "10s t/a/y|80; 10s t/b/y|81; 10s t/a/x|82; 10s t/a/x|83; 10s t/b/x retain|84; 10s t/b/y|85; 10s t/a/x|86; 10s t/a/x|87"
- "10s t/b/x retain|88; 10s t/a/y|89; 10s t/a/x|90; 10s t/b/x retain|91; 10s t/a/y|92; 10s t/b/x retain|93; 10s t/a/x|94; 10s t/a/x|95"
- "10s t/a/x|96; 10s t/a/x|97; 10s t/b/x retain|98; 10s t/b/x retain|99; 10s t/a/y|100; 10s t/a/x|101; 10s t/a/x|102; 10s t/a/y|103"
- "10s t/b/x retain|104; 10s t/b/x retain|105; 10s t/a/y|106; 10s t/b/x retain|107; 10s t/b/y|108; 10s t/a/x|109; 10s t/b/x retain|110; 10s t/b/x retain|111"
- "10s t/b/y|112; 10s t/b/y|113; 10s t/a/y|114; 10s t/b/y|115; 10s t/a/x|116; 10s t/a/y|117; 10s t/b/x retain|118; 10s t/b/y|119"
- "10s t/a/x|120; 10s t/a/x|121; 10s t/a/y|122; 10s t/b/y|123; 10s t/a/y|124; 10s t/a/x|125; 10s t/b/x retain|126; 10s t/a/y|127"
- "10s t/a/x|128; 10s t/a/y|129; 10s t/b/y|130; 10s t/a/y|131; 10s t/b/x retain|132; 10s t/b/x retain|133; 10s t/b/x retain|134; 10s t/b/x retain|135"
- "10s t/a/y|136; 10s t/b/x retain|137; 10s t/a/y|138; 10s t/a/y|139; 10s t/a/x|140; 10s t/b/y|141; 10s t/a/x|142; 10s t/a/y|143"
- "10s t/a/y|144; 10s t/b/y|145; 10s t/b/y|146; 10s t/b/y|147; 10s t/a/x|148; 10s t/a/x|149; 10s t/a/y|150; 10s t/a/y|151"
- "10s t/b/x retain|152; 10s t/b/x retain|153; 10s t/a/x|154; 10s t/a/x|155; 10s t/a/x|156; 10s t/b/y|157; 10s t/b/x retain|158; 10s t/a/y|159"
- "10s t/b/y|160; 10s t/b/x retain|161; 10s t/a/x|162; 10s t/b/y|163; 10s t/b/x retain|164; 10s t/b/y|165; 10s t/a/y|166; 10s t/b/y|167"
- "10s t/b/x retain|168; 10s t/b/x retain|169; 10s t/a/y|170; 10s t/b/x retain|171; 10s t/a/x|172; 10s t/b/y|173; 10s t/b/x retain|174; 10s t/b/y|175"
- "10s t/b/x retain|176; 10s t/b/y|177; 10s t/a/y|178; 10s t/b/y|179; 10s t/b/x retain|180; 10s t/b/y|181; 10.009s t/b/y|182; 10.009s t/a/y|183"
- "10.014s t/a/x|184; 10.016s t/b/x retain|185; 10.016s t/b/x retain|186; 10.03s t/a/x|187; 10.04s t/b/x retain|188; 10.043s t/a/y|189; 10.044s t/a/y|190; 10.075s t/a/y|191"
- "10.096s t/a/y|192; 10.12s t/a/y|193; 10.138s t/a/x|194; 10.283s t/a/y|195; 10.447s t/b/x retain|196; 10.5s t/b/x retain|197; 10.502s t/b/x retain|198; 10.607s t/b/x retain|199"
- "10.708s t/b/x retain|200; 10.741s t/a/y|201; 10.763s t/a/y|202; 10.771s t/a/x|203; 10.966s t/b/y|204; 10.987s t/b/y|205; 11.379s t/a/x|206; 11.527s t/a/x|207"
- "11.931s t/a/y|208; 12.293s t/b/y|209; 12.496s t/a/x|210; 12.641s t/a/y|211; 13.278s t/a/x|212; 13.363s t/b/y|213; 13.45s t/b/x retain|214; 13.551s t/b/x retain|215"
- "14.333s t/b/x retain|216; 14.343s t/a/y|217; 14.606s t/a/x|218; 14.806s t/b/y|219; 15.27s t/b/y|220; 15.412s t/b/x retain|221; 15.564s t/b/y|222; 16.174s t/b/y|223"
- "16.367s t/b/y|224; 16.45s t/a/x|225; 16.836s t/a/x|226; 16.958s t/b/y|227; 17.068s t/a/x|228; 17.07s t/a/x|229; 17.082s t/a/y|230; 17.085s t/b/y|231"
- "17.13s t/a/y|232; 17.179s t/b/x retain|233; 17.191s t/b/x retain|234; 17.191s t/b/y|235; 17.191s t/b/y|236; 17.191s t/a/x|237; 17.191s t/a/x|238; 17.191s t/a/x|239"
- "17.191s t/a/x|240; 17.191s t/a/x|241; 17.191s t/b/x retain|242; 17.191s t/b/x retain|243; 17.191s t/a/y|244; 17.191s t/b/y|245; 17.191s t/b/x retain|246; 17.191s t/b/y|247"
- "17.191s t/a/x|248; 17.191s t/a/x|249; 17.191s t/a/y|250; 17.191s t/a/y|251; 17.191s t/b/y|252; 17.191s t/a/x|253; 17.191s t/a/y|254; 17.191s t/a/x|255"
- "17.191s t/b/x retain|256; 17.191s t/a/y|257; 17.191s t/b/x retain|258; 17.191s t/b/y|259; 17.191s t/a/x|260; 17.191s t/b/x retain|261; 17.191s t/a/x|262; 17.191s t/b/y|263"
- "17.191s t/a/y|264; 17.191s t/a/y|265; 17.191s t/b/x retain|266; 17.191s t/b/x retain|267; 17.191s t/b/y|268; 17.191s t/a/x|269; 17.191s t/a/y|270; 17.191s t/a/x|271"
- "17.191s t/a/y|272; 17.191s t/b/y|273; 17.191s t/b/y|274; 17.191s t/b/y|275; 17.191s t/b/x retain|276; 17.191s t/b/y|277; 17.191s t/b/x retain|278; 17.191s t/b/x retain|279"
- "17.191s t/a/x|280; 17.191s t/b/y|281; 17.191s t/a/y|282; 17.191s t/b/y|283; 17.191s t/a/x|284; 17.191s t/b/x retain|285; 17.191s t/a/x|286; 17.191s t/a/y|287"
- "17.191s t/b/x retain|288; 17.191s t/a/y|289; 17.191s t/b/y|290; 17.191s t/a/y|291; 17.191s t/a/y|292; 17.191s t/a/x|293; 17.191s t/a/x|294; 17.191s t/b/y|295"
- "17.191s t/b/x retain|296; 17.191s t/b/x retain|297; 17.191s t/a/y|298; 17.191s t/b/x retain|299; 17.191s t/b/x retain|300; 17.191s t/b/y|301; 17.191s t/b/y|302; 17.191s t/a/y|303"
- "17.191s t/a/y|304; 17.191s t/a/x|305; 17.191s t/a/y|306; 17.191s t/b/x retain|307; 17.191s t/a/x|308; 17.191s t/a/x|309; 17.191s t/a/x|310; 17.191s t/a/y|311"
- "17.191s t/a/x|312; 17.191s t/b/y|313; 17.191s t/b/y|314; 17.191s t/a/y|315; 17.191s t/b/x retain|316; 17.191s t/a/y|317; 17.191s t/b/x retain|318; 17.191s t/b/y|319"
- "17.191s t/b/x retain|320; 17.191s t/b/y|321; 17.191s t/a/x|322; 17.191s t/b/x retain|323; 17.191s t/a/x|324; 17.191s t/b/x retain|325; 17.191s t/b/y|326; 17.191s t/a/x|327"
- "17.191s t/a/x|328; 17.191s t/a/y|329; 17.191s t/b/y|330; 17.191s t/a/y|331; 17.191s t/a/x|332; 17.191s t/a/y|333; 17.191s t/a/x|334; 17.191s t/a/x|335"
- "17.191s t/a/x|336; 17.191s t/b/x retain|337; 17.191s t/b/x retain|338; 17.191s t/b/y|339; 17.191s t/b/x retain|340; 17.191s t/b/x retain|341; 17.191s t/a/y|342; 17.191s t/a/y|343"
- "17.191s t/a/y|344; 17.191s t/b/y|345; 17.191s t/b/y|346; 17.191s t/b/y|347; 17.191s t/b/x retain|348; 17.191s t/a/y|349; 17.191s t/b/y|350; 17.191s t/a/y|351"
- "17.191s t/b/y|352; 17.191s t/b/y|353; 17.191s t/a/x|354; 17.191s t/b/x retain|355; 17.191s t/b/x retain|356; 17.191s t/b/x retain|357; 17.191s t/a/y|358; 17.191s t/a/y|359"
- "17.191s t/b/x retain|360; 17.191s t/b/x retain|361; 17.191s t/b/y|362; 17.191s t/b/y|363; 17.191s t/b/x retain|364; 17.191s t/a/x|365; 17.191s t/b/x retain|366; 17.191s t/b/x retain|367"
- "17.191s t/a/y|368; 17.191s t/b/y|369; 17.191s t/b/x retain|370; 17.191s t/a/y|371; 17.191s t/a/x|372; 17.191s t/b/x retain|373; 17.191s t/a/x|374; 17.191s t/a/y|375"
- "17.191s t/a/y|376; 17.191s t/a/x|377; 17.191s t/a/x|378; 17.191s t/b/x retain|379; 17.191s t/b/x retain|380; 17.191s t/a/x|381; 17.191s t/a/x|382; 17.191s t/b/y|383"
- "17.218s t/b/x retain|384; 17.325s t/b/y|385; 17.328s t/a/x|386; 17.332s t/b/x retain|387; 17.333s t/a/y|388; 17.347s t/b/y|389; 17.349s t/a/y|390; 17.349s t/b/y|391"
- "17.35s t/b/x retain|392; 17.351s t/b/y|393; 17.355s t/a/x|394; 17.355s t/b/x retain|395; 17.357s t/b/y|396; 17.359s t/b/y|397; 17.36s t/b/x retain|398; 17.36s t/a/x|399"
- "17.362s t/a/x|400; 17.371s t/a/y|401; 17.371s t/b/x retain|402; 17.377s t/b/y|403; 17.378s t/a/x|404; 17.381s t/a/y|405; 17.383s t/a/x|406; 17.403s t/a/y|407"
- "17.411s t/a/x|408; 17.449s t/b/x retain|409; 17.456s t/a/y|410; 17.474s t/b/x retain|411; 17.489s t/a/y|412; 17.509s t/b/x retain|413; 17.558s t/b/x retain|414; 17.591s t/b/x retain|415"
- "17.608s t/b/y|416; 17.612s t/b/x retain|417; 17.63s t/b/x retain|418; 17.63s t/b/y|419; 17.655s t/b/x retain|420; 17.718s t/a/y|421; 17.758s t/a/y|422; 17.809s t/a/x|423"
- "17.826s t/a/y|424; 17.842s t/a/x|425; 17.864s t/a/x|426; 17.865s t/a/x|427; 17.867s t/a/y|428; 17.89s t/b/x retain|429; 17.9s t/b/y|430; 17.9s t/a/x|431"
- "17.905s t/b/x retain|432; 17.908s t/a/y|433; 17.91s t/a/y|434; 17.917s t/b/x retain|435; 17.925s t/b/y|436; 17.929s t/a/x|437; 17.938s t/b/x retain|438; 17.943s t/b/x retain|439"
- "17.952s t/b/y|440; 17.953s t/a/y|441; 17.955s t/b/y|442; 17.957s t/b/y|443; 17.957s t/b/x retain|444; 17.957s t/a/y|445; 17.957s t/a/x|446; 17.957s t/a/x|447"
- "17.957s t/b/y|448; 17.957s t/a/x|449; 17.957s t/b/x retain|450; 17.957s t/b/x retain|451; 17.957s t/a/x|452; 17.957s t/a/x|453; 17.957s t/b/y|454; 17.957s t/b/x retain|455"
- "17.957s t/b/x retain|456; 17.957s t/a/y|457; 17.957s t/b/y|458; 17.957s t/a/y|459; 17.957s t/a/x|460; 17.957s t/b/y|461; 17.957s t/a/x|462; 17.957s t/a/y|463"
- "17.957s t/a/x|464; 17.957s t/a/y|465; 17.957s t/b/x retain|466; 17.957s t/b/y|467; 17.957s t/a/x|468; 17.957s t/b/y|469; 17.957s t/b/y|470; 17.957s t/a/x|471"
- "17.957s t/a/x|472; 17.957s t/a/x|473; 17.957s t/b/x retain|474; 17.957s t/a/y|475; 17.957s t/a/y|476; 17.957s t/b/x retain|477; 17.957s t/b/x retain|478; 17.957s t/a/x|479"
- "17.957s t/a/y|480; 17.957s t/b/x retain|481; 17.957s t/a/y|482; 17.957s t/b/y|483; 17.957s t/b/x retain|484; 17.957s t/b/y|485; 17.957s t/a/x|486; 17.957s t/b/x retain|487"
- "17.957s t/b/y|488; 17.957s t/a/y|489; 17.957s t/b/y|490; 17.957s t/a/y|491; 17.957s t/b/y|492; 17.957s t/a/y|493; 17.957s t/b/x retain|494; 17.957s t/b/y|495"
- "17.957s t/a/x|496; 17.957s t/a/x|497; 17.957s t/a/x|498; 17.957s t/a/x|499; 17.957s t/b/x retain|500; 17.957s t/a/x|501; 17.957s t/a/y|502; 17.957s t/b/y|503"
- "17.957s t/a/x|504; 17.957s t/a/y|505; 17.957s t/b/y|506; 17.957s t/b/x retain|507; 17.957s t/b/x retain|508; 17.957s t/b/x retain|509; 17.957s t/a/y|510; 17.957s t/b/y|511"
- "17.957s t/a/x|512; 17.957s t/b/x retain|513; 17.957s t/b/x retain|514; 17.957s t/a/x|515; 17.957s t/a/y|516; 17.957s t/b/y|517; 17.957s t/a/x|518; 17.957s t/b/y|519"
- "17.957s t/a/y|520; 17.957s t/b/x retain|521; 17.957s t/a/y|522; 17.957s t/b/y|523; 17.957s t/b/y|524; 17.957s t/a/y|525; 17.957s t/a/y|526; 17.957s t/b/x retain|527"
- "17.957s t/a/x|528; 17.957s t/b/y|529; 17.957s t/b/x retain|530; 17.957s t/b/x retain|531; 17.957s t/b/x retain|532; 17.957s t/a/x|533; 17.957s t/a/y|534; 17.957s t/b/x retain|535"
- "17.957s t/a/y|536; 17.957s t/b/y|537; 17.957s t/b/x retain|538; 17.957s t/a/y|539; 17.957s t/a/y|540; 17.957s t/a/x|541; 17.957s t/b/x retain|542; 17.957s t/a/x|543"
- "17.957s t/a/x|544; 17.957s t/b/y|545; 17.957s t/b/x retain|546; 17.957s t/b/y|547; 17.957s t/a/y|548; 17.957s t/b/x retain|549; 17.957s t/b/x retain|550; 17.957s t/b/y|551"
- "17.957s t/a/y|552; 17.957s t/b/x retain|553; 17.957s t/a/y|554; 17.957s t/b/y|555; 17.957s t/b/x retain|556; 17.957s t/b/y|557; 17.957s t/a/x|558; 17.957s t/a/x|559"
- "17.957s t/b/y|560; 17.957s t/b/x retain|561; 17.957s t/a/x|562; 17.957s t/b/x retain|563; 17.957s t/b/x retain|564; 17.957s t/b/x retain|565; 17.957s t/a/x|566; 17.957s t/b/x retain|567"
- "17.957s t/b/y|568; 17.957s t/a/x|569; 17.957s t/b/x retain|570; 17.957s t/a/y|571; 17.957s t/b/x retain|572; 17.957s t/b/x retain|573; 17.957s t/a/x|574; 17.957s t/b/x retain|575"
- "17.957s t/a/y|576; 17.957s t/b/y|577; 17.957s t/b/x retain|578; 17.957s t/a/y|579; 17.957s t/a/y|580; 17.957s t/a/y|581; 17.957s t/b/y|582; 17.957s t/a/y|583"
- "17.957s t/b/y|584; 17.957s t/a/x|585; 17.957s t/b/x retain|586; 17.957s t/a/x|587; 17.957s t/b/x retain|588; 17.957s t/b/y|589; 17.957s t/b/x retain|590; 17.957s t/b/y|591"
- "17.957s t/b/y|592; 17.965s t/a/y|593; 17.971s t/b/x retain|594; 17.972s t/b/x retain|595; 17.978s t/a/x|596; 17.982s t/a/x|597; 17.991s t/a/y|598; 17.995s t/b/x retain|599"
- "18.017s t/b/x retain|600; 18.047s t/a/y|601; 18.06s t/b/x retain|602; 18.116s t/b/x retain|603; 18.164s t/a/x|604; 18.21s t/a/y|605; 18.269s t/b/y|606; 18.289s t/a/x|607"
- "18.314s t/b/y|608; 18.326s t/a/y|609; 18.389s t/a/x|610; 18.41s t/b/x retain|611; 18.42s t/a/y|612; 18.466s t/a/x|613; 18.512s t/b/y|614; 18.605s t/b/y|615"
- "18.635s t/a/y|616; 18.637s t/a/y|617; 18.679s t/b/x retain|618; 18.695s t/a/y|619; 18.709s t/b/y|620; 18.715s t/a/y|621; 18.733s t/a/x|622; 18.765s t/b/y|623"
- "18.766s t/a/y|624; 18.779s t/a/x|625; 18.786s t/b/y|626; 18.789s t/b/x retain|627; 18.791s t/b/y|628; 18.806s t/b/x retain|629; 18.808s t/b/x retain|630; 18.812s t/b/x retain|631"
- "18.813s t/b/y|632; 18.814s t/b/y|633; 18.822s t/b/y|634; 18.824s t/b/x retain|635; 18.824s t/b/x retain|636; 18.825s t/a/y|637; 18.826s t/b/y|638; 18.828s t/b/y|639"
- "18.833s t/a/x|640; 18.836s t/a/x|641; 18.836s t/a/y|642; 18.837s t/a/x|643; 18.839s t/b/x retain|644; 18.869s t/b/y|645; 18.87s t/a/x|646; 18.875s t/b/y|647"
- "18.89s t/b/x retain|648; 18.903s t/b/x retain|649; 19.023s t/a/y|650; 19.112s t/b/x retain|651; 19.118s t/b/y|652; 19.164s t/a/y|653; 19.389s t/a/y|654; 19.411s t/a/x|655"
- "19.475s t/a/y|656; 19.733s t/a/x|657; 20.15s t/b/y|658; 20.191s t/b/x retain|659; 20.745s t/b/x retain|660; 20.782s t/a/x|661; 20.954s t/a/y|662; 21.216s t/a/x|663"
- "21.919s t/a/x|664; 22.042s t/a/x|665; 22.66s t/b/x retain|666; 23.418s t/b/x retain|667; 23.653s t/a/x|668; 23.903s t/b/y|669; 23.907s t/a/y|670; 24.017s t/b/x retain|671"
- "24.603s t/b/y|672; 24.633s t/b/x retain|673; 25.321s t/a/y|674; 25.49s t/a/x|675; 29.858s t/b/x retain|676; 31.507s t/b/x retain|677; 31.909s t/b/y|678; 32.391s t/b/y|679"
- "33.154s t/a/y|680; 34.802s t/b/y|681; 35.686s t/b/x retain|682; 37.741s t/b/x retain|683; 39.384s t/a/x|684; 41.195s t/b/y|685; 41.309s t/a/y|686; 42.276s t/b/y|687"
- "42.297s t/a/y|688; 42.695s t/b/y|689"
