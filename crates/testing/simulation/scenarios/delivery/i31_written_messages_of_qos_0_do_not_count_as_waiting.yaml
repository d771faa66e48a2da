bindings:
- {"host":"east","max_dead_letters":1000000,"max_deferred":1000000,"max_entries":1000000,"max_in_flight":100,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
bottleneck: "None"
ephemeral: false
faults: []
has_steps: false
links: {"east":{"bandwidth":null,"latency":"0ns"},"source":{"bandwidth":null,"latency":"0ns"},"west":{"bandwidth":null,"latency":"0ns"}}
longest_sync: "2ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V311"
- "V5"
receive_maximum: 256
seed: 358192327
segment_bytes: 1048576
shared: false
source_limit: 1000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "0ns t/0 qos=0 padding=20; 10ms t/1 qos=0 padding=20; 20ms t/2 qos=0 padding=20; 30ms t/3 qos=0 padding=20; 40ms t/4 qos=0 padding=20; 50ms t/5 qos=0 padding=20; 60ms t/6 qos=0 padding=20; 70ms t/0 qos=0 padding=20"
- "80ms t/1 qos=0 padding=20; 90ms t/2 qos=0 padding=20; 100ms t/3 qos=0 padding=20; 110ms t/4 qos=0 padding=20; 120ms t/5 qos=0 padding=20; 130ms t/6 qos=0 padding=20; 140ms t/0 qos=0 padding=20; 150ms t/1 qos=0 padding=20"
- "160ms t/2 qos=0 padding=20; 170ms t/3 qos=0 padding=20; 180ms t/4 qos=0 padding=20; 190ms t/5 qos=0 padding=20; 200ms t/6 qos=0 padding=20; 210ms t/0 qos=0 padding=20; 220ms t/1 qos=0 padding=20; 230ms t/2 qos=0 padding=20"
- "240ms t/3 qos=0 padding=20; 250ms t/4 qos=0 padding=20; 260ms t/5 qos=0 padding=20; 270ms t/6 qos=0 padding=20; 280ms t/0 qos=0 padding=20; 290ms t/1 qos=0 padding=20; 300ms t/2 qos=0 padding=20; 310ms t/3 qos=0 padding=20"
- "320ms t/4 qos=0 padding=20; 330ms t/5 qos=0 padding=20; 340ms t/6 qos=0 padding=20; 350ms t/0 qos=0 padding=20; 360ms t/1 qos=0 padding=20; 370ms t/2 qos=0 padding=20; 380ms t/3 qos=0 padding=20; 390ms t/4 qos=0 padding=20"
- "400ms t/5 qos=0 padding=20; 410ms t/6 qos=0 padding=20; 420ms t/0 qos=0 padding=20; 430ms t/1 qos=0 padding=20; 440ms t/2 qos=0 padding=20; 450ms t/3 qos=0 padding=20; 460ms t/4 qos=0 padding=20; 470ms t/5 qos=0 padding=20"
- "480ms t/6 qos=0 padding=20; 490ms t/0 qos=0 padding=20; 500ms t/1 qos=0 padding=20; 510ms t/2 qos=0 padding=20; 520ms t/3 qos=0 padding=20; 530ms t/4 qos=0 padding=20; 540ms t/5 qos=0 padding=20; 550ms t/6 qos=0 padding=20"
- "560ms t/0 qos=0 padding=20; 570ms t/1 qos=0 padding=20; 580ms t/2 qos=0 padding=20; 590ms t/3 qos=0 padding=20; 600ms t/4 qos=0 padding=20; 610ms t/5 qos=0 padding=20; 620ms t/6 qos=0 padding=20; 630ms t/0 qos=0 padding=20"
- "640ms t/1 qos=0 padding=20; 650ms t/2 qos=0 padding=20; 660ms t/3 qos=0 padding=20; 670ms t/4 qos=0 padding=20; 680ms t/5 qos=0 padding=20; 690ms t/6 qos=0 padding=20; 700ms t/0 qos=0 padding=20; 710ms t/1 qos=0 padding=20"
- "720ms t/2 qos=0 padding=20; 730ms t/3 qos=0 padding=20; 740ms t/4 qos=0 padding=20; 750ms t/5 qos=0 padding=20; 760ms t/6 qos=0 padding=20; 770ms t/0 qos=0 padding=20; 780ms t/1 qos=0 padding=20; 790ms t/2 qos=0 padding=20"
- "800ms t/3 qos=0 padding=20; 810ms t/4 qos=0 padding=20; 820ms t/5 qos=0 padding=20; 830ms t/6 qos=0 padding=20; 840ms t/0 qos=0 padding=20; 850ms t/1 qos=0 padding=20; 860ms t/2 qos=0 padding=20; 870ms t/3 qos=0 padding=20"
- "880ms t/4 qos=0 padding=20; 890ms t/5 qos=0 padding=20; 900ms t/6 qos=0 padding=20; 910ms t/0 qos=0 padding=20; 920ms t/1 qos=0 padding=20; 930ms t/2 qos=0 padding=20; 940ms t/3 qos=0 padding=20; 950ms t/4 qos=0 padding=20"
- "960ms t/5 qos=0 padding=20; 970ms t/6 qos=0 padding=20; 980ms t/0 qos=0 padding=20; 990ms t/1 qos=0 padding=20; 1s t/2 qos=0 padding=20; 1.01s t/3 qos=0 padding=20; 1.02s t/4 qos=0 padding=20; 1.03s t/5 qos=0 padding=20"
- "1.04s t/6 qos=0 padding=20; 1.05s t/0 qos=0 padding=20; 1.06s t/1 qos=0 padding=20; 1.07s t/2 qos=0 padding=20; 1.08s t/3 qos=0 padding=20; 1.09s t/4 qos=0 padding=20; 1.1s t/5 qos=0 padding=20; 1.11s t/6 qos=0 padding=20"
- "1.12s t/0 qos=0 padding=20; 1.13s t/1 qos=0 padding=20; 1.14s t/2 qos=0 padding=20; 1.15s t/3 qos=0 padding=20; 1.16s t/4 qos=0 padding=20; 1.17s t/5 qos=0 padding=20; 1.18s t/6 qos=0 padding=20; 1.19s t/0 qos=0 padding=20"
- "1.2s t/1 qos=0 padding=20; 1.21s t/2 qos=0 padding=20; 1.22s t/3 qos=0 padding=20; 1.23s t/4 qos=0 padding=20; 1.24s t/5 qos=0 padding=20; 1.25s t/6 qos=0 padding=20; 1.26s t/0 qos=0 padding=20; 1.27s t/1 qos=0 padding=20"
- "1.28s t/2 qos=0 padding=20; 1.29s t/3 qos=0 padding=20; 1.3s t/4 qos=0 padding=20; 1.31s t/5 qos=0 padding=20; 1.32s t/6 qos=0 padding=20; 1.33s t/0 qos=0 padding=20; 1.34s t/1 qos=0 padding=20; 1.35s t/2 qos=0 padding=20"
- "1.36s t/3 qos=0 padding=20; 1.37s t/4 qos=0 padding=20; 1.38s t/5 qos=0 padding=20; 1.39s t/6 qos=0 padding=20; 1.4s t/0 qos=0 padding=20; 1.41s t/1 qos=0 padding=20; 1.42s t/2 qos=0 padding=20; 1.43s t/3 qos=0 padding=20"
- "1.44s t/4 qos=0 padding=20; 1.45s t/5 qos=0 padding=20; 1.46s t/6 qos=0 padding=20; 1.47s t/0 qos=0 padding=20; 1.48s t/1 qos=0 padding=20; 1.49s t/2 qos=0 padding=20; 1.5s t/3 qos=0 padding=20; 1.51s t/4 qos=0 padding=20"
- "1.52s t/5 qos=0 padding=20; 1.53s t/6 qos=0 padding=20; 1.54s t/0 qos=0 padding=20; 1.55s t/1 qos=0 padding=20; 1.56s t/2 qos=0 padding=20; 1.57s t/3 qos=0 padding=20; 1.58s t/4 qos=0 padding=20; 1.59s t/5 qos=0 padding=20"
- "1.6s t/6 qos=0 padding=20; 1.61s t/0 qos=0 padding=20; 1.62s t/1 qos=0 padding=20; 1.63s t/2 qos=0 padding=20; 1.64s t/3 qos=0 padding=20; 1.65s t/4 qos=0 padding=20; 1.66s t/5 qos=0 padding=20; 1.67s t/6 qos=0 padding=20"
- "1.68s t/0 qos=0 padding=20; 1.69s t/1 qos=0 padding=20; 1.7s t/2 qos=0 padding=20; 1.71s t/3 qos=0 padding=20; 1.72s t/4 qos=0 padding=20; 1.73s t/5 qos=0 padding=20; 1.74s t/6 qos=0 padding=20; 1.75s t/0 qos=0 padding=20"
- "1.76s t/1 qos=0 padding=20; 1.77s t/2 qos=0 padding=20; 1.78s t/3 qos=0 padding=20; 1.79s t/4 qos=0 padding=20; 1.8s t/5 qos=0 padding=20; 1.81s t/6 qos=0 padding=20; 1.82s t/0 qos=0 padding=20; 1.83s t/1 qos=0 padding=20"
- "1.84s t/2 qos=0 padding=20; 1.85s t/3 qos=0 padding=20; 1.86s t/4 qos=0 padding=20; 1.87s t/5 qos=0 padding=20; 1.88s t/6 qos=0 padding=20; 1.89s t/0 qos=0 padding=20; 1.9s t/1 qos=0 padding=20; 1.91s t/2 qos=0 padding=20"
- "1.92s t/3 qos=0 padding=20; 1.93s t/4 qos=0 padding=20; 1.94s t/5 qos=0 padding=20; 1.95s t/6 qos=0 padding=20; 1.96s t/0 qos=0 padding=20; 1.97s t/1 qos=0 padding=20; 1.98s t/2 qos=0 padding=20; 1.99s t/3 qos=0 padding=20"
- "2s t/4 qos=0 padding=20; 2.01s t/5 qos=0 padding=20; 2.02s t/6 qos=0 padding=20; 2.03s t/0 qos=0 padding=20; 2.04s t/1 qos=0 padding=20; 2.05s t/2 qos=0 padding=20; 2.06s t/3 qos=0 padding=20; 2.07s t/4 qos=0 padding=20"
- "2.08s t/5 qos=0 padding=20; 2.09s t/6 qos=0 padding=20; 2.1s t/0 qos=0 padding=20; 2.11s t/1 qos=0 padding=20; 2.12s t/2 qos=0 padding=20; 2.13s t/3 qos=0 padding=20; 2.14s t/4 qos=0 padding=20; 2.15s t/5 qos=0 padding=20"
- "2.16s t/6 qos=0 padding=20; 2.17s t/0 qos=0 padding=20; 2.18s t/1 qos=0 padding=20; 2.19s t/2 qos=0 padding=20; 2.2s t/3 qos=0 padding=20; 2.21s t/4 qos=0 padding=20; 2.22s t/5 qos=0 padding=20; 2.23s t/6 qos=0 padding=20"
- "2.24s t/0 qos=0 padding=20; 2.25s t/1 qos=0 padding=20; 2.26s t/2 qos=0 padding=20; 2.27s t/3 qos=0 padding=20; 2.28s t/4 qos=0 padding=20; 2.29s t/5 qos=0 padding=20; 2.3s t/6 qos=0 padding=20; 2.31s t/0 qos=0 padding=20"
- "2.32s t/1 qos=0 padding=20; 2.33s t/2 qos=0 padding=20; 2.34s t/3 qos=0 padding=20; 2.35s t/4 qos=0 padding=20; 2.36s t/5 qos=0 padding=20; 2.37s t/6 qos=0 padding=20; 2.38s t/0 qos=0 padding=20; 2.39s t/1 qos=0 padding=20"
- "2.4s t/2 qos=0 padding=20; 2.41s t/3 qos=0 padding=20; 2.42s t/4 qos=0 padding=20; 2.43s t/5 qos=0 padding=20; 2.44s t/6 qos=0 padding=20; 2.45s t/0 qos=0 padding=20; 2.46s t/1 qos=0 padding=20; 2.47s t/2 qos=0 padding=20"
- "2.48s t/3 qos=0 padding=20; 2.49s t/4 qos=0 padding=20; 2.5s t/5 qos=0 padding=20; 2.51s t/6 qos=0 padding=20; 2.52s t/0 qos=0 padding=20; 2.53s t/1 qos=0 padding=20; 2.54s t/2 qos=0 padding=20; 2.55s t/3 qos=0 padding=20"
- "2.56s t/4 qos=0 padding=20; 2.57s t/5 qos=0 padding=20; 2.58s t/6 qos=0 padding=20; 2.59s t/0 qos=0 padding=20; 2.6s t/1 qos=0 padding=20; 2.61s t/2 qos=0 padding=20; 2.62s t/3 qos=0 padding=20; 2.63s t/4 qos=0 padding=20"
- "2.64s t/5 qos=0 padding=20; 2.65s t/6 qos=0 padding=20; 2.66s t/0 qos=0 padding=20; 2.67s t/1 qos=0 padding=20; 2.68s t/2 qos=0 padding=20; 2.69s t/3 qos=0 padding=20; 2.7s t/4 qos=0 padding=20; 2.71s t/5 qos=0 padding=20"
- "2.72s t/6 qos=0 padding=20; 2.73s t/0 qos=0 padding=20; 2.74s t/1 qos=0 padding=20; 2.75s t/2 qos=0 padding=20; 2.76s t/3 qos=0 padding=20; 2.77s t/4 qos=0 padding=20; 2.78s t/5 qos=0 padding=20; 2.79s t/6 qos=0 padding=20"
- "2.8s t/0 qos=0 padding=20; 2.81s t/1 qos=0 padding=20; 2.82s t/2 qos=0 padding=20; 2.83s t/3 qos=0 padding=20; 2.84s t/4 qos=0 padding=20; 2.85s t/5 qos=0 padding=20; 2.86s t/6 qos=0 padding=20; 2.87s t/0 qos=0 padding=20"
- "2.88s t/1 qos=0 padding=20; 2.89s t/2 qos=0 padding=20; 2.9s t/3 qos=0 padding=20; 2.91s t/4 qos=0 padding=20; 2.92s t/5 qos=0 padding=20; 2.93s t/6 qos=0 padding=20; 2.94s t/0 qos=0 padding=20; 2.95s t/1 qos=0 padding=20"
- "2.96s t/2 qos=0 padding=20; 2.97s t/3 qos=0 padding=20; 2.98s t/4 qos=0 padding=20; 2.99s t/5 qos=0 padding=20"
