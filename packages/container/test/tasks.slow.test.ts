import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { test } from 'node:test'
import { Admin } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { findCommand } from '../../cli/src/commands/index.ts'
import { connectTo } from '../../cli/src/kafka-tools/cluster.ts'
import { freePort } from '../../test-support/src/free-ports.ts'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { describeBrokers, untilRegistered } from '../src/tasks/brokers.ts'
import type { Item } from '../src/tasks/declaration.ts'
import { finishResize } from '../src/tasks/finish-resize.ts'
import { prepareResize } from '../src/tasks/prepare-resize.ts'
import { provision } from '../src/tasks/provision.ts'
import { runTask } from '../src/tasks/run-task.ts'
import { smokeTest } from '../src/tasks/smoke-test.ts'
import type { TaskContext } from '../src/tasks/task.ts'

/** Returns the context of a task in a namespace that has `podCount` broker pods. */
function contextFor(bootstrapServers: string, podCount: number, env: Record<string, string>) {
  const lines: string[] = []
  const context: TaskContext = {
    env,
    connect: () => connectTo({ bootstrapServers }),
    connectZooKeeper: addresses => ZooKeeper.connect(addresses),
    async runCommand([name, ...args]) {
      const { run } = await findCommand(name!)!.load()
      const output = new PassThrough().resume()
      const io = { stdin: new PassThrough().end(), stdout: output, stderr: output, isTty: false }
      return run([...args, '--bootstrap-server', bootstrapServers], io)
    },
    hasPod: async id => id < podCount,
    report: line => lines.push(line),
  }
  return { ...context, lines }
}

test('the Helm tasks create declared topics and add partitions, and drain brokers before their removal', async () => {
  await using servers = await startCluster({ brokers: 3 })
  const bootstrapServers = servers.bootstrapServers.join()
  await using cluster = await connectTo({ bootstrapServers })
  const declareTopic = (partitions: number) => {
    const topics = [{ name: 'orders', partitions, replicationFactor: 2, config: { 'retention.ms': 60_000 } }]
    return provision(
      contextFor(bootstrapServers, 3, { BROKER_COUNT: '3', PROVISION: JSON.stringify({ topics }) }),
    )
  }
  await declareTopic(3)
  await declareTopic(6)
  await assert.rejects(declareTopic(2), /partitions cannot be removed/)

  await cluster.refresh([])
  const [first, second, third] = [...cluster.brokers.keys()].sort()
  const removeFrom = (id: number) =>
    prepareResize(contextFor(bootstrapServers, 3, { BROKER_COUNT: String(id) }))
  await assert.rejects(removeFrom(second!), /could not be drained, so no broker is removed/)
  await removeFrom(third!)
  const [orders] = await new Admin(cluster).describeTopics(['orders'])
  assert.deepEqual(
    orders!.partitions.map(({ replicas }) => replicas.toSorted()),
    Array(6).fill([first, second]),
  )
})

test('while the cluster is down, a Helm upgrade continues only if it removes no broker', async () => {
  const address = `127.0.0.1:${await freePort()}`
  const unchanged = contextFor(address, 3, { BROKER_COUNT: '3' })
  await prepareResize(unchanged)
  assert.match(unchanged.lines.join(), /so the upgrade continues/)
  await finishResize(unchanged)
  assert.match(unchanged.lines.join(), /run vivarium rebalance later/)
  const withFourPods = contextFor(address, 4, { BROKER_COUNT: '3' })
  const withPendingPods = contextFor(address, 0, { BROKER_COUNT: '3', PREVIOUS_BROKER_COUNT: '4' })
  for (const context of [withFourPods, withPendingPods])
    await assert.rejects(prepareResize(context), /cannot be removed now/)
})

test('before the TLS certificate is issued, a Helm upgrade continues only if it removes no broker', async t => {
  const log = t.mock.method(console, 'log', () => {})
  const error = t.mock.method(console, 'error', () => {})
  const env = {
    BOOTSTRAP_SERVERS: `127.0.0.1:${await freePort()}`,
    BROKER_COUNT: '3',
    // The resolver rejects a name with empty labels without asking a DNS server.
    BROKER_HOST: 'broker-{id}..invalid',
    VIVARIUM_TLS_SECRET: '/secret',
    VIVARIUM_TLS_KEYSTORE: '/keystore.pem',
  }
  const container = { hostname: 'job', isOnVolume: () => false, exists: () => false, read: () => null }
  assert.equal(await runTask(['prepare-resize'], { ...container, env }), 0)
  assert.match(log.mock.calls[0]!.arguments[0], /has no key and certificate.*the upgrade continues/)
  assert.equal(
    await runTask(['prepare-resize'], { ...container, env: { ...env, PREVIOUS_BROKER_COUNT: '4' } }),
    1,
  )
  assert.match(error.mock.calls[0]!.arguments[0], /cannot be removed now/)
})

