import assert from 'node:assert/strict'
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { freePort } from '../../test-support/src/free-ports.ts'
import { RunningCluster } from './running-cluster.ts'

// Runs every expression of the dashboard for Grafana on a real Prometheus server.

const skip = spawnSync('prometheus', ['--version']).error !== undefined && 'Prometheus is not installed'
const files = new URL('../../../deploy/prometheus/', import.meta.url)

let cluster: RunningCluster
let prometheus: ChildProcess
let origin: string
let folder: string

before(async () => {
  if (skip) return
  cluster = await RunningCluster.start()
  folder = await mkdtemp(join(tmpdir(), 'vivarium-prometheus-'))
  const example = await readFile(new URL('prometheus.yml', files), 'utf8')
  const settings = example
    .replace('10s', '1s')
    .replace(
      /127\.0\.0\.1:1009(\d)/g,
      (_, last) => `127.0.0.1:${cluster.kafkaPort + 1000 + Number(last) - 2}`,
    )
    .replace(
      /127\.0\.0\.1:318(\d)/g,
      (_, last) => `127.0.0.1:${cluster.zookeeperPort + 1000 + Number(last) - 1}`,
    )
    .replace('127.0.0.1:8080', `127.0.0.1:${cluster.dashboardPort}`)
  await writeFile(join(folder, 'prometheus.yml'), settings)
  const address = `127.0.0.1:${await freePort()}`
  origin = `http://${address}`
  const options = { 'config.file': join(folder, 'prometheus.yml'), 'storage.tsdb.path': join(folder, 'data') }
  prometheus = spawn(
    'prometheus',
    [
      ...Object.entries(options).map(([name, value]) => `--${name}=${value}`),
      `--web.listen-address=${address}`,
    ],
    { stdio: 'ignore' },
  )
})

after(async () => {
  // A graceful shutdown would write to the folder while it is removed.
  prometheus?.kill('SIGKILL')
  await cluster?.[Symbol.asyncDispose]()
  if (folder !== undefined) await rm(folder, { recursive: true, force: true })
})

interface Result {
  metric: Record<string, string>
  value: [number, string]
}

/** Asks until there is a result: rates need two scrapes. */
async function resultOf(expression: string): Promise<Result[]> {
  const url = `${origin}/api/v1/query?${new URLSearchParams({ query: expression })}`
  for (const deadline = performance.now() + 45_000; ; await delay(250)) {
    const answer = await fetch(url).then(
      // While it starts, it refuses connections, and then responds with 503 and plain text.
      response =>
        response.status === 503
          ? null
          : (response.json() as Promise<{ error?: string; data?: { result: Result[] } }>),
      () => null,
    )
    assert.equal(answer?.error, undefined, expression)
    if (answer?.data !== undefined && answer.data.result.length > 0) return answer.data.result
    assert.ok(performance.now() < deadline, `no data: ${expression}`)
  }
}

test('every panel of the Grafana dashboard has data, and groups have their lag', { skip }, async () => {
  await using kafka = new Cluster({ bootstrapServers: cluster.bootstrapServers })
  await new Admin(kafka).createTopics([{ name: 'orders', partitions: 1 }])
  const producer = new Producer(kafka)
  await producer.send([1, 2, 3, 4].map(total => ({ topic: 'orders', value: `${total}` })))
  producer.stop()
  await new Admin(kafka).alterConsumerGroupOffsets('shop', [{ topic: 'orders', partition: 0, offset: 1 }])
  const dashboard = JSON.parse(await readFile(new URL('grafana.json', files), 'utf8')) as {
    panels: { title: string; targets?: { expr: string }[] }[]
  }
  const expressions = dashboard.panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr))
  assert.ok(expressions.length > 15)
  await Promise.all(expressions.map(text => resultOf(text.replaceAll('$__rate_interval', '30s'))))
  const [lag] = await resultOf('kafka_consumergroup_lag{consumergroup="shop"}')
  assert.equal(lag?.value[1], '3')
})

test('the dashboard counts its programming errors', { skip }, async () => {
  const [bugs] = await resultOf(`vivarium_bugs_total{instance="127.0.0.1:${cluster.dashboardPort}"}`)
  assert.equal(bugs?.value[1], '0')
})
