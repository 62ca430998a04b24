// The kinds of cluster that `vivarium watch` is tried on. The user `reader` may only describe and read.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster } from '@vivarium/kafka-client'
import { temporaryFolder } from '../../packages/test-support/src/embedded-server.ts'
import { freePorts } from '../../packages/test-support/src/free-ports.ts'
import { Processes } from '../../packages/test-support/src/quorum-processes.ts'
import type { ServerProcess } from '../../packages/test-support/src/server-process.ts'
import { until } from '../../packages/test-support/src/until.ts'
import { accepts, formatStorage, launchBroker, testJvmFlags } from './broker-launcher.ts'
import { classpath, program } from './peers.ts'
import { pathOf } from './programs.ts'

export interface Member {
  start(): Promise<void>
  stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void>
  signal(name: 'SIGSTOP' | 'SIGCONT'): void
}

export interface Watched {
  /** ZooKeeper servers, or KRaft controllers. */
  voters: Member[]
  brokers: Member[]
  zookeeper?: string
  /** The listener for the super user, and the one that needs a login. */
  kafka?: { admin: string; reader: string }
  metricsPort?: number
  /** The log files of the brokers, by name. */
  logFiles?: Record<string, string>
}

const login = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
export const readerProperties = [
  'security.protocol=SASL_PLAINTEXT',
  'sasl.mechanism=PLAIN',
  `sasl.jaas.config=${login} username="reader" password="secret";`,
].join('\n')

const startMs = 300_000

function member(
  parts: AsyncDisposableStack,
  launch: () => ServerProcess,
  isReady: () => Promise<boolean>,
): Member {
  let child: ServerProcess | undefined
  parts.defer(() => child?.stop())
  return {
    start: () =>
      until(
        () => {
          // A broker exits while the session of its killed predecessor lasts.
          if (child?.hasExited !== false) child = launch()
          return isReady()
        },
        () => child!.output,
        startMs,
      ).then(() => {}),
    stop: signal => child!.stop(signal),
    signal: name => child!.signal(name),
  }
}

async function brokerSettings(host = '127.0.0.1') {
  const [admin, reader] = (await freePorts(2)).map(port => `${host}:${port}`) as [string, string]
  const listeners = `PLAINTEXT://${admin},SASL_PLAINTEXT://${reader}`
  const lines = [
    `advertised.listeners=${listeners}`,
    'sasl.enabled.mechanisms=PLAIN',
    `listener.name.sasl_plaintext.plain.sasl.jaas.config=${login} user_reader="secret";`,
    'offsets.topic.num.partitions=1',
    'log.retention.check.interval.ms=2000',
    'group.initial.rebalance.delay.ms=0',
  ]
  return { admin, reader, listeners, lines }
}

async function settingsFile(parts: AsyncDisposableStack, lines: readonly string[]): Promise<string> {
  const { path } = parts.use(await temporaryFolder())
  const file = join(path, 'server.properties')
  writeFileSync(file, [...lines, `log.dirs=${join(path, 'logs')}`, 'super.users=User:ANONYMOUS'].join('\n'))
  return file
}

async function serves(address: string): Promise<boolean> {
  await using cluster = new Cluster({ bootstrapServers: address, retryForMs: 0, logger: false })
  await cluster.refresh([]).catch(() => {})
  return cluster.brokers.values().some(({ host, port }) => `${host}:${port}` === address)
}

/** With `isStock`, the servers allow only `srvr`, which is Apache's default. */
export async function apacheEnsemble(
  parts: AsyncDisposableStack,
  { isStock = false } = {},
): Promise<Watched> {
  const servers = parts.use(await Processes.configure(3))
  const line = (id: number) =>
    `server.${id}=127.0.0.1:${servers.peerPorts(id).join(':')};127.0.0.1:${servers.port(id)}`
  await servers.setMembers(servers.ids.map(line), servers.ids)
  for (const id of isStock ? servers.ids : []) {
    const file = join(servers.folder, `zoo${id}.cfg`)
    writeFileSync(file, readFileSync(file, 'utf8').replace(/^4lw.*$/m, ''))
  }
  for (const id of servers.ids) servers.startApache(id, classpath('apache-3.9'))
  await until(
    async () => (await Promise.all(servers.ids.map(id => servers.mode(id)))).every(Boolean),
    undefined,
    startMs,
  )
  const voters = servers.ids.map(id => ({
    start: async () => {
      servers.startApache(id, classpath('apache-3.9'))
      await until(() => servers.mode(id), undefined, startMs)
    },
    stop: () => servers.kill(id),
    signal: (name: NodeJS.Signals) => servers.signal(id, name),
  }))
  return { voters, brokers: [], zookeeper: servers.clientPorts.map(port => `127.0.0.1:${port}`).join() }
}

