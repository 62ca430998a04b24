import { types } from 'node:util'
import type { CalledRecord, Calls } from '../calls/calls.ts'
import { type CallLimits, limitsOf } from '../calls/limits.ts'
import type { Operator } from '../topology.ts'
import type { Callback } from './stateless.ts'

/** Replaces each value by the result of an asynchronous call. */
export function mapValuesAsync(
  // biome-ignore lint/suspicious/noExplicitAny: the builders give this function its types.
  change: (value: any, key: any, record: CalledRecord) => unknown,
  limits: CallLimits,
): Operator {
  return {
    type: 'mapValuesAsync',
    calls: limits,
    build: (task, next, node) => {
      const calls = task.calls(limits, node.name)
      return [
        (key, value) =>
          calls.begin(
            key,
            task.keep(),
            record => change(value, key, record),
            answer => next(key, answer, null),
          ),
      ]
    },
  }
}

const peekLimits = limitsOf({ concurrency: 1_000, retries: 0, timeout: '1m' })

/** Shows each record to a function, and passes it on at once. If the function returns a promise, the next commit waits for it. */
export function peek(look: Callback): Operator {
  return {
    type: 'peek',
    ...(types.isAsyncFunction(look) && { calls: peekLimits }),
    build: (task, next, node) => {
      let calls: Calls | null = null
      return [
        (key, value) => {
          const result = look(value, key, task.at)
          // Query builders of databases are not promises, but start their query when they are awaited.
          if (typeof result?.then === 'function') {
            calls ??= task.calls(peekLimits, node.name)
            calls.begin(null, task.keep(), () => result, ignore)
          }
          next(key, value, null)
        },
      ]
    },
  }
}

function ignore(): void {}
