// A stage on which days can pass at once.
import { Admin, type OutgoingRecord } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { promptExpiry } from '../../../test-support/src/simulation/site.ts'
import { dayMs, settlingMs } from './calendar.ts'
import { setUp, words } from './stage.ts'

export async function holidayStage(build: Parameters<typeof setUp>[0]) {
  const stage = await setUp(build, 1, { ...promptExpiry, 'offsets.retention.minutes': 7 * 24 * 60 })
  const { world, admin } = stage
  const startMs = Math.floor(admin.clock.wallMs() / dayMs) * dayMs
  const manage = <T>(act: (admin: Admin) => Promise<T>) => during(world, 'the change', act(new Admin(admin)))
  return {
    ...stage,
    manage,
    /** Returns a record of the topic `words` that is dated from the midnight before the stage was set up. */
    at: (ms: number, more: Partial<OutgoingRecord> = {}): OutgoingRecord => ({
      topic: words.name,
      key: 'tea',
      value: '',
      timestampMs: startMs + ms,
      ...more,
    }),
    startMs,
    /** Sends records, and waits until they are processed and committed. */
    async feed(...records: OutgoingRecord[]): Promise<void> {
      await stage.send(...records)
      await world.pass(3_000)
    },
    async skipDays(days: number): Promise<void> {
      world.skipCalendar(days * dayMs)
      await world.pass(settlingMs)
    },
    async retentionOf(name: string): Promise<string | null> {
      const [entry] = await manage(admin => admin.describeConfigs({ type: 'topic', name }, ['retention.ms']))
      return entry!.value
    },
  }
}
