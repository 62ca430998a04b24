import { errorCode } from '@vivarium/kafka-protocol'
import { pauseCommits } from '@vivarium/kafka-protocol/internal'
import { handler } from '../requests/handler.ts'
import { forOwnTools } from './own-tool-requests.ts'

export { permission } from './own-tool-requests.ts'

/** The response says which part of `__transaction_state` it covers, so that a backup can prove that it has paused every coordinator. */
export default forOwnTools(
  handler(pauseCommits, [0, 0], async ({ pauseId, isPaused, timeoutMs }, _context, { transactions }) => {
    const { commits } = transactions
    // A partition that is loaded during the pause may still have markers to write.
    const { statePartitions } = transactions.trace(new Set())
    const isInTime = isPaused ? await commits.pause(pauseId, timeoutMs) : commits.resume(pauseId)
    return { errorCode: isInTime ? errorCode.NONE : errorCode.REQUEST_TIMED_OUT, statePartitions }
  }),
)
