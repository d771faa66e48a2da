# I08: after 477.054s, the bridge has set t/source/a at source back from Some(27) to Some(1)
# I08: t/source/a ends with Some(1) at source, but with Some(27) at east
bindings: []
ephemeral: false
faults:
- {"at":"2s","lasts":"1s","trouble":{"TwoWayEdit":"AddRoute"}}
- {"at":"4.837s","lasts":"2.493s","trouble":"AnswersLost"}
- {"at":"5.057s","lasts":"33ms","trouble":{"Cut":"east"}}
- {"at":"7.047s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"10.057s","lasts":"1s","trouble":{"OlderSave":"west"}}
- {"at":"10.478s","lasts":"434ms","trouble":{"Denied":["source",{"refusal":{"Code":153},"which":{"Topic":"c"}}]}}
- {"at":"13.977s","lasts":"57ms","trouble":{"Restart":["source",false]}}
- {"at":"14.004s","lasts":"436.361s","trouble":{"DatabaseAway":"Silent"}}
- {"at":"16.646s","lasts":"1s","trouble":{"OlderSave":"west"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 1000
seed: 7156310699
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":false,"is_ordered":false,"overlap":"Unmarked","width":0}
unfenced: false
messages:
- "6.629s t/east/c retain; 12.67s t/source/a retain; 13.375s t/source/c retain; 17.188s t/source/b; 48.62s t/source/b; 76.071s t/source/c; 83.414s t/source/a; 87.774s t/source/b retain"
- "88.044s t/source/b retain; 91.274s t/source/a retain; 91.431s t/source/c retain; 100.707s t/source/c retain; 110.249s t/east/b; 126.371s t/source/a retain; 136.15s t/east/c; 170.367s t/source/b retain"
- "184.873s t/source/c retain; 190.925s t/source/c; 208.076s t/source/c retain; 212.511s t/source/c; 224.828s t/source/b retain; 234.595s t/east/b retain; 235.867s t/source/c retain; 250.429s t/east/b retain"
- "254.324s t/east/b retain; 256.744s t/east/c retain; 257.697s t/east/b; 287.276s t/source/a retain; 287.68s t/east/a retain|; 308.872s t/east/c retain|; 384.104s t/east/c retain; 413.668s t/east/b"
- "418.114s t/east/b retain; 425.489s t/source/a; 434.973s t/source/c retain"
