bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":5,"name":"one","on_expired":"drop","on_full":"drop_oldest","own_session":false,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"two","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":2,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"three","on_expired":"drop","on_full":"drop_newest","own_session":true,"qos":2,"route":"route"}
disk_budget: 1638400
ephemeral: false
faults:
- {"at":"2.887s","lasts":"65.817s","trouble":"DiskFull"}
- {"at":"2.889s","lasts":"367.959s","trouble":{"PowerCut":true}}
- {"at":"7.156s","lasts":"544ms","trouble":{"Denied":["east",{"refusal":{"Code":144},"which":{"Topic":"1"}}]}}
- {"at":"9.374s","lasts":"322.37s","trouble":"DiskFull"}
- {"at":"14.374s","lasts":"1688.299s","trouble":{"PowerCut":true}}
has_steps: false
links: {}
longest_sync: "20ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 100
seed: 812912774
segment_bytes: 16384
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "129ms t/0 padding=20; 141ms t/4 expiry=3067 padding=20; 141ms t/3 qos=2 padding=20; 169ms t/1 qos=2 padding=20; 197ms t/0 retain padding=20; 220ms t/4 padding=20; 272ms t/0 retain padding=20; 446ms t/1 padding=20"
- "534ms t/1 padding=20; 539ms t/4 padding=20; 586ms t/3 padding=20000; 595ms t/3 padding=20; 680ms t/0 padding=20; 692ms t/2 padding=20; 895ms t/1 padding=20; 926ms t/2 padding=20"
- "1.175s t/3 retain padding=20; 1.534s t/3 padding=20; 1.552s t/1 qos=2 padding=20; 1.768s t/4 padding=20; 1.878s t/0 retain padding=20; 1.893s t/1 qos=2 retain padding=20; 1.93s t/2 padding=20; 1.975s t/0 retain expiry=2445 padding=20"
- "2.343s t/2 qos=2 padding=20; 2.368s t/4 retain padding=20; 2.641s t/1 padding=20; 2.775s t/4 retain padding=20; 2.863s t/2 qos=2 expiry=187 padding=20; 3.036s t/1 padding=20; 3.119s t/4 retain padding=20; 3.17s t/4 padding=20"
- "3.475s t/1 padding=20; 3.5s t/4 retain padding=20000; 3.58s t/3 retain padding=20; 3.727s t/3 qos=2 padding=20; 4.053s t/0 retain padding=20; 4.062s t/3 qos=2 padding=20; 4.172s t/4 padding=20; 4.241s t/0 retain|"
- "4.433s t/2 padding=20; 4.513s t/1 retain|; 4.55s t/1 padding=20; 4.561s t/3 qos=2 padding=20; 4.601s t/3 retain padding=20; 4.644s t/2 padding=20; 4.676s t/3 padding=20; 4.773s t/3 padding=20"
- "4.944s t/2 qos=2 retain expiry=742 padding=20; 4.971s t/2 padding=20000; 5.183s t/1 padding=20000; 5.229s t/1 padding=20; 5.237s t/2 qos=2 retain expiry=2068 padding=20; 5.248s t/3 expiry=807 padding=20; 5.31s t/2 padding=20; 5.365s t/0 padding=20"
- "5.394s t/1 retain expiry=1061 padding=20; 5.416s t/4 retain padding=20; 5.503s t/2 padding=20; 5.56s t/3 padding=20; 5.585s t/1 padding=20; 5.645s t/0 qos=2 expiry=3277 padding=20000; 5.681s t/2 padding=20; 5.764s t/3 padding=20"
- "5.923s t/3 retain|; 6.07s t/2 padding=20; 6.079s t/0 qos=2 padding=20; 6.084s t/1 retain padding=20; 6.499s t/3 retain padding=20; 6.661s t/4 retain padding=20; 6.728s t/2 retain padding=20; 6.899s t/4 padding=20"
- "6.903s t/3 qos=2 expiry=3583 padding=20000; 6.932s t/4 qos=2 padding=20; 6.979s t/4 padding=20000; 6.999s t/0 qos=2 retain|; 7.003s t/1 expiry=3228 padding=20; 7.168s t/2 padding=20000; 7.189s t/4 retain padding=20; 7.259s t/3 padding=20"
- "7.416s t/1 qos=2 retain padding=20; 7.512s t/3 padding=20; 7.661s t/3 retain padding=20; 7.684s t/0 qos=2 padding=20; 7.736s t/2 padding=20; 7.776s t/4 retain padding=20; 7.999s t/1 retain padding=20; 8.053s t/2 qos=2 padding=20"
- "8.098s t/3 padding=20; 8.271s t/4 qos=2 padding=20; 8.697s t/0 padding=20; 8.774s t/1 qos=2 padding=20; 8.78s t/1 retain|; 8.836s t/1 retain|; 8.907s t/4 padding=20; 8.985s t/0 padding=20"
- "9.016s t/4 qos=2 padding=20000; 9.056s t/2 retain padding=20; 9.059s t/2 padding=20; 9.064s t/3 qos=2 padding=20; 9.064s t/4 padding=20; 9.148s t/3 padding=20000; 9.149s t/2 retain padding=20; 9.218s t/0 padding=20"
- "9.258s t/0 padding=20; 9.323s t/3 padding=20; 9.334s t/2 retain padding=20; 9.405s t/3 qos=2 padding=20; 9.412s t/4 qos=2 padding=20; 9.418s t/1 retain padding=20000; 9.448s t/1 qos=2 padding=20; 9.52s t/4 retain padding=20"
- "9.556s t/1 retain padding=20; 9.662s t/2 qos=2 padding=20; 9.853s t/3 retain padding=20; 9.908s t/1 retain padding=20; 9.937s t/2 padding=20; 9.956s t/2 qos=2 padding=20; 9.964s t/1 qos=2 padding=20; 10.172s t/3 qos=2 retain|"
- "10.174s t/2 qos=2 retain padding=20; 10.305s t/4 padding=20; 10.35s t/1 qos=2 retain padding=20; 10.39s t/2 qos=2 padding=20; 10.407s t/3 padding=20; 10.506s t/0 qos=2 padding=20; 10.644s t/1 padding=20; 10.657s t/4 qos=2 padding=20000"
- "10.79s t/2 qos=2 retain padding=20; 10.875s t/0 qos=2 retain padding=20000; 11.02s t/1 retain padding=20; 11.048s t/0 retain|; 11.055s t/2 padding=20; 11.084s t/2 padding=20; 11.154s t/3 padding=20; 11.165s t/2 retain padding=20"
- "11.223s t/3 qos=2 retain padding=20; 11.281s t/1 padding=20; 11.295s t/2 retain padding=20; 11.321s t/0 qos=2 padding=20; 11.512s t/3 retain padding=20; 11.592s t/2 padding=20; 11.655s t/1 padding=20"
