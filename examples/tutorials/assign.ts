import { app, text, topic } from 'vivarium/streams'
import { ZooKeeper } from 'vivarium/zookeeper'
import { TreeCache } from 'vivarium/zookeeper/recipes'

const zk = await ZooKeeper.connect(process.env.ZOOKEEPER ?? '127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183')
const owners = await TreeCache.open(zk, '/tutorial/owners')
const ownerOf = (service: string | null) => owners.get(`/tutorial/owners/${service}`)?.data ?? 'nobody'

const router = app('ticket-router')
router
  .stream(topic('tickets', { value: text }))
  .mapValues((ticket, service) => `${ownerOf(service)}: ${ticket}`)
  .to(topic('assigned-tickets', { value: text }))

const running = await router.start({ bootstrapServers: process.env.KAFKA ?? '127.0.0.1:9092' })
process.once('SIGINT', () => running.close().then(() => zk.close()))
