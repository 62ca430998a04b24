import { backoff } from '@vivarium/platform'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { KafkaError } from '../common/errors.ts'
import { settlesWithin } from '../common/timeouts.ts'

const timeoutMs = 5_000
const recheckBackoff = { initialMs: 5, maxMs: 200 }

/**
 * Waits until `hasIt` holds for each broker. A controller confirms a change when it has stored it, and
 * brokers learn of it later: until then they act on the old state, and accept records for a deleted topic,
 * for example.
 *
 * The change is stored, so this never rejects. It warns of a broker that cannot be asked or stays behind. The
 * latter also happens if somebody else has changed the same thing again.
 */
export async function untilPropagated(
  cluster: Cluster,
  change: string,
  hasIt: (brokerId: number) => Promise<boolean>,
): Promise<void> {
  const unconfirmed = new Map([...cluster.brokers.keys()].map(id => [id, `${id}`]))
  let isWaiting = true
  const follow = async (id: number) => {
    for (let retries = 0; isWaiting; retries++) {
      if (await hasIt(id)) return void unconfirmed.delete(id)
      await cluster.pause(backoff(recheckBackoff, retries))
    }
  }
  const following = [...unconfirmed.keys()].map(id =>
    follow(id).catch((error: Error) => unconfirmed.set(id, `${id} (${error.message})`)),
  )
  await settlesWithin(cluster.clock, Promise.all(following), timeoutMs)
  isWaiting = false
  if (unconfirmed.size > 0)
    logOf(cluster).warn(
      new KafkaError(
        `${change} is stored, but not confirmed by broker ${[...unconfirmed.values()].join(', ')}`,
      ),
    )
}
