# Refusals of the address had spent the attempts, so one failure made a dead letter.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":10000,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":false,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"31.597s","lasts":"120s","trouble":{"Server":"OneMissing"}}
- {"at":"38.619s","lasts":"50ms","trouble":{"Server":{"Flaky":{"stores":false}}}}
- {"at":"50.892s","lasts":"120s","trouble":{"Server":{"Flaky":{"stores":false}}}}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "Outbox"
pair: false
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 3596849959
segment_bytes: 16384
server: {"batch":{"linger":"0ns","max_bytes":524288,"max_messages":1000},"capacity":1000,"fixed_address":true,"is_parallel":false,"keeps_up":false,"latency":"400ms"}
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/4|0 good; 578ms t/3|1 good; 1.156s t/0|2 good; 1.734s t/3|3 good; 2.312s t/4|4 good; 2.89s t/2|5 good; 3.468s t/0|6 good; 4.046s t/1|7 good"
- "4.624s t/0|8 good; 5.202s t/1|9 good; 5.78s t/0|10 good; 6.358s t/0|11 good; 6.936s t/1|12 good; 7.514s t/0|13 good; 8.092s t/3|14 good; 8.67s t/4|15 good"
- "9.248s t/4|16 good; 9.826s t/4|17 good; 10.404s t/2|18 good; 10.982s t/0|19 good; 11.56s t/2|20 good; 12.138s t/3|21 good; 12.716s t/0|22 good; 13.294s t/4|23 good"
- "13.872s t/3|24 good; 14.45s t/2|25 good; 15.028s t/4|26 good; 15.606s t/1|27 good; 16.184s t/4|28 good; 16.763s t/1|29 good; 17.341s t/3|30 good; 17.919s t/0|31 good"
- "18.497s t/2|32 good; 19.075s t/3|33 good; 19.653s t/1|34 good; 20.231s t/3|35 good; 20.809s t/1|36 good; 21.387s t/4|37 good; 21.965s t/0|38 good; 22.543s t/1|39 good"
- "23.121s t/0|40 good; 23.699s t/0|41 good; 24.277s t/4|42 good; 24.855s t/4|43 good; 25.433s t/3|44 good; 26.011s t/4|45 good; 26.589s t/2|46 good; 27.167s t/4|47 good"
- "27.745s t/2|48 good; 28.323s t/0|49 good; 28.901s t/1|50 good; 29.479s t/2|51 good; 30.057s t/4|52 good; 30.635s t/0|53 good; 31.213s t/4|54 good; 31.791s t/2|55 good"
- "32.369s t/3|56 good; 32.947s t/4|57 good; 33.526s t/4|58 good; 34.104s t/2|59 good; 34.682s t/4|60 good; 35.26s t/1|61 good; 35.838s t/0|62 good; 36.416s t/0|63 good"
- "36.994s t/4|64 good; 37.572s t/0|65 good; 38.15s t/0|66 good; 38.728s t/4|67 good; 39.306s t/3|68 good; 39.884s t/3|69 good; 40.462s t/0|70 good; 41.04s t/3|71 good"
- "41.618s t/1|72 good; 42.196s t/4|73 good; 42.774s t/2|74 good; 43.352s t/3|75 good; 43.93s t/0|76 good; 44.508s t/2|77 good; 45.086s t/2|78 good; 45.664s t/3|79 good"
- "46.242s t/2|80 good; 46.82s t/1|81 good; 47.398s t/0|82 good; 47.976s t/3|83 good; 48.554s t/1|84 good; 49.132s t/1|85 good; 49.71s t/4|86 good; 50.289s t/1|87 good"
- "50.867s t/1|88 good; 51.445s t/3|89 good; 52.023s t/3|90 good; 52.601s t/0|91 good; 53.179s t/4|92 good; 53.757s t/1|93 good; 54.335s t/3|94 good; 54.913s t/2|95 good"
- "55.491s t/3|96 good; 56.069s t/4|97 good; 56.647s t/3|98 good; 57.225s t/0|99 good; 57.803s t/4|100 good; 58.381s t/2|101 good; 58.959s t/3|102 good; 59.537s t/4|103 good"
- "60.115s t/2|104 good; 60.693s t/4|105 good; 61.271s t/1|106 good; 61.849s t/2|107 good; 62.427s t/4|108 good; 63.005s t/0|109 good; 63.583s t/2|110 good; 64.161s t/1|111 good"
- "64.739s t/4|112 good; 65.317s t/0|113 good; 65.895s t/3|114 good; 66.473s t/4|115 good; 67.052s t/2|116 good; 67.63s t/2|117 good; 68.208s t/0|118 good; 68.786s t/0|119 good"
- "69.364s t/1|120 good; 69.942s t/0|121 good; 70.52s t/2|122 good; 71.098s t/1|123 good; 71.676s t/2|124 good; 72.254s t/4|125 good; 72.832s t/4|126 good; 73.41s t/3|127 good"
- "73.988s t/4|128 good; 74.566s t/3|129 good; 75.144s t/2|130 good; 75.722s t/3|131 good; 76.3s t/1|132 good; 76.878s t/2|133 good; 77.456s t/1|134 good; 78.034s t/3|135 good"
- "78.612s t/4|136 good; 79.19s t/1|137 good; 79.768s t/4|138 good; 80.346s t/2|139 good; 80.924s t/0|140 good; 81.502s t/1|141 good; 82.08s t/1|142 good; 82.658s t/4|143 good"
- "83.236s t/1|144 good; 83.815s t/0|145 good; 84.393s t/3|146 good; 84.971s t/4|147 good; 85.549s t/2|148 good; 86.127s t/1|149 good; 86.705s t/3|150 good; 87.283s t/2|151 good"
- "87.861s t/3|152 good; 88.439s t/0|153 good; 89.017s t/1|154 good; 89.595s t/3|155 good; 90.173s t/0|156 good; 90.751s t/1|157 good; 91.329s t/1|158 good; 91.907s t/4|159 good"
- "92.485s t/0|160 good; 93.063s t/1|161 good; 93.641s t/3|162 good; 94.219s t/2|163 good; 94.797s t/4|164 good; 95.375s t/4|165 good; 95.953s t/0|166 good; 96.531s t/3|167 good"
- "97.109s t/3|168 good; 97.687s t/1|169 good; 98.265s t/3|170 good; 98.843s t/4|171 good; 99.421s t/2|172 good"
