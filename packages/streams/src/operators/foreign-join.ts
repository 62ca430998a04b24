import { hash } from 'node:crypto'
import type { Format } from '../formats.ts'
import { bytesOf, type Id, idOf, timeId } from '../state/ids.ts'
import { timestamped } from '../state/rows.ts'
import type { StoreSpec } from '../state/store-spec.ts'
import type { Operator, Row } from '../step.ts'

// A foreign-key join exchanges two kinds of message. Each left row subscribes to the right row that its
// foreign key names, by sending a subscription to that right row's partition. When a right row changes, a
// response goes to every left row that has subscribed to it. A response identifies the left value that it
// answers, so that stale responses can be ignored.

export interface ForeignJoin {
  readonly kind: 'inner' | 'left'
  readonly leftKey: Format<unknown>
  readonly leftValue: Format<unknown>
  readonly rightKey: Format<unknown>
  readonly rightValue: Format<unknown>
  readonly requests: string
  readonly answers: string
  readonly subscriptions: StoreSpec
  select(value: unknown, key: unknown): unknown
  combine(left: unknown, right: unknown, key: unknown): unknown
}

/**
 * The instructions that a subscription message can carry:
 * - `answer`: subscribe, and respond if the right row exists.
 * - `always`: subscribe, and respond even if the right row does not exist.
 * - `leave`: unsubscribe.
 * - `clear`: unsubscribe, and respond that the join result is deleted.
 */
const instructions = ['answer', 'always', 'leave', 'clear'] as const
type Instruction = (typeof instructions)[number]

const headBytes = 21
const noValue = Buffer.alloc(16)

/** Subscribes rows of the left table. Its input must send old values. */
export function subscribe(join: ForeignJoin): Operator {
  const { kind, leftKey, leftValue, rightKey, requests } = join
  return {
    type: 'foreign-key subscription',
    build: task => [
      (key, value, old) => {
        if (key === null) return task.drop('no-key')
        const send = (foreign: unknown, instruction: Instruction) => {
          const head = Buffer.alloc(headBytes)
          head[0] = instructions.indexOf(instruction)
          head.writeInt32BE(task.partition, 1)
          digest(value, leftValue).copy(head, 5)
          task.send(requests, rightKey.serialize(foreign), Buffer.concat([head, leftKey.serialize(key)]))
        }
        const before = old === null ? null : (join.select(old, key) ?? null)
        const now = value === null ? null : (join.select(value, key) ?? null)
        const isMoved =
          before !== null &&
          now !== null &&
          !Buffer.from(rightKey.serialize(before)).equals(rightKey.serialize(now))
        if (now === null) {
          if (before !== null) send(before, kind === 'inner' ? 'clear' : 'leave')
          if (kind === 'left' && (value !== null || old !== null)) respondLocally(join, task, key, value)
          else if (value !== null && before === null) task.drop('no-key')
          return
        }
        if (isMoved) send(before, 'leave')
        send(now, kind === 'left' || isMoved ? 'always' : 'answer')
      },
    ],
  }
}

/** In a left join, a row that has no foreign key, or was deleted, needs no response from the right side. */
function respondLocally(
  { answers, leftKey, leftValue }: ForeignJoin,
  task: Parameters<Operator['build']>[0],
  key: unknown,
  value: unknown,
): void {
  task.send(answers, leftKey.serialize(key), digest(value, leftValue), task.partition)
}

/** Stores the subscriptions together with the right table. Inputs: the requests, then the table. */
export function respondToSubscribers(join: ForeignJoin): Operator {
  const { subscriptions, rightKey, rightValue, answers } = join
  return {
    type: 'foreign-key lookup',
    stores: [subscriptions],
    build: (task, _next, node) => {
      const store = task.store(subscriptions)
      const rows = task.view(node.inputs[1]!)
      const answer = (subscriber: Buffer, request: Buffer, value: unknown) => {
        const digestOfLeft = request.subarray(5, headBytes)
        const body =
          value === null ? digestOfLeft : Buffer.concat([digestOfLeft, rightValue.serialize(value)])
        task.send(answers, subscriber, body, request.readInt32BE(1))
      }
      const prefixOf = (foreign: unknown): Id => {
        const id = idOf(rightKey.serialize(foreign))
        return timeId(id.length) + id
      }
      const requested = (foreign: unknown, value: unknown) => {
        const request = value as Buffer
        const subscriber = request.subarray(headBytes)
        const instruction = instructions[request[0]!]
        const id = prefixOf(foreign) + idOf(subscriber)
        const isLeaving = instruction === 'leave' || instruction === 'clear'
        store.put(id, isLeaving ? null : timestamped(request.subarray(0, headBytes), task.at.timestampMs))
        if (instruction === 'leave') return
        const row: Row | null = rows(foreign)
        if (row === null && instruction === 'answer') return
        const saved = task.at.timestampMs
        task.at.timestampMs = Math.max(saved, row?.timestampMs ?? -1)
        answer(subscriber, request, instruction === 'clear' ? null : (row?.value ?? null))
        task.at.timestampMs = saved
      }
      const changed = (foreign: unknown, value: unknown) => {
        if (foreign === null) return
        const prefix = prefixOf(foreign)
        for (const [id, stored] of store.range(prefix, `${prefix}\u{ffff}`))
          answer(bytesOf(id.slice(prefix.length)), stored.subarray(8), value)
      }
      return [requested, changed]
    },
  }
}

/** Turns responses into join results. Inputs: the responses, then the left table. */
export function handleResponses(join: ForeignJoin): Operator {
  const { kind, leftValue, rightValue } = join
  return {
    type: `${kind} foreign-key join`,
    build: (task, next, node) => {
      const rows = task.view(node.inputs[1]!)
      const answered = (key: unknown, value: unknown) => {
        const body = value as Buffer
        const left = rows(key)?.value ?? null
        if (!digest(left, leftValue).equals(body.subarray(0, 16))) return
        const right = body.length === 16 ? null : rightValue.deserialize(body, 16, body.length)
        const hasResult = left !== null && (right !== null || kind === 'left')
        next(key, hasResult ? join.combine(left, right, key) : null, null)
      }
      return [answered, () => {}]
    },
  }
}

function digest(value: unknown, format: Format<unknown>): Buffer {
  return value === null ? noValue : hash('md5', format.serialize(value), 'buffer')
}
