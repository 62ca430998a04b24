// Logs from separate machines reach the topic and the rules: from our servers, through the agent, and through
// a real shipper.
import assert from 'node:assert/strict'
import { appendFileSync, existsSync, readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { type TestContext, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { connect as connectTls } from 'node:tls'
import { Admin, Cluster, readTopics } from '@vivarium/kafka-client'
import { type LogRecord, topics } from '@vivarium/monitor'
import { ownCertificates } from '../../../../packages/cli/src/commands/up/protection.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { classpath, program, without } from '../../peers.ts'
import { linesOf, pathOf } from '../../programs.ts'
import { type Deployment, deploy } from '../../site/deploy.ts'
import type { Host } from '../../site/host.ts'
import { Pager } from '../../site/pager.ts'
import type { Service } from '../../site/service.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'

const skip = becomeOperator()
const kills = Number(process.env.KILLS ?? 50)
const markers = 100
const logFile = '/var/lib/vivarium/zookeeper.log'
const journald = '/usr/lib/systemd/systemd-journald'
const env = { VIVARIUM_MONITOR_SECRET: 'the secret of this site' }

const logsOf = (deployment: Deployment) => () =>
  deployment
    .all('monitor')
    .map(({ log }) => log.slice(-3_000))
    .join('\n\n')
const entry = (message: string) =>
  `${new Date().toISOString().replace('T', ' ').replace('.', ',').slice(0, -1)} [myid:1] - WARN  [main:Test@1] - ${message}\n`

/** The entries in `zookeeper-logs`, by server, without the duplicates that their `source` reveals. */
async function published({ client }: Deployment) {
  await using cluster = new Cluster({ ...client, logger: false })
  const all: LogRecord[] = []
  const from = [{ topic: topics.logs, last: Number.POSITIVE_INFINITY }]
  for await (const records of readTopics(cluster, from, { untilEnd: true }))
    for (const { value } of records) all.push(JSON.parse(String(value)))
  const distinct = new Map(all.map(one => [JSON.stringify([one.server, one.source]), one]))
  const byServer = Map.groupBy(distinct.values(), ({ server }) => server)
  return { byServer, duplicates: all.length - distinct.size }
}

for (const [kind, secure] of [
  ['kubernetes', true],
  ['systemd', false],
] as const)
  test(`${kind}: a log rule sends exactly one notification when only the receiver has been configured`, {
    skip,
  }, async () => {
    await using site = await NamespaceSite.start()
    await using pager = await Pager.start()
    const deployment = await deploy(site, kind, {
      secure,
      start: ['zookeeper', 'broker', 'monitor'],
      settings: { monitor: { receivers: pager.receivers } },
    })
    const { hostname } = deployment.all('zookeeper')[0]!
    const own = deployment.protection && ownCertificates(deployment.protection)
    const open = () => (own ? connectTls(2181, hostname, own) : connect(2181, hostname))
    const sockets = Array.from({ length: 70 }, () => open().on('error', () => {}))
    await pager.untilPaged('TooManyConnections', logsOf(deployment))
    for (const socket of sockets) socket.destroy()
    await until(async () => {
      const { byServer } = await published(deployment).catch(() => ({ byServer: new Map() }))
      const refusals = [...byServer.values()].flat().filter(one => /Too many connections/.test(one.message))
      return byServer.size === deployment.all('zookeeper').length && refusals.length > 0
    }, logsOf(deployment))
    const rules = pager.pages.map(({ rule }) => rule).filter(rule => /^(Log|TooMany|Standby)/.test(rule))
    assert.deepEqual(rules, ['TooManyConnections'])
  })

/** A ZooKeeper server and whatever serves its log. */
interface Source {
  host: Host
  services: Service[]
  /** All that the server has logged. */
  log(): string
  /** Makes the log gain a line with this number. */
  mark(port: number): void
}

/**
 * Both kinds of server log a connection to the election port that makes no sense, ours with the client's
 * port.
 */
function babble({ name }: Host, localPort = 0): void {
  const message = Buffer.alloc(20, 0x7f)
  message.writeBigInt64BE(-65_536n)
  // The server may be down.
  connect({ host: name, port: 3888, localPort })
    .on('error', () => {})
    .resume()
    .end(message)
}

function apacheOn(host: Host): Source {
  const server = host.service('apache', [
    ...['java', '-Xmx128m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', classpath('apache-3.9')],
    ...[`-Dlog4j.configuration=file:${pathOf('log4j-zookeeper.properties')}`, `-Dlog.file=${logFile}`],
    ...['-Dzookeeper.admin.enableServer=false', 'org.apache.zookeeper.server.quorum.QuorumPeerMain'],
    '/etc/vivarium/zoo.cfg',
  ])
  const agent = host.service('agent', ['vivarium', 'agent', '--zookeeper-log', logFile], { env })
  return {
    host,
    services: [server, agent],
    log: () => readFileSync(host.path(logFile), 'utf8'),
    mark: port => appendFileSync(host.path(logFile), entry(`a marker from /10.0.0.1:${port}: added`)),
  }
}

async function setUp(parts: AsyncDisposableStack, kind: 'ours' | 'apache') {
  const site = parts.use(await NamespaceSite.start())
  const pager = parts.use(await Pager.start())
  const ownRules = Object.fromEntries(
    Array.from({ length: markers + 4 }, (_, n) => [`Marker${n}`, { log: `from /[\\d.]+:${20_000 + n}:` }]),
  )
  const alertsFile = '/etc/vivarium/alerts.json'
  for (const host of site.hosts)
    host.write(alertsFile, JSON.stringify({ ownRules, receivers: pager.receivers }))
  const deployment = await deploy(site, 'systemd', { start: [], settings: { monitor: { alertsFile } } })
  const sources = site.hosts.map((host, index): Source => {
    const server = deployment.all('zookeeper')[index]!
    const mark = (port: number) => babble(host, port)
    return kind === 'apache' ? apacheOn(host) : { host, services: [server], log: () => server.log, mark }
  })
  const monitors = deployment.all('monitor')
  for (const step of [sources.flatMap(({ services }) => services), deployment.all('broker'), monitors]) {
    for (const service of step) Object.assign(service.env, env)
    await Promise.all(step.map(service => service.start().untilReady()))
  }
  const roleOf = async (monitor: Service) => {
    const { status, body } = await deployment.get(monitor, 9080, '/status')
    return status === 200 ? (JSON.parse(body).role as string) : null
  }
  const untilPaired = () =>
    until(async () => {
      const roles = await Promise.all(monitors.map(roleOf))
      const [active, standby] = ['active', 'standby'].map(role => monitors[roles.indexOf(role)])
      return active && standby && { active, standby }
    }, logsOf(deployment))
  /** Returns the time from the line to its page. */
  const page = async (n: number) => {
    const startedMs = performance.now()
    sources[n % sources.length]!.mark(20_000 + n)
    return (await pager.untilPaged(`Marker${n}`, logsOf(deployment))).atMs - startedMs
  }
  await untilPaired()
  return { deployment, pager, sources, monitors, untilPaired, page }
}

/** The first line that is missing from the entries, or out of order. */
function firstMissing(log: string, entries: readonly LogRecord[]): string | undefined {
  const lines = entries.flatMap(({ message, stack }) => [message, ...(stack?.split('\n') ?? [])])
  let next = 0
  return log.split('\n').find(line => {
    if (line.trim() === '') return false
    // A server that is killed may have spooled one more line than it has printed.
    const skipped = lines.slice(next, next + 3).findIndex(text => line.trimEnd().endsWith(text.trimEnd()))
    next += skipped + 1
    return skipped < 0
  })
}

function report(t: TestContext, what: string, latenciesMs: number[]): void {
  const sorted = latenciesMs.toSorted((a, b) => a - b).map(Math.round)
  t.diagnostic(
    `${what}: median ${sorted[sorted.length >> 1]} ms, slowest of ${sorted.length} ${sorted.at(-1)} ms`,
  )
}

for (const kind of ['ours', 'apache'] as const) {
  const options = { skip: skip || (kind === 'apache' && without('apache-3.9')) }

  test(`${kind}: every log line is published in order despite ${kills} process kills`, options, async t => {
    await using parts = new AsyncDisposableStack()
    const { deployment, sources, monitors } = await setUp(parts, kind)
    const babbling = setInterval(() => sources.map(({ host }) => babble(host)), 100)
    parts.defer(() => clearInterval(babbling))
    const victims = [...sources.flatMap(({ services }) => services), ...monitors]
    for (let kill = 0; kill < kills; kill++) {
      const victim = victims[(kill * 3) % victims.length]!
      await victim.kill()
      // Sometimes long enough for the other monitor to take over.
      await delay([0, 500, 5_000][kill % 3])
      await victim.start().untilReady()
      await delay(1_500)
    }
    clearInterval(babbling)
    const logs = sources.map(({ host, log }) => ({ name: host.name, text: log().replace(/.*$/, '') }))
    let problem = ''
    const { byServer, duplicates } = await until(
      async () => {
        const found = await published(deployment)
        const missing = logs.flatMap(
          ({ name, text }) => firstMissing(text, found.byServer.get(name) ?? []) ?? [],
        )
        problem = `not published: ${missing.join('\n')}`
        if (missing.length > 0) await delay(2_000)
        return missing.length === 0 && found
      },
      () => `${problem}\n${logsOf(deployment)()}`,
    )
    t.diagnostic(`${[...byServer.values()].flat().length} entries, ${duplicates} duplicates`)
  })

  test(
    `${kind}: each matching log line notifies once, even if Kafka is down or either monitor is killed`,
    options,
    async t => {
      await using parts = new AsyncDisposableStack()
      const { deployment, pager, untilPaired, page } = await setUp(parts, kind)
      const measure = async (from: number, to: number) => {
        const latencies: Promise<number>[] = []
        for (let n = from; n < to; n++, await delay(170)) latencies.push(page(n))
        return Promise.all(latencies)
      }
      report(t, 'from line to webhook', await measure(0, markers / 2))
      await Promise.all(deployment.all('broker').map(broker => broker.kill()))
      report(t, 'the same while Kafka is down', await measure(markers / 2, markers))
      const paged = () => pager.pages.map(({ rule }) => rule).filter(rule => rule.startsWith('Marker'))
      assert.equal(paged().length, markers, `${paged().length} notifications\n${logsOf(deployment)()}`)

      for (const [index, role] of (['active', 'standby', 'active'] as const).entries()) {
        const victim = (await untilPaired())[role]
        await victim.kill()
        report(t, `with the ${role} monitor killed`, [await page(markers + index)])
        victim.start()
      }
      await untilPaired()
      await page(markers + 3)
      t.diagnostic(`${paged().length - markers - 4} pages repeated`)
      assert.equal(new Set(paged()).size, markers + 4)
    },
  )
}

/** Starts the servers, and configures a single monitor that takes the log of host1 from `source`. */
function watching(site: NamespaceSite, pager: Pager, source: object): Promise<Deployment> {
  const servers = [1, 2, 3].map(id => ({ name: `host${id}`, myid: id, address: `host${id}:2181` }))
  return deploy(site, 'systemd', {
    start: ['zookeeper', 'broker'],
    settings: {
      monitor: {
        receivers: pager.receivers,
        pair: undefined,
        servers: [{ ...servers[0], ...source }, ...servers.slice(1)],
      },
    },
  })
}

const trace = 'java.io.IOException: Too many open files\n\tat org.apache.zookeeper.Test.run(Test.java:1)'
const refusal = 'Too many connections from /10.0.0.9 - max is 60'

async function untilPublished(deployment: Deployment, count: number): Promise<LogRecord[]> {
  return until(async () => {
    const entries = (await published(deployment).catch(() => null))?.byServer.get('host1') ?? []
    return entries.length >= count && entries
  }, logsOf(deployment))
}

test('the agent follows the journal through rotations and its own restart', {
  skip: skip || (!existsSync(journald) && 'needs systemd-journald'),
}, async () => {
  await using site = await NamespaceSite.start()
  await using pager = await Pager.start()
  const deployment = await watching(site, pager, { logAddress: 'host1:9191' })
  const [host, monitor] = [site.hosts[0]!, deployment.all('monitor')[0]!]
  host.write('/etc/machine-id', `${'ab'.repeat(16)}\n`)
  host.service('journald', [journald]).start()
  await until(() => existsSync(host.path('/run/systemd/journal/socket')))
  const log = async (text: string) => {
    for (const line of text.trimEnd().split('\n')) {
      host.write('/tmp/entry', `MESSAGE=${line}\nOBJECT_SYSTEMD_UNIT=zookeeper.service\n`)
      linesOf(await host.exec('logger', '--journald=/tmp/entry'))
    }
  }
  const command = 'vivarium agent --zookeeper-unit zookeeper --listen :9191 --spool /var/lib/vivarium/agent'
  const agent = host.service('agent', command.split(' '), { env }).start()
  Object.assign(monitor.env, env)
  monitor.start()
  await log(entry('before'))
  await untilPublished(deployment, 1)
  linesOf(await host.exec('journalctl', '--rotate'))
  await log(entry('after a rotation'))
  await untilPublished(deployment, 2)
  await agent.kill()
  linesOf(await host.exec('journalctl', '--rotate'))
  await log(entry('while the agent is down'))
  agent.start()
  await log(entry(refusal))
  await pager.untilPaged('TooManyConnections', () => agent.log + monitor.log)
  assert.deepEqual(
    (await untilPublished(deployment, 4)).map(({ message }) => message),
    ['before', 'after a rotation', 'while the agent is down', refusal],
  )
})

test('lines that the OpenTelemetry Collector ships raise alerts, and keep their stack traces', {
  skip: skip || without('collector'),
}, async () => {
  await using site = await NamespaceSite.start()
  await using pager = await Pager.start()
  const deployment = await watching(site, pager, { logTopic: { topic: 'otlp_logs' } })
  const host = site.hosts[0]!
  await using cluster = new Cluster(deployment.client)
  await new Admin(cluster).createTopics([{ name: 'otlp_logs', partitions: 1, replicationFactor: 3 }])
  const config = {
    receivers: { filelog: { include: [logFile], start_at: 'beginning', resource: { 'host.name': 'host1' } } },
    exporters: {
      kafka: { brokers: deployment.bootstrapServers.split(','), logs: { encoding: 'otlp_json' } },
    },
    service: {
      pipelines: { logs: { receivers: ['filelog'], exporters: ['kafka'] } },
      telemetry: { metrics: { level: 'none' } },
    },
  }
  host.write('/etc/collector.yaml', JSON.stringify(config))
  host.write(logFile, entry('first'))
  const collector = host.service('collector', [
    program('collector', 'collector'),
    '--config=file:/etc/collector.yaml',
  ])
  collector.start()
  deployment.all('monitor')[0]!.start()
  await untilPublished(deployment, 1).catch((error: Error) =>
    assert.fail(`${error.message}\n${collector.log}`),
  )
  appendFileSync(host.path(logFile), `${entry('Unexpected exception')}${trace}\n${entry(refusal)}`)
  const { labels } = await pager.untilPaged('TooManyConnections', logsOf(deployment))
  assert.equal(labels.server, 'host1')
  assert.deepEqual(
    (await untilPublished(deployment, 3)).map(({ message, stack }) => [
      message,
      stack?.replace(/\n\s*/, '\n\t'),
    ]),
    [
      ['first', undefined],
      ['Unexpected exception', trace],
      [refusal, undefined],
    ],
  )
})
