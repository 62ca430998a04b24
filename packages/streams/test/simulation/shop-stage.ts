// A stage whose records are dated from the start of the current minute, for tests of event time.
import { Admin, type OutgoingRecord } from '@vivarium/kafka-client'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { type Stream, tumbling, type WindowOptions } from '../../src/index.ts'
import { setUp, words } from './stage.ts'

export const minuteMs = 60_000
export const hourMs = 3_600_000

export async function shopStage(
  build: Parameters<typeof setUp>[0],
  partitions = 1,
  brokerSettings: Parameters<typeof setUp>[2] = {},
) {
  const stage = await setUp(build, partitions, brokerSettings)
  const { world, admin } = stage
  await world.pass(minuteMs - (admin.clock.wallMs() % minuteMs))
  const startMs = Math.round(admin.clock.wallMs() / minuteMs) * minuteMs
  const manage = <T>(act: (admin: Admin) => Promise<T>) => during(world, 'the change', act(new Admin(admin)))
  return {
    ...stage,
    /** The wall-clock time, from the start of the stage. */
    nowMs: () => Math.floor(admin.clock.wallMs()) - startMs,
    /** Returns a record of the topic `words`, unless `more` names another. */
    at: (ms: number, more: Partial<OutgoingRecord> = {}): OutgoingRecord => ({
      topic: words.name,
      partition: 0,
      key: 'k',
      value: 'tea',
      timestampMs: startMs + ms,
      ...more,
    }),
    manage,
    /** Does what `kafka-streams-application-reset.sh` does. */
    reset: () =>
      manage(async own => {
        await own.deleteTopics((await own.listTopics()).filter(name => name.startsWith('app-')))
        await own.deleteConsumerGroups(['app'])
      }),
  }
}

/** Reports the final count of each minute. */
export function countMinutes(
  stream: Stream<string, string>,
  report: (result: string) => void,
  options: WindowOptions = {},
): void {
  stream
    .groupByKey()
    .window(tumbling('1m', { grace: 0, emit: 'close', ...options }))
    .count('counts')
    .toStream()
    .peek(count => report(`${count}`))
}
