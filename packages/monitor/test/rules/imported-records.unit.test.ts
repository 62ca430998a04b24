// The forecast of retention follows the brokers: ours count from the arrival of a record, Apache's from its timestamp.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { type Scene, simulated } from '../../../test-support/src/simulation/client-scene.ts'
import { GroupScraper } from '../../src/collect/kafka/group-scraper.ts'

const dayMs = 24 * 3_600_000
const settings = { 'log.segment.bytes': 1_000 }

/** Returns a function that samples the group, and says how many days are left until it loses records. */
function forecaster({ cluster, brokers }: Scene, { isApaches = false } = {}) {
  const use = { idleRatio: () => 1, diskBytes: () => 0 }
  const scraper = new GroupScraper('c', cluster, cluster.clock, {
    awakeMs: () => cluster.clock.wallMs(),
    pages: ['http://broker/metrics'],
    readPage: async () => (isApaches ? '' : [...brokers[0]!.broker!.metricsText(use)].join('')),
    settingOf: (_, key) => (key === 'retention.ms' ? String(7 * dayMs) : undefined),
  })
  return async () => {
    const { expiry } = (await scraper.scrape()).groups[0]!
    return Math.round((expiry?.leftMs ?? 7 * dayMs) / dayMs)
  }
}

/** Writes records that fill a segment each. */
async function write({ cluster }: Scene, { ageDays }: { ageDays: number }): Promise<void> {
  const record = { topic: 't', value: 'x'.repeat(800), timestampMs: cluster.clock.wallMs() - ageDays * dayMs }
  const producer = new Producer(cluster)
  for (let i = 0; i < 3; i++) await producer.send([record])
}

const commit = ({ admin }: Scene, offset: number) =>
  admin.alterConsumerGroupOffsets('g', [{ topic: 't', partition: 0, offset }])

test(
  'restored records have their whole retention left, and use it up from then on',
  simulated(
    async scene => {
      await scene.admin.createTopics([{ name: 't' }])
      await write(scene, { ageDays: 6 })
      await commit(scene, 0)
      const daysLeft = forecaster(scene)
      assert.equal(await daysLeft(), 7)
      assert.equal(await forecaster(scene, { isApaches: true })(), 1)
      scene.world.skipCalendar(5 * dayMs)
      assert.deepEqual([await daysLeft(), await forecaster(scene)()], [2, 2])
    },
    { settings },
  ),
)

test(
  'an import into a topic with older segments has its whole retention left',
  simulated(
    async scene => {
      await scene.admin.createTopics([{ name: 't' }])
      await write(scene, { ageDays: 0 })
      scene.world.skipCalendar(6 * dayMs)
      await commit(scene, 3)
      const daysLeft = forecaster(scene)
      await daysLeft()
      await write(scene, { ageDays: 30 })
      assert.equal(await daysLeft(), 7)
    },
    { settings },
  ),
)

test(
  'imported records have waited since their arrival, and not since their timestamps',
  simulated(async scene => {
    const { cluster, brokers } = scene
    await scene.admin.createTopics([{ name: 't' }])
    await write(scene, { ageDays: 30 })
    await commit(scene, 0)
    const waitedDays = async () => {
      const readPage = async () =>
        [...brokers[0]!.broker!.metricsText({ idleRatio: () => 1, diskBytes: () => 0 })].join('')
      const scraper = new GroupScraper('c', cluster, cluster.clock, {
        pages: ['http://broker/metrics'],
        readPage,
      })
      return ((await scraper.scrape()).groups[0]!.oldestMs ?? 0) / dayMs
    }
    assert.ok((await waitedDays()) < 0.01)
    scene.world.skipCalendar(2 * dayMs)
    assert.ok((await waitedDays()) > 1)
  }),
)
