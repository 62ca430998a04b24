import assert from 'node:assert/strict'
import { test } from 'node:test'
import { skipJob } from '../../../jobs/src/queue-jobs.ts'
import { queueEffect } from '../../../jobs/src/queue-reset.ts'
import { queueProgress } from '../../src/admin/group-progress.ts'
import { unfinishedJobs } from '../../src/admin/queue-state.ts'
import { JobQueue, Producer, TransactionalProducer } from '../../src/index.ts'
import { type Scene, simulated } from '../simulated.ts'

const jobAt = (offset: number) => ({ topic: 'jobs', partition: 0, offset })
const positionIn = async ({ cluster }: Scene) => (await queueProgress(cluster, 'q'))[0]!
const unfinishedIn = async (scene: Scene) =>
  [...unfinishedJobs(await positionIn(scene))].map(job => job.offset)

/** Starts a worker that fails on the `bad` offsets. `done` lists all its successes. */
function work({ cluster }: Scene, bad: readonly number[]) {
  const queue = new JobQueue(cluster, { groupId: 'q', topics: ['jobs'] })
  const done: number[] = []
  void queue.eachJob(({ offset }) => {
    if (bad.includes(offset)) throw new Error('a bad job')
    done.push(offset)
  })
  return { queue, done }
}

test(
  'a job that always fails holds up none of the 9,999 others, and is the one that the brokers name',
  simulated(async scene => {
    await scene.topicWith('jobs', 10_000)
    const { queue, done } = work(scene, [7])
    await scene.waitFor(() => done.length === 9_999, 120_000)
    await scene.sleep(5_000)
    assert.deepEqual(await unfinishedIn(scene), [7])
    await queue.close()
    await scene.sleep(1_000)
    const stored = await positionIn(scene)
    assert.deepEqual([stored.offset, stored.queue.unfinished, new Set(done).size], [7, 1, 9_999])
    assert.ok(stored.queue.jobs!.ranges[0]!.deliveries > 1)
  }),
)

test(
  'jobs that keep failing are no outage, even if they are a tenth of all',
  simulated(async scene => {
    await scene.topicWith('jobs', 3_000)
    const { queue, done } = work(
      scene,
      Array.from({ length: 300 }, (_, index) => 10 * index),
    )
    await scene.waitFor(() => done.length === 2_700, 15_000)
    await queue.close()
  }),
)

test(
  'transaction markers behind a kept job are stored as finished',
  simulated(async scene => {
    await scene.topicWith('jobs', 1)
    const { queue, done } = work(scene, [0])
    const producer = new TransactionalProducer(scene.cluster, { transactionalId: 't' })
    for (let i = 0; i < 20; i++)
      await producer.transaction(
        async transaction => void (await transaction.send({ topic: 'jobs', value: 'x' })),
      )
    await scene.waitFor(() => done.length === 20)
    await scene.sleep(2_000)
    await queue.close()
    await scene.sleep(1_000)
    assert.deepEqual(await unfinishedIn(scene), [0])
  }),
)

test(
  'an operator moves one job and drops another while the worker runs, and every good job is done once',
  simulated(
    async scene => {
      await scene.topicWith('jobs', 20)
      const { done } = work(scene, [3, 5, 9])
      await scene.waitFor(() => done.length === 17)
      await skipJob(scene.cluster, 'q', jobAt(5), { deadLetterTopic: 'dlq.jobs' })
      await skipJob(scene.cluster, 'q', jobAt(3), { deadLetterTopic: null })
      await new Producer(scene.cluster).send({ topic: 'jobs', value: '20' })
      await scene.sleep(90_000)
      assert.deepEqual(await unfinishedIn(scene), [9])
      assert.deepEqual([done.length, new Set(done).size], [18, 18])
      const [letter, ...more] = await scene.read('dlq.jobs')
      const header = (name: string) => `${new Map(letter!.headers).get(`__dlq.errors.${name}`)}`
      assert.deepEqual([`${letter!.value}`, header('offset'), header('group'), more], ['5', '5', 'q', []])
      assert.ok(!scene.hasWarned(/lock|lost/i), scene.warnings.join('\n'))
    },
    { brokers: 2 },
  ),
)

test(
  'a job can be skipped while the group has no members, and stays if its dead letter cannot be written',
  simulated(async scene => {
    await scene.topicWith('jobs', 5)
    const { queue, done } = work(scene, [1])
    await scene.waitFor(() => done.length === 4)
    await queue.close()
    await new Producer(scene.cluster).send({ topic: 'jobs', value: '5' })
    await scene.admin.createTopics([
      { name: 'compacted', partitions: 1, configs: { 'cleanup.policy': 'compact' } },
      { name: 'narrow', partitions: 1, configs: { 'max.message.bytes': '100' } },
    ])
    const skip = (offset: number, deadLetterTopic: string | null) =>
      skipJob(scene.cluster, 'q', jobAt(offset), { deadLetterTopic })
    await assert.rejects(skip(1, 'compacted'), /compacted is compacted/)
    await assert.rejects(skip(1, 'narrow'), /MESSAGE_TOO_LARGE.*Raise its max.message.bytes/)
    await assert.rejects(skip(1, 'jobs'), /jobs cannot take the dead letters of jobs/)
    await assert.rejects(skip(1, 'typo'), /'typo' does not exist/)
    await assert.rejects(skip(2, 'dlq.jobs'), /job 2 of jobs-0. It is finished already/)
    await assert.rejects(skip(5, null), /No member has received it yet/)
    await assert.rejects(skip(6, null), /ends before it/)
    assert.deepEqual(await scene.cluster.refresh(['dlq.jobs']), [])
    assert.deepEqual(await unfinishedIn(scene), [1, 5])
    await skip(1, null)
    assert.deepEqual(await unfinishedIn(scene), [5])
    // The skip has left no state on the leader that would hide a reset.
    await scene.admin.alterShareGroupOffsets('q', [jobAt(4)])
    assert.deepEqual(await unfinishedIn(scene), [4, 5])
  }),
)

test(
  'the preview of a reset counts the jobs that it drops and repeats',
  simulated(async scene => {
    await scene.topicWith('jobs', 20)
    const first = work(scene, [3, 5, 9])
    await scene.waitFor(() => first.done.length === 17)
    await first.queue.close()
    const position = await positionIn(scene)
    const effect = (offset: number, of = position) =>
      Object.values(queueEffect(of, { offset, start: 0, end: 20 }))
    assert.deepEqual(
      [0, 3, 4, 10, 20].map(offset => effect(offset)),
      [
        [0, 17, true],
        [0, 14, true],
        [1, 14, true],
        [3, 10, true],
        [3, 0, true],
      ],
    )
    const onApache = { ...position, queue: { unfinished: 3, jobs: null } }
    assert.deepEqual(
      [0, 4, 10, 20].map(offset => effect(offset, onApache)),
      [
        [0, 17, true],
        [1, 14, false],
        [3, 10, false],
        [3, 0, true],
      ],
    )
    await scene.admin.alterShareGroupOffsets('q', [jobAt(4)])
    const { done } = work(scene, [])
    await scene.sleep(10_000)
    assert.deepEqual(
      [done.filter(offset => first.done.includes(offset)).length, done.includes(3)],
      [14, false],
    )
  }),
)
