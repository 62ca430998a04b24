// Runs the commands of docs/guides/how-do-i.md in their order, and then the mistakes that users make in those
// jobs. All tests use one cluster.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { stripVTControlCharacters } from 'node:util'
import { freePort } from '../../test-support/src/free-ports.ts'
import { until } from '../../test-support/src/until.ts'
import { findCommand } from '../src/commands/index.ts'
import { respelled } from '../src/commands/other-spellings.ts'
import { localRegistryUrl } from '../src/kafka-tools/find-registry.ts'
import { runCommand } from './run-command.ts'
import { RunningCluster } from './running-cluster.ts'

const read = (path: string) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')
const avro = (type: string) =>
  JSON.stringify({ type: 'record', name: 'Payment', fields: [{ name: 'id', type }] })
const files: Record<string, string> = {
  'orders.jsonl': '1\n2\n3\n4\n5\n6\n',
  'payment.avsc': `\ufeff${avro('string')}\r\n`,
  'breaking.json': avro('int'),
  'visit.proto': 'syntax = "proto3";\nmessage Visit { string page = 1; }',
  'typo.json': JSON.stringify({
    version: 1,
    topics: [{ topic: 'paymnts' }],
    partitions: [{ topic: 'paymnts', partition: 0, offset: 1, replicas: [0] }],
  }),
  'typo.csv': 'paymnts,0,1\n',
}
let cluster: RunningCluster

before(async () => {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-jobs-'))
  const config = join(folder, 'own-config')
  const withAcls = 'authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:ANONYMOUS'
  mkdirSync(config)
  writeFileSync(join(config, 'server.properties'), `${read('config/server.properties')}\n${withAcls}\n`)
  cluster = await RunningCluster.startOn(
    folder,
    '--config',
    config,
    '--no-dashboard',
    '--restart-delay',
    '1h',
  )
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  process.env.VIVARIUM_CLUSTERS = join(folder, 'clusters.json')
  process.env.VIVARIUM_CLUSTER = 'local'
  const { bootstrapServers, zookeeperConnect } = cluster
  const registry = await localRegistryUrl(bootstrapServers, folder)
  await succeeds(
    `clusters add local --bootstrap-server ${bootstrapServers} --zookeeper ${zookeeperConnect} --schema-registry ${registry}`,
  )
})
after(() => cluster?.[Symbol.asyncDispose]())

/** Runs a command line, which may begin with `echo TEXT |` or end with `< FILE`. */
async function run(line: string, isTty = false) {
  const [, echoed, command, file] = /^(?:echo (\S+) \\?\| )?(?:vivarium )?(.*?)(?: < (\S+))?$/.exec(
    line.replaceAll("'", ''),
  )!
  const words = command!.split(' ').map(word => (word in files ? join(cluster.folder, word) : word))
  const [name = '', ...argv] = respelled(words)
  if (name === 'zk') argv.push('--cluster', 'local')
  if (name === 'zk' && ['history', 'restore'].includes(argv[0]!))
    argv.push('--data-dir', join(cluster.folder, 'server-1'))
  if (name === 'alerts') argv.push('--data', cluster.folder)
  const isShortName = findCommand(name)!.aliases.includes(name)
  const result = await runCommand(name, argv, echoed ?? files[file!], { isShortName, isTty })
  return { ...result, text: stripVTControlCharacters(result.stderr + result.stdout) }
}

function typeInto(topic: string, line: string) {
  return runCommand('produce', [topic], line, { isShortName: true, isTty: true, isTyped: true })
}

async function succeeds(line: string, isTty = false): Promise<string> {
  const { exitCode, text } = await run(line, isTty)
  assert.equal(exitCode, 0, `${line}\n${text}`)
  return text
}

async function fails(line: string, expected: RegExp, isTty = false): Promise<void> {
  const { exitCode, text } = await run(line, isTty)
  assert.match(text, expected)
  assert.notEqual(exitCode, 0, line)
}

/** Repeats a command that changes nothing, because a change takes a moment to reach all brokers. */
async function eventually(line: string, expected: RegExp, isTty = false): Promise<void> {
  let text = ''
  const matches = async () => {
    text = (await run(line, isTty)).text
    return expected.test(text)
  }
  await until(matches, () => `${line} does not print ${expected}:\n${text}`)
}

