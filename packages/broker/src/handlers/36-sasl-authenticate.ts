import { errorCode, saslAuthenticate } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { everybody } from '../requests/permissions.ts'

export const permission = everybody

/**
 * Continues the re-authentication that SaslHandshake started. If the re-authentication fails, the previous
 * SASL session stays valid until it expires.
 */
export default handler(saslAuthenticate, [0, 2], async ({ authBytes }, { client }) => {
  if (client.login !== null) return client.login.take(authBytes)
  const errorMessage = 'SaslAuthenticate request received after successful authentication'
  return { errorCode: errorCode.ILLEGAL_SASL_STATE, errorMessage, authBytes: Buffer.alloc(0) }
})
