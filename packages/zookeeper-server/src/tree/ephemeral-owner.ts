/** The owner of a container znode, in the field that names an ephemeral's session. */
export const containerOwner = -(2n ** 63n)

const ttlMark = 0xffn << 56n
const ttlMask = (1n << 40n) - 1n
export const maxTtlMs = ttlMask

/** The owner field of a TTL znode. */
export function ttlOwner(ttlMs: bigint): bigint {
  return BigInt.asIntN(64, ttlMark | ttlMs)
}

export const ownerKinds = ['none', 'session', 'container', 'ttl'] as const
/** The kinds of owners that the owner field can name. */
export type OwnerKind = (typeof ownerKinds)[number]

/**
 * Whether TTL znodes are enabled. The value '3.5.3' selects the encoding of ZooKeeper 3.5.3, which marked a
 * TTL znode only by the sign bit of its owner field (`emulate353TTLNodes`).
 */
export type ExtendedTypes = boolean | '3.5.3'

export function extendedTypesOf(values: {
  extendedTypesEnabled: boolean
  emulate353TTLNodes: string
}): ExtendedTypes {
  return values.extendedTypesEnabled && (values.emulate353TTLNodes === 'true' ? '3.5.3' : true)
}

/**
 * Returns what an `ephemeralOwner` value stands for. As in Apache ZooKeeper, if extended types are disabled,
 * every non-zero value except the container marker counts as a session id.
 */
export function ownerKind(owner: bigint, extendedTypes: ExtendedTypes): OwnerKind {
  if (owner === 0n) return 'none'
  if (owner === containerOwner) return 'container'
  if (extendedTypes === '3.5.3' && owner < 0n) return 'ttl'
  if (extendedTypes && BigInt.asUintN(64, owner) >> 56n === 0xffn) return 'ttl'
  return 'session'
}

export function ttlOf(owner: bigint): number {
  return Number(BigInt.asUintN(64, owner) & ttlMask)
}
