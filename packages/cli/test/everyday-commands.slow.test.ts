// Uses the commands as an operator does, on one running cluster. All tests use that cluster, in this order.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { stripVTControlCharacters } from 'node:util'
import { freeWatchPort } from '../../test-support/src/free-ports.ts'
import { findCommand } from '../src/commands/index.ts'
import { runCommand } from './run-command.ts'
import { RunningCluster } from './running-cluster.ts'

const program = fileURLToPath(new URL('../../../bin/vivarium', import.meta.url))
let cluster: RunningCluster
let data: string[]

before(async () => {
  cluster = await RunningCluster.start('--restart-delay', '1h')
  data = ['--data', cluster.folder]
  const local = { bootstrapServers: `${cluster.bootstrapServers}`, zookeeper: cluster.zookeeperConnect }
  process.env.VIVARIUM_CLUSTERS = join(cluster.folder, 'clusters.json')
  writeFileSync(process.env.VIVARIUM_CLUSTERS, JSON.stringify({ local }))
})
after(() => cluster?.[Symbol.asyncDispose]())

async function run(line: string, more: string[], isTty: boolean) {
  const [name, ...argv] = line.split(' ') as [string, ...string[]]
  const isShortName = findCommand(name)!.aliases.includes(name)
  const result = await runCommand(name, [...argv, ...more], 'one\n', { isShortName, isTty })
  return { ...result, stdout: stripVTControlCharacters(result.stdout) }
}
const piped = (line: string, ...more: string[]) => run(line, more, false)
const inTerminal = (line: string, ...more: string[]) => run(line, more, true)

function start(t: TestContext, ...argv: string[]) {
  const child = spawn(program, argv)
  t.after(() => child.kill('SIGINT'))
  const terminal = { child, output: '', exit: once(child, 'exit') }
  for (const stream of [child.stdout, child.stderr]) stream.on('data', text => (terminal.output += text))
  return terminal
}

test('topics list shows the same topics as the dashboard in a terminal, and all topics when piped', async () => {
  const { stdout, stderr } = await inTerminal('topics list')
  assert.equal(stdout, '')
  assert.match(stderr, /^0 topics\. Add --internal for \d+ system topics\.\n$/)
  await piped('topics create orders --partitions 2 --replication-factor 3 --config min.insync.replicas=2')
  await piped('produce orders')
  assert.equal(
    (await inTerminal('topics list')).stdout,
    'TOPIC   PARTITIONS  REPLICAS  RECORDS  SIZE\norders  2           3         1        71 B\n',
  )
  assert.match((await piped('topics list')).stdout, /^alert-silences\n[\s\S]*^orders\n/m)
  assert.match(
    (await inTerminal('topics describe orders')).stdout,
    /^PARTITION {2}LEADER {2}REPLICAS {2}ISR\n0 /m,
  )
  const apache = await inTerminal('kafka-topics --describe --topic orders --cluster local')
  assert.match(apache.stdout, /^Topic: orders\tTopicId: /)
})

test('acls says how to get an authorizer if the cluster has none', async () => {
  const { exitCode, stderr } = await piped('acls add --allow-principal alice --operation read --topic orders')
  assert.match(stderr, /No Authorizer .* up --secure/)
  assert.equal(exitCode, 1)
})

test('vivarium zk prints only the result, while zkCli.sh prints the same output as Apache’s zkCli.sh', async () => {
  await piped('zk create /greeting hello --cluster local')
  assert.deepEqual(await piped('zk get /greeting --cluster local'), {
    exitCode: 0,
    stdout: 'hello\n',
    stderr: '',
  })
  assert.match(
    (await piped('zk-cli --cluster local get /greeting')).stdout,
    /^Connecting to [\s\S]*WATCHER::/,
  )
  assert.equal((await piped('zk deleteall /greeting --dry-run --cluster local')).stdout, '/greeting\n')
  for (const line of ['delete /greeting --dry-run', 'deleteall --dry-run /greeting -b 5'])
    assert.equal((await piped(`zk ${line} --cluster=local`)).stdout, '/greeting\n', line)
  assert.equal((await piped('zk delete /brokers --dry-run --cluster local')).exitCode, 1)
  assert.equal((await piped('zk delete -v 7 /greeting --dry-run --cluster local')).exitCode, 1)
  assert.equal((await piped('zk --cluster local set /greeting -- --dry-run')).exitCode, 0)
  assert.equal((await piped('zk get /greeting --cluster local')).stdout, '--dry-run\n')
  assert.match(
    (await piped('zk --cluster local restore /greeting')).stderr,
    /^Missing required argument "\[at\]"/,
  )
})

