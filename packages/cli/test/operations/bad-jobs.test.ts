import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, JobQueue, Producer } from '@vivarium/kafka-client'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { runCommand } from '../run-command.ts'

/** A cluster with 20 jobs, of which a worker fails on 3, 5 and 9. */
async function startQueue(parts: AsyncDisposableStack) {
  const servers = parts.use(
    await InspectableCluster.start(1, [
      'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
      'allow.everyone.if.no.acl.found=true',
    ]),
  )
  const cluster = parts.use(new Cluster({ bootstrapServers: servers.bootstrap, logger: false }))
  const admin = new Admin(cluster)
  await admin.createTopics(['mails', 'parked'].map(name => ({ name, partitions: 1 })))
  await parts
    .use(new Producer(cluster))
    .send(Array.from({ length: 20 }, (_, n) => ({ topic: 'mails', value: `${n}` })))
  const queue = parts.use(new JobQueue(cluster, { groupId: 'postmen', topics: ['mails'] }))
  const done: string[] = []
  void queue.eachJob(
    ({ offset, value }) => {
      if ([3, 5, 9].includes(offset)) throw new Error('a bad job')
      done.push(`${value}`)
    },
    { retryBackoffMs: 10 },
  )
  const vivarium = (line: string, isShortName = true) => {
    const [name, ...argv] = line.split(' ')
    return runCommand(name!, [...argv, '--bootstrap-server', `${servers.bootstrap}`], '', { isShortName })
  }
  const failing = async (): Promise<number[]> =>
    JSON.parse((await vivarium('queues failing postmen --json')).stdout || '[]')
      .map(({ offset }: { offset: number }) => offset)
      .sort()
  await until(async () => done.length === 17 && `${await failing()}` === '3,5,9')
  /** Leaves only this operation allowed on a resource. */
  const allowOnly = (resourceType: 'TOPIC' | 'GROUP', resourceName: string, operation: 'READ' | 'DESCRIBE') =>
    admin.createAcls([
      {
        resourceType,
        resourceName,
        patternType: 'PREFIXED',
        principal: 'User:*',
        host: '*',
        operation,
        permissionType: 'ALLOW',
      },
    ])
  return { queue, done, vivarium, failing, allowOnly }
}

test('an operator lists the failing jobs, moves and drops them, and replays each letter once', async () => {
  await using parts = new AsyncDisposableStack()
  const { done, vivarium, failing } = await startQueue(parts)
  assert.match(
    (await vivarium('queues failing postmen')).stdout,
    /mails-0@9 .* vivarium consume mails -p 0 -o 9 -n 1 --bootstrap-server/,
  )
  assert.match((await vivarium('queues describe postmen')).stderr, /3 jobs of postmen failed/)
  const move = (offset: number, more = '') =>
    vivarium(`queues move-job postmen --job mails-0@${offset}${more}`)
  assert.equal((await move(3, ' --dry-run')).stdout, 'Would move job 3 of mails-0 to dlq.mails.\n')
  assert.equal((await move(3)).stdout, 'Moved job 3 of mails-0 to dlq.mails.\n')
  assert.match((await move(3)).stderr, /finished already/)
  assert.match(
    (await vivarium('queues move-job postmen --job 3')).stderr,
    /--job takes topic-partition@offset/,
  )
  assert.equal((await vivarium('replay dlq.mails')).stdout, 'Sent 1 record to mails.\n')
  await move(5)
  const second = await vivarium('replay dlq.mails')
  assert.equal(second.stdout, 'Sent 1 record to mails.\n')
  assert.match(second.stderr, /Skipped 1 record that an earlier replay has sent/)
  assert.equal(
    (await vivarium('queues drop-job postmen --job mails-0@9')).stdout,
    'Dropped job 9 of mails-0.\n',
  )
  await until(() => done.length === 19)
  assert.deepEqual([await failing(), new Set(done).size, done.includes('9')], [[], 19, false])
})

test('a reset says what it drops and repeats, but not under Apache’s name', async () => {
  await using parts = new AsyncDisposableStack()
  const { queue, vivarium } = await startQueue(parts)
  await queue.close()
  const preview = async (to: string) => (await vivarium(`queues reset postmen --to ${to} --dry-run`)).stderr
  assert.equal(await preview('end'), 'This reset would drop 3 unfinished jobs, and repeat 0 finished jobs.\n')
  assert.equal(
    await preview('start'),
    'This reset would drop 0 unfinished jobs, and repeat 17 finished jobs.\n',
  )
  const apache = 'kafka-share-groups --group postmen --all-topics --reset-offsets --to-latest --dry-run'
  const { stderr, exitCode } = await vivarium(apache, false)
  assert.deepEqual([stderr, exitCode], ['', 0])
  assert.equal((await vivarium('kafka-share-groups --group postmen --failing', false)).exitCode, 1)
})

test('moving a job needs the permissions of a reset and Write on the dead-letter topic, and a replay checks its own first', async () => {
  await using parts = new AsyncDisposableStack()
  const { queue, vivarium, failing, allowOnly } = await startQueue(parts)
  await queue.close()
  await allowOnly('TOPIC', 'parked', 'READ')
  await allowOnly('GROUP', 'vivarium-replay:', 'DESCRIBE')
  const denied = await vivarium('queues move-job postmen --job mails-0@3 --dead-letter-topic parked')
  assert.match(denied.stderr, /ACL Write on the topic parked/)
  assert.equal((await vivarium('queues move-job postmen --job mails-0@3')).exitCode, 0)
  for (const line of ['replay dlq.mails --dry-run', 'replay dlq.mails']) {
    const { stdout, stderr, exitCode } = await vivarium(line)
    assert.deepEqual([stdout, exitCode], ['', 1])
    assert.match(stderr, /cannot note which dead letters it sends.*prefix vivarium-replay:dlq.mails.*--all/)
  }
  const forced = await vivarium('replay dlq.mails --all')
  assert.equal(forced.stdout, 'Sent 1 record to mails.\n')
  assert.match(forced.stderr, /^This replay cannot note.*\n.*add --from 0:1\n$/)
  await allowOnly('GROUP', 'postmen', 'DESCRIBE')
  assert.match(
    (await vivarium('queues drop-job postmen --job mails-0@5')).stderr,
    /ACL Read on the group postmen/,
  )
  assert.deepEqual(await failing(), [5, 9])
})
