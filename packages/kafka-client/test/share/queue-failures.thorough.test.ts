import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import { json } from '../../src/formats/formats.ts'
import { type Cluster, JobQueue, NonRetriableError, Producer, topic } from '../../src/index.ts'
import { simulated } from '../simulated.ts'

const queueOf = (cluster: Cluster) => new JobQueue(cluster, { groupId: 'q', topics: ['jobs'] })

test(
  'a queue that starts at the end gets the first jobs of a topic that matches its pattern later',
  simulated(async scene => {
    await scene.topicWith('jobs-old', 3)
    const queue = new JobQueue(scene.connect({ metadataMaxAgeMs: 3_000 }), {
      groupId: 'q',
      topics: [/^jobs-/],
      startAt: 'latest',
    })
    const done: string[] = []
    void queue.eachJob(({ topic, value }) => done.push(`${topic} ${value}`))
    await scene.sleep(10_000)
    await scene.topicWith('jobs-new', 2)
    await scene.waitFor(() => done.length === 2)
    await queue.close()
    assert.deepEqual(done.sort(), ['jobs-new 0', 'jobs-new 1'])
    const [reset] = await scene.admin.describeConfigs({ type: 'group', name: 'q' }, [
      'share.auto.offset.reset',
    ])
    assert.equal(reset!.value, 'latest')
  }),
)

test(
  'a job that kills every worker has its dead letter before the brokers drop it at their limit',
  simulated(async scene => {
    await scene.admin.alterConfigs({ type: 'group', name: 'q' }, { 'share.delivery.count.limit': '5' })
    await Promise.all([scene.topicWith('jobs', 1), scene.topicWith('dead', 0)])
    for (let attempt = 1; attempt <= 5; attempt++) {
      assert.deepEqual(await scene.values('dead'), [])
      const { promise, resolve } = Promise.withResolvers<number>()
      void queueOf(scene.connect()).eachJob(({ deliveries }) => new Promise(() => resolve(deliveries)), {
        deadLetters: 'dead',
      })
      assert.equal(await promise, attempt)
      scene.world.machine(`10.0.9.${attempt + 1}`).kill()
    }
    assert.deepEqual(await scene.values('dead'), ['0'])
  }),
)

test(
  'a job that succeeds in its last attempt is no dead letter, and one that cannot succeed gets one attempt',
  simulated(async scene => {
    await Promise.all([scene.topicWith('jobs', 3), scene.topicWith('dead', 0)])
    const queue = queueOf(scene.cluster)
    const attempts = [0, 0, 0]
    void queue.eachJob(
      ({ offset, deliveries }) => {
        attempts[offset]!++
        if (offset === 2) throw new NonRetriableError('never')
        if (offset === 1 || deliveries < 5) throw new Error('not yet')
      },
      { deadLetters: 'dead', retryBackoffMs: 10 },
    )
    await scene.waitFor(async () => (await scene.admin.listShareGroupOffsets('q'))[0]?.lag === 0)
    assert.deepEqual(
      [attempts, await scene.values('dead')],
      [
        [5, 5, 1],
        ['2', '1'],
      ],
    )
  }),
)

test(
  'without brokers, the signal of a job is aborted when its lock ends, and returning then is no success',
  simulated(async scene => {
    await scene.topicWith('jobs', 1)
    const signals: AbortSignal[] = []
    void queueOf(scene.cluster).eachJob(({ signal }) => signals.push(signal) === 1 && once(signal, 'abort'))
    await scene.waitFor(() => signals.length === 1)
    scene.brokers[0]!.kill()
    await scene.waitFor(() => signals[0]!.aborted, 5_100)
    scene.brokers[0]!.boot()
    await scene.waitFor(() => signals.length === 2)
  }),
)

test(
  'the timeout of close aborts and releases running jobs',
  simulated(async scene => {
    await scene.topicWith('jobs', 1)
    const queue = queueOf(scene.cluster)
    let running: AbortSignal | undefined
    const loop = queue.eachJob(({ signal }) => new Promise(() => (running = signal)))
    await scene.waitFor(() => running)
    assert.ok((await scene.timeOf(() => Promise.all([queue.close({ timeoutMs: 500 }), loop]))) < 1_000)
    assert.ok(running!.aborted)
    for await (const { deliveries } of queueOf(scene.cluster)) return assert.equal(deliveries, 2)
  }),
)

test(
  'one failing job in 200 hardly slows a queue',
  simulated(async scene => {
    const count = 10_000
    // One random stall of a sync would take as long as all jobs.
    for (const { machine } of scene.brokers) machine.disk.faults.stallRate = 0
    await scene.topicWith('jobs', count)
    const timeWith = async (groupId: string, fails: boolean) => {
      const queue = new JobQueue(scene.cluster, { groupId, topics: ['jobs'], startAt: 'earliest' })
      const begun = new Set<number>()
      void queue.eachJob(({ offset }) => {
        begun.add(offset)
        if (fails && offset % 200 === 0) throw new Error('this job always fails')
      })
      await scene.waitFor(() => begun.size > 0)
      return scene.timeOf(() => scene.waitFor(() => begun.size === count, 120_000))
    }
    const [healthyMs, failingMs] = [await timeWith('healthy', false), await timeWith('failing', true)]
    assert.ok(failingMs < 2 * healthyMs, `${failingMs} ms instead of ${healthyMs}, in virtual time`)
  }),
)

