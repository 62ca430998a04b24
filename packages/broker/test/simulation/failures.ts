import { isBug } from '@vivarium/platform/internal/base'
import { exitMessage, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'

/** Messages about a process, a directory or a partition that stops working. */
const stops = new RegExp(`^${exitMessage}|^Stopping serving logs|(is|stays) offline|could not be compacted`)

/**
 * Watches the brokers. Returns a list that gets every stop without an I/O error, every programming error,
 * even one that a broker survives, and every role that comes too early.
 */
export function unprovokedFailures({ brokers, world }: SimulatedCluster): readonly string[] {
  const found: string[] = []
  for (const broker of brokers)
    broker.onCreated = created =>
      created.replicas.onLeaderChange(({ topic, partition, role }) => {
        if (created.epoch < 0)
          found.push(`broker ${broker.id} is ${role} of ${topic}-${partition} before its registration`)
      })
  for (const broker of brokers)
    broker.onError = (message, error) => {
      const causes = causesOf(error)
      const isProvoked = causes.some(
        one => (one as NodeJS.ErrnoException).code === 'EIO' || /\bEIO\b/.test(one.message),
      )
      // After the loss of its disk, a broker cannot end its old session, and refuses to start if that does
      // not expire in time.
      if (/is taken: another broker/.test(error.message)) return
      if (causes.some(isBug) || (stops.test(message) && !isProvoked))
        found.push(`${world.nowMs.toFixed()} ms, broker ${broker.id}: ${message}: ${causes.at(-1)!.stack}`)
    }
  return found
}

/**
 * Returns what the brokers have logged about damaged segments and journals. Where no fault changes synced data, a
 * replay has caused that damage, and a repair from the other replicas would hide it.
 */
export function reportsOfDamage({ brokers }: SimulatedCluster): string[] {
  const damage = /^.*(seems damaged|journal of \S+ is damaged|has newer records than the journal).*$/m
  return brokers.flatMap(({ id, log }) => {
    const line = damage.exec(log)?.[0]
    return line === undefined ? [] : `broker ${id}: ${line}`
  })
}

function causesOf(error: Error): Error[] {
  return [error, ...(error.cause instanceof Error ? causesOf(error.cause) : [])]
}
