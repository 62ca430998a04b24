/**
 * Reads and writes the znodes of kept topics, which are deleted topics that can still be undeleted.
 *
 *     /admin/kept_topics/<id>             the topic as it was at its deletion; the controller creates it
 *     /admin/kept_topics/<id>/group-<n>   committed offsets of one group; a large group has several znodes
 *     /admin/purged_topics/<id>           proof that the topic's logs may be erased
 *
 * A topic can have any number of groups, and ZooKeeper limits a transaction to 1 MB. So the offsets are
 * written and deleted in batches, and a single transaction of bounded size decides whether the topic is
 * purged or undeleted. A purge sets `expiresMs` to 0 and creates the znode in `/admin/purged_topics`. An
 * undelete replaces the kept znode with the znodes of a live topic. Both transactions check the version of
 * the kept znode, so at most one of them succeeds.
 */
import { type Log, Semaphore } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Operation } from '@vivarium/zookeeper-client'
import {
  type KeptOffsets,
  type KeptTopic,
  keptTopicPath,
  keptTopicsPath,
  keptTransactionsPath,
  type PurgedTopic,
  purgedTopicPath,
  purgedTopicsPath,
  readKeptOffsets,
  readKeptTopic,
  readPurgedTopic,
} from '../../metadata/kept-topic-znode.ts'
import { childPaths, deletionsOf, inBatches, inWindows, readChildren } from '../../metadata/many-znodes.ts'
import { paths, readTopic } from '../../metadata/zookeeper-layout.ts'
import {
  zooKeeperErrorCode as code,
  isCode,
  type ZooKeeperSession,
} from '../../metadata/zookeeper-session.ts'

/**
 * The minimum number of recent purges that stay recorded in ZooKeeper, so that a broker that was down can
 * learn which logs to erase.
 */
const rememberedPurges = 10_000

/** The maximum number of attempts to save committed offsets if the ZooKeeper session keeps expiring. */
const maxSessionsPerSave = 10

/** A kept topic, with the version of its znode. */
export type StoredTopic = KeptTopic & { readonly znodeVersion: number }

export function isPurged(topic: KeptTopic): boolean {
  return topic.expiresMs === 0
}

/**
 * A coordinator that has not heard of its successor yet saves outdated offsets, and may be the last to do so.
 * For offsets without a `recordOffset`, the order of saving decides.
 */
function newestOf(offsets: KeptOffsets['offsets']): KeptOffsets['offsets'] {
  const newest = new Map<number, KeptOffsets['offsets'][number]>()
  for (const offset of offsets) {
    const known = newest.get(offset.partition)?.recordOffset ?? -1
    if (offset.recordOffset === undefined || offset.recordOffset >= known)
      newest.set(offset.partition, offset)
  }
  return [...newest.values()]
}

export class KeptTopicStore {
  readonly #host: { zookeeper: ZooKeeperSession; log: Log }
  readonly #zookeeper: ZooKeeperSession
  /** The committed offsets that are queued to be written to ZooKeeper, by topic id. */
  readonly #unsaved = new Map<string, { creations: Operation[]; saved: Promise<void> }>()
  readonly #saving = new Semaphore(1)

  constructor(zookeeper: ZooKeeperSession, log: Log) {
    this.#host = { zookeeper, log }
    this.#zookeeper = zookeeper
  }

  /**
   * Reads a deleted topic that is kept for undelete, or returns null if there is none. Syncs with the
   * ZooKeeper leader first, so subsequent reads see all changes made before this call.
   */
  async find(topicId: string): Promise<StoredTopic | null> {
    const path = keptTopicPath(topicId)
    await this.#zookeeper.sync(keptTopicsPath)
    const znode = await this.#zookeeper.read(path)
    if (znode === null) return null
    const topic = readKeptTopic(path, znode.data)
    return isPurged(topic) ? null : { ...topic, znodeVersion: znode.stat.version }
  }

