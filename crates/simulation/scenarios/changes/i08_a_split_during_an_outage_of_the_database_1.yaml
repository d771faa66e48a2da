# After an outage of the database, a part of a split route stored newer messages first.
bindings: []
changes: {"first":{"keeps_unused":false,"routes":[{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"one"},"on_removed":"drain","receiver":"one","sink":2},{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"two"},"on_removed":"drain","receiver":"two","sink":3}],"filters":["t/+/y"],"name":{"former":null,"is_declared":false,"now":"first"},"source":0},{"bindings":[{"is_removed":false,"name":{"former":null,"is_declared":false,"now":"three"},"on_removed":"keep","receiver":"three","sink":2}],"filters":["t/a/#"],"name":{"former":null,"is_declared":false,"now":"second"},"source":0}],"sessions":[{"client_id":"in","host":"source","name":{"former":null,"is_declared":false,"now":"in"},"port":1883},{"client_id":"other","host":"source","name":{"former":null,"is_declared":false,"now":"other"},"port":1883},{"client_id":"east","host":"east","name":{"former":null,"is_declared":false,"now":"east"},"port":1883},{"client_id":"west","host":"west","name":{"former":null,"is_declared":false,"now":"west"},"port":1883}],"version":0},"max_in_flight":1,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"8.907s","lasts":"1.689s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"8.98s","lasts":"1.463s","trouble":{"Throttled":["west","100ms"]}}
- {"at":"8.982s","lasts":"106.074s","trouble":{"Refused":"east"}}
- {"at":"10s","lasts":"7.407s","trouble":{"Change":{"by":"Reload","choice":2424,"cleans_up":false,"edit":"Split"}}}
- {"at":"14.453s","lasts":"16.292s","trouble":"Kill"}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols:
- "V311"
- "V5"
receive_maximum: 20
seed: 2294349887
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "2.084s t/b/y|0; 4.099s t/b/y|1; 6.255s t/a/x retain|2; 7.419s t/a/y retain|3; 7.933s t/a/x retain|4; 8.329s t/a/y retain|5; 8.542s t/b/x retain|6; 8.77s t/b/y|7"
- "8.991s t/b/y|8; 9.066s t/b/x retain|9; 9.172s t/b/x retain|10; 9.566s t/a/x retain|11; 9.657s t/a/y retain|12; 9.665s t/a/y retain|13; 9.752s t/b/y|14; 9.867s t/b/x retain|15"
- "9.923s t/a/y retain|16; 9.961s t/b/y|17; 9.979s t/a/x retain|18; 9.98s t/a/y retain|19; 9.981s t/b/y|20; 9.985s t/a/x retain|21; 9.988s t/a/x retain|22; 9.988s t/b/x|23"
- "9.991s t/b/y|24; 9.993s t/a/x retain|25; 9.993s t/b/y|26; 9.994s t/b/x|27; 9.995s t/a/x retain|28; 9.998s t/b/y|29; 9.999s t/b/x|30; 10.008s t/a/y retain|31"
- "10.01s t/b/y|32; 10.01s t/a/y retain|33; 10.011s t/a/y retain|34; 10.044s t/b/x|35; 10.058s t/b/y|36; 10.058s t/b/x|37; 10.067s t/b/x|38; 10.067s t/a/y retain|39"
- "10.07s t/a/y retain|40; 10.144s t/a/x retain|41; 10.246s t/a/x retain|42; 10.433s t/a/x retain|43; 10.45s t/a/x retain|44; 10.611s t/a/y retain|45; 10.657s t/a/y retain|46; 10.722s t/a/y retain|47"
- "10.845s t/b/x|48; 10.986s t/b/y|49; 11.377s t/a/x retain|50; 11.456s t/a/y retain|51; 11.778s t/b/x|52; 11.892s t/a/y retain|53; 11.9s t/a/x retain|54; 12.121s t/b/y|55"
- "12.583s t/b/x|56; 12.929s t/b/x|57; 13.473s t/a/x retain|58; 13.758s t/a/y retain|59; 14.164s t/b/y|60; 14.259s t/a/x retain|61; 15.073s t/b/y|62; 15.114s t/b/y|63"
- "15.254s t/b/x|64; 15.616s t/b/x|65; 15.88s t/b/x|66; 16.092s t/b/x|67; 16.256s t/a/y retain|68; 16.777s t/b/x|69; 16.968s t/b/x|70; 17.038s t/b/y|71"
- "17.089s t/a/x retain|72; 17.131s t/a/y retain|73; 17.179s t/b/y|74; 17.236s t/b/x|75; 17.29s t/a/y retain|76; 17.319s t/b/x|77; 17.373s t/b/y|78; 17.396s t/b/y|79"
- "17.397s t/a/y retain|80; 17.398s t/b/x|81; 17.401s t/b/x|82; 17.404s t/a/x retain|83; 17.405s t/b/x|84; 17.415s t/a/x retain|85; 17.419s t/b/x|86; 17.421s t/a/y retain|87"
- "17.424s t/a/y|88; 17.428s t/b/x|89; 17.429s t/a/x retain|90; 17.429s t/b/x|91; 17.432s t/a/x retain|92; 17.454s t/b/x|93; 17.454s t/b/y|94; 17.464s t/a/y|95"
- "17.467s t/b/y|96; 17.485s t/b/y|97; 17.505s t/b/x|98; 17.534s t/b/y|99; 17.592s t/a/x retain|100; 17.621s t/b/x|101; 17.641s t/b/y|102; 17.864s t/b/x|103"
- "17.993s t/a/y|104; 18.105s t/b/x|105; 18.143s t/a/x retain|106; 18.181s t/a/x retain|107; 18.313s t/b/x|108; 18.78s t/a/x|109; 20.988s t/a/y|110; 21.075s t/b/x|111"
- "22.86s t/b/y|112; 23.878s t/b/x|113; 25.667s t/a/x|114; 27.967s t/a/y|115; 28.261s t/b/y|116; 31.38s t/b/x|117; 34.476s t/b/y|118; 42.79s t/a/x|119"
