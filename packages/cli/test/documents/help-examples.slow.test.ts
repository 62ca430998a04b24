// Runs every example of every help text in a shell, on one cluster. Only addresses, absolute paths and large
// counts are replaced.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, extname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { SharedConfig } from '@vivarium/zookeeper-client/recipes'
import { freeBasePort, freePort } from '../../../test-support/src/free-ports.ts'
import { until } from '../../../test-support/src/until.ts'
import { commands } from '../../src/commands/index.ts'
import { ownProcesses, readProc } from '../../src/process-list.ts'
import { webhookReceiver } from '../listeners.ts'
import { runCommand } from '../run-command.ts'
import { commandFolder, RunningCluster } from '../running-cluster.ts'

const root = fileURLToPath(new URL('../../../..', import.meta.url))
/** This timeout serves only to end a test that hangs. */
const timeoutMs = 180_000

/** Examples that run until they are interrupted, and the output that shows that they work. */
const endless: [example: RegExp, output: RegExp][] = [
  [/(^|&& )vivarium up\b/, /Ready after/],
  [/^vivarium watch(?!.*--write-config)/, /The dashboard is at/],
  [/^vivarium registry/, /is listening at/],
  [/^vivarium agent --(zookeeper|broker)-log/, /Serving the log/],
  [/^vivarium logs --follow/, / INFO /],
  [/^vivarium top --json/, /"topics"/],
  [/^(vivarium (consume|take)|kafka-console-(share-)?consumer)/, /order \d/],
  [/^kafka-verifiable-consumer/, /records_consumed/],
  [/^kafka-verifiable-producer.* --throughput/, /producer_send_success/],
  [/^kafka-replica-verification/, /verification process is started/],
  [/^vivarium zookeeper-server-start/, /binding to port/],
  [/^vivarium kafka-server-start/, /Kafka Server started/],
  [/^vivarium (monitor|dashboard|schema-registry)-start/, / INFO /],
]

/**
 * Examples that need a situation which this cluster is not in, each with the output that must report this.
 */
const refused: [example: RegExp, output: RegExp][] = [
  [/^vivarium restore \/\S+ --dry-run/, /^Nothing was restored/m],
  [/^vivarium rewind/, /has no backup from before/],
  [/^vivarium mirror --source/, /are the same cluster/],
  [/^vivarium mirror promote/, /This cluster has no mirror/],
  [/^vivarium restore orders/, /remote storage/i],
  [/^vivarium skip-damaged(?!.*--dry-run)/, /Nothing of orders-0 was skipped/],
  [/^vivarium agent --zookeeper-unit/, /journal|Serving the log/],
  [/^vivarium zk restore .* --at (10m|1d|2026)/, /The history reaches back only to/],
  [/^kafka-delegation-tokens/, /DELEGATION_TOKEN_REQUEST_NOT_ALLOWED/],
  [/^kafka-transactions.sh .* abort/, /open transaction/],
  [/^kafka-leader-election.sh .* unclean/, /^$|[Vv]alid replica|election/],
  // The snapshot is from the ensemble's first start.
  [/^zkSnapshotRecursiveSummaryToolkit.sh .* \/brokers/, /\/brokers\/topics/],
  [/^zkServer.sh --config/, /no zookeeper to stop/],
]

/** These commands change the cluster that the others use, so their examples come last, in this order. */
const lastCommands = ['drain', 'undelete', 'restart', 'kill', 'down']

const folder = mkdtempSync(join(tmpdir(), 'vivarium-examples-'))
const at = (path: string) => join(folder, path)
/** The examples that have run. Some commands show the same example. */
const seen = new Set<string>()
const cleanUp = new AsyncDisposableStack()
let cluster: RunningCluster
let webhookUrl: string
/** The zxid of a transaction in the log that the examples call `log.100000001`. */
let loggedZxid: string

function write(path: string, content: string | object): void {
  mkdirSync(dirname(at(path)), { recursive: true })
  writeFileSync(at(path), typeof content === 'string' ? content : JSON.stringify(content))
}

before(async () => {
  cleanUp.defer(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }))
  cleanUp.defer(killServersOfExamples)
  const receiver = cleanUp.adopt(await webhookReceiver(), receiver => void receiver.close())
  webhookUrl = receiver.url
  const withAcls = 'authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:ANONYMOUS'
  write(
    'own-config/server.properties',
    `${readFileSync(join(root, 'config/server.properties'))}\n${withAcls}\n`,
  )
  const options = [
    '--brokers',
    '4',
    '--config',
    at('own-config'),
    '--webhook',
    webhookUrl,
    '--restart-delay',
    '0',
  ]
  cluster = cleanUp.use(await RunningCluster.startOn(at('tmp/b'), ...options))
  const local = {
    bootstrapServers: `${cluster.bootstrapServers}`,
    zookeeper: cluster.zookeeperConnect,
    schemaRegistry: `http://127.0.0.1:${cluster.dashboardPort + 1}`,
  }
  write('clusters.json', { local, production: local })
  await fillCluster()
  await writeFiles()
})
after(() => cleanUp.disposeAsync())

