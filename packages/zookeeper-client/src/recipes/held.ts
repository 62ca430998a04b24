import { errorCode } from '@vivarium/zookeeper-protocol'
import { abortable, whileConnected } from '../abortable.ts'
import type { State } from '../lifecycle.ts'
import { isCode, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { awaitTurn, createQueueNode, type QueueNode, remove } from './queue-nodes.ts'

/** Something that a client holds until it releases it or its session ends: a lock, a lease, the leadership. */
export class Held implements AsyncDisposable {
  /**
   * Fencing token: greater than those of all earlier holders. Send it along with every write to a store that remembers the highest
   * token and rejects lower ones. Then a holder that was partitioned away without noticing can do no harm.
   */
  readonly token: bigint
  /** Aborts when this is lost: its znode was deleted, the session has ended, or no server has been reached for too long. */
  readonly signal: AbortSignal
  readonly #zk: ZooKeeper
  readonly #node: QueueNode
  readonly #lost = new AbortController()
  readonly #stopListening: () => void
  #lossTimer: NodeJS.Timeout | undefined
  #isReleased = false

  constructor(zk: ZooKeeper, node: QueueNode) {
    this.#zk = zk
    this.#node = node
    this.token = node.czxid
    this.signal = this.#lost.signal
    this.#stopListening = zk.onState(state => this.#judge(state))
    this.#judge(zk.state)
    void this.#watch()
  }

  /** If an operator deletes the znode, the next client in line takes over immediately. */
  readonly #watch = async (): Promise<void> => {
    if (this.#isReleased || this.signal.aborted) return
    try {
      await persist(this.#zk, () => this.#zk.getData(this.#node.path, { watch: () => void this.#watch() }))
    } catch (error) {
      const cause = isCode(error, errorCode.NONODE) ? 'its znode was deleted' : (error as Error).message
      if (!this.#isReleased) this.#lose(cause)
    }
  }

  #judge(state: State): void {
    clearTimeout(this.#lossTimer)
    if (state === 'connected') return
    if (state !== 'connecting') return this.#lose('the ZooKeeper session has ended')
    // The client notices a silent server after two thirds of the timeout.
    this.#lossTimer = setTimeout(
      () => this.#lose('no ZooKeeper server is reachable, so the session may have ended'),
      this.#zk.sessionTimeoutMs / 3,
    )
  }

  #lose(cause: string): void {
    clearTimeout(this.#lossTimer)
    this.#stopListening()
    this.#lost.abort(new Error(`${this.#node.parent} is no longer held: ${cause}`))
  }

  /** Releases it for the next client. Does not wait for a server: the znode is then deleted after reconnecting, or with the session. */
  async release(): Promise<void> {
    this.#isReleased = true
    clearTimeout(this.#lossTimer)
    this.#stopListening()
    await whileConnected(this.#zk, remove(this.#zk, this.#node.path))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}

/** Options for waiting until others have released it. */
export interface WaitOptions {
  /** Rejects with a TimeoutError after this time, even if no server is reachable. Default: waits forever. */
  timeoutMs?: number
  /** @deprecated Use `timeoutMs`. */
  withinMs?: number
  /** Cancels the wait. */
  signal?: AbortSignal
  /** Name of the holder, for operators who inspect the znodes. */
  owner?: string
}

export function deadlineOf({ withinMs, timeoutMs = withinMs, signal }: WaitOptions): AbortSignal | undefined {
  if (timeoutMs === undefined) return signal
  const timeout = AbortSignal.timeout(timeoutMs)
  return signal === undefined ? timeout : AbortSignal.any([signal, timeout])
}

/**
 * Joins the queue and waits for its turn; rejoins if the session expires in the meantime. `blocker` returns the queue node that
 * must go before the client's own.
 */
export async function acquire(
  zk: ZooKeeper,
  path: string,
  nodePrefix: string,
  options: WaitOptions,
  blocker: (names: readonly string[], own: string) => string | null,
): Promise<Held> {
  const signal = deadlineOf(options)
  const queueUp = async () => {
    for (;;) {
      const node = await createQueueNode(zk, path, nodePrefix, options.owner ?? '')
      try {
        // If the session has expired during the wait, the queue node is gone.
        if (await awaitTurn(zk, node, names => blocker(names, node.name), signal)) return new Held(zk, node)
      } catch (error) {
        await remove(zk, node.path)
        throw error
      }
    }
  }
  return abortable(zk, queueUp(), signal, held => held.release())
}
