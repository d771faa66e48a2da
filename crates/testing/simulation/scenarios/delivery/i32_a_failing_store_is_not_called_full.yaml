# Dead letters were called full while the store failed.
bindings:
- {"host":"east","max_dead_letters":10000,"max_deferred":10000,"max_entries":50,"max_in_flight":1000,"name":"one","on_expired":"dead_letter","on_full":"drop_newest","own_session":true,"qos":null,"route":"route"}
- {"host":"east","max_dead_letters":3,"max_deferred":10000,"max_entries":10000,"max_in_flight":50,"name":"two","on_expired":"dead_letter","on_full":"drop_newest","own_session":true,"qos":null,"route":"route"}
ephemeral: false
faults:
- {"at":"14.644s","lasts":"362ms","trouble":{"DatabaseAway":"Silent"}}
- {"at":"28.293s","lasts":"4.051s","trouble":{"Denied":["east",{"refusal":{"Code":153},"which":{"Topic":"1"}}]}}
- {"at":"30.138s","lasts":"33.712s","trouble":"AnswersLost"}
has_steps: false
links: {}
longest_sync: "10ms"
mode: "StoreAndForward"
pair: true
protocols:
- "V5"
- "V5"
receive_maximum: 100
seed: 417821868
segment_bytes: 65536
shared: true
source_limit: 100000
source_protocol: "V311"
spare: false
unfenced: false
messages:
- "106ms t/0 padding=20; 216ms t/0 padding=20; 386ms t/0 padding=20; 653ms t/0 expiry=328 padding=20; 820ms t/0 expiry=1016 padding=20000; 935ms t/0 padding=20000; 1.165s t/1 padding=20; 1.226s t/1 padding=20"
- "1.227s t/0 padding=20; 1.291s t/1 qos=2 padding=20; 1.338s t/1 retain padding=20; 1.351s t/1 qos=2 padding=20; 1.459s t/0 qos=2 padding=20; 1.471s t/0 padding=20; 1.569s t/0 padding=20; 1.702s t/1 padding=20"
- "1.723s t/1 qos=2 padding=20; 1.784s t/0 padding=20; 2.068s t/1 padding=20; 2.562s t/1 padding=20; 2.573s t/1 padding=20; 2.638s t/0 qos=2 padding=20; 2.752s t/0 retain|; 2.762s t/0 qos=2 padding=20"
- "3.244s t/0 retain padding=20000; 3.724s t/0 qos=2 padding=20; 4.171s t/1 padding=20; 4.19s t/0 qos=2 padding=20; 4.401s t/0 qos=2 padding=20; 4.74s t/0 padding=20; 4.863s t/0 retain padding=20; 4.882s t/0 padding=20"
- "4.892s t/1 padding=20; 5.032s t/1 retain padding=20000; 5.178s t/1 retain expiry=2710 padding=20; 5.195s t/1 padding=20; 5.285s t/0 padding=20; 5.366s t/1 padding=20; 5.431s t/1 qos=2 padding=20; 5.683s t/1 retain padding=20"
- "5.812s t/0 qos=2 retain padding=20; 5.847s t/1 expiry=2776 padding=20000; 6.16s t/1 qos=2 retain padding=20; 6.315s t/0 padding=20; 6.463s t/0 qos=2 retain expiry=985 padding=20; 6.556s t/0 qos=2 padding=20; 6.738s t/0 padding=20; 6.843s t/1 padding=20000"
- "6.844s t/0 padding=20; 6.987s t/0 retain padding=20; 7.155s t/1 padding=20; 7.473s t/0 padding=20; 7.512s t/1 retain padding=20; 7.838s t/1 qos=2 padding=20; 7.909s t/0 padding=20; 8.247s t/0 retain padding=20"
- "8.32s t/0 padding=20; 8.731s t/0 retain|; 8.757s t/1 qos=2 padding=20; 9.193s t/0 qos=2 padding=20; 9.428s t/0 retain padding=20; 9.769s t/1 retain padding=20; 9.83s t/0 padding=20; 9.835s t/0 qos=2 padding=20"
- "10.542s t/1 qos=2 padding=20000; 11.198s t/0 qos=2 padding=20; 11.374s t/1 padding=20000; 11.499s t/0 qos=2 retain padding=20; 11.617s t/1 qos=2 retain|; 11.905s t/1 qos=2 padding=20; 11.993s t/0 qos=2 padding=20; 12.255s t/0 padding=20"
- "12.331s t/1 padding=20; 12.977s t/1 qos=2 padding=20; 13.252s t/1 retain|; 13.314s t/1 padding=20; 13.406s t/1 qos=2 retain padding=20000; 13.493s t/0 retain padding=20; 13.581s t/1 qos=2 padding=20; 14.215s t/1 retain padding=20"
- "14.559s t/0 retain padding=20; 14.649s t/1 padding=20; 14.933s t/0 padding=20; 14.982s t/1 retain padding=20; 15.356s t/1 padding=20; 15.599s t/1 padding=20; 15.757s t/1 padding=20; 15.872s t/1 retain padding=20"
- "15.91s t/1 retain padding=20; 15.928s t/0 retain padding=20; 16.021s t/1 qos=2 padding=20; 16.121s t/0 padding=20; 16.147s t/0 qos=2 padding=20; 16.453s t/1 padding=20; 16.519s t/0 padding=20; 16.646s t/1 padding=20000"
- "17.025s t/0 padding=20; 17.098s t/0 qos=2 retain padding=20; 17.411s t/0 qos=2 padding=20; 17.56s t/0 qos=2 padding=20; 18.325s t/1 padding=20; 18.332s t/1 padding=20; 18.372s t/1 padding=20; 18.804s t/0 retain padding=20"
- "18.913s t/0 padding=20; 18.979s t/1 padding=20; 19.163s t/1 expiry=2318 padding=20; 19.434s t/1 padding=20; 19.619s t/1 qos=2 retain padding=20; 20.098s t/1 retain padding=20; 20.242s t/0 padding=20; 20.414s t/1 padding=20"
- "20.436s t/1 padding=20; 20.509s t/0 padding=20; 20.902s t/1 padding=20000; 20.941s t/1 qos=2 padding=20; 21.023s t/0 qos=2 expiry=2899 padding=20; 21.13s t/0 padding=20; 22.002s t/0 padding=20; 22.079s t/0 padding=20000"
- "22.602s t/0 padding=20; 23.155s t/0 padding=20; 23.168s t/1 qos=2 retain padding=20; 23.194s t/0 padding=20; 23.252s t/1 padding=20; 23.347s t/1 padding=20; 23.551s t/0 padding=20; 23.554s t/1 padding=20"
- "23.588s t/1 qos=2 padding=20; 23.598s t/1 padding=20; 23.629s t/1 padding=20; 24.078s t/1 qos=2 padding=20; 24.482s t/1 padding=20; 24.581s t/1 retain padding=20; 24.729s t/0 retain padding=20; 25.178s t/1 padding=20"
- "25.24s t/0 padding=20; 25.287s t/1 padding=20; 25.393s t/0 padding=20; 25.533s t/0 qos=2 retain padding=20; 25.568s t/1 qos=2 padding=20; 25.57s t/1 qos=2 retain padding=20; 25.618s t/0 qos=2 retain padding=20; 25.791s t/1 expiry=347 padding=20"
- "26.07s t/1 padding=20000; 26.331s t/1 qos=2 padding=20; 26.473s t/1 padding=20; 26.508s t/1 padding=20; 26.604s t/1 padding=20; 26.898s t/1 padding=20; 26.997s t/1 padding=20; 27.248s t/1 retain padding=20"
- "27.612s t/0 padding=20; 27.669s t/1 qos=2 padding=20; 27.761s t/0 retain|; 27.868s t/1 qos=2 padding=20; 27.93s t/0 padding=20; 28.132s t/1 padding=20; 28.195s t/0 retain padding=20; 28.56s t/0 qos=2 padding=20"
- "29.185s t/1 padding=20; 29.557s t/0 padding=20; 29.593s t/0 retain padding=20; 30.066s t/1 retain padding=20; 30.533s t/0 padding=20; 30.956s t/1 padding=20; 31.099s t/1 retain padding=20; 31.206s t/1 retain padding=20"
- "31.358s t/1 padding=20; 31.393s t/0 padding=20; 31.891s t/0 expiry=2160 padding=20; 31.897s t/0 retain padding=20; 32.524s t/1 padding=20; 32.596s t/0 padding=20; 33.005s t/1 padding=20000"