test('a dry run changes nothing, and deleting a topic says how to bring it back', async () => {
  await piped('groups reset-offsets billing --topic orders --to-earliest --execute')
  assert.equal((await piped('groups delete billing --dry-run')).stdout, 'Would delete group billing.\n')
  assert.equal((await piped('groups delete-offsets billing --topic orders --dry-run')).exitCode, 0)
  assert.match((await piped('groups describe billing')).stdout, /billing +orders +0/)
  assert.equal((await piped('topics delete orders --dry-run')).stdout, 'Would delete topic orders.\n')

  const deleted = await piped('topics delete orders')
  assert.equal(deleted.stdout, '')
  assert.match(
    deleted.stderr,
    /^Deleted topic orders\. For 24 h, this brings it back: .*vivarium undelete orders\n$/,
  )
  await cluster.until(
    'it can be undeleted',
    async () => (await piped('undelete orders --dry-run')).exitCode === 0,
  )
  assert.match((await piped('undelete purge orders --dry-run')).stdout, /^Would purge topic orders /)
  assert.match((await inTerminal('undelete list')).stdout, /^orders .* \d{3} B +complete$/m)
  assert.match((await piped('undelete orders --execute')).stdout, /^Topic orders is back/)
})

test('backup and restore take their directory and topic as positional arguments', async () => {
  const place = join(cluster.folder, 'backups')
  assert.equal((await piped('backup --keep-last 2 --dry-run', place)).stdout, 'No backup would be pruned.\n')
  for (let count = 0; count < 2; count++)
    assert.equal((await piped('backup --throttle 50MB', place)).exitCode, 0)
  assert.match((await piped('backup --keep-last 2 --dry-run', place)).stdout, /^Would prune backup \w+\.\n$/)
  const months = await piped('backup --keep-within 0.001m --dry-run', place)
  assert.equal(months.stdout, 'No backup would be pruned.\n')
  assert.match(months.stderr, /is read as 0\.001mo, in months/)
  assert.equal(JSON.parse((await piped('backup list --json', place)).stdout).length, 2)
  assert.match((await piped('backup verfy')).stderr, /^verfy is neither list nor verify/)
  assert.match((await piped('restore orders --to copy', place)).stdout, /The restore is complete/)
  assert.equal((await piped('consume copy --from-beginning --max-messages 1')).stdout, 'one\n')
})

test('all commands accept the same names for brokers and ZooKeeper servers', async () => {
  await cluster.until(
    'all replicas are in sync',
    async () => (await piped('ok-to-stop broker-1')).exitCode === 0,
  )
  assert.equal((await piped('ok-to-stop server-1')).stdout, 'It is safe to stop server-1.\n')
  assert.match(
    (await piped('ok-to-stop server-1,server-2')).stdout,
    /^It is not safe .*\nThe ensemble would lose/,
  )
  for (const command of ['kill', 'restart', 'maintenance', 'logs']) {
    const { exitCode, stderr } = await piped(`${command} 1`, ...data)
    assert.equal(exitCode, 2, command)
    assert.match(stderr, /^1 is ambiguous: write broker-1 or server-1/)
  }
  for (const access of [data, ['--cluster', 'local']])
    assert.match((await piped('maintenance brokr-1', ...access)).stderr, /Did you mean broker-1\?/)
})

test('a command keeps its exit code when its output pipe is closed at once', async t => {
  const place = join(cluster.folder, 'backups')
  for (const entry of readdirSync(place, { recursive: true, withFileTypes: true }))
    if (entry.isFile() && entry.name.startsWith('znodes.'))
      writeFileSync(join(entry.parentPath, entry.name), 'damaged')
  const verdicts: [exitCode: number, ...argv: string[]][] = [
    [1, 'ok-to-stop', '1', '2'],
    [0, 'ok-to-stop', 'server-1'],
    [1, 'doctor', join(cluster.folder, 'missing.properties')],
    [1, 'groups', 'describe', 'nobody'],
    [1, 'groups', 'delete', 'nobody'],
    [1, 'queues', 'describe', 'nobody'],
    [1, 'kafka-topics', '--cluster', 'local', '--describe', '--topic', 'nothing'],
    [1, 'zk-cli', '--cluster', 'local', 'get', '/nothing'],
    [1, 'alerts', 'test', ...data],
    [1, 'backup', 'verify', place],
    [1, 'restore', place, 'nothing', '--dry-run'],
    [3, 'status', '--data', place],
  ]
  for (const [exitCode, ...argv] of verdicts) {
    const { child, exit } = start(t, ...argv)
    for (const stream of [child.stdout, child.stderr]) stream.destroy()
    assert.equal((await exit)[0], exitCode, argv.join(' '))
  }
  const endless = start(t, 'logs', '--follow', ...data)
  endless.child.stdout.destroy()
  assert.equal((await endless.exit)[0], 0)
})

