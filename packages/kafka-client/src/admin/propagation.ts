import type { Cluster } from '../cluster/cluster.ts'
import { KafkaError } from '../common/errors.ts'

const timeoutMs = 5_000
const firstPauseMs = 5
const longestPauseMs = 200

/**
 * Waits until `hasIt` holds for each broker. A controller confirms a change when it has stored it, and brokers learn of it later:
 * until then they act on the old state, and accept records for a deleted topic, for example.
 *
 * The change is stored, so this never rejects. It warns of a broker that cannot be asked or stays behind. The latter also happens if
 * somebody else has changed the same thing again.
 */
export async function untilPropagated(
  cluster: Cluster,
  change: string,
  hasIt: (brokerId: number) => Promise<boolean>,
): Promise<void> {
  const unconfirmed = new Map([...cluster.brokers.keys()].map(id => [id, `${id}`]))
  const timeIsUp = Promise.withResolvers<void>()
  const timer = cluster.clock.after(timeoutMs, timeIsUp.resolve)
  let isWaiting = true
  const follow = async (id: number) => {
    for (let pauseMs = firstPauseMs; isWaiting; pauseMs = Math.min(pauseMs * 2, longestPauseMs)) {
      if (await hasIt(id)) return void unconfirmed.delete(id)
      await cluster.pause(pauseMs)
    }
  }
  const following = [...unconfirmed.keys()].map(id =>
    follow(id).catch((error: Error) => unconfirmed.set(id, `${id} (${error.message})`)),
  )
  await Promise.race([Promise.all(following), timeIsUp.promise])
  isWaiting = false
  timer.cancel()
  if (unconfirmed.size > 0)
    cluster.warn(
      new KafkaError(
        `${change} is stored, but not confirmed by broker ${[...unconfirmed.values()].join(', ')}`,
      ),
    )
}
