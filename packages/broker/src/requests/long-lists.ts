// Builds the list of a response over several turns if that takes long. A lag exporter or an admin tool can ask
// about every group or topic in one request.
import type { Api } from '@vivarium/kafka-protocol'
import { EncodedItems } from '@vivarium/kafka-protocol/internal'
import type { Steps } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import { workloadOf } from './workload.ts'

/** A list that is described in this time is not divided. Encoding it takes about as long again. */
const undividedMs = 10
const stepMs = 2

/** A list in the top level of a response. */
export interface ResponseList {
  readonly api: Api
  readonly apiVersion: number
  readonly field: string
}

/**
 * Returns the results of `describe` for all items. Each result shows one moment, but the results of a long
 * list can show different moments. A long list is returned in its encoded form, which only a response can use.
 */
export async function describeAll<T, R>(
  broker: Broker,
  list: ResponseList,
  items: readonly T[],
  describe: (item: T, index: number) => R,
): Promise<R[]> {
  const { clock } = broker
  const first: R[] = []
  const deadlineMs = clock.monotonicMs() + undividedMs
  while (first.length < items.length && clock.monotonicMs() < deadlineMs)
    first.push(describe(items[first.length]!, first.length))
  if (first.length === items.length) return first

  function* encodeAll(): Steps<R[]> {
    const encoded = new EncodedItems(list.api, list.apiVersion, list.field)
    let stepEndsMs = clock.monotonicMs() + stepMs
    for (const [index, item] of items.entries()) {
      encoded.add(index < first.length ? first[index] : describe(item, index))
      if (clock.monotonicMs() < stepEndsMs) continue
      yield
      stepEndsMs = clock.monotonicMs() + stepMs
    }
    return encoded.followedBy([])
  }
  return workloadOf(broker).buildLarge(encodeAll())
}