test('vivarium logs filters by server and level, follows new entries, and escapes control characters', async t => {
  await cluster.logError('server-2', 'first \x1b[2J trouble')
  const expected = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d {2}server-2 {2}ERROR {2}first \\x1b\[2J trouble\n$/
  for (const access of [data, ['--cluster', 'local']])
    await cluster.until('the error is printed', async () =>
      expected.test((await piped('logs server-2 --level error --last 1', ...access)).stdout),
    )
  const entries = (await piped('logs --server broker-0 --last 3 --json', ...data)).stdout.trim().split('\n')
  assert.deepEqual(
    entries.map(line => JSON.parse(line).server),
    ['broker-0', 'broker-0', 'broker-0'],
  )

  const following = start(t, 'logs', '-f', '--level', 'error', '--since', '1h', 'server-2', ...data)
  await cluster.until('the first error is printed', () => following.output.includes('first'))
  await cluster.logError('server-2', 'second trouble')
  await cluster.until('the second error is printed', () => following.output.includes('second trouble'))
  assert.equal(following.output.match(/trouble/g)!.length, 2)
})

test('status, alerts and maintenance find the monitor of vivarium watch', async t => {
  const watchData = ['--data', join(cluster.folder, 'watching')]
  const watch = start(
    t,
    'watch',
    '--bootstrap-server',
    cluster.bootstrapServers[0]!,
    '--port',
    `${await freeWatchPort()}`,
    ...watchData,
  )
  await cluster.until('the dashboard serves', () => {
    assert.equal(watch.child.exitCode, null, watch.output)
    return watch.output.includes('The dashboard is at')
  })
  const status = await inTerminal('status', ...watchData)
  assert.match(status.stderr, /^vivarium watch is running for 127\.0\.0\.1/)
  assert.match(status.stdout, /^monitor +running/m)
  await cluster.until('the monitor takes the silence', async () =>
    /^Alerts that broker-1 is down are silenced/.test(
      (await piped('maintenance broker-1 --for 5min', ...watchData)).stdout,
    ),
  )
  assert.equal((await piped('alerts list', ...watchData)).exitCode, 0)
  assert.match((await piped('logs broker-1', ...watchData)).stderr, /does not get the logs of broker-1\./)
  assert.equal((await piped('down', ...watchData)).stdout, 'Stopped.\n')
})

test('the alerts and maintenance commands work with two brokers down, and the logs command works with all brokers down', async () => {
  for (const broker of ['0', 'broker-1']) assert.equal((await piped(`kill ${broker}`, ...data)).exitCode, 0)
  const stateOf = async (broker: string) => {
    const alerts = JSON.parse((await piped('alerts list --json', ...data)).stdout) as {
      rule: string
      labels: Record<string, string>
      isSilenced: boolean
    }[]
    const alert = alerts.find(({ rule, labels }) => rule === 'BrokerDown' && labels.broker === broker)
    return alert === undefined ? 'none' : alert.isSilenced ? 'silenced' : 'open'
  }
  await cluster.until('broker-1 is reported', async () => (await stateOf('broker-1')) === 'open')
  await cluster.until(
    'the monitor takes the silence',
    async () => (await piped('maintenance broker-1', ...data)).exitCode === 0,
  )
  assert.equal(await stateOf('broker-1'), 'silenced')
  assert.match(
    (await inTerminal('alerts', ...data)).stdout,
    /^SEVERITY +STATE +RULE[\s\S]* silenced +BrokerDown /,
  )
  await piped('maintenance broker-1 --done', ...data)
  assert.equal(await stateOf('broker-1'), 'open')

  // The last broker serves the monitor's topics, but takes no writes.
  await cluster.logError('server-1', 'unwritten trouble')
  await cluster.until('the error is printed', async () =>
    (await piped('logs server-1 --level error', ...data)).stdout.includes('unwritten trouble'),
  )

  cluster.kill('broker-2')
  await cluster.logError('server-3', 'third trouble')
  await cluster.until('the error is printed', async () => {
    const { stdout, stderr } = await piped('logs server-3 --level error', ...data)
    return stdout.includes('third trouble') && stderr.includes('in the monitor’s memory')
  })
})
