import { describeDelegationToken, errorCode } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import type { Permission } from '../requests/permissions.ts'
import { tokenRefusal } from '../security/tokens/token-requests.ts'
import { principalParts } from '../security/tokens/token-znode.ts'

export const permission: Permission = { inHandler: ['Describe DelegationToken', 'DescribeTokens User'] }

/** Lists the delegation tokens that the client owns, may renew, or is authorized to describe. */
export default handler(
  describeDelegationToken,
  [0, 3],
  async ({ owners }, { client }, { security: { tokens } }) => {
    const refusal = tokenRefusal(tokens, client)
    if (refusal !== null) return { errorCode: refusal }
    await tokens!.catchUp()
    const asked = new Set(
      owners?.map(({ principalType, principalName }) => `${principalType}:${principalName}`),
    )
    const isSeen = ({
      id,
      owner,
      requester,
      renewers,
    }: ReturnType<NonNullable<typeof tokens>['all']>[number]) =>
      [owner, requester, ...renewers].includes(client.principal) ||
      client.sees('Describe', 'DelegationToken', id) ||
      client.sees('DescribeTokens', 'User', owner)
    const found = tokens!.all().filter(token => (owners === null || asked.has(token.owner)) && isSeen(token))
    return {
      errorCode: errorCode.NONE,
      tokens: found.map(token => {
        const requester = principalParts(token.requester)
        return {
          ...principalParts(token.owner),
          tokenRequesterPrincipalType: requester.principalType,
          tokenRequesterPrincipalName: requester.principalName,
          issueTimestamp: token.issuedMs,
          expiryTimestamp: token.expiryMs,
          maxTimestamp: token.maxMs,
          tokenId: token.id,
          hmac: tokens!.hmacOf(token),
          renewers: token.renewers.map(principalParts),
        }
      }),
    }
  },
)
