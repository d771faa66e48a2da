bindings:
- {"host":"east","max_dead_letters":1000000,"max_deferred":1000000,"max_entries":1000000,"max_in_flight":100,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
cache_limit: 8000
ephemeral: false
faults:
- {"at":"0ns","lasts":"106.179s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"0"}}]}}
- {"at":"48.669s","lasts":"129.562s","trouble":{"Member":[2,{"CutOffForGood":["east","Refused"]}]}}
group: {"member_timeout":"30s","members":3}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 256
seed: 6668244675
segment_bytes: 1048576
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0; 600ms t/1; 1.2s t/2; 1.8s t/3; 2.4s t/4; 3s t/5 retain; 3.6s t/6 retain; 4.2s t/0"
- "4.8s t/1; 5.4s t/2; 6s t/3; 6.6s t/4; 7.2s t/5 retain; 7.8s t/6 retain; 8.4s t/0; 9s t/1"
- "9.6s t/2; 10.2s t/3; 10.8s t/4; 11.4s t/5 retain; 12s t/6 retain; 12.6s t/0; 13.2s t/1; 13.8s t/2"
- "14.4s t/3; 15s t/4; 15.6s t/5 retain; 16.2s t/6 retain; 16.8s t/0; 17.4s t/1; 18s t/2; 18.6s t/3"
- "19.2s t/4; 19.8s t/5 retain; 20.4s t/6 retain; 21s t/0; 21.6s t/1; 22.2s t/2; 22.8s t/3; 23.4s t/4"
- "24s t/5 retain; 24.6s t/6 retain; 25.2s t/0; 25.8s t/1; 26.4s t/2; 27s t/3; 27.6s t/4; 28.2s t/5 retain"
- "28.8s t/6 retain; 29.4s t/0; 30s t/1; 30.6s t/2; 31.2s t/3; 31.8s t/4; 32.4s t/5 retain; 33s t/6 retain"
- "33.6s t/0; 34.2s t/1; 34.8s t/2; 35.4s t/3; 36s t/4; 36.6s t/5 retain; 37.2s t/6 retain; 37.8s t/0"
- "38.4s t/1; 39s t/2; 39.6s t/3; 40.2s t/4; 40.8s t/5 retain; 41.4s t/6 retain; 42s t/0; 42.6s t/1"
- "43.2s t/2; 43.8s t/3; 44.4s t/4; 45s t/5 retain; 45.6s t/6 retain; 46.2s t/0; 46.8s t/1; 47.4s t/2"
- "48s t/3; 48.6s t/4; 49.2s t/5 retain; 49.8s t/6 retain; 50.4s t/0; 51s t/1; 51.6s t/2; 52.2s t/3"
- "52.8s t/4; 53.4s t/5 retain; 54s t/6 retain; 54.6s t/0; 55.2s t/1; 55.8s t/2; 56.4s t/3; 57s t/4"
- "57.6s t/5 retain; 58.2s t/6 retain; 58.8s t/0; 59.4s t/1; 60s t/2; 60.6s t/3; 61.2s t/4; 61.8s t/5 retain"
- "62.4s t/6 retain; 63s t/0; 63.6s t/1; 64.2s t/2; 64.8s t/3; 65.4s t/4; 66s t/5 retain; 66.6s t/6 retain"
- "67.2s t/0; 67.8s t/1; 68.4s t/2; 69s t/3; 69.6s t/4; 70.2s t/5 retain; 70.8s t/6 retain; 71.4s t/0"
- "72s t/1; 72.6s t/2; 73.2s t/3; 73.8s t/4; 74.4s t/5 retain; 75s t/6 retain; 75.6s t/0; 76.2s t/1"
- "76.8s t/2; 77.4s t/3; 78s t/4; 78.6s t/5 retain; 79.2s t/6 retain; 79.8s t/0; 80.4s t/1; 81s t/2"
- "81.6s t/3; 82.2s t/4; 82.8s t/5 retain; 83.4s t/6 retain; 84s t/0; 84.6s t/1; 85.2s t/2; 85.8s t/3"
- "86.4s t/4; 87s t/5 retain; 87.6s t/6 retain; 88.2s t/0; 88.8s t/1; 89.4s t/2; 90s t/3; 90.6s t/4"
- "91.2s t/5 retain; 91.8s t/6 retain; 92.4s t/0; 93s t/1; 93.6s t/2; 94.2s t/3; 94.8s t/4; 95.4s t/5 retain"
- "96s t/6 retain; 96.6s t/0; 97.2s t/1; 97.8s t/2; 98.4s t/3; 99s t/4; 99.6s t/5 retain; 100.2s t/6 retain"
- "100.8s t/0; 101.4s t/1; 102s t/2; 102.6s t/3; 103.2s t/4; 103.8s t/5 retain; 104.4s t/6 retain; 105s t/0"
- "105.6s t/1; 106.2s t/2; 106.8s t/3; 107.4s t/4; 108s t/5 retain; 108.6s t/6 retain; 109.2s t/0; 109.8s t/1"
- "110.4s t/2; 111s t/3; 111.6s t/4; 112.2s t/5 retain; 112.8s t/6 retain; 113.4s t/0; 114s t/1; 114.6s t/2"
- "115.2s t/3; 115.8s t/4; 116.4s t/5 retain; 117s t/6 retain; 117.6s t/0; 118.2s t/1; 118.8s t/2; 119.4s t/3"
- "120s t/4; 120.6s t/5 retain; 121.2s t/6 retain; 121.8s t/0; 122.4s t/1; 123s t/2; 123.6s t/3; 124.2s t/4"
- "124.8s t/5 retain; 125.4s t/6 retain; 126s t/0; 126.6s t/1; 127.2s t/2; 127.8s t/3; 128.4s t/4; 129s t/5 retain"
- "129.6s t/6 retain; 130.2s t/0; 130.8s t/1; 131.4s t/2; 132s t/3; 132.6s t/4; 133.2s t/5 retain; 133.8s t/6 retain"
- "134.4s t/0; 135s t/1; 135.6s t/2; 136.2s t/3; 136.8s t/4; 137.4s t/5 retain; 138s t/6 retain; 138.6s t/0"
- "139.2s t/1; 139.8s t/2; 140.4s t/3; 141s t/4; 141.6s t/5 retain; 142.2s t/6 retain; 142.8s t/0; 143.4s t/1"
- "144s t/2; 144.6s t/3; 145.2s t/4; 145.8s t/5 retain; 146.4s t/6 retain; 147s t/0; 147.6s t/1; 148.2s t/2"
- "148.8s t/3; 149.4s t/4; 150s t/5 retain; 150.6s t/6 retain; 151.2s t/0; 151.8s t/1; 152.4s t/2; 153s t/3"
- "153.6s t/4; 154.2s t/5 retain; 154.8s t/6 retain; 155.4s t/0; 156s t/1; 156.6s t/2; 157.2s t/3; 157.8s t/4"
- "158.4s t/5 retain; 159s t/6 retain; 159.6s t/0; 160.2s t/1; 160.8s t/2; 161.4s t/3; 162s t/4; 162.6s t/5 retain"
- "163.2s t/6 retain; 163.8s t/0; 164.4s t/1; 165s t/2; 165.6s t/3; 166.2s t/4; 166.8s t/5 retain; 167.4s t/6 retain"
- "168s t/0; 168.6s t/1; 169.2s t/2; 169.8s t/3; 170.4s t/4; 171s t/5 retain; 171.6s t/6 retain; 172.2s t/0"
- "172.8s t/1; 173.4s t/2; 174s t/3; 174.6s t/4; 175.2s t/5 retain; 175.8s t/6 retain; 176.4s t/0; 177s t/1"
- "177.6s t/2; 178.2s t/3; 178.8s t/4; 179.4s t/5 retain"