  /** Whether the topic is kept. This does not read the znode's data, which can be large. */
  async has(topicId: string): Promise<boolean> {
    await this.#zookeeper.sync(keptTopicsPath)
    const [kept, purged] = await Promise.all(
      [keptTopicPath(topicId), purgedTopicPath(topicId)].map(path => this.#zookeeper.exists(path)),
    )
    return kept !== null && purged === null
  }

  /** Lists the kept topics, and the purged topics whose znodes have not been removed yet. */
  async list(): Promise<KeptTopic[]> {
    await this.#zookeeper.sync(keptTopicsPath)
    return readChildren(this.#host, keptTopicsPath, readKeptTopic)
  }

  /**
   * Reads from ZooKeeper the id of the topic that currently has this name. Returns null if there is no such
   * topic.
   */
  async idOf(name: string): Promise<string | null> {
    const znode = await this.#zookeeper.read(paths.topic(name))
    return znode && readTopic(name, znode.data).topicId
  }

  /** Whether the topic exists in ZooKeeper with this id, and is not being deleted. */
  async isInUse(name: string, topicId: string): Promise<boolean> {
    const isDeleting = (await this.#zookeeper.exists(paths.deleteTopic(name))) !== null
    return !isDeleting && (await this.idOf(name)) === topicId
  }

  /**
   * Returns the saved offsets of a deleted topic, with one entry per group. Waits for any offsets that this
   * broker is still saving.
   */
  async offsetsOf(topicId: string): Promise<KeptOffsets[]> {
    const pieces = await this.#saving.run(() =>
      readChildren(this.#host, keptTopicPath(topicId), readKeptOffsets),
    )
    return Array.from(
      Map.groupBy(pieces, piece => piece.groupId),
      ([groupId, ofGroup]) => ({
        version: 1,
        groupId,
        offsets: newestOf(ofGroup.flatMap(piece => piece.offsets)),
      }),
    )
  }

  /**
   * Saves a group's committed offsets for a deleted topic. The writes of several groups are batched into the
   * same ZooKeeper transactions. Does nothing if the topic is not kept for undelete.
   */
  keepOffsets(topicId: string, group: KeptOffsets): Promise<void> {
    const { creations, saved } = getOrInsert(this.#unsaved, topicId, () => ({
      creations: [],
      // Defer the write, so that all groups that the coordinator passes in the same tick are batched
      // together.
      saved: Promise.resolve().then(() => this.#saving.run(() => this.#saveOffsets(topicId))),
    }))
    const path = `${keptTopicPath(topicId)}/group-`
    for (const offsets of inBatches(group.offsets, offset => Buffer.byteLength(JSON.stringify(offset))))
      creations.push({
        op: 'create',
        path,
        data: JSON.stringify({ ...group, offsets }),
        mode: 'persistent-sequential',
      })
    return saved
  }

  async #saveOffsets(topicId: string): Promise<void> {
    const { creations } = this.#unsaved.get(topicId)!
    this.#unsaved.delete(topicId)
    const batches = inBatches(creations, creation => this.#zookeeper.bytesOf(creation))
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#commitAll(batches)
        return
      } catch (error) {
        // Retry after a session expiry, because the group coordinator has already dropped these offsets and
        // this is the only copy. Saving an offset twice is harmless.
        if (!isCode(error, code.SESSIONEXPIRED) || attempt === maxSessionsPerSave) throw error
      }
    }
  }

  /**
   * Replaces the znodes of a kept topic with the znodes of a live topic. Resolves to false after a conflict.
   * The caller must restore the committed offsets first, because some saved offsets may be deleted even if
   * the replacement fails.
   */
  async replace({ topicId, znodeVersion }: StoredTopic, creations: readonly Operation[]): Promise<boolean> {
    const path = keptTopicPath(topicId)
    const batches = deletionsOf(this.#zookeeper, await childPaths(this.#zookeeper, path))
    const last = batches.pop() ?? []
    return this.#commitAll([
      ...batches,
      [...last, { op: 'delete', path, version: znodeVersion }, ...creations],
    ])
  }

  /**
   * Marks a kept topic as purged, so that it can never be undeleted. Resolves to false if the topic has been
   * purged or undeleted in the meantime.
   */
  async markPurged({ znodeVersion, ...topic }: StoredTopic, proof: PurgedTopic): Promise<boolean> {
    const data = JSON.stringify({ ...topic, expiresMs: 0 })
    await this.#zookeeper.ensure(purgedTopicsPath)
    return this.#commit([
      { op: 'setData', path: keptTopicPath(topic.topicId), data, version: znodeVersion },
      { op: 'create', path: purgedTopicPath(topic.topicId), data: JSON.stringify(proof) },
    ])
  }

  async proofOfPurge(topicId: string): Promise<PurgedTopic | null> {
    const path = purgedTopicPath(topicId)
    const znode = await this.#zookeeper.read(path)
    return znode && readPurgedTopic(path, znode.data)
  }

  /**
   * Deletes the znodes of a purged topic. After a conflict, another broker or the next sweep deletes the
   * rest.
   */
  async removePurged(topicId: string): Promise<void> {
    for (const parent of [`${keptTransactionsPath}/${topicId}`, keptTopicPath(topicId)]) {
      if ((await this.#zookeeper.exists(parent)) === null) continue
      const children = await childPaths(this.#zookeeper, parent)
      if (!(await this.#commitAll(deletionsOf(this.#zookeeper, [...children, parent])))) return
    }
  }

  /** Deletes the oldest purge records from ZooKeeper once their number reaches twice `rememberedPurges`. */
  async forgetOldPurges(): Promise<void> {
    const parent = await this.#zookeeper.exists(purgedTopicsPath)
    if (parent === null || parent.numChildren < 2 * rememberedPurges) return
    const proofs = await inWindows(await childPaths(this.#zookeeper, purgedTopicsPath), async path => ({
      path,
      czxid: (await this.#zookeeper.exists(path))?.czxid ?? 0n,
    }))
    const oldest = proofs.sort((a, b) => Number(a.czxid - b.czxid)).slice(0, -rememberedPurges)
    await this.#commitAll(
      deletionsOf(
        this.#zookeeper,
        oldest.map(({ path }) => path),
      ),
    )
  }

  /** Commits transactions in order. Stops at the first conflict, and then resolves to false. */
  async #commitAll(transactions: readonly Operation[][]): Promise<boolean> {
    for (const operations of transactions) if (!(await this.#commit(operations))) return false
    return true
  }

  /**
   * Commits one ZooKeeper transaction. Resolves to false if it conflicts with another broker's write, or with
   * an earlier attempt whose response was lost.
   */
  async #commit(operations: readonly Operation[]): Promise<boolean> {
    try {
      await this.#zookeeper.multi(operations)
      return true
    } catch (error) {
      const conflicts = [code.NONODE, code.NODEEXISTS, code.NOTEMPTY, code.BADVERSION]
      if (conflicts.some(conflict => isCode(error, conflict))) return false
      throw error
    }
  }
}