test('provisioning creates the valid topics, and fails with an error that lists every invalid topic', async () => {
  await using servers = await InspectableCluster.start(1)
  const topics = [
    { name: 'misspelt', config: { 'retention.mss': 1 } },
    { name: 'wide', replicationFactor: 2 },
    { name: 'orders' },
  ]
  const file = join(servers.folder, 'provision.json')
  await writeFile(file, JSON.stringify({ topics }))
  const context = contextFor(servers.bootstrap.join(), 1, { BROKER_COUNT: '1', PROVISION_FILE: file })
  await assert.rejects(provision(context), /2 of 3 topics.*\nmisspelt: .*retention\.mss.*\nwide: /)
  assert.deepEqual(context.lines, ['Created the topic orders.'])
})

test('PROVISION_FILE may have a byte order mark or be UTF-16, and is refused in another encoding', async () => {
  await using servers = await InspectableCluster.start(1)
  const file = join(servers.folder, 'provision.json')
  const text = JSON.stringify({ quotas: [{ user: 'Jürgen', limits: { producer_byte_rate: 1_000 } }] })
  const linesFor = async (bytes: Buffer) => {
    await writeFile(file, bytes)
    const context = contextFor(servers.bootstrap.join(), 1, { BROKER_COUNT: '1', PROVISION_FILE: file })
    await provision(context)
    return context.lines
  }
  for (const bytes of [
    Buffer.from(text),
    Buffer.from(`\ufeff${text}`),
    Buffer.from(`\ufeff${text}`, 'utf16le'),
  ])
    assert.deepEqual(await linesFor(bytes), ['Set the quota producer_byte_rate of user=Jürgen.'])
  await assert.rejects(linesFor(Buffer.from(text, 'latin1')), /not valid UTF-8/)
})

test('a repeated upgrade gives replicas to an empty broker, unless that broker is drained', async () => {
  await using servers = await InspectableCluster.start(1)
  const bootstrapServers = servers.bootstrap.join()
  await using cluster = await connectTo({ bootstrapServers })
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: 'orders', partitions: 4, replicationFactor: 1 }])
  await servers.startBroker(1)
  const context = contextFor(bootstrapServers, 2, { BROKER_COUNT: '2', PREVIOUS_BROKER_COUNT: '2' })
  const usesNewBroker = async () =>
    (await admin.describeTopics(['orders']))[0]!.partitions.some(({ replicas }) => replicas.includes(1))

  await finishResize(context)
  await until(usesNewBroker)

  assert.equal(await context.runCommand(['drain', '1']), 0)
  await until(async () => !(await usesNewBroker()))
  await finishResize(context)
  assert.equal(context.lines.at(-1), 'No rebalance is started.')
})

test('a Helm upgrade or rollback undoes the drain of a broker only if a scale-down had removed its pod', async () => {
  await using servers = await InspectableCluster.start(2)
  const bootstrapServers = servers.bootstrap[0]!
  await using cluster = await connectTo({ bootstrapServers })
  const withPendingPod = contextFor(bootstrapServers, 1, { BROKER_COUNT: '2', PREVIOUS_BROKER_COUNT: '2' })
  await untilRegistered(withPendingPod, 2)
  assert.equal(await withPendingPod.runCommand(['drain', '1']), 0)
  await servers.stopBroker(1)
  await until(async () => !(await describeBrokers(cluster)).registered.has(1))

  await prepareResize(withPendingPod)
  assert.deepEqual((await describeBrokers(cluster)).drained, [1])

  // A rollback follows the removal so quickly that the first DNS answer still has the pod.
  let staleAnswers = 1
  const hasPod = async (id: number) => id === 1 && staleAnswers-- > 0
  await prepareResize({ ...contextFor(bootstrapServers, 1, { BROKER_COUNT: '2' }), hasPod })
  assert.deepEqual((await describeBrokers(cluster)).drained, [])
})

