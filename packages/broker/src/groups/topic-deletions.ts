import { background, type Clock, type Log } from '@vivarium/platform'
import { SerialWork, type Steps } from '@vivarium/platform/internal/base'
import type { Coordinated, CoordinatorRuntime } from '../coordination/coordinator-runtime.ts'
import { partitionKey, type TopicPartition } from '../coordination/topic-partitions.ts'
import type { TopicKeeper } from '../metadata/topic-keeper.ts'
import {
  type DroppedOffsets,
  dropDeletedOffsets,
  keepDropped,
  offsetsPerStep,
  stillDropped,
} from './deleted-offsets.ts'
import type { GroupsOfPartition } from './groups-of-partition.ts'

/** The clean-up of a group costs as much as that of this many offsets, in addition to its own offsets. */
const offsetsPerGroup = 2

interface Effects {
  deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<unknown>
  /** Removes the group if it has neither members nor offsets. */
  forgetIfUnused(coordinated: Coordinated<GroupsOfPartition>, groupId: string): Promise<void>
}

/**
 * Removes what the groups have stored about deleted topics. One deletion can concern every group of this
 * broker, so the records are written over several turns.
 */
export class TopicDeletions {
  readonly #broker: { readonly keptTopics: TopicKeeper }
  readonly #runtime: CoordinatorRuntime<GroupsOfPartition>
  readonly #log: Log
  readonly #effects: Effects
  readonly #work: SerialWork
  #offsetsInTurn = 0

  constructor(
    broker: { readonly clock: Clock; readonly keptTopics: TopicKeeper },
    runtime: CoordinatorRuntime<GroupsOfPartition>,
    log: Log,
    effects: Effects,
  ) {
    this.#broker = broker
    this.#runtime = runtime
    this.#log = log
    this.#effects = effects
    this.#work = new SerialWork(broker.clock)
  }

  /** `topicIds` maps the names of the partitions' topics to their ids. */
  partitionsDeleted(partitions: readonly TopicPartition[], topicIds: ReadonlyMap<string, string>): void {
    const deleted = new Map(partitions.map(each => [partitionKey(each), topicIds.get(each.topic)!]))
    for (const coordinated of this.#runtime.all()) {
      const { state } = coordinated
      if (coordinated.isLoaded) {
        this.#dropOffsets(state, deleted)
        this.#forgetUnusedGroups(coordinated)
      } else {
        for (const [key, topicId] of deleted) state.deleted.set(key, topicId)
      }
    }
  }

  /** Catches up on the deletions that happened while a partition of `__consumer_offsets` was loading. */
  loaded({ state }: Coordinated<GroupsOfPartition>): void {
    this.#dropOffsets(state, new Map(state.deleted))
    state.deleted.clear()
  }

  /**
   * Erases offsets whose topic was deleted while they were being committed. Their tombstones erase the earlier
   * commits too, which may not have been saved for an undelete yet.
   */
  async committedTooLate(state: GroupsOfPartition, dropped: DroppedOffsets): Promise<void> {
    const { keptTopics } = this.#broker
    if (keptTopics.isEnabled) await keepDropped(dropped, keptTopics)
    await this.#effects.deleteOffsets(dropped.groupId, stillDropped(state, dropped.groupId, dropped.gone))
  }

  isPending(topic: string): boolean {
    const key = partitionKey({ topic, partition: 0 })
    return this.#work.length > 0 || [...this.#runtime.all()].some(({ state }) => state.deleted.has(key))
  }

  stop(): void {
    this.#work.clear()
  }

  #dropOffsets(state: GroupsOfPartition, deleted: ReadonlyMap<string, string>): void {
    const { keptTopics } = this.#broker
    const inBackground = (task: Promise<unknown>, { groupId }: DroppedOffsets) =>
      background(task, error =>
        this.#log.error(`Could not delete the offsets of group ${groupId} for deleted topics`, error),
      )
    const erase = (dropped: DroppedOffsets) =>
      inBackground(
        this.#effects.deleteOffsets(dropped.groupId, stillDropped(state, dropped.groupId, dropped.gone)),
        dropped,
      )
    // Many groups finish saving in the same turn, so their tombstones must queue up again.
    const keepAndErase = (dropped: DroppedOffsets) =>
      inBackground(
        keepDropped(dropped, keptTopics).finally(() => this.#forEach([dropped], erase, sizeOf)),
        dropped,
      )
    this.#forEach(dropDeletedOffsets(state, deleted), keptTopics.isEnabled ? keepAndErase : erase, sizeOf)
  }

  #forgetUnusedGroups(coordinated: Coordinated<GroupsOfPartition>): void {
    const forget = (groupId: string) => {
      if (!this.#runtime.holds(coordinated)) return
      background(this.#effects.forgetIfUnused(coordinated, groupId), error =>
        this.#log.error(`Could not remove the unused group ${groupId}`, error),
      )
    }
    const { groups, offsets } = coordinated.state
    const withoutOffsets = [...groups.keys()].filter(groupId => offsets.of(groupId).size === 0)
    this.#forEach(withoutOffsets, forget, () => 0)
  }

  #forEach<T>(items: Iterable<T>, cleanUp: (item: T) => void, offsetsIn: (item: T) => number): void {
    this.#work.addSteps(this.#stepsFor(items, cleanUp, offsetsIn))
  }

  /** Most of a clean-up happens in promise callbacks, which no step can measure. So the offsets are counted. */
  *#stepsFor<T>(items: Iterable<T>, cleanUp: (item: T) => void, offsetsIn: (item: T) => number): Steps {
    for (const item of items) {
      cleanUp(item)
      this.#offsetsInTurn += offsetsPerGroup + offsetsIn(item)
      if (this.#offsetsInTurn < offsetsPerStep) continue
      this.#offsetsInTurn = 0
      yield Promise.resolve()
    }
  }
}

function sizeOf({ gone }: DroppedOffsets): number {
  return gone.length
}
