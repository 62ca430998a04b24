import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { TimeMerge } from '../src/server/records/time-merge.ts'

test('a merge equals a sort of all matches, also when the queues overflow', () =>
  fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.nat(3), fc.boolean()), { maxLength: 200, size: 'max' }),
      fc.boolean(),
      fc.integer({ min: 1, max: 5 }),
      async (log, isNewestFirst, wanted) => {
        const all = log.map(([partition, isMatch], ts) => ({
          topic: 't',
          partition,
          offset: ts,
          ts,
          isMatch,
        }))
        const ranges = [0, 1, 2, 3].map(partition => ({ topic: 't', partition, offset: 0, end: log.length }))
        const merge = new TimeMerge(ranges, {
          isNewestFirst,
          firstStretch: 4,
          convert: ({ metadata }) => metadata.ts,
          async *read(stretches) {
            for (const { partition, offset, end } of stretches) {
              const left = all.filter(
                one => one.partition === partition && one.offset >= offset && one.offset < end,
              )
              while (left.length > 0) {
                const step = left.splice(0, 3)
                const [firstMs, lastMs] = [step[0]!.ts, step.at(-1)!.ts]
                yield {
                  records: step.filter(({ isMatch }) => isMatch).map(metadata => ({ metadata }) as never),
                  span: { topic: 't', partition, firstMs, lastMs, nextOffset: lastMs + 1 },
                }
              }
            }
          },
        })
        const listed: number[] = []
        while (!merge.isAtEnd) {
          for await (const chunk of merge.refill(wanted)) assert.ok(chunk.span)
          listed.push(...merge.take(log.length))
        }
        const sorted = all.filter(({ isMatch }) => isMatch).map(({ ts }) => ts)
        assert.deepEqual(listed, isNewestFirst ? sorted.reverse() : sorted)
      },
    ),
  ))
