import {
  type Api,
  deleteShareGroupState,
  errorCode,
  type Infer,
  initializeShareGroupState,
  readShareGroupState,
  readShareGroupStateSummary,
  writeShareGroupState,
} from '@vivarium/kafka-protocol'
import type { ShareStateCoordinator } from './coordinator.ts'
import type { SharePartitionId } from './share-progress.ts'

/** The part of a request that is about one partition. */
export type PartitionRequest<A extends Api> =
  Infer<A['request']> extends { topics: { partitions: (infer P)[] }[] } ? P : never
/** The part of its response. */
export type PartitionResponse<A extends Api> =
  Infer<A['response']> extends { results: { partitions: (infer P)[] }[] } ? P : never

/**
 * An inter-broker request to the share coordinator. All such requests identify group, topics and partitions
 * in the same way.
 */
export interface StateOperation<A extends Api> {
  readonly api: A
  perform(
    coordinator: ShareStateCoordinator,
    id: SharePartitionId,
    asked: PartitionRequest<A>,
  ): Promise<Omit<PartitionResponse<A>, 'partition' | 'errorMessage'>>
}

export const initializeState: StateOperation<typeof initializeShareGroupState> = {
  api: initializeShareGroupState,
  perform: async (coordinator, id, asked) => ({ errorCode: await coordinator.initialize(id, asked) }),
}

export const readState: StateOperation<typeof readShareGroupState> = {
  api: readShareGroupState,
  perform: async (coordinator, id, { leaderEpoch }) => {
    const progress = await coordinator.read(id, leaderEpoch)
    if (typeof progress === 'number')
      return { errorCode: progress, stateEpoch: 0, startOffset: -1, stateBatches: [] }
    const { stateEpoch, startOffset, stateBatches } = progress
    return { errorCode: errorCode.NONE, stateEpoch, startOffset, stateBatches: [...stateBatches] }
  },
}

export const writeState: StateOperation<typeof writeShareGroupState> = {
  api: writeShareGroupState,
  perform: async (coordinator, id, asked) => ({ errorCode: await coordinator.write(id, asked) }),
}

export const deleteState: StateOperation<typeof deleteShareGroupState> = {
  api: deleteShareGroupState,
  perform: async (coordinator, id) => ({ errorCode: await coordinator.delete(id) }),
}

export const summarizeState: StateOperation<typeof readShareGroupStateSummary> = {
  api: readShareGroupStateSummary,
  perform: async (coordinator, id) => {
    const progress = coordinator.summary(id)
    const none = { stateEpoch: 0, leaderEpoch: 0, startOffset: -1, deliveryCompleteCount: -1 }
    if (progress === null) return { errorCode: errorCode.NONE, ...none }
    if (typeof progress === 'number') return { errorCode: progress, ...none }
    const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = progress
    return { errorCode: errorCode.NONE, stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount }
  },
}
