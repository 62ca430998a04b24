import { writeShareGroupState } from '@vivarium/kafka-protocol'
import { writeState } from '../groups/share/state/operations.ts'
import { handler } from '../requests/handler.ts'
import { answerStates, betweenBrokers } from './share-states.ts'

export const permission = betweenBrokers

/**
 * The leader of a partition stores what members of a share group have acknowledged (KIP-932).
 *
 *  v1   also has the number of records that are done, for the lag (KIP-1226)
 */
export default handler(writeShareGroupState, [0, 1], (request, _context, broker) =>
  answerStates(writeState, request, broker),
)
