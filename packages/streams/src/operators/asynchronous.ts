import { types } from 'node:util'
import type { CalledRecord, Calls } from '../calls/calls.ts'
import { type CallLimits, limitsOf } from '../calls/limits.ts'
import type { Operator } from '../step.ts'
import type { Callback } from './stateless.ts'

/** Replaces each value with the result of an asynchronous call. */
export function mapValuesAsync(
  // biome-ignore lint/suspicious/noExplicitAny: the builders give this function its types.
  change: (value: any, key: any, record: CalledRecord) => unknown,
  limits: CallLimits,
): Operator {
  return {
    type: 'mapValuesAsync',
    calls: limits,
    awaitsCalls: true,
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

/**
 * Calls a function for each record and forwards the record immediately. If the function returns a promise,
 * the next commit waits for it.
 */
export function peek(action: Callback): Operator {
  return {
    type: 'peek',
    ...(types.isAsyncFunction(action) && { calls: peekLimits }),
    build: (task, next, node) => {
      let calls: Calls | null = null
      return [
        (key, value) => {
          const result = action(value, key, task.at)
          // Database query builders are thenables, not promises: they start their query when awaited.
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
