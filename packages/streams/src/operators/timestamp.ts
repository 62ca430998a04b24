import { inspect } from 'node:util'
import type { Operator } from '../step.ts'
import type { Callback } from './stateless.ts'
import { forwardAt } from './table.ts'

/** Gives each record a later timestamp. An earlier one could lie behind the watermark, and is refused. */
export function withTimestamp(select: Callback): Operator {
  return {
    type: 'withTimestamp',
    build: (task, next) => [
      (key, value) => {
        const timestampMs = select(value, key, task.at)
        if (!Number.isSafeInteger(timestampMs) || timestampMs < task.at.timestampMs)
          throw new RangeError(
            `withTimestamp needs whole milliseconds that are not before the record's timestamp, ${task.at.timestampMs}, but got ${inspect(timestampMs)}; for earlier times, use the topic's option timeOf`,
          )
        forwardAt(task, next, timestampMs, key, value, null)
      },
    ],
  }
}
