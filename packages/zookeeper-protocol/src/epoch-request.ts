/**
 * A client asks Vivarium's servers for a higher epoch by writing its decimal number to this znode. A restore
 * needs that, because fencing tokens are zxids and must never go back. The request is an ordinary write, so the
 * ACL of `/` decides who may make it, and other servers just store it.
 */
export const epochRequestPath = '/vivarium-min-epoch'

/** Brokers need the epoch below 2²¹. The highest that can be requested leaves room for 65,536 elections. */
export const maxRequestedEpoch = 2n ** 21n - 2n ** 16n

/** Returns the epoch that the znode's data asks for; 0 if it is not a number within the limit. */
export function requestedEpoch(data: Buffer | null | undefined): bigint {
  const text = data?.toString('latin1') ?? ''
  return /^\d{1,7}$/.test(text) && BigInt(text) <= maxRequestedEpoch ? BigInt(text) : 0n
}
