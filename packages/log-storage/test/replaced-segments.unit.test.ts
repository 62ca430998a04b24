import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ReadableLog } from '../src/readable-log.ts'

/**
 * A log with segments at the offsets 0, 10 and 20. The first has nothing for the reader. While it is
 * searched, compaction replaces the second.
 */
function logThatIsCompactedDuringARead(): ReadableLog {
  const [first, second, compacted, third] = [0, 10, 10, 20].map(baseOffset => ({ baseOffset }))
  const catalogue = { segments: [first, second, third], startOffset: 0, indexOf: () => 0 }
  const filesWith = (offset: number | null) => ({
    hold: async () => {},
    release: () => {},
    slice: async () => (offset === null ? compact() : { endOffset: offset + 1 }),
    findTimestamp: async () => (offset === null ? compact() : { offset }),
    collectAborted: async (_from: number, _upTo: number, into: unknown[]) => {
      if (offset === null) compact()
      else into.push({ firstOffset: offset })
      return true
    },
  })
  const files = new Map([
    [first, filesWith(null)],
    [second, filesWith(10)],
    [third, filesWith(20)],
  ])
  function compact(): null {
    if (!files.delete(second)) return null
    files.set(compacted, filesWith(10))
    catalogue.segments = [first, compacted, third]
    return null
  }
  return new ReadableLog({ catalogue, files, writer: { readableOffset: 30, idle: async () => {} } } as never)
}

test('a fetch skips no segment that is replaced while an earlier one is read', async () => {
  assert.deepEqual(await logThatIsCompactedDuringARead().slice(9, 1_000, 30), { endOffset: 11 })
})

test('a search by timestamp skips no such segment', async () => {
  assert.deepEqual(await logThatIsCompactedDuringARead().offsetForTimestamp(1), { offset: 10 })
})

test('the aborted transactions of such a segment are reported, each once', async () => {
  const aborted = await logThatIsCompactedDuringARead().abortedTransactions(0, 30)
  assert.deepEqual(aborted, [{ firstOffset: 10 }, { firstOffset: 20 }])
})
