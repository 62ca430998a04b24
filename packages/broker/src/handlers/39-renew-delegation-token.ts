import { errorCode, renewDelegationToken } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { everybody } from '../requests/permissions.ts'
import { tokenRefusal } from '../security/tokens/token-requests.ts'

export const permission = everybody

/** Renews a delegation token, up to its maximum lifetime. */
export default handler(
  renewDelegationToken,
  [0, 2],
  async (request, { client }, { security: { tokens } }) => {
    const refusal = tokenRefusal(tokens, client)
    if (refusal !== null) return { errorCode: refusal, expiryTimestampMs: -1 }
    const result = await tokens!.renew(request.hmac, client.principal, request.renewPeriodMs)
    if (typeof result === 'number') return { errorCode: result, expiryTimestampMs: -1 }
    return { errorCode: errorCode.NONE, expiryTimestampMs: result.expiryMs }
  },
)
