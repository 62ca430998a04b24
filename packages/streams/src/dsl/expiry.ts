import { type Duration, toMs } from '../duration.ts'
import { bytes, type Format } from '../formats.ts'
import { withExpiry } from '../operators/expiry.ts'
import type { Operator } from '../step.ts'
import type { Flow } from './builder.ts'
import { inEventOrder } from './event-order.ts'

export interface ExpiryOptions {
  /** Deletes a row when the watermark is this far past the row's timestamp. Later steps see the deletion. */
  expireAfter: Duration
  /** If no input arrives for this long, rows go on expiring by the wall clock. Off by default. */
  idle?: Duration
}

/** Adds expiry to the operator of the table `name`, which takes `input`, if the options ask for it. */
export function expiring(
  input: Flow,
  name: string,
  operator: Operator,
  { expireAfter, idle }: Partial<ExpiryOptions> = {},
): Operator {
  if (expireAfter === undefined) {
    if (idle !== undefined) throw new RangeError(`the option idle of '${name}' needs expireAfter`)
    return operator
  }
  if (operator.keepsHistory)
    throw new RangeError(`'${name}' cannot have both history and expireAfter; choose one`)
  const afterMs = toMs(expireAfter)
  if (afterMs < 1) throw new RangeError(`expireAfter of '${name}' must be 1 ms or longer`)
  const raw = bytes as Format<unknown>
  const reminders = input.builder.store(`${name}-expiry`, 'key-value', raw, raw)
  const idleMs = idle === undefined ? null : toMs(idle)
  return inEventOrder(withExpiry(operator, { afterMs, idleMs, reminders }), name, input)
}
