// No command writes a file that its server would reject, and `vivarium doctor` names a file that a server rejects.
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { temporaryFolder } from '../../test-support/src/embedded-server.ts'
import { freeBasePort } from '../../test-support/src/free-ports.ts'
import { startCluster } from '../../testing/src/index.ts'
import { runCommand } from './run-command.ts'

const badUrl = ['--public-url', 'https://example.org/api']

for (const [name, file, text, flags] of [
  ['server-1', 'zoo.cfg', 'tickTime=soon', []],
  ['broker-0', 'server.properties', 'num.partitions=many', []],
  ['dashboard', 'alerts.json', '{}', badUrl],
] as const)
  test(`up writes no configuration that ${name} would reject`, async () => {
    await using folder = await temporaryFolder()
    const [data, config] = [join(folder.path, 'data'), join(folder.path, 'settings')]
    mkdirSync(config)
    writeFileSync(join(config, file), text)
    const base = await freeBasePort()
    const ports = ['--zookeeper-port', base, '--kafka-port', base + 10, '--dashboard-port', base + 20]
    const words = ['--data', data, '--config', config, '--servers', '1', '--brokers', '1', ...ports, ...flags]
    const { exitCode, stderr } = await runCommand('up', words.map(String))
    assert.match(stderr, new RegExp(`because ${name} would reject it.*Fix: `))
    assert.deepEqual([exitCode, existsSync(join(data, 'config'))], [1, false])
  })

test('watch keeps its settings file instead of writing one that the dashboard would reject', async () => {
  await using cluster = await startCluster()
  await using folder = await temporaryFolder()
  const file = join(folder.path, 'watch.json')
  const words = ['--zookeeper', cluster.zookeeperConnect, '--data', folder.path, '--write-config', file]
  assert.equal((await runCommand('watch', words)).exitCode, 0)
  const before = readFileSync(file, 'utf8')
  assert.match((await runCommand('watch', [...words, ...badUrl])).stderr, /dashboard would reject.*publicUrl/)
  assert.equal(readFileSync(file, 'utf8'), before)
  assert.equal((await runCommand('doctor', [folder.path])).exitCode, 0)
})

test('doctor names a users file and an alerts file that their servers reject', async () => {
  await using folder = await temporaryFolder()
  const write = (name: string, content: object) => {
    writeFileSync(join(folder.path, name), JSON.stringify(content))
    return join(folder.path, name)
  }
  mkdirSync(join(folder.path, 'config'))
  const peopleFile = write('people.json', { people: { will: { role: 'read' } } })
  const alertsFile = write('alerts.json', { rules: {} })
  const cluster = { bootstrapServers: ['127.0.0.1:9092'] }
  write('config/dashboard.json', { ...cluster, peopleFile })
  write('config/monitor.json', { ...cluster, stateDirectory: folder.path, alertsFile })
  for (const path of [folder.path, peopleFile, alertsFile])
    assert.equal((await runCommand('doctor', [path])).exitCode, 0, path)

  write('people.json', { people: { temp: { role: 'read', topics: [''] } } })
  write('alerts.json', { rules: { NoSuchRule: {} } })
  for (const paths of [[folder.path], [peopleFile, alertsFile]]) {
    const { exitCode, stdout } = await runCommand('doctor', paths)
    assert.match(stdout, /^✘ .*people\.temp\.topics.*keeps its previous users/m)
    assert.match(stdout, /^✘ .*NoSuchRule.*keeps its previous rules/m)
    for (const path of [peopleFile, alertsFile])
      assert.equal(stdout.split(path).length, 2, `${path} is named once in: ${stdout}`)
    assert.equal(exitCode, 1)
  }
})
