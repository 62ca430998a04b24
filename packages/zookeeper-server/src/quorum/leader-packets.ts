import { readInt64 } from '@vivarium/bytes'
import { type FromLeader, LearnerError, type Sid } from '@vivarium/zab'
import { formatZxid, packetType, type QuorumPacket } from '@vivarium/zookeeper-protocol'
import { isReconfiguration } from '../members/configuration.ts'

/** Converts a leader's packet for zab's Learner. Throws a LearnerError. */
export function fromLeader(packet: QuorumPacket): FromLeader {
  const { type, zxid, data } = packet
  switch (type) {
    case packetType.LEADERINFO:
      if (data === null || data.length < 4)
        throw new LearnerError('the leader must run ZooKeeper 3.4 or newer')
      return { kind: 'leader-info', epoch: zxid >> 32n }
    case packetType.DIFF:
      return { kind: 'diff', zxid }
    case packetType.TRUNC:
      return { kind: 'trunc', zxid }
    case packetType.SNAP:
      return { kind: 'snap', zxid }
    case packetType.PROPOSAL:
      return { kind: 'proposal', zxid, entry: entryOf(zxid, data) }
    case packetType.COMMIT:
    case packetType.COMMITANDACTIVATE:
      return { kind: 'commit', zxid }
    case packetType.INFORM:
      return { kind: 'inform', zxid, entry: entryOf(zxid, data) }
    case packetType.INFORMANDACTIVATE:
      return { kind: 'inform', zxid, entry: entryOf(zxid, data?.subarray(8) ?? null) }
    case packetType.NEWLEADER:
      return { kind: 'new-leader', zxid }
    case packetType.UPTODATE:
      return { kind: 'up-to-date' }
    case packetType.SYNC:
      return { kind: 'sync' }
    default:
      throw new LearnerError(`the leader sent a packet of unknown type ${type}`)
  }
}

const memberPackets: ReadonlySet<number> = new Set([
  packetType.NEWLEADER,
  packetType.UPTODATE,
  packetType.COMMITANDACTIVATE,
  packetType.INFORMANDACTIVATE,
])

export function concernsMembers({ type, data }: QuorumPacket): boolean {
  return memberPackets.has(type) || (type === packetType.PROPOSAL && data !== null && isReconfiguration(data))
}

/** The next leader that a reconfiguration names. */
export function nextLeaderIn(data: Buffer | null): Sid {
  if (data === null || data.length < 8)
    throw new LearnerError('the leader sent a reconfiguration that names no next leader')
  return data.readBigInt64BE(0)
}

/** Copy the entry, because the stream reuses its memory. */
export function entryOf(zxid: bigint, data: Buffer | null): Buffer {
  if (data === null || data.length < 32)
    throw new LearnerError(`the leader sent proposal 0x${formatZxid(zxid)} without a transaction`)
  const held = readInt64(data, 12)
  if (held !== zxid)
    throw new LearnerError(
      `the leader sent proposal 0x${formatZxid(zxid)} containing transaction 0x${formatZxid(held)}`,
    )
  return data
}
