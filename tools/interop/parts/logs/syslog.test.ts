// Debian's rsyslog and syslog-ng ship a ZooKeeper log to a topic of three partitions, from which the monitor
// alerts and publishes.
import assert from 'node:assert/strict'
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Admin, Cluster, readTopics } from '@vivarium/kafka-client'
import { type LogRecord, topics } from '@vivarium/monitor'
import { startCluster } from '@vivarium/testing'
import { collected } from '../../../../packages/monitor/test/collected.ts'
import { temporaryFolder } from '../../../../packages/test-support/src/embedded-server.ts'
import { ServerProcess } from '../../../../packages/test-support/src/server-process.ts'
import { until } from '../../brokers.ts'
import { without } from '../../peers.ts'
import { pathOf } from '../../programs.ts'
import { Pager } from '../../site/pager.ts'
import { type DaemonCommand, rsyslog, type Shipping, syslogNg } from '../../syslog-daemons.ts'

const daemons: [name: string, peer: 'rsyslog' | 'syslog-ng', start: (shipping: Shipping) => DaemonCommand][] =
  [
    ['rsyslog', 'rsyslog', rsyslog],
    ['syslog-ng with flags(no-parse)', 'syslog-ng', syslogNg],
    ['syslog-ng', 'syslog-ng', shipping => syslogNg(shipping, true)],
  ]

const entry = (level: string, message: string) => {
  const time = new Date().toISOString().replace('T', ' ').replace('.', ',').slice(0, -1)
  return `${time} [myid:1] - ${level.padEnd(5)} [main:QuorumPeer@1203] - ${message}\n`
}
const traceOf = (n: number) => [
  `java.io.IOException: No snapshot found in directory ${n}`,
  `\tat org.apache.zookeeper.server.ZKDatabase.load(ZKDatabase.java:${n})`,
  `Caused by: java.io.EOFException: file ${n}`,
  `\t... ${n} more`,
]
const errors = [1, 2, 3, 4, 5]
/** Syslog-ng removes the indentation of the lines that it parses. */
const unindented = (stack = '') => stack.split('\n').map(line => line.trim())

for (const [name, peer, start] of daemons)
  test(`${name}: logs shipped in the default format raise an alert, and each error keeps its own stack trace`, {
    skip: without(peer),
  }, async () => {
    await using stack = new AsyncDisposableStack()
    const { path: folder } = stack.use(await temporaryFolder())
    const { bootstrapServers, zookeeperConnect } = stack.use(await startCluster())
    const kafka = stack.use(new Cluster({ bootstrapServers }))
    const pager = stack.use(await Pager.start())
    await new Admin(kafka).createTopics([{ name: 'syslog', partitions: 3 }])
    const run = ({ command, args, env }: DaemonCommand) =>
      stack.adopt(new ServerProcess(command, args, env), process => process.stop())

    const config = join(folder, 'monitor.json')
    const servers = [
      { name: 'zk1', address: zookeeperConnect, logTopic: { topic: 'syslog', source: 'zookeeper' } },
    ]
    const receivers = [{ url: `http://127.0.0.1:${pager.port}/` }]
    writeFileSync(
      config,
      JSON.stringify({ servers, bootstrapServers, receivers, stateDirectory: join(folder, 'state') }),
    )
    const monitor = run({ command: pathOf('../../bin/vivarium'), args: ['monitor-start', config], env: {} })
    const file = join(folder, 'zookeeper.log')
    writeFileSync(file, entry('INFO', 'Started'))
    const daemon = run(start({ folder, file, host: 'zk1', broker: bootstrapServers[0]!, topic: 'syslog' }))
    const output = () => `${daemon.output}\n${monitor.output}`

    let published: LogRecord[] = []
    const untilPublished = (message: string) =>
      until(
        async () => {
          if ((await kafka.refresh([topics.logs])).length === 0) return false
          const batches = readTopics(kafka, [{ topic: topics.logs, last: 100 }], { untilEnd: true })
          published = (await collected(batches)).map(({ value }) => JSON.parse(String(value)))
          return published.some(record => record.message === message)
        },
        () => `"${message}" is not among ${JSON.stringify(published)}\n${output()}`,
      )
    await untilPublished('Started')
    // The producer of each daemon changes its partition over time.
    for (const n of errors) {
      const message = `Unable to load database on disk ${n}`
      appendFileSync(file, `${entry('ERROR', message)}${traceOf(n).join('\n')}\n${entry('INFO', 'Retrying')}`)
      await untilPublished(message)
    }

    assert.deepEqual(
      published
        .filter(({ level }) => level === 'ERROR')
        .map(record => [record.server, record.class, unindented(record.stack)]),
      errors.map(n => ['zk1', 'QuorumPeer', unindented(traceOf(n).join('\n'))]),
    )
    const { summary } = await pager.untilPaged('DataUnreadable', output)
    assert.match(
      summary,
      /^zk1 cannot use its data: Unable to load database on disk (\d): No snapshot found in directory \1/,
    )
    assert.doesNotMatch(monitor.output, /LogUnreadable/)
  })
