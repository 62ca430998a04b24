import { ZooKeeper } from 'vivarium/zookeeper'
import { ServiceDirectory } from 'vivarium/zookeeper/recipes'

const servers = process.env.ZOOKEEPER ?? '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183'
await using zk = await ZooKeeper.connect(servers)
process.once('SIGINT', () => zk.close().then(() => process.exit()))

for await (const instances of new ServiceDirectory(zk, '/tutorial/services').follow('billing')) {
  const addresses = instances.map(({ id, address, port }) => `${id} at ${address}:${port}`)
  console.log(`billing: ${addresses.sort().join(', ') || 'no instances'}`)
}
