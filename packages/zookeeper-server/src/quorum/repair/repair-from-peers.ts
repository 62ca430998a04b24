import type { Address, Clock, Log, Network } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import { formatZxid } from '@vivarium/zookeeper-protocol'
import type { Database, RepairOutcome } from '../../storage/database.ts'
import type { LogDamage } from '../../storage/log-repair.ts'
import type { MemberLogins } from '../member-logins.ts'
import { fetchRecords, LogUnavailable, maxSentLogBytes } from './log-transfer.ts'

/** Larger than most records. */
const typicalMaxRecordBytes = 2 * 1024 * 1024

export interface RepairContext {
  readonly myId: Sid
  readonly network: Network
  readonly clock: Clock
  readonly log: Log
  readonly logins: MemberLogins
  isOver(): boolean
}

/**
 * Repairs a corrupt transaction log with records from the other servers' logs. A zxid identifies exactly one
 * transaction, so any intact copy of a record is correct, even from a server that is not up to date. Repairs
 * one corrupt range at a time. Resolves to true if the whole log can then be loaded.
 */
export async function repairFromPeers(
  database: Database,
  others: ReadonlyMap<Sid, readonly Address[]>,
  context: RepairContext,
): Promise<boolean> {
  let repairedBefore: LogDamage | null = null
  for (let { damage } = database; damage !== null && !context.isOver(); { damage } = database) {
    const { path, start, end, before } = damage
    const lost = end > start ? `${end - start} bytes` : 'the records'
    const location = `${lost} at position ${start} of ${path}, after transaction 0x${formatZxid(before)}`
    if (repairedBefore?.path === path && start < Math.max(repairedBefore.end, repairedBefore.start + 1)) {
      context.log.error(
        `Corrupt again after a repair: ${location}. Replace this disk: it loses what is written to it`,
      )
      return false
    }
    const found = await repairFromFirstThatCan(database, damage, others, context)
    if (found === null) {
      context.log.warn(
        `Cannot repair ${location}: no other server has these records. Will ask all of them again`,
      )
      return false
    }
    context.log.info(`Repaired from the log of server ${found.peer}: ${location}`)
    if (found.outcome === 'whole') return true
    repairedBefore = damage
  }
  return false
}

/** Asks one server after another. Returns the first whose records repaired this range; null if none could. */
async function repairFromFirstThatCan(
  database: Database,
  { before, start, end, last, isAtEnd }: LogDamage,
  others: ReadonlyMap<Sid, readonly Address[]>,
  context: RepairContext,
): Promise<{ peer: Sid; outcome: RepairOutcome } | null> {
  if (end - start > maxSentLogBytes) return null
  const missing = last === null ? 1 : Number(last - before)
  const maxBytes = Math.min(end - start + (isAtEnd ? missing * typicalMaxRecordBytes : 0), maxSentLogBytes)
  for (const [peer, addresses] of others) {
    if (context.isOver()) return null
    try {
      const records = await fetchRecords(context, addresses, { sid: context.myId, before, maxBytes })
      const outcome = await database.repairLog(records)
      if (outcome !== 'unfit') return { peer, outcome }
    } catch (error) {
      if (!(error instanceof LogUnavailable)) throw error
      context.log.info(`Server ${peer} sent no log records: ${error.message}`)
    }
  }
  return null
}
