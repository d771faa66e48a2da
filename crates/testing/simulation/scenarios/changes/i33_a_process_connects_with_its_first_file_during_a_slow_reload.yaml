bindings: []
changes: {"first":[{"filters":["t/+/+"],"receivers":["one","two"],"source":"in2"},{"filters":["t/b/#"],"receivers":["three"],"source":"in1"}],"max_in_flight":20,"overlap":"Unmarked"}
ephemeral: false
faults:
- {"at":"8.76s","lasts":"115.248s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"10s","lasts":"1.169s","trouble":{"Change":{"by":"Reload","choice":5904,"cleans_up":false,"declared":false,"edit":"Remove"}}}
- {"at":"11.269s","lasts":"37ms","trouble":{"Change":{"by":"Stop","choice":9453,"cleans_up":true,"declared":false,"edit":"Redirect"}}}
- {"at":"13.727s","lasts":"19.046s","trouble":{"Change":{"by":"Reload","choice":1343,"cleans_up":false,"declared":false,"edit":"Remove"}}}
has_steps: false
links: {"source":{"bandwidth":null,"latency":"1ms"}}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 10
seed: 2405856973
segment_bytes: 16384
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages: ["2.612s t/a/x|0"]
