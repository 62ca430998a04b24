import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Connection, Network } from '@vivarium/platform'
import { nodeNetwork } from '@vivarium/platform/node'
import { until } from '../../test-support/src/until.ts'
import {
  Admin,
  Cluster,
  type Job,
  JobQueue,
  Producer,
  readTopics,
  TransactionalProducer,
} from '../src/index.ts'

/** Writes jobs to a new topic with one partition, and returns its queue. */
export async function queueOf(cluster: Cluster, name: string, jobs: readonly string[]): Promise<JobQueue> {
  await new Admin(cluster).createTopics([{ name, partitions: 1 }])
  await using producer = new Producer(cluster)
  await producer.send(jobs.map(value => ({ topic: name, value })))
  return new JobQueue(cluster, { groupId: name, topics: [name] })
}

const numbers = (count: number) => Array.from({ length: count }, (_, i) => `${i}`)
const nameOf = ({ value, deliveries }: Job) => `${value}×${deliveries}`

/** Tests the behaviour of queues on any cluster that has share groups. */
export async function testQueues(
  t: TestContext,
  bootstrapServers: string | readonly string[],
): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers, retryForMs: 120_000 })

  await t.test(
    'a queue that starts at the end gets the first jobs of a topic that appears later',
    async () => {
      await new Admin(cluster).createTopics([{ name: 'growing-1', partitions: 1 }])
      await using watching = new Cluster({ bootstrapServers, metadataMaxAgeMs: 500 })
      await using queue = new JobQueue(watching, {
        groupId: 'growing',
        topics: [/^growing-/],
        startAt: 'latest',
      })
      const first = queue[Symbol.asyncIterator]()
      const next = first.next()
      await until(
        async () => (await new Admin(cluster).describeShareGroups(['growing']))[0].members.length > 0,
      )
      await queueOf(cluster, 'growing-2', ['a'])
      assert.equal(`${(await next).value?.value}`, 'a')
      await first.return()
      await new Admin(cluster).deleteConsumerGroups(['growing'])
    },
  )

  await t.test('a slow job does not delay the others of its partition', async () => {
    const names = numbers(50)
    await using queue = await queueOf(cluster, 'speeds', names)
    const finished: string[] = []
    const others = Promise.withResolvers<void>()
    await queue.eachJob(
      async job => {
        if (`${job.value}` === '0') await others.promise
        finished.push(nameOf(job))
        if (finished.length === names.length - 1) others.resolve()
        if (finished.length === names.length) void queue.close()
      },
      { concurrency: 2 },
    )
    assert.equal(finished.at(-1), '0×1')
    assert.deepEqual(finished.toSorted(), names.map(name => `${name}×1`).toSorted())
  })

  await t.test('a program with a slow job leaves its partitions to others', async () => {
    await new Admin(cluster).createTopics([{ name: 'wide', partitions: 4 }])
    const options = { groupId: 'wide', topics: ['wide'], startAt: 'earliest' } as const
    await using one = new JobQueue(cluster, options)
    await using other = new JobQueue(cluster, options)
    const finished: string[] = []
    const others = Promise.withResolvers<void>()
    let hasSlow = false
    const process = async ({ value }: Job) => {
      const isSlow = !hasSlow
      hasSlow = true
      if (isSlow) await others.promise
      finished.push(`${value}`)
      if (finished.length === 39) others.resolve()
      if (finished.length === 40) for (const queue of [one, other]) void queue.close()
    }
    const loops = [one, other].map(queue => queue.eachJob(process, { concurrency: 1 }))
    while ((await new Admin(cluster).describeShareGroups(['wide']))[0].members.length < 2)
      await cluster.pause(50)
    await using producer = new Producer(cluster)
    await producer.send(numbers(40).map(value => ({ topic: 'wide', partition: Number(value) % 4, value })))
    await Promise.all(loops)
    assert.deepEqual(finished.toSorted(), numbers(40).toSorted())
  })

  await t.test(
    'without a dead-letter topic, jobs outlast more failures than the default limit of deliveries',
    async () => {
      await using queue = await queueOf(cluster, 'outage', numbers(3))
      const done: string[] = []
      await queue.eachJob(
        job => {
          if (job.deliveries <= 6) throw new Error('the database is down')
          if (done.push(nameOf(job)) === 3) void queue.close()
        },
        { retryBackoffMs: 1 },
      )
      assert.deepEqual(done.sort(), ['0×7', '1×7', '2×7'])
      assert.deepEqual(await lagsOf(cluster, 'outage'), [0])
    },
  )

  await t.test('a failed job comes again, and a rejected one does not', async () => {
    await using queue = await queueOf(cluster, 'failures', ['good', 'late', 'bad'])
    const attempts: string[] = []
    await queue.eachJob(
      job => {
        attempts.push(nameOf(job))
        if (`${job.value}` === 'bad') job.reject()
        if (attempts.length === 4) void queue.close()
        if (nameOf(job) === 'late×1') throw new Error('not now')
      },
      { retryBackoffMs: 10 },
    )
    assert.deepEqual(attempts, ['good×1', 'late×1', 'bad×1', 'late×2'])
    assert.deepEqual(await lagsOf(cluster, 'failures'), [0])
  })

  await t.test('brokers keep the jobs that never succeed', async () => {
    const topic = 'dlq.undeliverable'
    const letters = { 'errors.deadletterqueue.group.enable': 'true' }
    await new Admin(cluster).createTopics([{ name: topic, partitions: 1, configs: letters }])
    await new Admin(cluster).alterConfigs(
      { type: 'group', name: 'mail' },
      { 'errors.deadletterqueue.topic.name': topic, 'errors.deadletterqueue.copy.record.enable': 'true' },
    )
    await using queue = await queueOf(cluster, 'mail', ['bad', 'broken'])
    const loop = queue.eachJob(
      ({ value, reject }) => {
        if (`${value}` === 'broken') reject()
        throw new Error('not now')
      },
      { retryBackoffMs: 10 },
    )
    const dead: string[] = []
    for await (const records of readTopics(cluster, [{ topic, last: Number.POSITIVE_INFINITY }])) {
      for (const { value, headers } of records)
        dead.push(`${value}×${new Map(headers).get('__dlq.errors.delivery.count')}`)
      if (dead.length === 2) break
    }
    await queue.close()
    await loop
    assert.deepEqual(dead.toSorted(), ['bad×5', 'broken×1'])
  })

  await t.test('a loop gives back the job that it has not finished', async () => {
    await using queue = await queueOf(cluster, 'loops', ['a', 'b', 'c'])
    const seen: string[] = []
    for await (const job of queue) if (seen.push(nameOf(job)) === 2) break
    await assert.rejects(async () => {
      for await (const job of queue) {
        seen.push(nameOf(job))
        throw new Error('no time')
      }
    }, /no time/)
    for await (const job of queue) {
      seen.push(nameOf(job))
      job.accept()
      if (seen.length === 5) break
    }
    assert.deepEqual(seen, ['a×1', 'b×1', 'b×2', 'b×3', 'c×1'])
  })

  await t.test('the ends of transactions are no jobs', async () => {
    await using queue = await queueOf(cluster, 'transactions', ['a'])
    await using producer = new TransactionalProducer(cluster, { transactionalId: 'writer' })
    for (const value of ['b', 'c']) {
      await producer.send([{ topic: 'transactions', value }])
      await producer.commit()
    }
    const seen: string[] = []
    await queue.eachJob(job => {
      if (seen.push(nameOf(job)) === 3) void queue.close()
    })
    assert.deepEqual(seen.toSorted(), ['a×1', 'b×1', 'c×1'])
    // The end of the last transaction may be left.
    const [lag] = await lagsOf(cluster, 'transactions')
    assert.ok(lag === 0 || lag === 1, `${lag} records are left`)
  })

  await t.test('after connections have broken, no job is done twice', async () => {
    const names = numbers(200)
    await queueOf(cluster, 'breaks', names)
    const network = new BreakingNetwork()
    await using far = new Cluster({ bootstrapServers, network })
    await using queue = new JobQueue(far, { groupId: 'breaks', topics: ['breaks'], startAt: 'earliest' })
    const finished: string[] = []
    await queue.eachJob(
      async ({ value }) => {
        await cluster.pause(5)
        finished.push(`${value}`)
        if (finished.length === 50 || finished.length === 120) network.breakAll()
        if (new Set(finished).size === names.length) void queue.close()
      },
      { concurrency: 5 },
    )
    assert.equal(finished.length, names.length)
    assert.deepEqual(await lagsOf(cluster, 'breaks'), [0])
  })

  await t.test('administrators see a queue, and let it begin again', async () => {
    await using queue = await queueOf(cluster, 'watched', ['a', 'b'])
    const place = { topic: 'watched', partition: 0 }
    for await (const { accept, offset } of queue) {
      const [{ state, members }] = await new Admin(cluster).describeShareGroups(['watched'])
      assert.deepEqual([state, members.map(({ partitions }) => partitions)], ['Stable', [[place]]])
      accept()
      if (offset === 1) break
    }
    assert.ok(
      (await new Admin(cluster).listGroups({ types: ['share'] }))
        .map(({ groupId }) => groupId)
        .includes('watched'),
    )
    assert.deepEqual(await lagsOf(cluster, 'watched'), [0])
    await new Admin(cluster).alterShareGroupOffsets('watched', [{ ...place, offset: 1 }])
    for await (const job of queue) {
      assert.equal(nameOf(job), 'b×1')
      break
    }
    await new Admin(cluster).deleteShareGroupOffsets('watched', ['watched'])
    assert.deepEqual(await new Admin(cluster).listShareGroupOffsets('watched'), [])
    await new Admin(cluster).deleteConsumerGroups(['watched'])
    assert.equal((await new Admin(cluster).describeShareGroups(['watched']))[0].state, 'Dead')
  })
}

async function lagsOf(cluster: Cluster, groupId: string): Promise<(number | null)[]> {
  return (await new Admin(cluster).listShareGroupOffsets(groupId)).map(({ lag }) => lag)
}

/** A network whose connections can break. */
class BreakingNetwork implements Network {
  readonly #open = new Set<Connection>()
  readonly listen = nodeNetwork.listen

  async connect(...args: Parameters<Network['connect']>): Promise<Connection> {
    const connection = await nodeNetwork.connect(...args)
    this.#open.add(connection)
    return connection
  }

  breakAll(): void {
    for (const connection of this.#open) connection.destroy()
    this.#open.clear()
  }
}
