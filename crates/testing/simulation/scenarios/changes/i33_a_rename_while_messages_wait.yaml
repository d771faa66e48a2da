# A binding or a route is renamed while messages wait in its queue.
bindings: []
changes: {"first":[{"filters":["t/+/x"],"receivers":["one"],"source":"in1"}],"max_in_flight":1,"overlap":"One"}
ephemeral: false
faults:
- {"at":"10s","lasts":"36ms","trouble":{"Change":{"by":"Reload","choice":596,"cleans_up":true,"declared":true,"edit":"RenameRoute"}}}
- {"at":"17.065s","lasts":"766ms","trouble":"Kill"}
- {"at":"28.152s","lasts":"2.294s","trouble":{"Refused":"west"}}
- {"at":"29.028s","lasts":"37.473s","trouble":{"Refused":"east"}}
- {"at":"30.033s","lasts":"1.7s","trouble":{"Change":{"by":"Reload","choice":4687,"cleans_up":false,"declared":true,"edit":"RenameRoute"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"5ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 2000000016
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2.87s t/a/x|0; 5.545s t/a/y retain|1; 6.365s t/a/y retain|2; 6.522s t/a/y retain|3; 6.922s t/a/y retain|4; 7.367s t/a/x|5; 7.779s t/a/y retain|6; 8.819s t/a/y retain|7"
- "9.097s t/a/y retain|8; 9.474s t/b/y retain|9; 9.61s t/b/x|10; 9.701s t/a/y retain|11; 9.75s t/a/x|12; 9.879s t/b/y retain|13; 9.889s t/b/y retain|14; 9.941s t/b/x|15"
- "9.985s t/a/x|16; 9.988s t/b/x|17; 9.989s t/b/x|18; 9.993s t/a/y retain|19; 9.994s t/a/y retain|20; 9.994s t/b/y retain|21; 9.996s t/a/y retain|22; 9.997s t/a/y retain|23"
- "9.997s t/b/y|24; 9.997s t/a/y retain|25; 9.997s t/b/y|26; 9.998s t/a/x|27; 9.998s t/a/y retain|28; 9.999s t/a/x|29; 10.008s t/a/x|30; 10.009s t/b/y|31"
- "10.011s t/a/x|32; 10.013s t/a/x|33; 10.041s t/b/y|34; 10.089s t/b/y|35; 10.111s t/a/x|36; 10.112s t/a/x|37; 10.172s t/b/x|38; 10.268s t/a/y retain|39"
- "10.335s t/a/x|40; 10.639s t/a/x|41; 10.662s t/a/x|42; 10.74s t/b/x|43; 10.845s t/b/y|44; 11.272s t/b/x|45; 11.638s t/b/x|46; 11.671s t/b/y|47"
- "12.685s t/a/x|48; 12.779s t/b/y|49; 12.851s t/a/y retain|50; 14.463s t/a/y retain|51; 16.295s t/b/x|52; 17.088s t/a/y retain|53; 17.978s t/b/x|54; 19.711s t/b/x|55"
- "21.678s t/a/y retain|56; 22.887s t/a/y retain|57; 24.135s t/a/x|58; 24.799s t/b/y|59; 26.177s t/b/y|60; 26.183s t/b/y|61; 26.365s t/b/x|62; 26.72s t/b/y|63"
- "27.647s t/a/x|64; 28.218s t/b/y|65; 28.325s t/a/x|66; 29.443s t/a/y retain|67; 29.466s t/a/y retain|68; 29.544s t/a/x|69; 29.571s t/a/x|70; 29.674s t/b/y|71"
- "29.749s t/a/y retain|72; 29.77s t/a/y retain|73; 29.835s t/a/y retain|74; 29.856s t/a/y retain|75; 29.913s t/a/y retain|76; 29.944s t/b/y|77; 29.989s t/a/y retain|78; 30.009s t/b/x|79"
- "30.01s t/a/y retain|80; 30.018s t/a/x|81; 30.021s t/b/x|82; 30.022s t/b/y|83; 30.026s t/b/y|84; 30.027s t/a/y retain|85; 30.03s t/b/y|86; 30.03s t/b/y|87"
- "30.04s t/b/y|88; 30.05s t/b/x|89; 30.051s t/b/x|90; 30.064s t/a/y retain|91; 30.102s t/a/x|92; 30.13s t/b/y|93; 30.201s t/a/y retain|94; 30.28s t/b/x|95"
- "30.302s t/a/y retain|96; 30.341s t/b/y|97; 30.458s t/b/x|98; 30.734s t/b/x|99; 30.804s t/a/x|100; 30.868s t/b/y|101; 30.908s t/a/y retain|102; 30.952s t/b/y|103"
- "31.053s t/b/y|104; 31.08s t/b/y|105; 31.323s t/b/x|106; 31.536s t/a/x|107; 32.945s t/b/y|108; 33.91s t/b/y|109; 35.33s t/a/y retain|110; 36.853s t/a/x|111"
- "37.377s t/a/x|112; 38.759s t/b/y|113; 42.155s t/b/y|114; 43.594s t/a/y retain|115; 44.085s t/a/y retain|116; 44.309s t/b/y|117; 44.563s t/a/x|118; 44.895s t/b/x|119"