/** Its brokers run the JMX exporter, on one port of different addresses. */
export async function apacheWithZooKeeper(parts: AsyncDisposableStack): Promise<Watched> {
  const ensemble = await apacheEnsemble(parts)
  const [metricsPort] = (await freePorts(1)) as [number]
  const all = await Promise.all(
    [1, 2].map(async id => {
      const host = `127.0.0.${id}`
      const own = await brokerSettings(host)
      const file = await settingsFile(parts, [
        ...[
          ...own.lines,
          `listeners=${own.listeners}`,
          `broker.id=${id}`,
          `zookeeper.connect=${ensemble.zookeeper}`,
        ],
        ...[
          'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
          'offsets.topic.replication.factor=2',
        ],
      ])
      const exporter = program('jmx-exporter', 'jmx_prometheus_javaagent-1.0.1.jar')
      const agent = `-javaagent:${exporter}=${host}:${metricsPort}:${pathOf('../../config/jmx-exporter.yaml')}`
      const launch = () => launchBroker('apache-3.9', file, [...testJvmFlags, agent])
      return { ...own, member: member(parts, launch, () => serves(own.admin)) }
    }),
  )
  await Promise.all(all.map(one => one.member.start()))
  return { ...ensemble, brokers: all.map(one => one.member), kafka: all[0]!, metricsPort }
}

/** Apache Kafka 3.9 as it is shipped: without an exporter or an authorizer, and with its log in a file. */
export async function stockApache(parts: AsyncDisposableStack): Promise<Watched> {
  const ensemble = await apacheEnsemble(parts, { isStock: true })
  const logFiles: Record<string, string> = {}
  const all = await Promise.all(
    [1, 2].map(async id => {
      const own = await brokerSettings()
      const file = await settingsFile(parts, [
        ...own.lines,
        `listeners=${own.listeners}`,
        `broker.id=${id}`,
        `zookeeper.connect=${ensemble.zookeeper}`,
        'offsets.topic.replication.factor=2',
      ])
      logFiles[`broker-${id}`] = `${file}.log`
      const toFile = readFileSync(pathOf('log4j.properties'), 'utf8').replace(
        'ConsoleAppender',
        'FileAppender',
      )
      writeFileSync(`${file}.log4j`, `${toFile}log4j.appender.out.File=${file}.log\n`)
      const flags = [...testJvmFlags, `-Dlog4j.configuration=file:${file}.log4j`]
      const launch = () => launchBroker('apache-3.9', file, flags)
      return { ...own, member: member(parts, launch, () => serves(own.admin)) }
    }),
  )
  await Promise.all(all.map(broker => broker.member.start()))
  return { ...ensemble, brokers: all.map(broker => broker.member), kafka: all[0]!, logFiles }
}

export async function apacheWithKRaft(parts: AsyncDisposableStack): Promise<Watched> {
  const ports = await freePorts(3)
  const common = [
    `controller.quorum.voters=${ports.map((port, index) => `${101 + index}@127.0.0.1:${port}`)}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'offsets.topic.replication.factor=2',
  ]
  const node = async (lines: readonly string[], isReady: () => Promise<boolean>) => {
    const file = await settingsFile(parts, [...common, ...lines])
    await formatStorage('apache-4.4', file)
    const flags = [...testJvmFlags, '-Dlog4j2.level=INFO']
    return member(parts, () => launchBroker('apache-4.4', file, flags), isReady)
  }
  const voters = await Promise.all(
    ports.map((port, index) =>
      node(
        ['process.roles=controller', `node.id=${101 + index}`, `listeners=CONTROLLER://127.0.0.1:${port}`],
        () => accepts(port),
      ),
    ),
  )
  const settings = [await brokerSettings(), await brokerSettings()]
  const brokers = await Promise.all(
    settings.map(({ lines, listeners, admin }, index) =>
      node([...lines, 'process.roles=broker', `node.id=${1 + index}`, `listeners=${listeners}`], () =>
        serves(admin),
      ),
    ),
  )
  await Promise.all([...voters, ...brokers].map(one => one.start()))
  return { voters, brokers, kafka: settings[0]! }
}

export async function singleNode(parts: AsyncDisposableStack): Promise<Watched> {
  const own = await brokerSettings()
  const file = await settingsFile(parts, [
    ...[
      ...own.lines,
      'process.roles=broker,controller',
      'node.id=1',
      'controller.quorum.voters=1@127.0.0.1:1',
    ],
    ...['controller.listener.names=CONTROLLER', `listeners=${own.listeners},CONTROLLER://127.0.0.1:1`],
    'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'offsets.topic.replication.factor=1',
  ])
  const launch = () => launchBroker('ours', file)
  const broker = member(parts, launch, () => serves(own.admin))
  await broker.start()
  return { voters: [], brokers: [broker], kafka: own }
}
