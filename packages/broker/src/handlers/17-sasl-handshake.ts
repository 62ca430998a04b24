import { errorCode, saslHandshake } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { everybody } from '../requests/permissions.ts'

export const permission = everybody

/**
 * Starts re-authentication, before the client's SASL session expires (KIP-368). A connection's initial
 * authentication never comes here: see security/sasl-authenticator.ts.
 */
export default handler(saslHandshake, [0, 1], ({ mechanism }, { apiVersion, client }) => {
  const isPossible = client.login !== null && apiVersion >= 1
  return isPossible
    ? client.login.choose(mechanism)
    : { errorCode: errorCode.ILLEGAL_SASL_STATE, mechanisms: [] }
})