test('provisioning removes only what it has declared, and prints working commands for the unsafe removals', async () => {
  await using servers = await InspectableCluster.start(1, [
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'super.users=User:ANONYMOUS',
    'log.retention.hours=168',
    'log.flush.interval.messages=1000',
    'allow.everyone.if.no.acl.found=true',
  ])
  const bootstrapServers = servers.bootstrap.join()
  await using cluster = await connectTo({ bootstrapServers })
  const admin = new Admin(cluster)
  let declaredBefore: readonly Item[] = []
  const declare = async (declaration: object) => {
    const context = contextFor(bootstrapServers, 1, {
      BROKER_COUNT: '1',
      PASSWORD: 'secret',
      PROVISION: JSON.stringify(declaration),
    })
    const remember = async (items: readonly Item[]) => {
      declaredBefore = items
    }
    await provision(context, { declaredBefore, remember, untilBrokersAreUpdated: async () => {} })
    return context
  }
  const orders = { type: 'topic', name: 'orders' } as const
  const ownSettings = async () =>
    (await admin.describeConfigs(orders))
      .filter(({ isOwn }) => isOwn)
      .map(({ name }) => name)
      .sort()
  const users = async () => (await admin.describeUserScramCredentials()).map(({ name }) => name).sort()
  const kept = {
    'cleanup.policy': 'compact',
    'flush.messages': 1,
    'min.insync.replicas': 2,
    'retention.ms': -1,
  }
  const staying = { principal: 'User:ops', topic: 'ord', patternType: 'prefixed', operations: ['Read'] }

  await admin.alterUserScramCredentials('manual', 'secret')
  await declare({
    topics: [
      { name: 'orders', config: { ...kept, 'retention.bytes': 1e9, 'segment.ms': 60_000 } },
      { name: 'brief', config: { 'retention.ms': 3_600_000 } },
    ],
    users: ['admin', 'billing'].map(name => ({ name, passwordVariable: 'PASSWORD' })),
    acls: [
      staying,
      { principal: 'User:billing', topic: 'orders', transactionalId: 'only', operations: ['Write'] },
      { principal: 'User:guest', cluster: true, operations: ['AlterConfigs'], permission: 'deny' },
    ],
    quotas: [{ user: 'billing', clientId: '<default>', limits: { producer_byte_rate: 1e6 } }],
  })
  await until(async () => (await users()).length === 3 && (await admin.describeClientQuotas()).length === 1)
  await admin.alterConfigs(orders, { 'segment.ms': '120000' })

  const { lines, runCommand: run } = await declare({ acls: [staying] })
  await until(
    async () =>
      (await users()).join() === 'admin,manual' && (await admin.describeClientQuotas()).length === 0,
  )
  assert.deepEqual(await ownSettings(), [...Object.keys(kept), 'segment.ms'])
  assert.ok(lines.includes('Removed the setting retention.ms of the topic brief.'))
  assert.deepEqual((await admin.describeAcls()).map(acl => acl.resourceName).sort(), [
    'kafka-cluster',
    'only',
    'ord',
  ])

  for (const [, command] of lines.join('\n').matchAll(/task run (.*)/g))
    assert.equal(await run(command!.replace(/['"]/g, '').split(' ')), 0, command!)
  await until(
    async () => (await ownSettings()).join() === 'segment.ms' && (await admin.describeAcls()).length === 1,
  )
  await declare({ acls: [staying] })
  assert.equal(declaredBefore.length, 1)
})

test('provisioning grants no permission while a declared denial cannot be set', async () => {
  await using servers = await InspectableCluster.start(1, [
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'super.users=User:ANONYMOUS',
  ])
  const bootstrapServers = servers.bootstrap.join()
  await using cluster = await connectTo({ bootstrapServers })
  const declare = (...acls: object[]) =>
    provision(contextFor(bootstrapServers, 1, { BROKER_COUNT: '1', PROVISION: JSON.stringify({ acls }) }))
  const permissions = async () =>
    (await new Admin(cluster).describeAcls()).map(({ permissionType }) => permissionType).sort()
  const grant = { principal: 'User:*', topic: '*', operations: ['Read'] }
  const denial = { principal: 'User:anna', topic: 'salaries', operations: ['Read'], permission: 'deny' }

  const failure = await declare(grant, { ...denial, principal: 'anna' }).catch(error => error.message)
  assert.deepEqual(await permissions(), [])
  assert.match(failure, /^anna: .*\nThe ACLs that allow are not set/m)

  // A mistake in a grant holds up nothing else.
  await assert.rejects(
    declare({ ...grant, principal: 'ben' }, grant, denial),
    /ACLs could not be set:\nben: /,
  )
  await until(async () => (await permissions()).join() === 'ALLOW,DENY')
})

test('the task of helm test uses ZooKeeper and the brokers', async () => {
  await using servers = await InspectableCluster.start(1)
  const context = contextFor(servers.bootstrap.join(), 1, {
    BROKER_COUNT: '1',
    ENSEMBLE: servers.zooKeeperConnect,
  })
  await smokeTest(context)
  assert.match(context.lines.join('\n'), /^ok: .* opens a session.*\nok: every broker/)
})

test('a broker with another password than its controller names the failed logins as a reason not to be ready', async () => {
  const loginWith = (password: string) => [
    'listeners=SASL_PLAINTEXT://127.0.0.1:0',
    'security.inter.broker.protocol=SASL_PLAINTEXT',
    'sasl.enabled.mechanisms=PLAIN',
    'sasl.mechanism.inter.broker.protocol=PLAIN',
    `listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${password}" user_admin="${password}";`,
  ]
  await using servers = await InspectableCluster.start(1, loginWith('first'))
  const starting = servers.startBroker(1, loginWith('second'))
  await until(() =>
    /Failed authentications on the listener/.test(String(servers.brokers.get(1)?.notReadyBecause())),
  )
  await servers.stopBroker(0)
  await starting
})