/**
 * Creates the topics, groups and znodes that the examples name, and keeps producing, so that every consumer
 * has something to print.
 */
async function fillCluster(): Promise<void> {
  const kafka = cleanUp.use(new Cluster({ bootstrapServers: cluster.bootstrapServers, logger: false }))
  const topics = ['orders', 'uploads', 'numbers', 'latency']
  await new Admin(kafka).createTopics(topics.map(name => ({ name, partitions: 6, replicationFactor: 3 })))
  const producer = new Producer(kafka)
  const send = (count: number) =>
    producer.send(
      ['orders', 'uploads'].flatMap(topic =>
        Array.from({ length: count }, (_, index) => ({ topic, partition: 0, value: `order ${index}` })),
      ),
    )
  await send(1_200)
  const stop = new AbortController()
  const producing = (async () => {
    // The last examples kill and stop the brokers. The consumers' examples fail if records are missing before
    // that.
    while (await sleep(300, true, { signal: stop.signal }).catch(() => false)) void send(1).catch(() => {})
  })()
  cleanUp.defer(() => {
    stop.abort()
    return producing
  })
  await new Admin(kafka).createTopics([{ name: 'failed-orders', partitions: 1 }])
  const headers = { '__streams.errors.topic': 'orders', '__streams.errors.partition': '0' }
  await producer.send(['first', 'second'].map(value => ({ topic: 'failed-orders', value, headers })))
  await new Admin(kafka).alterConsumerGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1 }])
  await using zk = await ZooKeeper.connect(cluster.zookeeperConnect)
  await zk.createRecursive('/app/config', 'blue')
  await using _ = await SharedConfig.open(zk, '/config/database', { host: 'db1', port: 5432 })
}

async function writeFiles(): Promise<void> {
  const own = (path: string) => readFileSync(join(cluster.folder, path), 'utf8')
  const brokers = `bootstrap.servers=${cluster.bootstrapServers}\n`
  for (const name of ['client.properties', 'anna.properties']) write(name, brokers)
  write('orders.json', '{"item":"tea"}\n')
  write('payment.avsc', { type: 'record', name: 'Payment', fields: [] })
  write('topics.json', { version: 1, topics: [{ topic: 'orders' }] })
  write('moves.json', { version: 1, partitions: [{ topic: 'numbers', partition: 0, replicas: [0, 1, 2] }] })
  write('partitions.json', { partitions: [{ topic: 'orders', partition: 0 }] })
  write('tmp/alerts.json', { receivers: [{ url: webhookUrl }] })
  write('etc/vivarium/monitor.json', own('config/monitor.json'))
  for (const path of ['var/log/zookeeper/zookeeper.log', 'opt/kafka/logs/server.log']) write(path, '')
  const log = own('logs/server-1.log')
  write('var/log/zookeeper/zookeeper.log', log)
  writeFileSync(at('zookeeper.log.1.gz'), gzipSync(log))
  write('.config/fish/completions/vivarium.fish', '')
  write('monitor.json', {
    ...JSON.parse(own('config/monitor.json')),
    http: undefined,
    stateDirectory: at('monitor'),
  })
  write('dashboard.json', { ...JSON.parse(own('config/dashboard.json')), port: await freePort() })
  const registry = `kafkastore.bootstrap.servers=${cluster.bootstrapServers}\nlisteners=http://127.0.0.1:${await freePort()}\n`
  for (const path of ['schema-registry.properties', 'etc/schema-registry/schema-registry.properties'])
    write(path, registry)

  const zooKeeper = async (dataDir: string) =>
    `${readFileSync(join(root, 'config/zoo.cfg'))}\ndataDir=${at(dataDir)}\nclientPort=${await freePort()}\n`
  write('zoo.cfg', await zooKeeper('single'))
  write('conf/zoo.cfg', await zooKeeper('by-script'))
  write('conf/zoo3.cfg', await zooKeeper('third'))
  write('etc/zookeeper/zoo2.cfg', await zooKeeper('second'))
  write('config/zoo.cfg', await zooKeeper('data/zookeeper'))
  const broker = async (logDirs: string) =>
    `${readFileSync(join(root, 'config/server.properties'))}\nlog.dirs=${at(logDirs)}\nlisteners=PLAINTEXT://127.0.0.1:${await freePort()}\nzookeeper.connect=${cluster.zookeeperConnect}/other\n`
  write('server.properties', await broker('single-broker'))
  write('config/server.properties', await broker('formatted'))
  write('etc/kafka/server.properties', await broker('examined'))

  const zooKeeperData = join(cluster.folder, 'server-1')
  for (const path of ['var/lib/zookeeper', 'data/zookeeper', 'logs/zookeeper', 'data'])
    cpSync(join(zooKeeperData, 'version-2'), at(`${path}/version-2`), { recursive: true })
  const [snapshot] = globSync(join(zooKeeperData, 'version-2/snapshot.*'))
  for (const path of ['data/version-2/snapshot.100000005', 'snapshot.100000005', 'snapshot.200000001'])
    cpSync(snapshot!, at(path))
  // The examples use `log.100000001`. A log is named after its first zxid, which depends on how the first
  // election went, so copy the real log to that name.
  const [transactionLog] = globSync(join(zooKeeperData, 'version-2/log.*'))
  cpSync(transactionLog!, at('data/version-2/log.100000001'))
  loggedZxid = `0x${extname(transactionLog!).slice(1)}`
  // Any partition of the offsets topic will do, but only those with records have files.
  for (const [pattern, name] of [
    ['orders-0', 'orders-0'],
    ['__consumer_offsets-*', '__consumer_offsets-3'],
  ]) {
    const [segment] = globSync(join(cluster.folder, `broker-*/${pattern}/*.log`))
    cpSync(dirname(segment!), at(`data/${name}`), { recursive: true })
  }
}

