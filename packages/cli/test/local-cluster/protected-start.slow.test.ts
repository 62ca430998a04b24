// `npm start -- --secure`: access for the owner, and none for other users of the machine.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { promisify } from 'node:util'
import type { MetricsRecord } from '@vivarium/monitor'
import { assertClosed, portsProgram } from '../../../test-support/src/open-ports.ts'
import { protectionIn } from '../../src/commands/up/protection.ts'
import { localRegistryUrl } from '../../src/kafka-tools/find-registry.ts'
import { readClusterFile } from '../../src/local-cluster/cluster-file.ts'
import { clientFilesIn, protectionFile, protectionFolder } from '../../src/local-cluster/protection-files.ts'
import { runCommand } from '../run-command.ts'
import { failingStart, RunningCluster, runTool } from '../running-cluster.ts'

const folder = mkdtempSync(join(tmpdir(), 'vivarium-protected-'))
let cluster: RunningCluster

before(async () => {
  process.env.VIVARIUM_CLUSTERS = join(folder, 'clusters.json')
  cluster = await RunningCluster.startOn(join(folder, 'data'), '--secure')
})
after(async () => {
  await cluster?.[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true, force: true })
})

/** Sends a text without TLS, and returns the response. */
function sayPlainly(port: number, text: string): Promise<string> {
  return new Promise((resolve, reject) => {
    let answer = ''
    const socket = connect({ host: '127.0.0.1', port }, () => socket.write(text))
    socket.on('data', chunk => {
      answer += chunk.toString('latin1')
    })
    socket.on('error', (error: NodeJS.ErrnoException) =>
      error.code === 'ECONNRESET' ? resolve(answer) : reject(error),
    )
    socket.on('close', () => resolve(answer))
  })
}

/** Sends a request over TLS, but without a certificate. */
function ask(
  port: number,
  path: string,
  headers: Record<string, string> = {},
  method = 'GET',
): Promise<{ status: number; text: string; cookie: string }> {
  return new Promise((resolve, reject) => {
    const options = {
      host: '127.0.0.1',
      port,
      path,
      headers,
      method,
      rejectUnauthorized: false,
      agent: false,
    }
    const sent = request(options, response => {
      let text = ''
      response.on('data', chunk => {
        text += chunk
      })
      response.on('end', () =>
        resolve({ status: response.statusCode!, text, cookie: response.headers['set-cookie']?.[0] ?? '' }),
      )
    })
    sent.on('error', reject)
    sent.end()
  })
}

test('no port can be read or written without the login', async () => {
  const { zookeeperPort, kafkaPort, dashboardPort } = cluster
  const http = 'GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n'
  await assert.rejects(sayPlainly(zookeeperPort, 'mntr'), { code: 'ECONNREFUSED' })
  for (const port of [zookeeperPort + 100, zookeeperPort + 1000, kafkaPort, kafkaPort + 1000])
    assert.doesNotMatch(await sayPlainly(port, http), /HTTP/)
  for (const port of [zookeeperPort + 1000, kafkaPort + 1000]) await assert.rejects(ask(port, '/metrics'))
  assert.match(await sayPlainly(dashboardPort, http), /^HTTP\/1\.1 308 .*location: https:/is)
  const topics = await runCommand('kafka-topics', ['--list', '--bootstrap-server', `127.0.0.1:${kafkaPort}`])
  assert.equal(topics.exitCode, 1)
  assert.match(topics.stdout, /expects TLS\. Fix: give the tool a file/)
})

test('every open port is known, and gives nothing to a client without credentials', {
  skip: process.platform !== 'linux',
}, async () => {
  const { zookeeperPort, kafkaPort, dashboardPort } = cluster
  const { supervisorPid, processes } = readClusterFile(cluster.folder)!
  const program = portsProgram({
    host: '127.0.0.1',
    pids: [supervisorPid, ...processes.map(({ pid }) => pid!)],
  })
  const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program])
  const settingsOf = (name: string) => readFileSync(join(cluster.folder, 'config', name), 'utf8')
  const members = [...settingsOf('server-1.cfg').matchAll(/^server\.\d+=[^:]+:(\d+):(\d+)/gm)]
  const firstPorts = [zookeeperPort + 100, zookeeperPort + 1000, kafkaPort, kafkaPort + 1000]
  const leader = members[Number((await cluster.leader()).at(-1)) - 1]!
  assertClosed(stdout, [
    ...firstPorts.flatMap(port => [port, port + 1, port + 2]),
    ...members.map(([, , election]) => Number(election)),
    Number(leader[1]),
    JSON.parse(settingsOf('monitor.json')).http.port,
    dashboardPort,
    Number(new URL((await localRegistryUrl(cluster.bootstrapServers, cluster.folder))!).port),
  ])
})

test('the page and its API open with the token that the start prints', async () => {
  const { dashboardPort: port } = cluster
  assert.equal((await ask(port, '/api/topics')).status, 401)
  assert.equal((await ask(port, '/api/live')).status, 401)
  assert.equal((await ask(port, '/api/topics', {}, 'POST')).status, 401)
  const page = await ask(port, '/')
  assert.equal(page.status, 401)
  assert.match(page.text, /<label for="token">Token/)
  const [, token] = /https:\/\/127\.0\.0\.1:\d+\/\?token=(\S+)/.exec(cluster.output)!
  const { status, cookie } = await ask(port, `/?token=${token}`)
  assert.equal(status, 303)
  assert.match(cookie, /Secure/)
  assert.equal((await ask(port, '/api/topics', { cookie: cookie.split(';')[0]! })).status, 200)
  assert.equal((await ask(port, '/api/topics', { authorization: `Bearer ${token}` })).status, 200)
})

