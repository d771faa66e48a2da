# A retired route stayed subscribed, because the record did not have its filter.
bindings: []
changes: {"first":[{"source":"in2","filters":["t/a/#","t/b/#"],"receivers":["one"]},{"source":"in1","filters":["t/a/#","t/b/#"],"receivers":["two"]}],"max_in_flight":1,"overlap":"Each"}
ephemeral: false
faults:
- {"at":"2942ms","lasts":"2162ms","trouble":"LeaseAway"}
- {"at":"3000ms","lasts":"354ms","trouble":{"Change":{"edit":"Narrow","declared":true,"choice":2827,"cleans_up":false,"by":{"KilledReload":"1539ms"}}}}
- {"at":"3661ms","lasts":"25135ms","trouble":{"Change":{"edit":"Split","declared":true,"choice":4271,"cleans_up":true,"by":"Reload"}}}
- {"at":"9023ms","lasts":"0ms","trouble":{"Cut":"source"}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"50ms"}}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols: ["V5","V5"]
receive_maximum: 10
seed: 499
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "2782ms t/b/y; 2865ms t/a/y; 2888ms t/a/y; 2894ms t/b/y; 2949ms t/b/y; 2949ms t/b/x retain; 2949ms t/b/y; 2949ms t/a/y"
- "2949ms t/a/x; 2949ms t/a/y; 2949ms t/b/x retain; 2949ms t/b/x retain; 2949ms t/a/x; 2949ms t/b/x retain; 2949ms t/a/y; 2949ms t/a/y"
- "2949ms t/a/x; 2949ms t/b/y; 2949ms t/b/x retain; 2949ms t/a/x; 2949ms t/a/y; 2949ms t/b/y; 2949ms t/a/y; 2949ms t/a/x"
- "3162ms t/b/x retain; 3175ms t/a/y; 3250ms t/b/x retain; 3358ms t/a/x; 3439ms t/a/x; 3456ms t/b/x retain; 3463ms t/a/x; 3481ms t/a/x"
- "3611ms t/a/y; 3611ms t/b/y; 3611ms t/a/y; 3611ms t/b/x retain; 3611ms t/a/y; 3611ms t/a/y; 3611ms t/b/y; 3611ms t/b/y"
- "3611ms t/b/x retain; 3611ms t/b/x retain; 3611ms t/b/y; 3611ms t/a/x; 3611ms t/b/y; 3611ms t/a/y; 3611ms t/a/x; 3611ms t/a/x"
- "3611ms t/b/x; 3611ms t/a/x; 3611ms t/a/y; 3611ms t/b/x; 3611ms t/b/y; 3689ms t/a/x; 3855ms t/a/y; 3856ms t/b/x"
- "3907ms t/a/x; 4013ms t/a/y; 4146ms t/b/x; 4297ms t/a/x; 4329ms t/b/y; 4341ms t/b/x; 4399ms t/a/x; 4423ms t/a/x"
- "4665ms t/a/y; 4778ms t/a/x; 4818ms t/a/y; 5005ms t/a/x; 5026ms t/a/x; 5096ms t/a/y"
