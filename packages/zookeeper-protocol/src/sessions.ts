const passwordSecret = 0xb3415c00n
const mask48 = (1n << 48n) - 1n
const multiplier = 0x5deece66dn

/**
 * Returns the password with which a client proves that a session is its own. It is computed from the id as in
 * Apache's generatePasswd (java.util.Random with a seed of id XOR a constant), so that every server can check
 * it.
 */
export function sessionPassword(sessionId: bigint): Buffer {
  let state = (sessionId ^ passwordSecret ^ multiplier) & mask48
  const password = Buffer.allocUnsafe(16)
  for (let at = 0; at < 16; at += 4) {
    state = (state * multiplier + 0xbn) & mask48
    password.writeUInt32LE(Number((state >> 16n) & 0xffff_ffffn), at)
  }
  return password
}

/**
 * Returns a server's first session id: the server's id in the highest byte, then the time, then 16 bits for a
 * counter.
 */
export function firstSessionId(serverId: bigint, elapsedMs: bigint): bigint {
  const id = BigInt.asIntN(64, (BigInt.asUintN(64, elapsedMs << 24n) >> 8n) | (serverId << 56n))
  return id === -(2n ** 63n) ? id + 1n : id
}
