import { errorCode, expireDelegationToken } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { everybody } from '../requests/permissions.ts'
import { tokenRefusal } from '../security/tokens/token-requests.ts'

export const permission = everybody

/** Expires a delegation token, immediately or after a delay. */
export default handler(
  expireDelegationToken,
  [0, 2],
  async (request, { client }, { security: { tokens } }) => {
    const refusal = tokenRefusal(tokens, client)
    if (refusal !== null) return { errorCode: refusal, expiryTimestampMs: -1 }
    const result = await tokens!.expire(request.hmac, client.principal, request.expiryTimePeriodMs)
    if (typeof result === 'number') return { errorCode: result, expiryTimestampMs: -1 }
    return { errorCode: errorCode.NONE, expiryTimestampMs: result.expiryMs }
  },
)
