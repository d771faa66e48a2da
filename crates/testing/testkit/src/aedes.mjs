// Starts an aedes broker that denies a topic and all topics below it: `node aedes.mjs FOLDER PORT
// TOPIC`. FOLDER is the folder of the package.
import { createServer } from 'node:net'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

const [folder, port, denied] = process.argv.slice(2)
const { Aedes } = await import(pathToFileURL(join(folder, 'aedes.js')))

const permit = (topic) => {
  const isDenied = topic === denied || topic.startsWith(`${denied}/`)
  return isDenied ? new Error(`${topic} is denied`) : null
}

const broker = await Aedes.createBroker({
  authorizePublish: (_client, packet, done) => done(permit(packet.topic)),
  authorizeSubscribe: (_client, subscription, done) =>
    done(permit(subscription.topic), subscription)
})
broker.on('clientError', (client, error) => console.log(`${client.id}: ${error.message}`))
createServer(broker.handle).listen(Number(port), '127.0.0.1')
