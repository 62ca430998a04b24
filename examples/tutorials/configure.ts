import { ZooKeeper } from 'vivarium/zookeeper'
import { SharedConfig } from 'vivarium/zookeeper/recipes'

const [host = 'db1', port = '5432'] = process.argv.slice(2)
const servers = process.env.ZOOKEEPER ?? '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183'
await using zk = await ZooKeeper.connect(servers)

await using config = await SharedConfig.open(zk, '/tutorial/database', { host: 'db1', port: 5432 })
await config.set({ host, port: Number(port) })
