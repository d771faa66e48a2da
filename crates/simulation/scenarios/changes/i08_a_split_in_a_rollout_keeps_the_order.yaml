# After the rollout of a split, the new binding passed a message with an earlier time.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"dead_letter","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/+/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"three"},"on_removed":"keep","receiver":"three","sink":2}],"filters":["t/a/#","t/b/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":1}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"5.345s","lasts":"102.412s","trouble":{"Refused":"east"}}
- {"at":"8.607s","lasts":"4.163s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"10s","lasts":"22.918s","trouble":{"Change":{"by":"Reload","choice":9808,"cleans_up":true,"edit":"Split"}}}
- {"at":"16.712s","lasts":"165ms","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2939944307
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.557s t/b/x retain|0; 5.145s t/a/y retain|1; 5.405s t/b/y retain|2; 6.556s t/a/y retain|3; 6.937s t/b/y retain|4; 8.019s t/a/x retain|5; 8.063s t/a/y retain|6; 8.071s t/a/y retain|7"
- "9.018s t/a/y retain|8; 9.536s t/a/y retain|9; 9.594s t/a/x retain|10; 9.602s t/b/y retain|11; 9.632s t/a/x retain|12; 9.648s t/a/y retain|13; 9.755s t/b/x retain|14; 9.82s t/a/y retain|15"
- "9.827s t/b/y retain|16; 9.923s t/b/x retain|17; 9.929s t/b/x retain|18; 9.953s t/b/x retain|19; 9.966s t/b/x retain|20; 9.982s t/b/x retain|21; 9.988s t/a/y retain|22; 9.989s t/a/x retain|23"
- "9.989s t/a/x retain|24; 9.997s t/b/y retain|25; 9.997s t/a/x retain|26; 9.997s t/b/x retain|27; 9.999s t/b/x retain|28; 9.999s t/a/y retain|29; 10s t/b/x retain|30; 10s t/b/x retain|31"
- "10s t/a/x retain|32; 10s t/b/x retain|33; 10s t/b/x retain|34; 10s t/b/x retain|35; 10s t/b/x retain|36; 10s t/a/y retain|37; 10s t/a/y retain|38; 10s t/b/y retain|39"
- "10s t/a/y retain|40; 10s t/a/x|41; 10s t/a/y retain|42; 10s t/a/y retain|43; 10s t/b/x retain|44; 10s t/b/x retain|45; 10s t/b/x retain|46; 10s t/a/x|47"
- "10s t/b/y retain|48; 10s t/a/x|49; 10s t/a/x|50; 10s t/a/x|51; 10s t/a/y retain|52; 10s t/a/y retain|53; 10s t/a/y retain|54; 10s t/b/x retain|55"
- "10s t/a/y retain|56; 10s t/b/y retain|57; 10s t/a/x|58; 10s t/a/y retain|59; 10s t/b/x retain|60; 10s t/b/x retain|61; 10s t/b/x retain|62; 10s t/a/x|63"
- "10s t/a/x|64; 10s t/b/x retain|65; 10s t/a/x|66; 10s t/b/y retain|67; 10s t/a/x|68; 10s t/b/y retain|69; 10s t/b/x retain|70; 10s t/b/y retain|71"
- "10s t/a/x|72; 10s t/a/y retain|73; 10s t/b/x retain|74; 10s t/a/y retain|75; 10s t/b/y retain|76; 10s t/a/y retain|77; 10s t/b/x retain|78; 10s t/b/x retain|79"
- "10s t/b/x retain|80; 10s t/b/y retain|81; 10s t/b/y retain|82; 10s t/a/x|83; 10s t/b/x retain|84; 10s t/b/y retain|85; 10s t/a/x|86; 10s t/b/x retain|87"
- "10s t/b/y retain|88; 10s t/b/x retain|89; 10s t/a/y retain|90; 10s t/b/x retain|91; 10s t/b/x retain|92; 10s t/a/x|93; 10s t/a/x|94; 10s t/b/y retain|95"
- "10s t/b/y retain|96; 10s t/a/y retain|97; 10s t/b/x retain|98; 10s t/a/x|99; 10s t/b/x retain|100; 10s t/a/x|101; 10s t/a/y retain|102; 10s t/b/x retain|103"
- "10s t/a/x|104; 10s t/b/x retain|105; 10s t/a/y retain|106; 10s t/a/x|107; 10s t/b/y retain|108; 10s t/b/x retain|109; 10s t/b/y retain|110; 10s t/a/y retain|111"
- "10s t/a/x|112; 10s t/b/y retain|113; 10s t/b/x retain|114; 10s t/a/x|115; 10s t/b/y retain|116; 10s t/a/x|117; 10s t/a/y retain|118; 10s t/b/y retain|119"
- "10s t/a/x|120; 10s t/a/x|121; 10s t/a/x|122; 10s t/a/x|123; 10s t/a/y retain|124; 10s t/b/y retain|125; 10s t/b/x retain|126; 10s t/a/y retain|127"
- "10s t/b/y retain|128; 10s t/a/x|129; 10s t/b/y retain|130; 10s t/a/y retain|131; 10s t/b/y retain|132; 10s t/a/y retain|133; 10s t/b/y retain|134; 10s t/b/x retain|135"
- "10s t/a/y retain|136; 10s t/a/y retain|137; 10s t/b/x retain|138; 10s t/a/y retain|139; 10s t/a/y retain|140; 10s t/b/y retain|141; 10s t/b/x retain|142; 10s t/b/y retain|143"
- "10s t/b/x retain|144; 10s t/b/x retain|145; 10s t/a/x|146; 10s t/a/y retain|147; 10s t/b/x retain|148; 10s t/b/y retain|149; 10s t/b/y retain|150; 10s t/b/x retain|151"
- "10s t/b/x retain|152; 10s t/a/x|153; 10s t/a/x|154; 10s t/b/y retain|155; 10s t/b/x retain|156; 10s t/a/x|157; 10s t/a/x|158; 10s t/b/x retain|159"
- "10s t/a/x|160; 10s t/a/y retain|161; 10s t/b/x retain|162; 10s t/b/y retain|163; 10s t/a/y retain|164; 10s t/b/x retain|165; 10s t/b/x retain|166; 10s t/b/x retain|167"
- "10s t/a/y retain|168; 10s t/b/y retain|169; 10s t/a/y retain|170; 10s t/b/x retain|171; 10s t/b/y retain|172; 10s t/a/x|173; 10s t/b/y retain|174; 10s t/b/x retain|175"
- "10s t/b/y retain|176; 10s t/b/x retain|177; 10s t/a/x|178; 10s t/a/x|179; 10.007s t/b/y retain|180; 10.008s t/b/x retain|181; 10.012s t/a/y retain|182; 10.027s t/b/y retain|183"
- "10.034s t/b/y retain|184; 10.04s t/a/y retain|185; 10.053s t/b/y retain|186; 10.083s t/b/y retain|187; 10.101s t/a/y retain|188; 10.137s t/a/x|189; 10.185s t/b/x retain|190; 10.248s t/a/x|191"
- "10.257s t/a/y retain|192; 10.293s t/b/x retain|193; 10.321s t/b/x retain|194; 10.468s t/b/x retain|195; 10.49s t/a/x|196; 10.578s t/b/y retain|197; 11.111s t/b/x retain|198; 11.395s t/b/y retain|199"
- "12.324s t/b/y retain|200; 13.611s t/a/x|201; 15.496s t/b/y retain|202; 15.987s t/b/x retain|203; 18.593s t/a/y retain|204; 24.792s t/b/y retain|205; 25.719s t/a/y retain|206; 27.22s t/b/x retain|207"
- "27.555s t/b/y retain|208; 30.398s t/a/x|209; 30.719s t/b/x retain|210; 31.424s t/b/y retain|211; 31.549s t/b/x retain|212; 31.718s t/b/y retain|213; 31.812s t/a/x|214; 31.881s t/a/y retain|215"
- "32.141s t/a/x|216; 32.457s t/a/y retain|217; 32.54s t/a/y retain|218; 32.587s t/a/x|219; 32.676s t/a/x|220; 32.679s t/a/x|221; 32.707s t/a/x|222; 32.743s t/a/x|223"
- "32.861s t/a/y retain|224; 32.862s t/a/y retain|225; 32.88s t/a/y retain|226; 32.883s t/b/y retain|227; 32.893s t/a/y retain|228; 32.898s t/b/x retain|229; 32.902s t/b/x retain|230; 32.907s t/a/x|231"
- "32.908s t/b/y retain|232; 32.913s t/b/x retain|233; 32.915s t/a/x|234; 32.915s t/b/y retain|235; 32.915s t/a/y retain|236; 32.916s t/a/y retain|237; 32.926s t/a/x|238; 32.929s t/b/x retain|239"
- "32.929s t/b/y retain|240; 32.932s t/b/y retain|241; 32.934s t/a/x|242; 32.943s t/b/y retain|243; 32.943s t/a/x|244; 32.958s t/b/y retain|245; 32.987s t/b/y retain|246; 32.998s t/a/y retain|247"
- "33.057s t/a/y retain|248; 33.124s t/a/x|249; 33.139s t/b/x retain|250; 33.214s t/b/y retain|251; 33.358s t/a/y retain|252; 33.598s t/a/y retain|253; 33.765s t/a/x|254; 34.061s t/a/y retain|255"
- "34.704s t/a/x|256; 36.606s t/a/y retain|257; 37.892s t/b/y retain|258; 38.016s t/b/y retain|259; 38.588s t/a/x|260; 39.463s t/b/x retain|261; 40.073s t/a/y retain|262; 42.295s t/b/x retain|263"
- "44.073s t/b/x retain|264; 44.515s t/b/x retain|265; 45.028s t/a/y retain|266; 45.357s t/a/x|267; 51.697s t/b/y retain|268; 60.603s t/a/x|269"
