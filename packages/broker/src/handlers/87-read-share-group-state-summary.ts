import { readShareGroupStateSummary } from '@vivarium/kafka-protocol'
import { summarizeState } from '../groups/share/state/operations.ts'
import { handler } from '../requests/handler.ts'
import { answerStates, betweenBrokers } from './share-states.ts'

export const permission = betweenBrokers

/**
 * The coordinator of a share group asks how far it has got in partitions (KIP-932).
 *
 *  v1   also has the number of records that are done, for the lag (KIP-1226)
 */
export default handler(readShareGroupStateSummary, [0, 1], (request, _context, broker) =>
  answerStates(summarizeState, request, broker),
)
