// Runs the installed package as the image and the systemd units do, without a container or systemd.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { freePorts } from '../packages/test-support/src/free-ports.ts'
import { until } from '../packages/test-support/src/until.ts'
import { buildAndInstall } from './release/install.ts'

const folder = mkdtempSync(join(tmpdir(), 'image-'))
let project = ''
/** The entry point of a container. */
let image = ''

before(async () => {
  project = await buildAndInstall(folder)
  const [, target] = /ln -s (\S+) start\.mjs/.exec(readFileSync('deploy/docker/Dockerfile', 'utf8'))!
  image = join(project, 'start.mjs')
  symlinkSync(target!, image)
})

after(() => rmSync(folder, { recursive: true, force: true }))

test('the start commands of the image and of the systemd units run the installed servers', async () => {
  const [client, server, serverPages, broker, brokerPages, other, otherPages, dashboard, registry, second] =
    await freePorts(10)
  assert.match(
    readFileSync('deploy/docker/Dockerfile', 'utf8'),
    /ENTRYPOINT \["tini", "-s", "--", "node", "--max-semi-space-size=4", "\/opt\/vivarium\/start.mjs"\]/,
  )
  const write = (name: string, lines: readonly string[]) =>
    writeFileSync(join(folder, name), lines.join('\n'))
  write('zoo.cfg', [`dataDir=${folder}/unit`, `clientPort=${server}`, `admin.serverPort=${serverPages}`])
  write('server.properties', [
    'broker.id=7',
    `listeners=PLAINTEXT://127.0.0.1:${other}`,
    `log.dirs=${folder}/unit-broker`,
    `zookeeper.connect=127.0.0.1:${client}`,
    `vivarium.http.port=${otherPages}`,
  ])
  write('schema-registry.properties', [
    `listeners=http://127.0.0.1:${second}`,
    `kafkastore.bootstrap.servers=127.0.0.1:${broker}`,
  ])
  const watched = {
    servers: [{ name: 'one', address: `127.0.0.1:${client}` }],
    bootstrapServers: [`127.0.0.1:${broker}`],
  }
  write('dashboard.json', [JSON.stringify({ port: dashboard, ...watched })])
  write('monitor.json', [JSON.stringify({ stateDirectory: join(folder, 'monitor'), ...watched })])
  write('alerts.json', ['{ "receivers": [{ "url": "http://127.0.0.1:1/" }] }'])
  // The root folder of a new disk is not empty.
  mkdirSync(join(folder, 'broker', 'lost+found'), { recursive: true })
  const started = [
    launch([image, 'zookeeper'], {
      VIVARIUM_DATA: join(folder, 'zookeeper'),
      ZOO_CFG_EXTRA: `clientPort=${client} admin.enableServer=false`,
    }),
    launch([image, 'broker'], {
      VIVARIUM_DATA: join(folder, 'broker'),
      VIVARIUM_HTTP_PORT: String(brokerPages),
      KAFKA_ZOOKEEPER_CONNECT: `127.0.0.1:${client}`,
      KAFKA_LISTENERS: `PLAINTEXT://127.0.0.1:${broker}`,
    }),
    launch([image, 'registry'], {
      VIVARIUM_DATA: join(folder, 'registry'),
      SCHEMA_REGISTRY_LISTENERS: `http://127.0.0.1:${registry}`,
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: `127.0.0.1:${broker}`,
    }),
    launch([image, 'monitor'], {
      VIVARIUM_DATA: join(folder, 'image-monitor'),
      ZOOKEEPER_SERVERS: `127.0.0.1:${client}`,
      BOOTSTRAP_SERVERS: `127.0.0.1:${broker}`,
      ALERTS_FILE: join(folder, 'alerts.json'),
    }),
    ...['zookeeper-server', 'broker', 'registry', 'monitor', 'dashboard'].map(unit =>
      launch(unitCommand(unit)),
    ),
  ]
  const ready = [brokerPages, serverPages, otherPages].map(port => `${port}/ready`)
  const registries = [registry, second].map(port => `${port}/schemas/types`)
  for (const url of [...ready, ...registries, `${dashboard}/`])
    await untilStarted(`http://127.0.0.1:${url} answers`, started, () => isServed(`http://127.0.0.1:${url}`))
  await untilStarted('the monitor works', started, () =>
    started.some(({ output }) => /Watching one/.test(output())),
  )
  await untilStarted('the monitor of the image knows its receivers', started, () =>
    started.some(({ output }) => /alerts\.json is in effect/.test(output())),
  )
  // The processes get SIGTERM directly, and stop one after another, because the broker needs its ZooKeeper
  // server for that.
  for (const { process, output } of started.reverse()) {
    process.kill('SIGTERM')
    if (process.exitCode === null) await once(process, 'exit')
    assert.equal(process.exitCode, 0, output())
  }
})

test('a container that is stopped while its server is loading exits cleanly', async () => {
  const data = join(folder, 'hasty')
  const [client] = await freePorts(1)
  const started = launch([image, 'zookeeper'], {
    VIVARIUM_DATA: data,
    ZOO_CFG_EXTRA: `clientPort=${client} admin.enableServer=false`,
  })
  await untilStarted('it has begun', [started], () => existsSync(join(data, 'zookeeper.conf')))
  started.process.kill('SIGTERM')
  if (started.process.exitCode === null) await once(started.process, 'exit')
  assert.equal(started.process.exitCode, 0, started.output())
})

test('the dashboard of the image logs an address that any browser opens', async () => {
  const [port] = await freePorts(1)
  const started = launch([image, 'dashboard'], {
    VIVARIUM_DATA: join(folder, 'dashboard'),
    VIVARIUM_HTTP_PORT: String(port),
    ZOOKEEPER_SERVERS: '127.0.0.1:1',
    BOOTSTRAP_SERVERS: '127.0.0.1:1',
  })
  const address = () => /Serving (http:\/\/localhost:\S+)/.exec(started.output())?.[1]
  await untilStarted('it serves', [started], () => address() !== undefined)
  const token = readFileSync(join(folder, 'dashboard', 'dashboard-token'), 'utf8').trim()
  assert.ok(!started.output().includes(token))
  const page = await fetch(`${address()}?token=${token}`, { redirect: 'manual' })
  assert.equal(page.headers.get('location'), '/')
  started.process.kill('SIGTERM')
  await once(started.process, 'exit')
})

/**
 * The command of a systemd unit, with this test's folders in place of `/opt/vivarium` and `/etc/vivarium`.
 */
function unitCommand(name: string): string[] {
  const unit = readFileSync(`deploy/systemd/vivarium-${name}.service`, 'utf8')
  const [program, ...words] = /^ExecStart=(.*)$/m.exec(unit)![1]!.split(' ')
  assert.equal(program, '/usr/bin/node')
  return words.map(word => word.replace('/opt/vivarium', project).replace('/etc/vivarium', folder))
}

function launch(args: readonly string[], more: NodeJS.ProcessEnv = {}) {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...more },
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  let text = ''
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      text += chunk
    })
  after(() => child.kill('SIGKILL'))
  return { process: child, output: () => text }
}

function untilStarted(
  what: string,
  started: readonly ReturnType<typeof launch>[],
  isTrue: () => boolean | Promise<boolean>,
): Promise<true> {
  return until(
    isTrue,
    () => `not true after a minute: ${what}\n${started.map(({ output }) => output()).join('\n')}`,
  )
}

/** Whether a page returns status 200. */
function isServed(url: string): Promise<boolean> {
  return fetch(url).then(
    ({ ok }) => ok,
    () => false,
  )
}
