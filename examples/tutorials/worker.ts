import { ZooKeeper } from 'vivarium/zookeeper'
import { leadershipOf, ServiceDirectory, SharedConfig } from 'vivarium/zookeeper/recipes'

const [name = 'alice', port = '7001'] = process.argv.slice(2)
const servers = process.env.ZOOKEEPER ?? '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183'
await using zk = await ZooKeeper.connect(servers, { sessionTimeoutMs: 10_000 })
// Close the session on Ctrl-C. Otherwise its znodes stay until it expires.
process.once('SIGINT', () => zk.close().then(() => process.exit()))
console.log(`${name} runs as process ${process.pid}`)

// Configuration: the third argument gives each setting its type and its default.
const config = await SharedConfig.open(zk, '/tutorial/database', { host: 'db1', port: 5432 })
const printDatabase = () => console.log(`${name} uses ${config.values.host}:${config.values.port}`)
printDatabase()
config.onChange(printDatabase)

// Service discovery: the registration lasts as long as this process's session.
const services = new ServiceDirectory(zk, '/tutorial/services')
await services.register({ name: 'billing', id: name, address: '127.0.0.1', port: Number(port) })

// Leader election: the body of the loop runs each time that this worker becomes the leader.
for await (const term of leadershipOf(zk, '/tutorial/election', name)) {
  console.log(`${name} is the leader, with fencing token ${term.token}`)
  await new Promise(resolve => term.signal.addEventListener('abort', resolve))
  console.log(`${name} is no longer the leader`)
}
