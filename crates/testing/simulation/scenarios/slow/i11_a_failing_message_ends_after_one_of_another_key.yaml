# A message that always fails waited for ever after one of another key was given up.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":5,"max_in_flight":1000,"name":"one","on_expired":"drop","on_full":"backpressure","own_session":true,"qos":2,"route":"route"}
ephemeral: false
faults: []
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: false
protocols:
- "V5"
- "V311"
receive_maximum: 1
seed: 3570922863
segment_bytes: 65536
server: {"batch":null,"capacity":3,"fixed_address":false,"is_parallel":false,"keeps_up":false,"latency":"2ms"}
shared: true
source_limit: 100000
source_protocol: "V5"
spare: false
unfenced: false
messages:
- "0ns t/0|0 good; 636ms t/2|1 good; 1.273s t/0|2 good; 1.91s t/0|3 good; 2.547s t/1|4 good; 3.184s t/2|5 good; 3.821s t/0|6 good; 4.458s t/3|7 good"
- "5.095s t/0|8 good; 5.732s t/2|9 failing; 6.369s t/4|10 good; 7.006s t/1|11 good; 7.643s t/1|12 good; 8.28s t/4|13 good; 8.917s t/1|14 good; 9.554s t/1|15 good"
- "10.191s t/2|16 good; 10.828s t/1|17 failing; 11.464s t/3|18 failing; 12.101s t/1|19 good; 12.738s t/3|20 good; 13.375s t/3|21 good; 14.012s t/0|22 good; 14.649s t/3|23 good"
- "15.286s t/4|24 good; 15.923s t/0|25 good; 16.56s t/1|26 good; 17.197s t/1|27 good; 17.834s t/2|28 good; 18.471s t/2|29 good; 19.108s t/3|30 good; 19.745s t/1|31 good"
- "20.382s t/4|32 good; 21.019s t/2|33 good; 21.656s t/1|34 good; 22.292s t/2|35 good; 22.929s t/0|36 good; 23.566s t/4|37 good; 24.203s t/1|38 good; 24.84s t/3|39 good"
- "25.477s t/1|40 good; 26.114s t/0|41 good; 26.751s t/3|42 good; 27.388s t/2|43 good; 28.025s t/1|44 good; 28.662s t/3|45 good; 29.299s t/2|46 good; 29.936s t/1|47 good"
- "30.573s t/1|48 good; 31.21s t/4|49 good; 31.847s t/1|50 good; 32.484s t/2|51 good; 33.121s t/2|52 good; 33.757s t/1|53 good; 34.394s t/0|54 good; 35.031s t/4|55 good"
- "35.668s t/4|56 good; 36.305s t/3|57 good; 36.942s t/1|58 good; 37.579s t/3|59 good; 38.216s t/2|60 good; 38.853s t/4|61 good; 39.49s t/2|62 good; 40.127s t/3|63 good"
- "40.764s t/2|64 good; 41.401s t/3|65 good; 42.038s t/2|66 good; 42.675s t/2|67 good; 43.312s t/4|68 good; 43.949s t/4|69 good; 44.585s t/3|70 good; 45.222s t/4|71 good"
- "45.859s t/1|72 good; 46.496s t/4|73 good; 47.133s t/3|74 good; 47.77s t/0|75 good; 48.407s t/1|76 good; 49.044s t/2|77 good; 49.681s t/4|78 good; 50.318s t/2|79 good"
- "50.955s t/1|80 good; 51.592s t/3|81 good; 52.229s t/4|82 good; 52.866s t/2|83 good; 53.503s t/3|84 good; 54.14s t/0|85 good; 54.777s t/4|86 good; 55.414s t/1|87 good"
- "56.05s t/4|88 good; 56.687s t/4|89 good; 57.324s t/4|90 good; 57.961s t/3|91 good; 58.598s t/3|92 good; 59.235s t/2|93 good; 59.872s t/1|94 good; 60.509s t/3|95 good"
- "61.146s t/2|96 good; 61.783s t/3|97 good; 62.42s t/1|98 good; 63.057s t/0|99 good; 63.694s t/2|100 good; 64.331s t/1|101 good; 64.968s t/1|102 good; 65.605s t/3|103 good"
- "66.242s t/0|104 good; 66.878s t/4|105 good; 67.515s t/4|106 good; 68.152s t/3|107 good; 68.789s t/4|108 good; 69.426s t/0|109 good; 70.063s t/0|110 good; 70.7s t/1|111 good"
- "71.337s t/0|112 good; 71.974s t/1|113 good; 72.611s t/1|114 good; 73.248s t/4|115 good; 73.885s t/3|116 good; 74.522s t/0|117 good; 75.159s t/0|118 good; 75.796s t/1|119 good"
- "76.433s t/0|120 good; 77.07s t/0|121 good; 77.707s t/0|122 good; 78.343s t/4|123 good; 78.98s t/3|124 good; 79.617s t/1|125 good; 80.254s t/4|126 good; 80.891s t/1|127 good"
- "81.528s t/0|128 good; 82.165s t/0|129 good; 82.802s t/4|130 good; 83.439s t/0|131 good; 84.076s t/2|132 good; 84.713s t/4|133 good; 85.35s t/1|134 good; 85.987s t/4|135 good"
- "86.624s t/0|136 good; 87.261s t/3|137 good; 87.898s t/1|138 good; 88.535s t/1|139 good; 89.171s t/4|140 good; 89.808s t/3|141 good; 90.445s t/1|142 good; 91.082s t/0|143 good"
- "91.719s t/4|144 good; 92.356s t/2|145 good; 92.993s t/3|146 good; 93.63s t/3|147 good; 94.267s t/4|148 good; 94.904s t/2|149 good; 95.541s t/0|150 good; 96.178s t/4|151 good"
- "96.815s t/1|152 good; 97.452s t/4|153 good; 98.089s t/3|154 good; 98.726s t/4|155 good; 99.363s t/1|156 good"
