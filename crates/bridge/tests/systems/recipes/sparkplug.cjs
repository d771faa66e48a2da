// A Sparkplug node that we did not write. Each line of the input is `[method, arguments…]`.
const [modules, port] = process.argv.slice(-2);
const client = require(`${modules}/sparkplug-client`).newClient({
  serverUrl: `tcp://127.0.0.1:${port}`, groupId: 'hall', edgeNode: 'plc', clientId: 'plc', version: 'spBv1.0',
  username: 'plc', password: 'plc',
});
const Long = require(`${modules}/long`);
const revive = (_, value) => (value?.long ? Long.fromString(value.long, value.long[0] !== '-') : value);
client.on('ncmd', ({ metrics }) => console.log(metrics.map((it) => `${it.name}=${it.value}`).join()));
client.once('birth', () => {
  require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
    const [method, ...rest] = JSON.parse(line, revive);
    client[method](...rest);
  });
});
