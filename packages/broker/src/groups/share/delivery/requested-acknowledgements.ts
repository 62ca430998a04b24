import { type Acknowledgement, acknowledgeType } from './deliveries.ts'

/** Acknowledgements in wire format: one type for the whole batch, or one per record. */
interface RequestedBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

/** Returns the acknowledgements in a request; null if they are invalid. */
export function acknowledgementsIn(
  batches: readonly RequestedBatch[],
  mayRenew: boolean,
): Acknowledgement[] | null {
  const largestType = mayRenew ? acknowledgeType.renew : acknowledgeType.reject
  const found: Acknowledgement[] = []
  let previous = 0
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const isRange = firstOffset >= previous && lastOffset >= firstOffset
    const isComplete = types.length === 1 || types.length === lastOffset - firstOffset + 1
    if (!isRange || !isComplete || types.some(type => type < 0 || type > largestType)) return null
    previous = lastOffset
    if (types.length === 1) {
      found.push({ first: firstOffset, last: lastOffset, type: types[0]! })
      continue
    }
    for (let from = 0; from < types.length; ) {
      let to = from
      while (types[to + 1] === types[from]) to++
      found.push({ first: firstOffset + from, last: firstOffset + to, type: types[from]! })
      from = to + 1
    }
  }
  return found
}
