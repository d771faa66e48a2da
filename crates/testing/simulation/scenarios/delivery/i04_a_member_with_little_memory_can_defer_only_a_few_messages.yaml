# I11: 371, 434, 469 are stranded in the database
# I32: member 1 still shows: route/one has dead letters: the latest was not_authorized; since 2026-12-11T14:42:19.000Z
# I07: binding one: 371, 434, 469 have not arrived
bindings:
- {"host":"east","max_dead_letters":1000000,"max_deferred":1000000,"max_entries":1000000,"max_in_flight":100,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
cache_limit: 8000
ephemeral: false
faults:
- {"at":"54.53s","lasts":"86.388s","trouble":{"Member":[0,{"Away":["Kill","AtEnd"]}]}}
- {"at":"58.402s","lasts":"89.434s","trouble":{"Member":[3,{"Away":["Stop","AtEnd"]}]}}
- {"at":"63.14s","lasts":"45.814s","trouble":{"Member":[2,{"Away":["Kill","AtEnd"]}]}}
- {"at":"76.949s","lasts":"61.363s","trouble":{"Member":[4,{"Away":["Kill","AtEnd"]}]}}
- {"at":"93.06s","lasts":"6.342s","trouble":{"Denied":["east",{"refusal":{"Code":135},"which":{"Topic":"0"}}]}}
group: {"member_timeout":"30s","members":5}
has_steps: false
links: {}
longest_sync: "2ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 256
seed: 6427372017
segment_bytes: 1048576
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0; 360ms t/1; 720ms t/2; 1.08s t/3; 1.44s t/4; 1.8s t/5 retain; 2.16s t/6 retain; 2.52s t/0"
- "2.88s t/1; 3.24s t/2; 3.6s t/3; 3.96s t/4; 4.32s t/5 retain; 4.68s t/6 retain; 5.04s t/0; 5.4s t/1"
- "5.76s t/2; 6.12s t/3; 6.48s t/4; 6.84s t/5 retain; 7.2s t/6 retain; 7.56s t/0; 7.92s t/1; 8.28s t/2"
- "8.64s t/3; 9s t/4; 9.36s t/5 retain; 9.72s t/6 retain; 10.08s t/0; 10.44s t/1; 10.8s t/2; 11.16s t/3"
- "11.52s t/4; 11.88s t/5 retain; 12.24s t/6 retain; 12.6s t/0; 12.96s t/1; 13.32s t/2; 13.68s t/3; 14.04s t/4"
- "14.4s t/5 retain; 14.76s t/6 retain; 15.12s t/0; 15.48s t/1; 15.84s t/2; 16.2s t/3; 16.56s t/4; 16.92s t/5 retain"
- "17.28s t/6 retain; 17.64s t/0; 18s t/1; 18.36s t/2; 18.72s t/3; 19.08s t/4; 19.44s t/5 retain; 19.8s t/6 retain"
- "20.16s t/0; 20.52s t/1; 20.88s t/2; 21.24s t/3; 21.6s t/4; 21.96s t/5 retain; 22.32s t/6 retain; 22.68s t/0"
- "23.04s t/1; 23.4s t/2; 23.76s t/3; 24.12s t/4; 24.48s t/5 retain; 24.84s t/6 retain; 25.2s t/0; 25.56s t/1"
- "25.92s t/2; 26.28s t/3; 26.64s t/4; 27s t/5 retain; 27.36s t/6 retain; 27.72s t/0; 28.08s t/1; 28.44s t/2"
- "28.8s t/3; 29.16s t/4; 29.52s t/5 retain; 29.88s t/6 retain; 30.24s t/0; 30.6s t/1; 30.96s t/2; 31.32s t/3"
- "31.68s t/4; 32.04s t/5 retain; 32.4s t/6 retain; 32.76s t/0; 33.12s t/1; 33.48s t/2; 33.84s t/3; 34.2s t/4"
- "34.56s t/5 retain; 34.92s t/6 retain; 35.28s t/0; 35.64s t/1; 36s t/2; 36.36s t/3; 36.72s t/4; 37.08s t/5 retain"
- "37.44s t/6 retain; 37.8s t/0; 38.16s t/1; 38.52s t/2; 38.88s t/3; 39.24s t/4; 39.6s t/5 retain; 39.96s t/6 retain"
- "40.32s t/0; 40.68s t/1; 41.04s t/2; 41.4s t/3; 41.76s t/4; 42.12s t/5 retain; 42.48s t/6 retain; 42.84s t/0"
- "43.2s t/1; 43.56s t/2; 43.92s t/3; 44.28s t/4; 44.64s t/5 retain; 45s t/6 retain; 45.36s t/0; 45.72s t/1"
- "46.08s t/2; 46.44s t/3; 46.8s t/4; 47.16s t/5 retain; 47.52s t/6 retain; 47.88s t/0; 48.24s t/1; 48.6s t/2"
- "48.96s t/3; 49.32s t/4; 49.68s t/5 retain; 50.04s t/6 retain; 50.4s t/0; 50.76s t/1; 51.12s t/2; 51.48s t/3"
- "51.84s t/4; 52.2s t/5 retain; 52.56s t/6 retain; 52.92s t/0; 53.28s t/1; 53.64s t/2; 54s t/3; 54.36s t/4"
- "54.72s t/5 retain; 55.08s t/6 retain; 55.44s t/0; 55.8s t/1; 56.16s t/2; 56.52s t/3; 56.88s t/4; 57.24s t/5 retain"
- "57.6s t/6 retain; 57.96s t/0; 58.32s t/1; 58.68s t/2; 59.04s t/3; 59.4s t/4; 59.76s t/5 retain; 60.12s t/6 retain"
- "60.48s t/0; 60.84s t/1; 61.2s t/2; 61.56s t/3; 61.92s t/4; 62.28s t/5 retain; 62.64s t/6 retain; 63s t/0"
- "63.36s t/1; 63.72s t/2; 64.08s t/3; 64.44s t/4; 64.8s t/5 retain; 65.16s t/6 retain; 65.52s t/0; 65.88s t/1"
- "66.24s t/2; 66.6s t/3; 66.96s t/4; 67.32s t/5 retain; 67.68s t/6 retain; 68.04s t/0; 68.4s t/1; 68.76s t/2"
- "69.12s t/3; 69.48s t/4; 69.84s t/5 retain; 70.2s t/6 retain; 70.56s t/0; 70.92s t/1; 71.28s t/2; 71.64s t/3"
- "72s t/4; 72.36s t/5 retain; 72.72s t/6 retain; 73.08s t/0; 73.44s t/1; 73.8s t/2; 74.16s t/3; 74.52s t/4"
- "74.88s t/5 retain; 75.24s t/6 retain; 75.6s t/0; 75.96s t/1; 76.32s t/2; 76.68s t/3; 77.04s t/4; 77.4s t/5 retain"
- "77.76s t/6 retain; 78.12s t/0; 78.48s t/1; 78.84s t/2; 79.2s t/3; 79.56s t/4; 79.92s t/5 retain; 80.28s t/6 retain"
- "80.64s t/0; 81s t/1; 81.36s t/2; 81.72s t/3; 82.08s t/4; 82.44s t/5 retain; 82.8s t/6 retain; 83.16s t/0"
- "83.52s t/1; 83.88s t/2; 84.24s t/3; 84.6s t/4; 84.96s t/5 retain; 85.32s t/6 retain; 85.68s t/0; 86.04s t/1"
- "86.4s t/2; 86.76s t/3; 87.12s t/4; 87.48s t/5 retain; 87.84s t/6 retain; 88.2s t/0; 88.56s t/1; 88.92s t/2"
- "89.28s t/3; 89.64s t/4; 90s t/5 retain; 90.36s t/6 retain; 90.72s t/0; 91.08s t/1; 91.44s t/2; 91.8s t/3"
- "92.16s t/4; 92.52s t/5 retain; 92.88s t/6 retain; 93.24s t/0; 93.6s t/1; 93.96s t/2; 94.32s t/3; 94.68s t/4"
- "95.04s t/5 retain; 95.4s t/6 retain; 95.76s t/0; 96.12s t/1; 96.48s t/2; 96.84s t/3; 97.2s t/4; 97.56s t/5 retain"
- "97.92s t/6 retain; 98.28s t/0; 98.64s t/1; 99s t/2; 99.36s t/3; 99.72s t/4; 100.08s t/5 retain; 100.44s t/6 retain"
- "100.8s t/0; 101.16s t/1; 101.52s t/2; 101.88s t/3; 102.24s t/4; 102.6s t/5 retain; 102.96s t/6 retain; 103.32s t/0"
- "103.68s t/1; 104.04s t/2; 104.4s t/3; 104.76s t/4; 105.12s t/5 retain; 105.48s t/6 retain; 105.84s t/0; 106.2s t/1"
- "106.56s t/2; 106.92s t/3; 107.28s t/4; 107.64s t/5 retain; 108s t/6 retain; 108.36s t/0; 108.72s t/1; 109.08s t/2"
- "109.44s t/3; 109.8s t/4; 110.16s t/5 retain; 110.52s t/6 retain; 110.88s t/0; 111.24s t/1; 111.6s t/2; 111.96s t/3"
- "112.32s t/4; 112.68s t/5 retain; 113.04s t/6 retain; 113.4s t/0; 113.76s t/1; 114.12s t/2; 114.48s t/3; 114.84s t/4"
- "115.2s t/5 retain; 115.56s t/6 retain; 115.92s t/0; 116.28s t/1; 116.64s t/2; 117s t/3; 117.36s t/4; 117.72s t/5 retain"
- "118.08s t/6 retain; 118.44s t/0; 118.8s t/1; 119.16s t/2; 119.52s t/3; 119.88s t/4; 120.24s t/5 retain; 120.6s t/6 retain"
- "120.96s t/0; 121.32s t/1; 121.68s t/2; 122.04s t/3; 122.4s t/4; 122.76s t/5 retain; 123.12s t/6 retain; 123.48s t/0"
- "123.84s t/1; 124.2s t/2; 124.56s t/3; 124.92s t/4; 125.28s t/5 retain; 125.64s t/6 retain; 126s t/0; 126.36s t/1"
- "126.72s t/2; 127.08s t/3; 127.44s t/4; 127.8s t/5 retain; 128.16s t/6 retain; 128.52s t/0; 128.88s t/1; 129.24s t/2"
- "129.6s t/3; 129.96s t/4; 130.32s t/5 retain; 130.68s t/6 retain; 131.04s t/0; 131.4s t/1; 131.76s t/2; 132.12s t/3"
- "132.48s t/4; 132.84s t/5 retain; 133.2s t/6 retain; 133.56s t/0; 133.92s t/1; 134.28s t/2; 134.64s t/3; 135s t/4"
- "135.36s t/5 retain; 135.72s t/6 retain; 136.08s t/0; 136.44s t/1; 136.8s t/2; 137.16s t/3; 137.52s t/4; 137.88s t/5 retain"
- "138.24s t/6 retain; 138.6s t/0; 138.96s t/1; 139.32s t/2; 139.68s t/3; 140.04s t/4; 140.4s t/5 retain; 140.76s t/6 retain"
- "141.12s t/0; 141.48s t/1; 141.84s t/2; 142.2s t/3; 142.56s t/4; 142.92s t/5 retain; 143.28s t/6 retain; 143.64s t/0"
- "144s t/1; 144.36s t/2; 144.72s t/3; 145.08s t/4; 145.44s t/5 retain; 145.8s t/6 retain; 146.16s t/0; 146.52s t/1"
- "146.88s t/2; 147.24s t/3; 147.6s t/4; 147.96s t/5 retain; 148.32s t/6 retain; 148.68s t/0; 149.04s t/1; 149.4s t/2"
- "149.76s t/3; 150.12s t/4; 150.48s t/5 retain; 150.84s t/6 retain; 151.2s t/0; 151.56s t/1; 151.92s t/2; 152.28s t/3"
- "152.64s t/4; 153s t/5 retain; 153.36s t/6 retain; 153.72s t/0; 154.08s t/1; 154.44s t/2; 154.8s t/3; 155.16s t/4"
- "155.52s t/5 retain; 155.88s t/6 retain; 156.24s t/0; 156.6s t/1; 156.96s t/2; 157.32s t/3; 157.68s t/4; 158.04s t/5 retain"
- "158.4s t/6 retain; 158.76s t/0; 159.12s t/1; 159.48s t/2; 159.84s t/3; 160.2s t/4; 160.56s t/5 retain; 160.92s t/6 retain"
- "161.28s t/0; 161.64s t/1; 162s t/2; 162.36s t/3; 162.72s t/4; 163.08s t/5 retain; 163.44s t/6 retain; 163.8s t/0"
- "164.16s t/1; 164.52s t/2; 164.88s t/3; 165.24s t/4; 165.6s t/5 retain; 165.96s t/6 retain; 166.32s t/0; 166.68s t/1"
- "167.04s t/2; 167.4s t/3; 167.76s t/4; 168.12s t/5 retain; 168.48s t/6 retain; 168.84s t/0; 169.2s t/1; 169.56s t/2"
- "169.92s t/3; 170.28s t/4; 170.64s t/5 retain; 171s t/6 retain; 171.36s t/0; 171.72s t/1; 172.08s t/2; 172.44s t/3"
- "172.8s t/4; 173.16s t/5 retain; 173.52s t/6 retain; 173.88s t/0; 174.24s t/1; 174.6s t/2; 174.96s t/3; 175.32s t/4"
- "175.68s t/5 retain; 176.04s t/6 retain; 176.4s t/0; 176.76s t/1; 177.12s t/2; 177.48s t/3; 177.84s t/4; 178.2s t/5 retain"
- "178.56s t/6 retain; 178.92s t/0; 179.28s t/1; 179.64s t/2"
