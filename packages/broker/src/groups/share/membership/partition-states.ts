import { errorCode } from '@vivarium/kafka-protocol'
import { deleteState, initializeState } from '../state/operations.ts'
import type { ShareStateStore } from '../state/store.ts'
import type { StateToCreate } from './live-share-group.ts'
import type { SharedTopic } from './share-group.ts'

/** Creates states in `__share_group_state`, wherever they are coordinated. Resolves to the error code. */
export function createShareStates(
  store: ShareStateStore,
  groupId: string,
  stateEpoch: number,
  states: readonly StateToCreate[],
): Promise<number> {
  return firstError(
    states.map(({ topicId, partition, startOffset }) =>
      store.ask(initializeState, { groupId, topicId, partition }, { stateEpoch, startOffset }),
    ),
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
