import type { ReceivedRecord } from '../../common/records.ts'
import type { Room } from '../demand.ts'

/** A held partition buffers no further records once it has reached either limit. */
const maxRecords = 1_000
const maxBytes = 16 * 1024 * 1024

/**
 * Returns the records that may overtake the first of a partition's unprocessed records without breaking the
 * order of any key.
 */
export function overtakers(unprocessed: readonly ReceivedRecord[]): ReceivedRecord[] {
  const seen = new Set<string>()
  const firstOfEachKey = unprocessed.filter(({ key }) => {
    if (key === null) return true
    const id = key.toString('latin1')
    const isFirst = !seen.has(id)
    seen.add(id)
    return isFirst
  })
  return firstOfEachKey.slice(1)
}

/** Returns how many more records a held partition may buffer in its search for a probe. */
export function roomBehind(buffered: readonly ReceivedRecord[]): Room {
  const bytes = buffered.reduce((sum, { key, value }) => sum + (key?.length ?? 0) + (value?.length ?? 0), 0)
  return { records: maxRecords - buffered.length, bytes: maxBytes - bytes }
}
