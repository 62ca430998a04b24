import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobQueue, Producer } from '@vivarium/kafka-client'
import { type Scene, simulated } from '../../../test-support/src/simulation/client-scene.ts'
import { GroupScraper } from '../../src/collect/kafka/group-scraper.ts'
import type { GroupRecord } from '../../src/records.ts'
import { FinishedJobs } from '../../src/rules/groups/queue-progress.ts'
import { rules } from '../../src/rules/rules.ts'
import { applyGroup, viewFrom } from '../../src/rules/view.ts'

const minuteMs = 60_000
const long = { timeoutMs: 60 * minuteMs, settings: { 'group.share.record.lock.duration.ms': 30_000 } }

/** A worker that fails on the jobs that `isBad` selects, and a monitor that samples its group. */
function watch(scene: Scene, isBad: (offset: number) => boolean, retentionMs = 7 * 24 * 60 * minuteMs) {
  const { cluster } = scene
  const queue = new JobQueue(cluster, { groupId: 'q', topics: ['jobs'] })
  void queue.eachJob(({ offset }) => {
    if (isBad(offset)) throw new Error('a bad job')
  })
  const settingOf = (_topic: string, key: string) => (key === 'retention.ms' ? `${retentionMs}` : undefined)
  const scraper = new GroupScraper('here', cluster, cluster.clock, { settingOf })
  const producer = new Producer(cluster)
  /** Returns a sample for each 20 s, in which `jobs` new jobs arrive. */
  const pass = async (minutes: number, jobs: number) => {
    const samples: GroupRecord[] = []
    while (samples.length < 3 * minutes) {
      if (jobs > 0) await producer.send(Array.from({ length: jobs }, () => ({ topic: 'jobs', value: 'x' })))
      await scene.sleep(20_000)
      samples.push((await scraper.scrape()).groups[0]!)
    }
    return samples
  }
  return { queue, pass }
}

function findings(name: string, record: GroupRecord) {
  const view = viewFrom('here', [])
  view.brokers = { brokers: [{ isUp: true, address: 'kafka-1:9092' }] } as never
  applyGroup(view, record.group, record)
  const rule = rules.find(one => one.name === name)!
  return rule.find(view, rule.thresholds)
}

test(
  'a kept job makes a queue neither stuck nor late, busy or idle, but does not hide an outage',
  simulated(async scene => {
    await scene.topicWith('jobs', 3_000)
    let isDown = false
    const { pass } = watch(scene, offset => offset === 7 || isDown)
    const healthy = [...(await pass(7, 2)), ...(await pass(12, 0))].slice(2)
    for (const { verdict, lag, oldestMs, stalledMs, trend } of healthy) {
      assert.deepEqual([verdict, lag, oldestMs, stalledMs], ['keeping-up', 1, 0, undefined])
      assert.notEqual(trend?.direction, 'growing')
    }
    const [warning] = findings('JobKeepsFailing', healthy.at(-1)!)
    assert.equal(warning!.maxSeverity, 'warning')
    assert.match(
      warning!.summary,
      /queues move-job --group q --job jobs-0@7 --bootstrap-server kafka-1:9092$/,
    )

    isDown = true
    const [stuck] = findings('ConsumerStuck', (await pass(7, 1)).at(-1)!)
    assert.match(
      stuck!.summary,
      /stuck with 22 unfinished jobs. The oldest is offset 7 of jobs-0, which has been delivered \d+ times/,
    )
    isDown = false
    const { verdict, lag } = (await pass(3, 0)).at(-1)!
    assert.deepEqual([verdict, lag], ['keeping-up', 1])
  }, long),
)

test(
  'JobKeepsFailing pages before retention takes the job, and only that job counts as lost',
  simulated(async scene => {
    await scene.topicWith('jobs', 100)
    const { queue, pass } = watch(scene, offset => offset === 7, 4 * minuteMs)
    assert.deepEqual(findings('JobKeepsFailing', (await pass(1, 0)).at(-1)!), [])
    const [page] = findings('JobKeepsFailing', (await pass(2, 0)).at(-1)!)
    assert.deepEqual([page!.maxSeverity, page!.isUrgent], [undefined, true])
    assert.match(
      page!.summary,
      /offset 7 of jobs-0.*Retention can delete unfinished jobs in about \d+ seconds/,
    )
    await queue.close()
    await scene.admin.deleteRecords([{ topic: 'jobs', partition: 0, offset: 90 }])
    const { lost, lag, failing } = (await pass(1, 0)).at(-1)!
    assert.deepEqual([lost?.records, lag, failing], [1, 0, undefined])
  }, long),
)

test('on Apache’s brokers, finished jobs count as progress, and the writes of producers do not', () => {
  const progressOf = (samples: readonly (readonly [unfinished: number, end: number])[]) => {
    const jobs = new FinishedJobs()
    const sample = (unfinished: number) => ({
      unfinished,
      waiting: unfinished,
      firstWaiting: 0,
      finished: null,
    })
    return samples.map(([unfinished, end]) => Number(jobs.add(sample(unfinished), end))).join('')
  }
  // The end is read a little later than the lag, and 50 jobs are finished throughout.
  assert.equal(
    progressOf([
      [50, 103],
      [150, 200],
      [250, 309],
      [350, 401],
    ]),
    '0000',
  )
  assert.equal(
    progressOf([
      [1, 100],
      [1, 200],
      [1, 300],
      [1, 400],
      [1, 500],
    ]),
    '00101',
  )
})
