import assert from 'node:assert/strict'
import { test } from 'node:test'
import { problemsOf } from '../../../broker/src/admin/condition.ts'
import { JobQueue } from '../../src/index.ts'
import { type Scene, simulated } from '../simulated.ts'

const group = { type: 'group', name: 'q' } as const
const letters = { type: 'topic', name: 'dlq.jobs' } as const
const keepLetters = { 'errors.deadletterqueue.topic.name': letters.name }
const compact = { 'cleanup.policy': 'compact' }

function createLetters({ admin }: Scene, configs: Record<string, string> = {}) {
  const enabled = { 'errors.deadletterqueue.group.enable': 'true', ...configs }
  return admin.createTopics([{ name: letters.name, partitions: 1, configs: enabled }])
}

/** Rejects the first of three jobs. */
async function work(scene: Scene): Promise<void> {
  await scene.topicWith('jobs', 3)
  const queue = new JobQueue(scene.cluster, { groupId: 'q', topics: ['jobs'], startAt: 'earliest' })
  const seen: number[] = []
  void queue.eachJob(({ offset, reject }) => seen.push(offset) && offset === 0 && reject())
  await scene.waitFor(() => seen.length === 3)
}

const problems = ({ brokers }: Scene) => brokers.flatMap(({ broker }) => problemsOf(broker!)).join('\n')
const finished = (scene: Scene) =>
  scene.waitFor(async () => (await scene.admin.listShareGroupOffsets('q'))[0]?.lag === 0)

test(
  'a compacted topic is rejected as a dead-letter topic, and dead letters get keys if compaction is enabled later',
  simulated(async scene => {
    await createLetters(scene, compact)
    await assert.rejects(
      scene.admin.alterConfigs(group, keepLetters),
      /compacted topic dlq.jobs.*cleanup.policy=delete/,
    )
    await scene.admin.alterConfigs(letters, { 'cleanup.policy': 'delete' })
    await scene.admin.alterConfigs(group, keepLetters)
    await scene.admin.alterConfigs(letters, compact)
    await work(scene)
    await finished(scene)
    assert.deepEqual(
      (await scene.read(letters.name)).map(({ key }) => `${key}`),
      ['q:jobs-0:0'],
    )
    assert.equal(problems(scene), '')
  }),
)

test(
  'a job that keeps failing moves to a dead letter queue that its group gets later',
  simulated(async scene => {
    await scene.topicWith('jobs', 3)
    let failures = 0
    void new JobQueue(scene.cluster, { groupId: 'q', topics: ['jobs'] }).eachJob(({ offset }) => {
      if (offset === 1) throw new Error(`failure ${++failures}`)
    })
    await scene.waitFor(() => failures > 10, 400_000)
    await createLetters(scene)
    await scene.admin.alterConfigs(group, {
      ...keepLetters,
      'errors.deadletterqueue.copy.record.enable': 'true',
    })
    await scene.sleep(120_000)
    await finished(scene)
    assert.deepEqual(await scene.values(letters.name), ['1'])
  }),
)

test(
  'a dead letter that is too large for the dead-letter topic waits, and is dropped only if the group gives up that topic',
  simulated(async scene => {
    await createLetters(scene, { 'max.message.bytes': '100' })
    await scene.admin.alterConfigs(group, keepLetters)
    await work(scene)
    await scene.sleep(60_000)
    assert.match(problems(scene), /cannot write dead letters to dlq.jobs.*MESSAGE_TOO_LARGE/)
    assert.equal(scene.brokers[0]!.broker!.metrics.shareGroups.dropped.size, 0)
    await scene.admin.alterConfigs(group, { 'errors.deadletterqueue.topic.name': null })
    await scene.sleep(15_000)
    assert.match(problems(scene), /no longer has one. They are offsets 0 to 0 of jobs-0/)
    const [dropped] = scene.brokers[0]!.broker!.metrics.shareGroups.dropped.values()
    assert.deepEqual([dropped!.labels.reason, dropped!.count], ['dead_letter_failed', 1])
    await scene.sleep(301_000)
    assert.equal(problems(scene), '')
  }),
)

test(
  'while the dead-letter topic is unavailable, dead letters wait and the problem is reported',
  simulated(
    async scene => {
      await createLetters(scene, { 'min.insync.replicas': '2' })
      await scene.admin.alterConfigs(group, keepLetters)
      await scene.topicWith('jobs', 0)
      // The internal topics need both brokers for their creation.
      const warmUp = new JobQueue(scene.cluster, { groupId: 'q', topics: ['jobs'], startAt: 'earliest' })
      void warmUp.eachJob(() => {})
      await scene.sleep(2_000)
      await warmUp.close()
      await scene.brokers[1]!.shutDown()
      await work(scene)
      const [survivor] = scene.brokers
      const failure = () => survivor!.broker!.sharing.deadLetters.failures.get('q')
      await scene.waitFor(failure)
      assert.match(failure()!, /cannot write dead letters to dlq.jobs.*NOT_ENOUGH_REPLICAS/)
      assert.match(survivor!.log, /warn .*cannot write dead letters/)
      scene.brokers[1]!.boot()
      await scene.waitFor(() => failure() === undefined)
      assert.equal((await scene.read(letters.name)).length, 1)
    },
    { brokers: 2 },
  ),
)

test(
  'dead letters wait for a dead-letter topic that does not exist yet',
  simulated(async scene => {
    await scene.admin.alterConfigs(group, keepLetters)
    await work(scene)
    await scene.sleep(60_000)
    assert.match(problems(scene), /cannot write dead letters to dlq.jobs.*dlq.jobs does not exist/)
    await createLetters(scene)
    await scene.waitFor(() => problems(scene) === '')
    assert.equal((await scene.read(letters.name)).length, 1)
  }),
)
