import { join } from 'node:path'
import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import type { ReceiverTrouble } from '../rules/view.ts'
import type { AudienceOf } from './audiences.ts'
import { Outbox, type OutboxWorld } from './outbox.ts'
import type { Receiver } from './receiver.ts'
import { isSelective, reaches } from './routing.ts'

/** All receivers of alerts. The list may change at any time. */
export class Receivers {
  readonly #directory: string
  readonly #world: OutboxWorld
  readonly #newOutbox: (named: Named) => Outbox
  /** The outboxes, keyed by the receiver's settings and its position in the list. */
  readonly #outboxes = new Map<string, Outbox>()
  #named: readonly Named[] = []
  /** Ids of the notifications that the other monitor of a pair delivers. */
  #ceded: ReadonlySet<string> = new Set()

  constructor(
    directory: string,
    world: OutboxWorld,
    isSilenced: (alert: AlertRecord) => boolean,
    isAcknowledged?: (alert: AlertRecord) => boolean,
  ) {
    this.#directory = directory
    this.#world = world
    this.#newOutbox = ({ receiver, name, file }) =>
      new Outbox(
        receiver,
        { name, file, path: this.#pathOf(file) },
        world,
        isSilenced,
        isAcknowledged,
        () => this.#named,
      )
  }

  /** Replaces the list. New receivers get the alerts that `firing` returns. */
  async use(receivers: readonly Receiver[], firing: () => readonly AlertRecord[]): Promise<void> {
    this.#named = named(receivers)
    const wanted = new Map(this.#named.map(receiver => [JSON.stringify(receiver), receiver]))
    const files = new Set([...wanted.values()].map(({ file }) => file))
    for (const [key, outbox] of this.#outboxes) {
      if (wanted.has(key)) continue
      await outbox.close()
      this.#outboxes.delete(key)
      // A receiver that is added again later must not get stale alerts.
      if (!files.has(outbox.file)) await this.#remove(outbox.file)
    }
    const earlier = new Set<string>()
    for (const [key, receiver] of wanted) {
      if (this.#outboxes.has(key)) continue
      const { file, earlierFile } = receiver
      const outbox = this.#newOutbox(receiver)
      await outbox.open(firing, this.#pathOf(earlierFile), () => {
        this.#outboxes.set(key, outbox)
        outbox.cede(this.#ceded)
      })
      if (earlierFile !== file) earlier.add(earlierFile)
    }
    for (const file of earlier) if (!files.has(file)) await this.#remove(file)
  }

  async #remove(file: string): Promise<void> {
    const { disk, log } = this.#world
    await disk
      .remove(this.#pathOf(file))
      .catch(error => log.warn(`Could not remove ${this.#pathOf(file)}`, error))
  }

  #pathOf(file: string): string {
    return join(this.#directory, file)
  }

  /** Identifies each receiver by the file of its queue. */
  readonly audienceOf: AudienceOf = alert =>
    this.#named.filter(route => reaches(route, alert, this.#named)).map(({ file }) => file)

  /** Whether the alerts of one incident can have different receivers. */
  get areSelective(): boolean {
    return this.#named.some(isSelective)
  }

  /** Resolves when the alerts are on disk. */
  async add(alerts: readonly AlertRecord[]): Promise<void> {
    await Promise.all([...this.#outboxes.values()].map(outbox => outbox.add(alerts)))
  }

  /**
   * The undelivered notifications of each outbox, keyed by the outbox's file name. Both monitors of a pair
   * use the same file name for a receiver.
   */
  get undelivered(): [string, AlertRecord[]][] {
    return [...this.#outboxes.values()].map(({ file, undelivered }) => [file, undelivered])
  }

  cede(ids: ReadonlySet<string>): void {
    this.#ceded = ids
    for (const outbox of this.#outboxes.values()) outbox.cede(ids)
  }

  /** Tells the outboxes of a standby which alerts the active monitor has sent. */
  assume(notified: readonly AlertRecord[]): void {
    for (const outbox of this.#outboxes.values()) outbox.assume(notified)
  }

  /**
   * Takes over the peer monitor's queues. If the peer had no queue for a receiver, that receiver is sent all
   * alerts in `notified`.
   */
  inherit(undelivered: ReadonlyMap<string, readonly AlertRecord[]>, notified: readonly AlertRecord[]): void {
    this.#ceded = new Set()
    for (const outbox of this.#outboxes.values()) {
      void outbox.add(undelivered.get(outbox.file) ?? notified)
      outbox.assume(notified)
    }
  }

  /** Sends the alerts that are due. */
  deliver(): void {
    for (const outbox of this.#outboxes.values()) outbox.deliver()
  }

  get names(): string[] {
    return [...this.#outboxes.values()].map(({ name }) => name)
  }

  /** The delivery problem of each failing receiver, by its name. */
  get troubles(): Record<string, ReceiverTrouble> {
    return Object.fromEntries(
      [...this.#outboxes.values()].flatMap(({ name, trouble }) =>
        trouble === null ? [] : [[name, trouble]],
      ),
    )
  }

  async close(): Promise<void> {
    await Promise.all([...this.#outboxes.values()].map(outbox => outbox.close()))
  }
}

interface Named {
  receiver: Receiver
  /** Host of the receiver, numbered if there are several: the rest of an address is often secret. */
  name: string
  /** Name of the file that holds its queue. */
  file: string
  /** The queue file of earlier releases, in which all PagerDuty services shared a single file. */
  earlierFile: string
}

export function named(receivers: readonly Receiver[]): Named[] {
  const counts = new Map<string, number>()
  const number = (text: string) => {
    const count = (counts.get(text) ?? 0) + 1
    counts.set(text, count)
    return count === 1 ? '' : `-${count}`
  }
  return receivers.map(receiver => {
    const { form, url, routingKey = receiver.to?.join() } = receiver
    const index = `${form} ${url}`
    const own = routingKey === undefined ? index : `${index} ${routingKey}`
    const { host } = new URL(url)
    return {
      receiver,
      name: `${host}${number(`host ${host}`)}`,
      file: `outbox-${hashOf(own).slice(0, 8)}${number(own)}.json`,
      earlierFile: `outbox-${hashOf(index).slice(0, 8)}.json`,
    }
  })
}
