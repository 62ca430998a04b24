import { errorCode } from '@vivarium/kafka-protocol'
import { deleteState, initializeState, writeState } from '../state/operations.ts'
import type { ShareStateStore } from '../state/store.ts'
import type { StateToCreate } from './live-share-group.ts'
import type { SharedTopic } from './share-group.ts'

/** Initializes share partitions at their share coordinators. Resolves to the error code. */
export function createShareStates(
  store: ShareStateStore,
  groupId: string,
  stateEpoch: number,
  states: readonly StateToCreate[],
): Promise<number> {
  return firstError(
    states.map(async ({ topicId, partition, start }) => {
      const id = { groupId, topicId, partition }
      const startOffset = typeof start === 'number' ? start : -1
      const created = await store.ask(initializeState, id, { stateEpoch, startOffset })
      if (start !== 'beginning' || created.errorCode !== errorCode.NONE) return created
      // A write can only advance the start offset, so a late or retried one does not undo any progress.
      const change = { startOffset: 0, deliveryCompleteCount: 0, stateBatches: [] }
      return store.ask(writeState, id, { stateEpoch, leaderEpoch: -1, ...change })
    }),
  )
}

export function deleteShareStates(
  store: ShareStateStore,
  groupId: string,
  topics: ReadonlyMap<string, SharedTopic>,
): Promise<number> {
  return firstError(
    Array.from(topics, ([topicId, { partitions }]) =>
      Array.from(partitions, partition => store.ask(deleteState, { groupId, topicId, partition }, {})),
    ).flat(),
  )
}

async function firstError(answers: readonly Promise<{ errorCode: number }>[]): Promise<number> {
  const codes = (await Promise.all(answers)).map(answer => answer.errorCode)
  return codes.find(code => code !== errorCode.NONE) ?? errorCode.NONE
}
