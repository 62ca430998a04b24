import { createDelegationToken, errorCode } from '@vivarium/kafka-protocol'
import { TooLargeForZooKeeperError } from '../metadata/limits.ts'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { tokenRefusal } from '../security/tokens/token-requests.ts'
import { principalParts } from '../security/tokens/token-znode.ts'

export const permission: Permission = { inHandler: ['CreateTokens User'] }

/**
 * Creates a delegation token, with which a job can authenticate as its owner (KIP-48).
 *
 *  v3   for another user, with the CreateTokens permission (KIP-373)
 */
export default handler(
  createDelegationToken,
  [0, 3],
  async (request, { client }, { security: { tokens } }) => {
    const { ownerPrincipalType, ownerPrincipalName, renewers, maxLifetimeMs } = request
    const owner = ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : client.principal
    const refuse = (code: number) => ({ errorCode: code, ...principalParts(owner) })
    const refusal = tokenRefusal(tokens, client)
    if (refusal !== null) return refuse(refusal)
    if (owner !== client.principal && !client.may('CreateTokens', 'User', owner))
      return refuse(errorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED)
    if (renewers.some(({ principalType }) => principalType !== 'User'))
      return refuse(errorCode.INVALID_PRINCIPAL_TYPE)
    const names = renewers.map(({ principalType, principalName }) => `${principalType}:${principalName}`)
    const principals = { owner, requester: client.principal, renewers: names }
    const token = await tokens!.create(principals, maxLifetimeMs).catch(error => {
      if (error instanceof TooLargeForZooKeeperError) return null
      throw error
    })
    if (token === null) return refuse(errorCode.INVALID_REQUEST)
    const requester = principalParts(token.requester)
    return {
      errorCode: errorCode.NONE,
      ...principalParts(owner),
      tokenRequesterPrincipalType: requester.principalType,
      tokenRequesterPrincipalName: requester.principalName,
      issueTimestampMs: token.issuedMs,
      expiryTimestampMs: token.expiryMs,
      maxTimestampMs: token.maxMs,
      tokenId: token.id,
      hmac: tokens!.hmacOf(token),
    }
  },
)
