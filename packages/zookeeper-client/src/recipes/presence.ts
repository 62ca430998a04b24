import { errorCode } from '@vivarium/zookeeper-protocol'
import { whileConnected } from '../abortable.ts'
import { isCode, isOver } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { createBelowContainers, remove } from './queue-nodes.ts'

/** An ephemeral znode that the client re-creates in a new session when the old one has expired. */
export class Presence implements AsyncDisposable {
  readonly path: string
  readonly #zk: ZooKeeper
  readonly #stopListening: () => void
  #data: string
  #isClosed = false
  /** Changes are applied sequentially. */
  #last: Promise<void> = Promise.resolve()

  private constructor(zk: ZooKeeper, path: string, data: string) {
    this.path = path
    this.#zk = zk
    this.#data = data
    this.#stopListening = zk.onState(state => {
      if (state !== 'connected') return
      // If the client is closed, no znode is needed; otherwise it retries after reconnecting.
      this.#next().catch(() => {})
    })
  }

  static async create(zk: ZooKeeper, path: string, data: string): Promise<Presence> {
    const presence = new Presence(zk, path, data)
    try {
      await presence.#next()
      return presence
    } catch (error) {
      presence.#stopListening()
      throw error
    }
  }

  /** Replaces the data. */
  async update(data: string): Promise<void> {
    this.#data = data
    await this.#next()
  }

  #next(): Promise<void> {
    this.#last = this.#last.catch(() => {}).then(() => this.#write())
    return this.#last
  }

  async #write(): Promise<void> {
    while (!this.#isClosed) {
      try {
        const stat = await this.#zk.exists(this.path)
        if (stat?.ephemeralOwner === this.#zk.sessionId) await this.#zk.setData(this.path, this.#data)
        else {
          // It belongs to an earlier session, perhaps of a killed process, and would be deleted when that session expires.
          if (stat !== null) await this.#zk.delete(this.path, stat.version)
          await createBelowContainers(this.#zk, this.path, this.#data, 'ephemeral')
        }
        return
      } catch (error) {
        const isRetriable = retriable.some(code => isCode(error, code))
        if (!isRetriable || isOver(this.#zk)) throw error
        await this.#zk.connected()
      }
    }
  }

  /** Deletes the znode. Does not wait for a server: it is then deleted after reconnecting, or with the session. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#stopListening()
    await whileConnected(
      this.#zk,
      this.#last.catch(() => {}).then(() => remove(this.#zk, this.path)),
    )
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

/** After these errors the znode is read again: the connection broke, or another client has changed it. */
const retriable = [
  errorCode.CONNECTIONLOSS,
  errorCode.SESSIONEXPIRED,
  errorCode.NONODE,
  errorCode.NODEEXISTS,
  errorCode.BADVERSION,
]
