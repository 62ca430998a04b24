import {
  createDelegationToken as createTokenApi,
  describeDelegationToken,
  expireDelegationToken as expireTokenApi,
  renewDelegationToken as renewTokenApi,
} from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { check, KafkaError } from '../common/errors.ts'

/** A secret with which jobs authenticate as its owner. Principals are written like `User:anna`. */
export interface DelegationToken {
  tokenId: string
  /** The secret: with its base64 text as password, and `tokenId` as name, programs authenticate by SCRAM. */
  hmac: Buffer
  owner: string
  /** The principal that created it. */
  requester: string
  /** Other principals that may renew it. */
  renewers: string[]
  createdMs: number
  /** It ends then, unless somebody renews it. */
  expiresMs: number
  /** It cannot be renewed beyond this time. */
  maxMs: number
}

/**
 * Creates a delegation token for this client's user, or for another `owner`. Without `maxLifetimeMs`, the
 * token gets the longest lifetime that the brokers allow.
 */
export async function createDelegationToken(
  cluster: Cluster,
  { owner = null as string | null, renewers = [] as readonly string[], maxLifetimeMs = -1 } = {},
): Promise<DelegationToken> {
  const other = owner === null ? null : principalOf(owner)
  const token = await cluster.any(createTokenApi, {
    ownerPrincipalType: other?.principalType ?? null,
    ownerPrincipalName: other?.principalName ?? null,
    renewers: renewers.map(principalOf),
    maxLifetimeMs,
  })
  check(token.errorCode, 'creating a delegation token')
  return {
    tokenId: token.tokenId,
    hmac: token.hmac,
    owner: `${token.principalType}:${token.principalName}`,
    requester: `${token.tokenRequesterPrincipalType}:${token.tokenRequesterPrincipalName}`,
    renewers: [...renewers],
    createdMs: token.issueTimestampMs,
    expiresMs: token.expiryTimestampMs,
    maxMs: token.maxTimestampMs,
  }
}

/** Lists the tokens that this client's user may see, or those of some owners. */
export async function listDelegationTokens(
  cluster: Cluster,
  owners: readonly string[] | null = null,
): Promise<DelegationToken[]> {
  const answer = await cluster.any(describeDelegationToken, { owners: owners?.map(principalOf) ?? null })
  check(answer.errorCode, 'listing delegation tokens')
  return answer.tokens.map(token => ({
    tokenId: token.tokenId,
    hmac: token.hmac,
    owner: `${token.principalType}:${token.principalName}`,
    requester: `${token.tokenRequesterPrincipalType}:${token.tokenRequesterPrincipalName}`,
    renewers: token.renewers.map(({ principalType, principalName }) => `${principalType}:${principalName}`),
    createdMs: token.issueTimestamp,
    expiresMs: token.expiryTimestamp,
    maxMs: token.maxTimestamp,
  }))
}

/**
 * Renews a delegation token for `periodMs` from now, or for as long as the brokers allow if `periodMs` is −1.
 * Returns the new expiry time.
 */
export async function renewDelegationToken(cluster: Cluster, hmac: Buffer, periodMs = -1): Promise<number> {
  const answer = await cluster.any(renewTokenApi, { hmac, renewPeriodMs: periodMs })
  check(answer.errorCode, 'renewing a delegation token')
  return answer.expiryTimestampMs
}

/** Ends a token in `periodMs`; −1: now. Returns the time at which it ends. */
export async function expireDelegationToken(cluster: Cluster, hmac: Buffer, periodMs = -1): Promise<number> {
  const answer = await cluster.any(expireTokenApi, { hmac, expiryTimePeriodMs: periodMs })
  check(answer.errorCode, 'ending a delegation token')
  return answer.expiryTimestampMs
}

function principalOf(text: string): { principalType: string; principalName: string } {
  const colon = text.indexOf(':')
  if (colon < 1 || colon === text.length - 1)
    throw new KafkaError(`a principal is written like User:anna, not '${text}'`)
  return { principalType: text.slice(0, colon), principalName: text.slice(colon + 1) }
}
