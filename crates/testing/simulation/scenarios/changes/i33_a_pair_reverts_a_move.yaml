# The previous file returns while messages wait for the new session.
bindings: []
changes: {"first":[{"filters":["t/#"],"receivers":["one"],"source":"in1"}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"8s","lasts":"1s","trouble":{"Change":{"by":"Reload","choice":0,"cleans_up":false,"declared":true,"edit":"Move"}}}
- {"at":"12s","lasts":"6s","trouble":{"Refused":"source"}}
- {"at":"15s","lasts":"1s","trouble":{"Change":{"by":"Stop","choice":0,"cleans_up":false,"declared":false,"edit":"Revert"}}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols: ["V5", "V5"]
receive_maximum: 2
seed: 0
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "5s t/a/x retain; 5.5s t/a/y; 6s t/b/x retain; 6.5s t/b/y; 7s t/a/x retain; 7.5s t/a/y; 8s t/b/x retain; 8.5s t/b/y"
- "9s t/a/x retain; 9.5s t/a/y; 10s t/b/x retain; 10.5s t/b/y; 11s t/a/x retain; 11.5s t/a/y; 12s t/b/x retain; 12.5s t/b/y"
- "13s t/a/x retain; 13.5s t/a/y; 14s t/b/x retain; 14.5s t/b/y; 15s t/a/x retain; 15.5s t/a/y; 16s t/b/x retain; 16.5s t/b/y"
- "17s t/a/x retain; 17.5s t/a/y; 18s t/b/x retain; 18.5s t/b/y; 19s t/a/x retain; 19.5s t/a/y; 20s t/b/x retain; 20.5s t/b/y"