/** The output of each job; or the output of a second command, which shows the job's effect. */
const outcomes: Record<string, [expected: RegExp, check?: string]> = {
  'create topics': [/orders +3 +2 +0 +0 B\npayments +3 +2 +0 +0 B/, 'topics list --wide'],
  'list topics with their sizes': [/RECORDS +SIZE\norders /],
  'see leaders and in-sync replicas': [/Partition: 2\tLeader: \d\tReplicas: \d,\d\tIsr: \d/],
  "see a topic's configuration": [/ retention\.ms=604800000 /],
  'change the retention': [/ retention\.ms=259200000 /, 'configs describe orders'],
  'reset a config to its default': [/ retention\.ms=604800000 /, 'configs describe orders'],
  'add partitions': [/orders +6 +2 +0 +0 B/, 'topics list --wide'],
  'change the replication factor': [/(Replicas: \d,\d,\d\t.*){6}/s, 'topics describe orders'],
  'write a record with a key and a header': [/^alice,source=web,tea$/m, 'consume orders -e -f %k,%h,%s'],
  'load a file': [/total of 7 messages/, 'consume orders -g billing -n 7'],
  'read the first records': [/total of 2 messages/],
  'read the last records': [/\n2\n3\n4\n5\n6\n$/],
  'read the last ten minutes': [/total of 7 messages/],
  'count the records': [/orders +6 +3 +7 +\d{3} B/],
  'find the group that is behind': [/LAG +TOPICS\nbilling +Empty +0 +0 +orders\n/],
  'see the lag of each partition': [/billing +orders +\d +(\d) +\1 +0 /],
  'read everything again': [/billing +Empty +0 +7 /, 'groups list --wide'],
  'rewind a consumer by two hours': [/at or after [\d-]+ [\d:]+ [+-]\d\d:\d\d \(.*billing +orders +\d +0/s],
  'register a schema': [/^Registered AVRO schema 1 for payments-value/],
  'list schemas, and show one': [/payments-value +AVRO +1 +1 +BACKWARD.*"name": "Payment"/s],
  'set the compatibility': [/^FULL\n$/, 'schemas compatibility payments-value'],
  'write and read with a schema': [/^Encoding values.*\n\{"id":"p1"\}\n$/s],
  'delete a group': [/No consumer group/, 'groups list --wide'],
  'empty (purge) a topic': [/orders +6 +3 +0 /, 'topics list --wide'],
  'delete topics': [/^0 topics/, 'topics list --wide'],
  'list the brokers, and find the controller': [/broker-\d +controller +127\.0\.0\.1:\d+ /],
  'let a user read a topic, in a [secure cluster](security.md)': [
    /User:alice.*READ/,
    'acls list --topic invoices',
  ],
  'silence an alert': [/^UnderReplicated +\d{4}-/m, 'alerts silences'],
  'check the health, and find the ZooKeeper leader': [/is the leader/],
  'list and read znodes': [/^\[0, 1, 2\]\n.*"endpoints"/],
}

/** These jobs go back to a time before this cluster existed, so their last command must refuse for that reason. */
const refusals: Record<string, RegExp> = {
  '[rewind a stream application](streams.md#replay-a-day) with its state': /has no backup from before/,
  'undo a change or a deletion of znodes': /The history reaches back only to/,
}

test('each job in the manual works as it is written there', async t => {
  const rows = [...read('docs/guides/how-do-i.md').matchAll(/^\| (.*?) \| `(.*)` \|/gm)]
  assert.deepEqual(
    rows.map(([, job]) => job).toSorted(),
    Object.keys({ ...outcomes, ...refusals }).toSorted(),
  )
  const backups = join(cluster.folder, 'backups')
  await succeeds(`backup ${backups}`)
  await succeeds('zk create /app blue')
  for (const [, job, commands] of rows)
    await t.test(job, async () => {
      const lines = commands!.replace('/mnt/backups', backups).split('`, `')
      const refusal = refusals[job!]
      if (refusal !== undefined) await fails(lines.pop()!, refusal)
      let text = ''
      for (const line of lines) text += await succeeds(line)
      if (refusal !== undefined) return
      const [expected, check] = outcomes[job!]!
      if (check === undefined) assert.match(text, expected)
      else await eventually(check, expected)
    })
})

test('a pattern changes no system topic unless the user asks for it, and a name means one topic', async () => {
  await succeeds('topics create a.b a-b')
  await eventually('topics list --wide', /a-b .* 0 B\na\.b .* 0 B/)
  const affected = async (line: string) =>
    JSON.parse((await run(`${line} --dry-run --json`)).stdout).map(({ name }: { name: string }) => name)
  for (const action of [
    'delete',
    'truncate',
    'alter -c retention.ms=1s',
    `delete --zookeeper ${cluster.zookeeperConnect}`,
  ]) {
    assert.deepEqual(await affected(`topics ${action} a.*`), ['a-b', 'a.b'])
    assert.deepEqual(await affected(`topics ${action} a.b`), ['a.b'])
  }
  for (const line of [
    'topics delete a.* --internal',
    'topics delete alerts,a-b',
    'kafka-topics --delete --topic a.*',
  ])
    assert.ok((await affected(line)).includes('alerts'), line)
  await fails('topics delete alert.*', /Add --internal/)
  await fails('topics delete a-b nothing', /'nothing' does not exist/)
  assert.deepEqual(await affected('topics delete a-b'), ['a-b'])
  assert.deepEqual(await affected('topics truncate a.b,nothing'), ['a.b'])
  await succeeds('topics delete a.b')
  await eventually('topics delete a.b --dry-run', /'a\.b' does not exist/)
  await fails('topics delete a-.', /'a-\.' does not exist/)
  assert.deepEqual(await affected('topics delete a-.+'), ['a-b'])
})

test('several changes of several topics take one command, and an impossible change is refused first', async () => {
  await succeeds('topic create left right -p 1 -r 3 -c min.insync.replicas=2')
  await eventually('topics list --wide', /left .* 0 B\nright .* 0 B/)
  await fails('topics alter left -r 4 retention.ms=1s', /needs 4 brokers/)
  await fails('topics alter left -r 1', /add min\.insync\.replicas=1/)
  await fails('topics alter left retention=1d', /did you mean retention\.ms\?/)
  await fails('topics alter left retention.ms=soon --dry-run', /Invalid value soon/)
  await fails(
    'topics alter left -r 2 -p 2 --replica-assignment 0:1:2,1:2:0',
    /replication-factor.*replica-assignment/,
  )
  await succeeds('topics alter left right -r 2 -p 2 --throttle 10MB --config retention.bytes=1GB')
  await eventually('topics', /left +2 +2 .*\nright +2 +2 /, true)
  await eventually(
    'configs describe left',
    /^retention\.bytes +dynamic topic +1000000000 \(1\.0 GB\)\nretention\.ms .*\(7 d\)/m,
    true,
  )
  await eventually('configs describe --broker 1', /^Dynamic configs for broker 1 are:\n$/)
  await succeeds('configs set left right cleanup.policy=compact segment.ms=1h')
  await eventually('configs describe right', / segment\.ms=3600000 /)
  await fails('topics purge right', /cleanup\.policy=compact,delete/)
})

test('repeating an interrupted change of the replication factor removes its throttle, and no other', async () => {
  await succeeds('topics alter left leader.replication.throttled.replicas=0:1')
  await succeeds('configs alter broker-1 leader.replication.throttled.rate=1MB')
  for (const line of ['left -r 2', 'left -r 2 --throttle 2MB', 'right -r 2 --throttle 1MB'])
    assert.doesNotMatch(await succeeds(`topics alter ${line}`), /Removed/)
  assert.match(await succeeds('topics alter left -r 2 --throttle 1MB'), /Removed the replication throttle/)
  await eventually('configs describe --broker 1', /^Dynamic configs for broker 1 are:\n$/)
})

test('produce refuses a probable typo before a person types, and announces a new topic in a script', async () => {
  await succeeds('topics create invoices -p 2')
  await eventually('topics list --wide', /invoices .* 0 B/)
  const refused = await typeInto('invocies', 'x')
  assert.match(refused.stderr, /did you mean invoices\? .*topics create invocies/)
  assert.equal(refused.exitCode, 1)
  assert.match(
    await succeeds('echo x | produce invocies', true),
    /did you mean invoices\? The first record creates it/,
  )
  await fails('echo x | produce invoices -p 2', /has no partition 2/)
  await succeeds('echo y | produce invoices -p 1')
  assert.equal((await run('consume invoices -p 1 -o start -e')).stdout, 'y\n')
  assert.match(await succeeds('consume invoices invocies -e'), /total of 2 messages/)
})

test('records with a schema are decoded in a terminal, and stay as they are in a pipe', async () => {
  await succeeds('registry schema create visits-value --schema visit.proto')
  assert.equal((await typeInto('visits', '{"page":"a"}')).exitCode, 0)
  assert.equal((await run('consume visits -n 1', true)).stdout, '{"page":"a"}\n')
  const stored = '\0\0\0\0\x02\0\n\x01a\n'
  const piped = await run('consume visits -n 1')
  assert.equal(piped.stdout, stored)
  assert.match(piped.stderr, /Add --decode/)
  for (const line of ['consume visits -n 1 --raw', 'kafka-console-consumer --topic visits --last 1'])
    assert.equal((await run(line, true)).stdout, stored)
  await fails('echo {"pgae":"a"} | produce visits --encode', /value on line 1 does not fit .*pgae/)
  for (const line of ['produce visits --raw', 'kafka-console-producer --topic visits'])
    await succeeds(`echo text | ${line}`)
  const down = `--schema-registry http://127.0.0.1:${await freePort()}`
  for (const line of ['consume visits -e', 'produce visits', 'schemas'])
    await fails(`${line} ${down}`, /does not answer/)
})

test('a schema does not change what a script writes, even if the script runs in a terminal', async () => {
  for (const isTty of [false, true])
    for (const line of [`{"page":"${isTty}"}`, `not-json-${isTty}`]) {
      const { exitCode, stderr } = await run(`echo ${line} | produce visits`, isTty)
      assert.equal(exitCode, 0)
      assert.match(stderr, /visits has a schema.*--encode/)
      assert.ok((await run('consume visits -e')).stdout.split('\n').includes(line), line)
    }
})

test('mistakes with schemas and silences are explained', async () => {
  await fails('schemas get payments', /did you mean payments-value\?/)
  await fails('schemas describe payments-value 7', /no version 7: it has 1/)
  await fails('schemas register payments-value breaking.json', /registry refuses: .*incompatible/)
  await fails('schemas register payments-value breaking.json --dry-run', /cannot be registered/)
  await fails('schemas delete payments-value --schema-version 1', /takes no --schema-version/)
  assert.match(await succeeds('schemas register new-value payment.avsc --dry-run'), /Would register/)
  await succeeds('schemas delete payments-value --dry-run')
  await succeeds('schemas delete payments-value')
  assert.doesNotMatch(await succeeds('schemas'), /payments|new-value/)
  await fails('alerts silence BrokerDwon', /did you mean BrokerDown\?/)
  await succeeds('alerts unsilence UnderReplicated')
  await eventually('alerts silences', /Nothing is silenced/)
  await fails('group seek nobody --to start', /nobody has no committed offsets/)
})

test('an error about a topic in an input file names the topic', async t => {
  const lines = [
    'kafka-delete-records --offset-json-file typo.json',
    'kafka-delete-records --offset-json-file typo.json --dry-run',
    'kafka-leader-election --election-type preferred --path-to-json-file typo.json',
    'kafka-reassign-partitions --generate --broker-list 0 --topics-to-move-json-file typo.json',
    'kafka-reassign-partitions --execute --reassignment-json-file typo.json',
    'kafka-reassign-partitions --verify --reassignment-json-file typo.json',
    'groups reset-offsets billing --from-file typo.csv',
  ]
  for (const line of lines) await t.test(line, async () => assert.match((await run(line)).text, /paymnts/))
})

test('the lists work while a broker is down, and mark what is unknown', async () => {
  await succeeds('topics create lonely --replica-assignment 2')
  await eventually('topics list --wide', /lonely .* 0 B/)
  await succeeds('groups seek audit -t lonely --to start --execute')
  cluster.kill('broker-2')
  await eventually('brokers', /broker-2 +down/)
  await eventually('topics list', /lonely +1 +1 +– +–/, true)
  await eventually('groups list', /audit +Empty +0 +– +lonely/, true)
  await eventually('topics alter lonely -r 2 --dry-run', /lonely-0 has no leader/)
})
