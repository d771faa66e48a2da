# A filter is added and removed while the database is away. It must not stay at the source.
bindings: []
changes: {"first":[{"source":"in1","filters":["t/a/#"],"receivers":["one"]},{"source":"in2","filters":["t/a/#"],"receivers":["two"]}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"1294ms","lasts":"5050ms","trouble":{"Throttled":["east","100ms"]}}
- {"at":"3000ms","lasts":"383ms","trouble":{"Change":{"edit":"Move","declared":true,"choice":1470,"cleans_up":true,"by":"Stop"}}}
- {"at":"3044ms","lasts":"0ms","trouble":{"Cut":"source"}}
- {"at":"7605ms","lasts":"14184ms","trouble":{"DatabaseAway":"Silent"}}
- {"at":"9392ms","lasts":"392ms","trouble":{"Change":{"edit":"Revert","declared":false,"choice":4730,"cleans_up":true,"by":"Reload"}}}
- {"at":"9594ms","lasts":"5124ms","trouble":{"Throttled":["east","100ms"]}}
- {"at":"9864ms","lasts":"25363ms","trouble":{"Change":{"edit":"Move","declared":false,"choice":1792,"cleans_up":true,"by":"Reload"}}}
- {"at":"35248ms","lasts":"5012ms","trouble":{"Refused":"east"}}
- {"at":"36799ms","lasts":"26536ms","trouble":{"Change":{"edit":"Narrow","declared":false,"choice":7058,"cleans_up":true,"by":"Reload"}}}
- {"at":"36888ms","lasts":"0ms","trouble":{"Cut":"source"}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: true
protocols: ["V5","V5"]
receive_maximum: 10
seed: 778
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2619ms t/a/x retain; 2624ms t/b/y retain; 2698ms t/a/x retain; 2746ms t/b/x; 2837ms t/b/x; 2880ms t/a/x retain; 2921ms t/b/x; 2921ms t/a/y"
- "2921ms t/a/y; 2921ms t/a/x retain; 2921ms t/a/y; 2921ms t/b/y retain; 2921ms t/b/x; 2921ms t/b/y retain; 2921ms t/a/y; 2921ms t/b/y retain"
- "2921ms t/a/y; 2921ms t/a/y; 2921ms t/b/x; 2921ms t/a/y; 2921ms t/a/x retain; 2921ms t/a/x retain; 2921ms t/b/x; 2921ms t/a/y"
- "2921ms t/a/x retain; 2921ms t/a/x retain; 2956ms t/a/x retain; 3003ms t/b/x; 3065ms t/a/x retain; 3188ms t/a/x retain; 3548ms t/b/y retain; 3566ms t/b/x"
- "3625ms t/b/x; 3894ms t/a/x retain; 4324ms t/a/x retain; 8999ms t/b/y retain; 9284ms t/a/y; 9299ms t/a/x retain; 9299ms t/a/y; 9299ms t/a/x retain"
- "9299ms t/b/y retain; 9299ms t/b/y retain; 9299ms t/a/y; 9299ms t/b/x; 9299ms t/b/y retain; 9299ms t/b/y retain; 9299ms t/b/y retain; 9299ms t/b/y retain"
- "9299ms t/b/y retain; 9299ms t/b/x; 9299ms t/a/y; 9299ms t/a/y; 9299ms t/b/y retain; 9299ms t/b/y retain; 9299ms t/a/x retain; 9299ms t/a/x retain"
- "9299ms t/b/y retain; 9299ms t/a/x retain; 9299ms t/b/x; 9299ms t/b/x; 9299ms t/a/y; 9299ms t/b/x; 9299ms t/a/y; 9299ms t/a/x retain"
- "9299ms t/b/y retain; 9299ms t/a/x retain; 9299ms t/b/y retain; 9299ms t/a/y; 9299ms t/b/x; 9299ms t/a/x retain; 9299ms t/a/y; 9299ms t/a/x retain"
- "9299ms t/a/y; 9299ms t/a/x retain; 9299ms t/a/y; 9299ms t/a/y; 9299ms t/a/y; 9299ms t/a/y; 9299ms t/a/y; 9299ms t/b/x"
- "9299ms t/b/y retain; 9299ms t/a/x retain; 9299ms t/a/y; 9299ms t/a/x retain; 9299ms t/a/y; 9299ms t/b/y retain; 9299ms t/a/y; 9472ms t/a/y"
- "9476ms t/a/y; 9501ms t/a/y; 9553ms t/b/y retain; 9675ms t/b/y retain; 9775ms t/a/x retain; 9776ms t/b/y retain; 9844ms t/a/x retain; 9855ms t/a/x retain"
- "9855ms t/b/y retain; 9855ms t/b/x; 9855ms t/b/x; 9855ms t/a/x retain; 9855ms t/b/x; 9855ms t/b/x; 9855ms t/b/x; 9855ms t/b/x"
- "9855ms t/a/x retain; 9855ms t/a/x retain; 9855ms t/b/x; 9855ms t/b/x; 9855ms t/a/x retain; 9855ms t/b/y retain; 9855ms t/a/y; 9855ms t/a/x retain"
- "9855ms t/b/x; 9855ms t/b/y retain; 9855ms t/b/y retain; 9930ms t/b/y retain; 9976ms t/a/y; 9980ms t/a/x retain; 10062ms t/b/y retain; 10120ms t/a/x retain"
- "10253ms t/a/x retain; 10297ms t/b/y retain; 10300ms t/a/x retain; 10375ms t/a/y; 10425ms t/a/x retain; 10440ms t/b/x; 10514ms t/b/y retain; 10578ms t/a/y"
- "10622ms t/a/y; 10696ms t/b/x; 10868ms t/b/y retain; 10999ms t/b/y retain; 11008ms t/a/y; 11056ms t/a/x retain; 11286ms t/b/y retain; 36530ms t/a/y"
- "36558ms t/b/y retain; 36613ms t/a/y; 36715ms t/b/y retain; 36782ms t/a/y; 36782ms t/a/x retain; 36782ms t/b/x; 36782ms t/b/x; 36782ms t/a/y"
- "36782ms t/a/y; 36782ms t/b/y retain; 36782ms t/b/y retain; 36782ms t/b/y retain; 36782ms t/b/x; 36782ms t/a/y; 36782ms t/b/x; 36782ms t/a/y"
- "36782ms t/b/x; 36782ms t/b/x; 36782ms t/a/y; 36782ms t/b/y retain; 36782ms t/a/x retain; 36782ms t/b/x; 36782ms t/b/y retain; 37129ms t/b/x"
- "37275ms t/b/x; 37440ms t/a/y; 37458ms t/b/y retain; 37513ms t/a/y; 37576ms t/a/y; 37723ms t/b/y retain; 37730ms t/a/y; 37956ms t/a/x retain"
- "38125ms t/a/x retain; 38186ms t/a/x retain"
