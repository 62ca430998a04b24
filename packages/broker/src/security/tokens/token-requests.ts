import { errorCode } from '@vivarium/kafka-protocol'
import { anonymous, type Client } from '../client.ts'
import type { DelegationTokens } from './delegation-tokens.ts'

/**
 * Returns an error code if a client may not use the token APIs at all, and otherwise null. A client that
 * authenticated with a token may not get further tokens, because it could then extend its access forever.
 */
export function tokenRefusal(tokens: DelegationTokens | null, client: Client): number | null {
  if (client.principal === anonymous || client.login?.isToken === true)
    return errorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
  return tokens === null ? errorCode.DELEGATION_TOKEN_AUTH_DISABLED : null
}