for (const { brokers, partitions, crashAfterMs } of [
  { brokers: 1, partitions: 1, crashAfterMs: 0 },
  { brokers: 1, partitions: 4, crashAfterMs: 20 },
  { brokers: 3, partitions: 6, crashAfterMs: 0 },
])
  test(
    `a job that crashes its workers does not use up the deliveries of other jobs (${partitions} partitions, ${brokers} brokers)`,
    simulated(
      async scene => {
        await scene.admin.createTopics([{ name: 'jobs', partitions }])
        await scene.topicWith('dead', 0)
        await new Producer(scene.cluster).send(
          Array.from({ length: 200 }, (_, i) => ({
            topic: 'jobs',
            partition: i % partitions,
            value: `${i}`,
          })),
        )
        const done = new Set<string>()
        let crashes = 0
        const startWorker = () => {
          const life = crashes
          const cluster = scene.connect()
          void queueOf(cluster).eachJob(
            async ({ value }) => {
              if (`${value}` !== '50') {
                await cluster.pause(50)
                if (life === crashes) done.add(`${value}`)
                return
              }
              if (crashAfterMs > 0) await cluster.pause(crashAfterMs)
              scene.world.machine(`10.0.9.${++crashes + 1}`).kill()
              void scene.sleep(500).then(startWorker)
              await new Promise(() => {})
            },
            { deadLetters: 'dead' },
          )
        }
        startWorker()
        await scene.waitFor(() => crashes === 5 && done.size === 199, 300_000)
        await scene.sleep(60_000)
        assert.deepEqual([crashes, await scene.values('dead')], [5, ['50']])
      },
      { brokers },
    ),
  )

test(
  'a failed job is kept for as long as its dead letter cannot be written',
  simulated(async scene => {
    await Promise.all([scene.topicWith('jobs', 3), scene.topicWith('dead', 0)])
    const limitLetters = (bytes: number) =>
      scene.admin.alterConfigs({ type: 'topic', name: 'dead' }, { 'max.message.bytes': `${bytes}` })
    await limitLetters(1)
    const reject = () => Promise.reject(new NonRetriableError('never'))
    const predecessor = queueOf(scene.connect())
    void predecessor.eachJob(reject, { deadLetters: 'dead' })
    await scene.sleep(60_000)
    assert.ok(scene.hasWarned(/the dead letter of jobs-0 at offset 0 could not be written/))
    assert.ok((await scene.timeOf(() => predecessor.close())) < 3_000)
    void queueOf(scene.connect()).eachJob(reject, { deadLetters: 'dead' })
    await scene.sleep(10_000)
    await limitLetters(100_000)
    await scene.sleep(10_000)
    assert.deepEqual((await scene.values('dead')).sort(), ['0', '1', '2'])
  }),
)

test(
  'a queue whose dead letters are not acknowledged ends soon after the timeout of close',
  simulated(
    async scene => {
      await Promise.all([scene.topicWith('jobs', 1), scene.topicWith('dead', 0)])
      const rejecting = Promise.withResolvers<void>()
      const queue = queueOf(scene.connect())
      const running = queue.eachJob(job => rejecting.promise.then(job.reject), { deadLetters: 'dead' })
      await scene.admin.alterConfigs({ type: 'topic', name: 'dead' }, { 'min.insync.replicas': '2' })
      await scene.sleep(5_000)
      scene.brokers[1]!.kill()
      await scene.sleep(20_000)
      rejecting.resolve()
      await scene.sleep(5_000)
      const closingMs = await scene.timeOf(() => Promise.all([queue.close({ timeoutMs: 5_000 }), running]))
      assert.ok(closingMs <= 7_000, `it took ${closingMs} ms`)
      assert.ok(scene.hasWarned(/the dead letter of jobs-0 at offset 0 could not be written/))
    },
    { brokers: 2 },
  ),
)

test(
  'the retries of dead letters share one warning, however many jobs wait',
  simulated(async scene => {
    await Promise.all([scene.topicWith('jobs', 10), scene.topicWith('dead', 0)])
    await scene.admin.alterConfigs({ type: 'topic', name: 'dead' }, { 'max.message.bytes': '1' })
    void queueOf(scene.connect()).eachJob(job => job.reject(), { deadLetters: 'dead' })
    await scene.sleep(10_000)
    scene.warnings.length = 0
    await scene.sleep(60_000)
    assert.equal(scene.warnings.length, 2, scene.warnings.join('\n'))
  }),
)

test(
  'a job that cannot be decoded is kept for a worker that can, and lets the others pass',
  simulated(async scene => {
    await scene.topicWith('jobs', 0)
    await new Producer(scene.cluster).send(
      [...Array(30).fill('{'), '1'].map(value => ({ topic: 'jobs', value })),
    )
    const done: unknown[] = []
    const typed = new JobQueue(scene.cluster, { groupId: 'q', topics: [topic('jobs', { value: json() })] })
    void typed.eachJob(({ value }) => done.push(value))
    await scene.sleep(120_000)
    await typed.close()
    assert.deepEqual([...done], [1])
    void queueOf(scene.connect()).eachJob(({ value }) => done.push(`${value}`))
    await scene.waitFor(() => done.length === 31, 120_000)
  }),
)
