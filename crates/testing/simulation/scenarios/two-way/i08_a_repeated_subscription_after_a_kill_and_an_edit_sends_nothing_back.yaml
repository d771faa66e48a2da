bindings: []
ephemeral: false
faults:
- {"at":"35.034s","lasts":"239ms","trouble":{"Refused":"east"}}
- {"at":"56.417s","lasts":"89.735s","trouble":"Kill"}
- {"at":"57.417s","lasts":"87.735s","trouble":{"TwoWayEdit":"Widen"}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V311"
- "V311"
receive_maximum: 1000
seed: 7000001482
segment_bytes: 65536
shared: false
source_limit: 100000
source_protocol: "V5"
spare: false
two_way: {"has_prefix":true,"is_ordered":false,"overlap":"Each","width":0}
unfenced: false
messages:
- "23ms t/east/b retain; 3.589s t/source/a retain; 8.804s t/east/a; 12.311s t/source/c retain; 13.273s t/east/b retain; 19.096s t/source/c retain; 19.402s t/east/c retain; 21.339s t/east/a retain"
- "25.101s t/east/a retain; 25.769s t/east/a retain; 27.947s t/source/c; 29.876s t/source/a retain; 30.471s t/source/c; 32.773s t/east/a retain; 32.858s t/source/a retain; 39.118s t/source/a"
- "42.931s t/east/a retain; 43.245s t/east/c retain; 43.395s t/source/b; 43.578s t/east/a retain|; 46.111s t/source/c; 46.658s t/east/b retain; 51.767s t/east/a retain; 52.248s t/east/b retain"
- "53.513s t/east/c retain; 54.123s t/source/a; 54.591s t/east/a retain; 58.748s t/source/c; 59.244s t/east/b retain; 74.133s t/east/a retain; 74.596s t/east/a retain|; 77.315s t/east/c retain"
- "77.429s t/east/b retain; 87.756s t/east/b retain; 89.546s t/source/a retain; 89.839s t/east/c retain; 90.658s t/east/b; 90.981s t/east/b retain; 92.997s t/source/a retain; 96.193s t/east/b retain"
- "96.365s t/east/c; 109.702s t/east/b retain; 111.448s t/east/a retain; 111.49s t/east/c; 112.604s t/source/c retain|; 118.885s t/source/b retain; 120.006s t/source/a; 121.562s t/east/a retain"
- "121.602s t/east/c; 131.04s t/source/c; 139.577s t/east/a; 143.691s t/east/b"
