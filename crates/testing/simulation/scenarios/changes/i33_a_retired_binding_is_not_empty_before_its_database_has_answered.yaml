# The bridge started while its database was away. A retired binding looked empty, so a reload removed it and orphaned its queue.
bindings: []
changes: {"first":[{"filters":["t/a/#"],"receivers":["one"],"source":"in2"}],"max_in_flight":5,"overlap":"One"}
ephemeral: false
faults:
- {"at":"8.997s","lasts":"4.367s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"375ms","trouble":{"Change":{"by":"Stop","choice":4166,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
- {"at":"11.712s","lasts":"364ms","trouble":"Kill"}
- {"at":"14.611s","lasts":"83.038s","trouble":{"Refused":"source"}}
- {"at":"14.969s","lasts":"1.198s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"15.006s","lasts":"109.725s","trouble":{"Refused":"east"}}
- {"at":"16.008s","lasts":"21.467s","trouble":{"Change":{"by":"Stop","choice":4578,"cleans_up":false,"declared":true,"edit":"Redirect"}}}
- {"at":"30.36s","lasts":"7.537s","trouble":{"Throttled":["east","100ms"]}}
- {"at":"34.102s","lasts":"4.644s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"34.171s","lasts":"214.616s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"34.713s","lasts":"113.409s","trouble":{"Refused":"source"}}
- {"at":"36.955s","lasts":"31.114s","trouble":{"Refused":"east"}}
- {"at":"37.55s","lasts":"75ms","trouble":{"Change":{"by":"Reload","choice":9891,"cleans_up":true,"declared":true,"edit":"Split"}}}
- {"at":"37.961s","lasts":"1.588s","trouble":{"Change":{"by":"Reload","choice":1474,"cleans_up":true,"declared":true,"edit":"RenameSession"}}}
- {"at":"37.998s","lasts":"1.676s","trouble":"Kill"}
- {"at":"38.722s","lasts":"13.673s","trouble":{"Refused":"source"}}
- {"at":"39.76s","lasts":"133ms","trouble":{"Change":{"by":"Reload","choice":695,"cleans_up":true,"declared":true,"edit":"Redirect"}}}
- {"at":"40.383s","lasts":"189ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 2
seed: 2272613577
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.705s t/a/x|0; 2.898s t/a/x|1; 4.419s t/b/y retain|2; 6.362s t/a/x|3; 7.441s t/b/y retain|4; 8.148s t/b/x|5; 8.163s t/a/x|6; 8.331s t/a/x|7"
- "9.008s t/a/y|8; 9.104s t/b/x|9; 9.307s t/b/x|10; 9.368s t/b/x|11; 9.489s t/a/y|12; 9.635s t/a/y|13; 9.688s t/a/y|14; 9.762s t/b/x|15"
- "9.799s t/a/y|16; 9.808s t/b/x|17; 9.866s t/b/y retain|18; 9.902s t/b/x|19; 9.925s t/a/y|20; 9.939s t/a/x|21; 9.967s t/a/x|22; 9.969s t/a/x|23"
- "9.973s t/b/x|24; 9.985s t/b/x|25; 9.985s t/b/x|26; 9.991s t/b/y retain|27; 9.994s t/a/x|28; 9.997s t/b/x|29; 9.997s t/b/x|30; 9.999s t/b/y retain|31"
- "10.009s t/b/x|32; 10.013s t/a/y|33; 10.014s t/b/y retain|34; 10.025s t/b/x|35; 10.029s t/b/y retain|36; 10.055s t/b/y retain|37; 10.058s t/a/y|38; 10.06s t/b/x|39"
- "10.067s t/b/y retain|40; 10.068s t/a/y|41; 10.109s t/a/y|42; 10.156s t/b/y retain|43; 10.197s t/b/x|44; 10.215s t/b/y retain|45; 10.893s t/a/x|46; 10.969s t/a/x|47"
- "11.222s t/b/x|48; 11.588s t/b/y retain|49; 11.598s t/a/y|50; 11.813s t/a/x|51; 11.849s t/a/y|52; 12.09s t/a/y|53; 12.255s t/b/y retain|54; 12.441s t/a/x|55"
- "12.473s t/b/x|56; 12.548s t/a/y|57; 12.57s t/b/x|58; 12.62s t/b/x|59; 13.683s t/b/x|60; 13.922s t/a/x|61; 14.599s t/b/y retain|62; 14.68s t/a/x|63"
- "15.254s t/a/y|64; 15.728s t/b/y retain|65; 15.888s t/a/x|66; 15.892s t/a/x|67; 15.906s t/a/y|68; 15.943s t/a/x|69; 15.944s t/b/y retain|70; 15.946s t/b/x|71"
- "15.958s t/a/x|72; 15.964s t/a/y|73; 15.976s t/a/x|74; 15.992s t/a/x|75; 15.994s t/a/x|76; 15.998s t/b/x|77; 15.999s t/a/y|78; 16s t/b/x|79"
- "16.001s t/a/y|80; 16.002s t/b/y retain|81; 16.005s t/b/y retain|82; 16.005s t/a/y|83; 16.007s t/a/x|84; 16.008s t/b/y retain|85; 16.008s t/a/x|86; 16.008s t/a/y|87"
- "16.008s t/b/y retain|88; 16.008s t/b/y retain|89; 16.008s t/b/y retain|90; 16.008s t/a/y|91; 16.008s t/a/y|92; 16.008s t/a/x|93; 16.008s t/a/y|94; 16.008s t/a/x|95"
- "16.008s t/a/x|96; 16.008s t/a/x|97; 16.008s t/a/y|98; 16.008s t/a/x|99; 16.008s t/a/y|100; 16.008s t/a/y|101; 16.008s t/b/x|102; 16.008s t/a/x|103"
- "16.008s t/b/y retain|104; 16.008s t/a/y|105; 16.008s t/a/x|106; 16.008s t/b/x|107; 16.008s t/a/x|108; 16.008s t/b/x|109; 16.008s t/b/x|110; 16.008s t/b/y retain|111"
- "16.008s t/b/x|112; 16.008s t/b/y retain|113; 16.008s t/a/y|114; 16.008s t/b/x|115; 16.008s t/b/x|116; 16.008s t/a/x|117; 16.008s t/a/y|118; 16.008s t/b/x|119"
- "16.008s t/b/y retain|120; 16.008s t/b/x|121; 16.008s t/a/y|122; 16.008s t/a/y|123; 16.008s t/b/y retain|124; 16.008s t/a/x|125; 16.008s t/b/y retain|126; 16.008s t/a/y|127"
- "16.008s t/a/y|128; 16.008s t/b/x|129; 16.008s t/a/y|130; 16.008s t/a/y|131; 16.008s t/b/x|132; 16.008s t/a/x|133; 16.008s t/a/y|134; 16.008s t/b/x|135"
- "16.008s t/b/x|136; 16.008s t/a/y|137; 16.008s t/b/x|138; 16.008s t/a/x|139; 16.008s t/b/x|140; 16.008s t/b/x|141; 16.008s t/b/x|142; 16.008s t/b/y retain|143"
- "16.008s t/a/x|144; 16.008s t/b/y retain|145; 16.008s t/a/y|146; 16.008s t/a/y|147; 16.008s t/a/x|148; 16.008s t/a/x|149; 16.008s t/b/x|150; 16.008s t/a/x|151"
- "16.008s t/b/x|152; 16.008s t/a/y|153; 16.008s t/a/x|154; 16.008s t/b/x|155; 16.008s t/b/y retain|156; 16.008s t/a/y|157; 16.008s t/b/y retain|158; 16.008s t/a/x|159"
- "16.008s t/a/x|160; 16.008s t/b/x|161; 16.008s t/a/x|162; 16.008s t/a/y|163; 16.008s t/b/y retain|164; 16.008s t/a/y|165; 16.008s t/a/x|166; 16.008s t/b/x|167"
- "16.008s t/a/y|168; 16.008s t/a/y|169; 16.008s t/b/x|170; 16.008s t/a/y|171; 16.008s t/a/y|172; 16.008s t/b/y retain|173; 16.008s t/a/x|174; 16.008s t/a/y|175"
- "16.008s t/a/x|176; 16.008s t/b/y retain|177; 16.008s t/b/x|178; 16.008s t/b/x|179; 16.008s t/b/y retain|180; 16.008s t/b/y retain|181; 16.008s t/a/y|182; 16.008s t/b/x|183"
- "16.008s t/b/y retain|184; 16.008s t/a/x|185; 16.008s t/b/x|186; 16.008s t/b/x|187; 16.008s t/b/x|188; 16.008s t/b/y retain|189; 16.008s t/b/x|190; 16.008s t/b/y retain|191"
- "16.008s t/b/x|192; 16.008s t/b/y retain|193; 16.008s t/b/y retain|194; 16.008s t/a/x|195; 16.008s t/a/y|196; 16.008s t/b/x|197; 16.008s t/a/x|198; 16.008s t/b/y retain|199"
- "16.008s t/b/x|200; 16.008s t/b/x|201; 16.008s t/b/y retain|202; 16.008s t/a/y|203; 16.008s t/a/x|204; 16.008s t/a/y|205; 16.008s t/a/y|206; 16.008s t/b/x|207"
- "16.008s t/b/y retain|208; 16.008s t/b/y retain|209; 16.008s t/b/y retain|210; 16.008s t/a/x|211; 16.008s t/b/x|212; 16.008s t/b/x|213; 16.008s t/a/y|214; 16.008s t/b/x|215"
- "16.008s t/b/x|216; 16.008s t/a/x|217; 16.008s t/a/y|218; 16.008s t/b/x|219; 16.008s t/b/x|220; 16.008s t/b/y retain|221; 16.008s t/b/x|222; 16.008s t/b/y retain|223"
- "16.008s t/a/y|224; 16.008s t/a/y|225; 16.008s t/b/x|226; 16.008s t/a/x|227; 16.008s t/b/y retain|228; 16.008s t/a/y|229; 16.008s t/b/x|230; 16.008s t/a/y|231"
- "16.008s t/b/y retain|232; 16.008s t/a/y|233; 16.008s t/a/y|234; 16.023s t/a/x|235; 16.028s t/a/x|236; 16.029s t/b/y retain|237; 16.056s t/a/x|238; 16.058s t/b/x|239"
- "16.071s t/a/y|240; 16.086s t/b/y retain|241; 16.095s t/b/x|242; 16.107s t/b/x|243; 16.114s t/b/y retain|244; 16.227s t/b/x|245; 16.333s t/a/y|246; 16.541s t/a/x|247"
- "17.071s t/b/x|248; 17.886s t/a/y|249; 17.913s t/a/x|250; 20.413s t/a/y|251; 20.835s t/b/y retain|252; 21.806s t/b/x|253; 24.043s t/a/y|254; 24.096s t/b/y retain|255"
- "25.096s t/a/y|256; 25.126s t/a/x|257; 25.806s t/b/y retain|258; 26.619s t/a/x|259; 27.014s t/b/y retain|260; 28.586s t/b/x|261; 28.745s t/b/x|262; 28.985s t/a/y|263"
- "31.535s t/a/y|264; 32.208s t/a/x|265; 33.753s t/a/y|266; 34.323s t/b/x|267; 34.534s t/a/x|268; 35.153s t/b/x|269; 35.305s t/b/y retain|270; 35.393s t/b/y retain|271"
- "35.875s t/a/y|272; 35.901s t/b/y retain|273; 35.944s t/a/x|274; 36.393s t/a/y|275; 36.46s t/a/y|276; 36.462s t/a/y|277; 36.673s t/b/y retain|278; 36.708s t/a/y|279"
- "36.715s t/a/x|280; 36.982s t/b/x|281; 37.008s t/b/x|282; 37.093s t/a/x|283; 37.159s t/b/y retain|284; 37.232s t/b/y retain|285; 37.308s t/b/y retain|286; 37.344s t/a/x|287"
- "37.386s t/a/x|288; 37.393s t/b/y retain|289; 37.434s t/a/x|290; 37.444s t/b/x|291; 37.452s t/b/x|292; 37.464s t/b/y retain|293; 37.486s t/a/y|294; 37.512s t/b/x|295"
- "37.519s t/a/x|296; 37.523s t/a/x|297; 37.529s t/a/y|298; 37.533s t/a/y|299; 37.539s t/a/y|300; 37.543s t/b/x|301; 37.543s t/a/y|302; 37.543s t/b/y retain|303"
- "37.546s t/a/x|304; 37.547s t/a/y|305; 37.549s t/b/y retain|306; 37.549s t/a/y|307; 37.549s t/b/x|308; 37.549s t/a/x|309; 37.55s t/a/y|310; 37.55s t/a/x|311"
- "37.55s t/b/x|312; 37.55s t/b/y retain|313; 37.55s t/b/y retain|314; 37.55s t/a/x|315; 37.55s t/a/y|316; 37.55s t/a/y|317; 37.55s t/a/x|318; 37.55s t/b/x|319"
- "37.55s t/b/x|320; 37.55s t/b/y retain|321; 37.55s t/a/y|322; 37.55s t/b/y retain|323; 37.55s t/b/y retain|324; 37.55s t/b/y retain|325; 37.55s t/a/x|326; 37.55s t/a/y|327"
- "37.55s t/a/x|328; 37.55s t/b/x|329; 37.55s t/b/y retain|330; 37.55s t/a/x|331; 37.55s t/b/y retain|332; 37.55s t/b/x|333; 37.55s t/b/y retain|334; 37.55s t/a/y|335"
- "37.55s t/a/x|336; 37.55s t/b/y retain|337; 37.55s t/a/x|338; 37.55s t/a/y|339; 37.55s t/a/y|340; 37.55s t/a/y|341; 37.55s t/a/y|342; 37.55s t/b/x|343"
- "37.55s t/b/x|344; 37.55s t/b/y retain|345; 37.55s t/b/y retain|346; 37.55s t/a/x|347; 37.55s t/a/x|348; 37.55s t/b/y retain|349; 37.557s t/b/y retain|350; 37.562s t/a/y|351"
- "37.565s t/b/x|352; 37.566s t/b/y retain|353; 37.57s t/b/x|354; 37.588s t/b/y retain|355; 37.599s t/a/x|356; 37.608s t/a/x|357; 37.615s t/a/y|358; 37.623s t/a/x|359"
- "37.698s t/a/x|360; 37.708s t/b/y|361; 37.722s t/b/x|362; 37.725s t/a/x|363; 37.761s t/b/x|364; 37.762s t/a/x|365; 37.82s t/b/x|366; 37.859s t/b/y|367"
- "37.878s t/b/x|368; 37.88s t/b/x|369; 37.897s t/a/x|370; 37.898s t/b/y|371; 37.898s t/a/x|372; 37.912s t/a/x|373; 37.921s t/b/x|374; 37.924s t/a/y|375"
- "37.926s t/b/x|376; 37.932s t/b/y|377; 37.942s t/a/x|378; 37.944s t/b/x|379; 37.944s t/b/x|380; 37.948s t/a/x|381; 37.948s t/a/y|382; 37.953s t/a/x|383"
- "37.953s t/a/y|384; 37.954s t/a/y|385; 37.954s t/b/x|386; 37.959s t/b/x|387; 37.968s t/a/x|388; 37.969s t/b/x|389; 37.97s t/b/x|390; 37.974s t/a/x|391"
- "37.974s t/a/y|392; 37.975s t/b/y|393; 37.981s t/b/x|394; 37.982s t/a/y|395; 37.987s t/b/y|396; 37.988s t/b/y|397; 37.988s t/b/y|398; 37.994s t/b/x|399"
- "37.998s t/b/x|400; 38.114s t/a/x|401; 38.403s t/a/y|402; 38.509s t/b/x|403; 38.511s t/b/y|404; 38.701s t/a/y|405; 38.76s t/b/y|406; 38.817s t/a/x|407"
- "38.841s t/a/y|408; 38.888s t/a/y|409; 39.126s t/a/x|410; 39.242s t/b/x|411; 39.259s t/a/x|412; 39.322s t/b/x|413; 39.324s t/a/y|414; 39.375s t/a/y|415"
- "39.423s t/a/y|416; 39.434s t/b/x|417; 39.47s t/b/y|418; 39.492s t/b/x|419; 39.512s t/b/y|420; 39.58s t/a/x|421; 39.581s t/a/y|422; 39.583s t/b/x|423"
- "39.604s t/a/y|424; 39.686s t/b/y|425; 39.703s t/a/y|426; 39.714s t/b/x|427; 39.723s t/a/x|428; 39.728s t/a/x|429; 39.729s t/a/x|430; 39.731s t/b/x|431"
- "39.746s t/a/y|432; 39.751s t/b/y|433; 39.752s t/b/x|434; 39.757s t/a/y|435; 39.757s t/a/y|436; 39.757s t/a/x|437; 39.758s t/a/x|438; 39.758s t/a/x|439"
- "39.759s t/b/y|440; 39.759s t/a/y|441; 39.76s t/a/x|442; 39.76s t/a/y|443; 39.76s t/b/x|444; 39.76s t/b/y|445; 39.76s t/a/y|446; 39.76s t/b/x|447"
- "39.76s t/a/x|448; 39.76s t/a/x|449; 39.76s t/b/x|450; 39.76s t/b/y|451; 39.76s t/b/y|452; 39.76s t/b/y|453; 39.76s t/b/x|454; 39.76s t/b/x|455"
- "39.76s t/b/x|456; 39.76s t/a/y|457; 39.76s t/b/x|458; 39.76s t/b/x|459; 39.76s t/a/y|460; 39.76s t/a/y|461; 39.76s t/b/y|462; 39.76s t/b/y|463"
- "39.76s t/a/x|464; 39.76s t/a/x|465; 39.76s t/b/y|466; 39.76s t/b/x|467; 39.76s t/b/y|468; 39.76s t/a/y|469; 39.76s t/b/x|470; 39.76s t/b/x|471"
- "39.76s t/b/y|472; 39.76s t/b/y|473; 39.76s t/a/y|474; 39.76s t/b/x|475; 39.76s t/a/x|476; 39.76s t/a/x|477; 39.76s t/b/x|478; 39.76s t/a/y|479"
- "39.76s t/a/x|480; 39.76s t/a/x|481; 39.771s t/a/y|482; 39.776s t/b/x|483; 39.784s t/a/y|484; 39.787s t/b/y|485; 39.805s t/b/x|486; 39.812s t/a/y|487"
- "39.851s t/a/y|488; 39.87s t/a/x|489; 39.882s t/a/y|490; 39.922s t/a/x|491; 39.937s t/b/x|492; 39.986s t/b/x|493; 40.005s t/b/x|494; 40.031s t/a/x|495"
- "40.065s t/b/y|496; 40.096s t/b/x|497; 40.1s t/a/y|498; 40.12s t/b/x|499; 40.158s t/a/x|500; 40.245s t/a/x|501; 40.7s t/b/x|502; 40.715s t/b/y|503"
- "40.783s t/b/y|504; 40.821s t/a/y|505; 40.84s t/a/y|506; 41.274s t/b/x|507; 41.878s t/b/y|508; 42.831s t/b/x|509; 42.86s t/a/x|510; 42.876s t/a/x|511"
- "43.239s t/b/y|512; 43.932s t/b/y|513; 44.238s t/b/y|514; 44.384s t/a/x|515; 44.555s t/a/y|516; 44.831s t/a/x|517; 47.488s t/b/y|518; 48.421s t/a/x|519"
- "48.808s t/a/x|520; 52.653s t/b/x|521; 53.001s t/b/y|522; 56.202s t/a/x|523; 57.251s t/b/x|524; 62.236s t/b/x|525; 63.579s t/b/x|526; 64.861s t/a/x|527"
- "65.488s t/b/x|528; 69.418s t/a/x|529"