test('other users of the machine cannot read the files', () => {
  for (const name of ['config', 'logs', 'monitor', 'server-1', 'broker-0'])
    assert.equal(statSync(join(cluster.folder, name)).mode & 0o077, 0, name)
  for (const name of ['dashboard-token', '.lock'])
    assert.equal(statSync(join(cluster.folder, name)).mode & 0o077, 0, name)
})

test('top, bench, streams and doctor use the login that is saved with a name', async () => {
  const { client, zookeeper } = clientFilesIn(cluster.folder)
  const login = ['--command-config', client, '--zk-tls-config-file', zookeeper]
  const add = ['add', 'mine', '--bootstrap-server', cluster.bootstrapServers.join(','), ...login]
  assert.equal((await runCommand('clusters', add)).exitCode, 0)
  for (const command of [
    ['top', '--once', '--interval', '0.2'],
    ['bench', '--seconds', '1'],
    ['streams'],
    ['doctor'],
  ]) {
    const { exitCode, stdout, stderr } = await runCommand(command[0]!, [
      ...command.slice(1),
      '--cluster',
      'mine',
    ])
    assert.equal(exitCode, 0, `${command[0]}: ${stdout}${stderr}`)
    if (command[0] === 'doctor') assert.match(stdout, /✔ ensemble: all 3 servers are serving/)
  }
  const status = await runCommand('status', ['--data', cluster.folder])
  assert.match(status.stdout, /leader/)
})

test('doctor does not take servers with TLS for dead', async () => {
  const servers = ['--bootstrap-server', cluster.bootstrapServers.join(',')]
  const zookeeper = ['--zookeeper', `127.0.0.1:${cluster.zookeeperPort + 100}`]
  const { exitCode, stdout } = await runCommand('doctor', [...servers, ...zookeeper])
  assert.equal(exitCode, 0, stdout)
  assert.match(stdout, /! brokers: are running, but report their status only to TLS clients/)
  assert.match(stdout, /! ZooKeeper server .*: is running, but reports its status only to TLS/)
})

test('the monitor and the dashboard can connect to all servers', async () => {
  const { client } = clientFilesIn(cluster.folder)
  const reading = ['--topic', 'zookeeper-metrics', '--last', '100']
  const servers = ['--bootstrap-server', cluster.bootstrapServers.join(','), '--consumer.config', client]
  // The first samples may precede the first election.
  await cluster.until('the monitor has seen each server lead or follow', async () => {
    const { exitCode, stdout, stderr } = await runCommand('kafka-console-consumer', [...servers, ...reading])
    assert.equal(exitCode, 0, stderr)
    const samples = (stdout.match(/.+/g) ?? []).map(line => JSON.parse(line) as MetricsRecord)
    return ['server-1', 'server-2', 'server-3'].every(name =>
      samples.some(({ server, role }) => server === name && (role === 'leader' || role === 'follower')),
    )
  })
  const token = readFileSync(join(cluster.folder, 'dashboard-token'), 'utf8').trim()
  const znodes = await ask(cluster.dashboardPort, '/api/znodes?path=/', { authorization: `Bearer ${token}` })
  assert.match(znodes.text, /"name":"brokers"/)
})

test('the schema registry has TLS, and the users of the brokers', async () => {
  const port = cluster.dashboardPort + 1
  assert.equal((await ask(port, '/subjects')).status, 401)
  const { adminPassword } = JSON.parse(readFileSync(protectionFile(cluster.folder), 'utf8'))
  const authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString('base64')}`
  assert.equal((await ask(port, '/subjects', { authorization })).text, '[]')
  const url = (await localRegistryUrl(cluster.bootstrapServers, cluster.folder))!
  const access = ['--schema-registry', url, '--command-config', clientFilesIn(cluster.folder).client]
  assert.equal(await runTool('vivarium', 'schemas', '--json', ...access), '[]\n')
})

test('a protected cluster is not opened by mistake, but on request with all its data', async () => {
  await cluster.stop()
  assert.match(
    await failingStart(cluster.options),
    /was protected with --secure\. Fix: start it with --secure/,
  )
  await using opened = await RunningCluster.startOn(cluster.folder, '--open')
  const servers = ['--bootstrap-server', opened.bootstrapServers.join(',')]
  const created = await runCommand('kafka-topics', [...servers, '--create', '--topic', 'open'])
  assert.equal(created.exitCode, 0, created.stdout)
  const { stdout } = await runCommand('kafka-topics', [...servers, '--list'])
  assert.match(stdout, /^open\nzookeeper-clients\nzookeeper-logs\n/m)
})

test('another host gets a new certificate from the same authority, and the passwords stay', async () => {
  const own = join(folder, 'moved')
  const first = (await protectionIn(own, '127.0.0.1')).protection
  const second = (await protectionIn(own, 'kafka.example')).protection
  assert.deepEqual(
    [second.authority, second.adminPassword, second.brokerPassword],
    [first.authority, first.adminPassword, first.brokerPassword],
  )
  const certificate = new X509Certificate(second.server.certificate)
  assert.ok(certificate.verify(new X509Certificate(first.authority).publicKey))
  assert.ok(certificate.checkHost('kafka.example') && certificate.checkIP('127.0.0.1'))
  assert.deepEqual((await protectionIn(own, 'kafka.example')).protection, second)
  // The first version did not keep the key of the authority.
  const { authorityKey: _, ...old } = second
  writeFileSync(join(protectionFolder(own), 'protection.json'), JSON.stringify(old))
  const third = (await protectionIn(own, 'other.example')).protection
  assert.notEqual(third.authority, second.authority)
  assert.equal(third.adminPassword, first.adminPassword)
})
