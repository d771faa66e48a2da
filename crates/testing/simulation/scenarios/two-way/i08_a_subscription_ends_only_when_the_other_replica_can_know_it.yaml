bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"16.093s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"21.057s","lasts":"2.825s","trouble":"Kill"}
- {"at":"22.057s","lasts":"825ms","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"30.549s","lasts":"19.879s","trouble":"Stop"}
- {"at":"30.588s","lasts":"56.669s","trouble":{"DatabaseAway":"Refused"}}
- {"at":"31.549s","lasts":"17.879s","trouble":{"TwoWayEdit":"Retire"}}
- {"at":"40.172s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"54.515s","lasts":"618ms","trouble":{"TwoWayEdit":"Retire"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7000002125
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "2.3s t/source/c retain; 5.637s t/east/c retain; 6.338s t/source/a; 6.645s t/source/a; 7.434s t/east/c retain; 8.251s t/east/c retain; 12.037s t/east/b retain|; 13.052s t/source/c"
- "14.203s t/east/b retain; 15.213s t/source/a retain; 17.036s t/source/c retain; 18.774s t/source/a retain; 19.119s t/source/c retain; 19.351s t/source/a retain; 19.603s t/east/a retain; 20.383s t/east/b"
- "21.537s t/source/c; 24.043s t/source/a retain; 24.96s t/source/b retain; 25.259s t/east/b retain; 26.866s t/source/b retain; 27.363s t/east/c retain; 29.668s t/east/c retain; 35.142s t/source/a retain"
- "35.963s t/east/c; 36.228s t/east/c retain; 36.819s t/east/c; 38.089s t/source/c retain; 38.28s t/source/c; 39.112s t/east/b retain; 39.236s t/east/b retain; 41.558s t/source/c"
- "41.686s t/source/b; 41.789s t/source/a retain; 42.422s t/east/a; 45.693s t/east/c retain; 48.684s t/east/b retain; 48.979s t/east/b retain; 49.038s t/source/a retain; 51.12s t/source/a retain"
- "51.896s t/east/a retain; 52.05s t/east/c; 54.857s t/source/a; 58.527s t/east/c retain|; 58.707s t/source/a; 59.093s t/east/c retain; 61.292s t/east/c; 62.581s t/source/a retain"
- "63.518s t/east/c retain; 63.959s t/source/b retain; 67.032s t/east/a; 71.488s t/east/c retain; 73.086s t/source/a retain; 73.151s t/source/c retain; 74.674s t/east/b retain; 77.893s t/east/a retain"
- "81.424s t/east/b; 83.525s t/east/c; 84.748s t/source/b; 86.9s t/source/c retain"
