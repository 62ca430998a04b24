import { raisedAlerts, zookeeperLogs } from 'vivarium/kafka/monitoring'
import { app, tumbling } from 'vivarium/streams'

const errors = app('zookeeper-errors')
errors
  .stream(zookeeperLogs)
  .filter(({ level }) => level === 'ERROR' || level === 'WARN')
  .groupByKey()
  .window(tumbling('1m'))
  .count('per-minute')
  .toStream()
  .filter(count => count >= 2)
  .map((count, { key: server }) => {
    const summary = `${server} has logged ${count} errors and warnings in one minute`
    return [server, { name: 'ManyErrors', labels: { server }, severity: 'warning', summary } as const]
  })
  .to(raisedAlerts)

const running = await errors.start({ bootstrapServers: process.env.KAFKA ?? '127.0.0.1:9092' })
process.on('SIGINT', () => running.close())