const deleteOrders = 'vivarium topics delete orders && until vivarium undelete orders --dry-run; do :; done'

/** The steps that an example takes for granted. */
const preparations: [example: RegExp, command: string][] = [
  [/^vivarium undelete orders/, deleteOrders],
  [/^vivarium undelete purge/, deleteOrders],
  [/^vivarium ok-to-stop broker-1 server-2/, 'until vivarium ok-to-stop broker-1; do :; done'],
  [/^vivarium (restart|kill) leader/, 'until vivarium ok-to-stop server-1; do :; done'],
]

/** Replaces the addresses, paths and names in an example with values that work in this test. */
async function localized(example: string): Promise<string> {
  // Ports are leased until this process exits, so only examples that listen get any.
  const listens = /vivarium up\b|^vivarium (watch|registry|agent)/.test(example)
  const base = listens ? await freeBasePort() : 0
  const data = `--data '${cluster.folder}'`
  const ownPorts = `--zookeeper-port ${base} --kafka-port ${base + 10} --dashboard-port ${base + 20}`
  const replacements: [RegExp, string][] = [
    [/ +# .*/, ''],
    [/(?<=^|[ =])\/(?=(mnt|tmp|etc|var|opt|logs|data)\/)/g, `${folder}/`],
    [/s3:\/\/backups/, at('bucket')],
    [/(127\.0\.0\.1|k1|kafka1|old1):909[23](,k2:9092)?/g, cluster.bootstrapServers[0]!],
    [/z1:2181,\S+|127\.0\.0\.1:2181(,127\.0\.0\.1:2182)?|zk[12]:2181/g, `127.0.0.1:${cluster.zookeeperPort}`],
    [/https:\/\/alerts\.example\.com\//, webhookUrl],
    [/10\.0\.0\.7:9181/, `127.0.0.1:${base}`],
    [/(?<=--chop --zxid )\S+/, loggedZxid],
    [/--port 8091/, `--port ${base}`],
    // The defaults are the data directory and the ports of `npm start`, which tests must not touch.
    [
      /^vivarium (status|kill|restart|down|alerts|rules|logs|maintenance|users)\b(?!.*--(data|monitor|cluster))/,
      `$& ${data}`,
    ],
    [/vivarium up\b.*/, `$& --data ${at(`up-${base}`)} ${ownPorts} --ready-timeout 3min`],
    [/^vivarium watch(?! watch.json)/, `$& --data ${at(`watch-${base}`)} --port ${base}`],
    [/^vivarium registry(?=.* --(bootstrap-server))/, `$& --port ${base}`],
    [/^vivarium agent(?!.*--listen)/, `$& --listen 127.0.0.1:${base}`],
    [
      /^vivarium zk (?=history|restore)(?!.*--(backup|data-dir))(.*)/,
      `$& --data-dir ${at('var/lib/zookeeper')}`,
    ],
    [/^vivarium zk (?!history|restore|settings)|\| zkCli.sh/, `$& -server ${cluster.zookeeperConnect} `],
    // The servers of other tests get this signal, too, and ignore it.
    [/^(SIGNAL=KILL )?(?=(vivarium )?\S+-server-stop)/, 'SIGNAL=WINCH '],
    // The cluster has these topics already.
    [/(?<=create.* )(orders|zookeeper-logs)\b/, `$1-${seen.size}`],
    [/(?<=(records|messages) )100000\b/, '1000'],
    [/(?<=latency )10000\b/, '20'],
    [/^vivarium bench( .*)?--seconds 20/, 'vivarium bench$1'],
    [/^vivarium bench/, '$& --seconds 1'],
    // A machine need not have a journal, jq or ncdu.
    [/^journalctl .*(?= \|)/, `cat ${at('var/log/zookeeper/zookeeper.log')}`],
    [/ \| (jq|ncdu) .*/, ''],
    // Only zsh can evaluate this script.
    [/^eval "\$\((.* zsh)\)"/, '$1'],
    [/ …$/, ' AAAA'],
  ]
  return replacements.reduce((text, [pattern, replacement]) => text.replace(pattern, replacement), example)
}

/**
 * Runs a command line until it exits, or until its output matches. Returns the exit code, which is null for a
 * match.
 */
async function shell(line: string, isWorking?: RegExp): Promise<{ code: number | null; output: string }> {
  const env = {
    ...process.env,
    PATH: `${commandFolder}${delimiter}${process.env.PATH}`,
    HOME: folder,
    VIVARIUM_CLUSTERS: at('clusters.json'),
    VIVARIUM_MONITOR_SECRET: 'the secret of this test',
    ZOOCFGDIR: at('conf'),
    ZOO_LOG_DIR: at('logs'),
    KAFKA_CLUSTER_ID: 'MkU3OEVBNTcwNTJENDM2Qk',
  }
  const child = spawn('bash', ['-o', 'pipefail', '-c', line], { cwd: folder, env, detached: true })
  // A tool may exit without reading what the user types.
  child.stdin
    .on('error', () => {})
    .end(/ --(remove|chop|recover)/.test(line) ? 'y\n' : 'typed: by the user\n')
  let output = ''
  let code: number | null | undefined
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (output += text))
  child.once('close', exitCode => (code = exitCode))
  try {
    await until(
      () => code !== undefined || isWorking?.test(output),
      () => `${line} hangs:\n${output}`,
      timeoutMs,
    )
    return { code: code ?? null, output }
  } finally {
    if (code === undefined) process.kill(-child.pid!, 'SIGTERM')
    await until(() => code !== undefined, `${line} stops`, timeoutMs)
  }
}

/** Kills the servers that examples have left in the background. */
function killServersOfExamples(): void {
  for (const { pid } of ownProcesses().filter(({ pid }) => isInBackground(pid))) process.kill(pid, 'SIGKILL')
}

function isInBackground(pid: number): boolean {
  const environment = readProc(pid, 'environ').split('\0')
  return (
    environment.includes(`HOME=${folder}`) &&
    environment.some(entry => entry.startsWith('VIVARIUM_LOG_FILE='))
  )
}

async function tryExample(example: string): Promise<void> {
  const [, isWorking] = endless.find(([pattern]) => pattern.test(example)) ?? []
  const [, refusal] = refused.find(([pattern]) => pattern.test(example)) ?? []
  const [, preparation] = preparations.find(([pattern]) => pattern.test(example)) ?? []
  if (preparation !== undefined) assert.equal((await shell(preparation)).code, 0, preparation)
  if (example.startsWith('vivarium down') && cluster.pid('server-1') === null) await cluster.start()
  const line = await localized(example)
  const { code, output } = await shell(line, isWorking ?? (/ agent /.test(example) ? refusal : undefined))
  if (refusal !== undefined) assert.match(output, refusal, `${line}\n${output}`)
  else assert.ok(code === 0 || isWorking?.test(output), `${line}\nexit code ${code}\n${output}`)
  if (example.includes('-daemon')) {
    await until(
      () => ownProcesses().some(({ pid }) => isInBackground(pid)),
      'the server runs in the background',
    )
    killServersOfExamples()
  }
}

const order = (name: string) => lastCommands.indexOf(name)
const skip =
  process.platform !== 'linux' && 'needs /proc to find the servers that it leaves in the background'
for (const [name, { aliases }] of [...commands].sort(([a], [b]) => order(a) - order(b)))
  test(`the examples in the help of ${name} work`, { skip }, async t => {
    for (const called of [name, ...aliases]) {
      const { stdout } = await runCommand(called, ['--help'], '', { isShortName: called !== name })
      const examples = stdout
        .split('\nExamples:\n')[1]!
        .split('\n\n')[0]!
        .split('\n')
        .map(line => line.trim())
      for (const example of examples.filter(line => !seen.has(line))) {
        seen.add(example)
        await t.test(example, () => tryExample(example))
      }
    }
  })
