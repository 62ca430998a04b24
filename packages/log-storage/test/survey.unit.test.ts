import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BatchCursor, buildBatch } from '@vivarium/kafka-protocol'
import { Survey } from '../src/integrity/survey.ts'

/** A valid batch of two records with this base offset, or bytes of the same length that fail the checksum. */
type Slot = number | 'garbage'
type Expected = Partial<ConstructorParameters<typeof Survey>[0]>

const leaderEpoch = 3

/**
 * Surveys a segment that should have the offsets 0 to 7. Describes each part by its offsets, the last one
 * exclusive.
 */
function partsOf(slots: readonly Slot[], expected: Expected): string {
  const record = { key: null, value: Buffer.from('value'), timestampMs: 1 }
  const bytes = buildBatch({ records: [record, record] })
  const sizeBytes = slots.length * bytes.length
  const survey = new Survey({
    offset: 0,
    nextOffset: 8,
    sizeBytes,
    isCompacted: false,
    provenOffset: 0,
    epochOf: () => leaderEpoch,
    ...expected,
  })
  for (const [index, slot] of slots.entries()) {
    if (slot === 'garbage') continue
    const batch = new BatchCursor(bytes)
    batch.next()
    batch.assign(slot, leaderEpoch)
    survey.add(batch, index * bytes.length)
  }
  const parts = survey.finish()
  assert.deepEqual(
    [...parts.map(part => part.position), sizeBytes],
    [0, ...parts.map(part => part.end)],
    'every byte belongs to one part',
  )
  return parts.map(({ kind, offset, nextOffset }) => `${kind} ${offset}-${nextOffset}`).join(', ')
}

const middleIsDamaged = 'intact 0-2, damaged 2-4, intact 4-8'
const unknownEnd = { nextOffset: Number.POSITIVE_INFINITY }
const compacted = { isCompacted: true }

const cases: [title: string, slots: Slot[], parts: string, expected?: Expected][] = [
  ['merges consecutive batches into one part', [0, 2, 4, 6], 'intact 0-8'],
  ['keeps the batches on both sides of garbage', [0, 'garbage', 4, 6], middleIsDamaged],
  ['rejects a batch whose offset is too low', [0, 1, 4, 6], middleIsDamaged],
  ['rejects a batch whose offset is too high', [0, 5, 4, 6], middleIsDamaged],
  ['rejects a batch that ends after its segment', [0, 2, 4, 7], 'intact 0-6, damaged 6-8'],
  [
    'rejects two overlapping batches if either offset may be wrong',
    [0, 4, 3, 6],
    'intact 0-2, damaged 2-6, intact 6-8',
  ],
  [
    'rejects a batch that leaves no offset for the garbage before it',
    [0, 'garbage', 2, 6],
    'intact 0-2, damaged 2-6, intact 6-8',
    compacted,
  ],
  ['rejects a batch between garbage and a gap', [0, 'garbage', 3, 6], 'intact 0-2, damaged 2-6, intact 6-8'],
  [
    'accepts a batch between garbage and a gap in a compacted log',
    [0, 'garbage', 3, 6],
    'intact 0-2, damaged 2-3, intact 3-8',
    compacted,
  ],
  ['rejects a batch between a gap and garbage', [0, 3, 'garbage', 6], 'intact 0-2, damaged 2-6, intact 6-8'],
  [
    'doubts a batch that contradicts the leader epoch checkpoint',
    [0, 2, 4, 6],
    'intact 0-6, doubtful 6-8',
    { epochOf: offset => (offset < 6 ? leaderEpoch : leaderEpoch + 1) },
  ],
  ['doubts missing offsets at the end', [0, 2], 'intact 0-4, doubtful 4-8'],
  ['accepts missing offsets at the end of a compacted segment', [0, 2], 'intact 0-4, intact 4-8', compacted],
  ['accepts missing offsets at the end of a segment that has other gaps', [0, 4], 'intact 0-6, intact 6-8'],
  [
    'reports a missing end that the index proves to have existed',
    [0, 2],
    'intact 0-4, damaged 4-8',
    { ...compacted, provenOffset: 8 },
  ],
  [
    'rejects a last batch after a gap if the end is unknown',
    [0, 4],
    'intact 0-2, damaged 2-Infinity',
    unknownEnd,
  ],
  [
    'accepts a last batch after a gap in a compacted log',
    [0, 4],
    'intact 0-6',
    { ...unknownEnd, ...compacted, provenOffset: 6 },
  ],
  [
    'rejects a last batch that skips an offset from the index',
    [0, 4],
    'intact 0-2, damaged 2-Infinity',
    { ...unknownEnd, ...compacted, provenOffset: 4 },
  ],
]

for (const [title, slots, parts, expected = {}] of cases)
  test(`the survey of a segment ${title}`, () => assert.equal(partsOf(slots, expected), parts))
