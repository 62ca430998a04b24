import { errorCode, offsetCommit, offsetFetch } from '@vivarium/kafka-protocol'
import { during } from '../../../../test-support/src/simulation/cluster.ts'
import { type Stage, topic } from './stage.ts'

export interface Commit {
  readonly offset: number
  /** The topic that the coordinator took the commit for; null if that is uncertain. */
  topicId: string | null
  /** A commit is binding if it was acknowledged before the deletion of its topic began. */
  state: 'uncertain' | 'binding' | 'aborted'
}

/** The commits of one group, whose offsets count upwards. */
export class Offsets {
  readonly groupId: string
  readonly #stage: Stage
  readonly #commits: Commit[] = []
  #isBusy = false

  constructor(stage: Stage, groupId: string) {
    this.#stage = stage
    this.groupId = groupId
  }

  next(): Commit {
    const commit: Commit = { offset: this.#commits.length + 1, topicId: null, state: 'uncertain' }
    this.#commits.push(commit)
    return commit
  }

  acknowledged(commit: Commit): void {
    if (commit.topicId !== null && commit.topicId === this.#stage.topicId) commit.state = 'binding'
  }

  act(): void {
    if (this.#isBusy) return
    const commit = this.next()
    this.#stage.request(`commit offset ${commit.offset}`, this.#send(commit))
  }

  async #send(commit: Commit) {
    this.#isBusy = true
    const client = this.#stage.client()
    const coordinator = await client.coordinator(this.groupId)
    if (coordinator === null) {
      this.#isBusy = false
      return 'no coordinator'
    }
    const topicId = this.#stage.watchTopicId(this.#stage.cluster.brokers[coordinator - 1]!)
    const answer = await client.ask(coordinator, offsetCommit, 7, {
      groupId: this.groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: commit.offset }] }],
    })
    // A commit without a response could still overtake the next one, so it is the last.
    this.#isBusy = answer === null
    const code = answer?.topics[0]?.partitions[0]?.errorCode
    if (code !== errorCode.NONE) return code
    commit.topicId = topicId()
    this.acknowledged(commit)
    return code
  }

  async check(): Promise<string[]> {
    const { world, topicId } = this.#stage
    const offset = await during(world, 'the committed offset is read', this.#fetch())
    const wrong = (why: string) => [`group ${this.groupId} has offset ${offset}, ${why}`]
    const found = this.#commits[offset - 1]
    if (found?.state === 'aborted') return wrong('which was aborted')
    if ((found?.topicId ?? topicId) !== topicId) return wrong('which it committed for a deleted topic')
    const last = this.#commits.findLast(commit => commit.state === 'binding' && commit.topicId === topicId)
    if (last === undefined || offset >= last.offset) return []
    return wrong(`but committed ${last.offset}`)
  }

  async #fetch(): Promise<number> {
    const client = this.#stage.client()
    const request = {
      groupId: this.groupId,
      topics: [{ name: topic, partitionIndexes: [0] }],
      requireStable: true,
    }
    for (; ; await client.pause(100)) {
      const coordinator = await client.coordinator(this.groupId)
      const answer = coordinator === null ? null : await client.ask(coordinator, offsetFetch, 7, request)
      const result = answer?.errorCode === errorCode.NONE ? answer.topics[0]!.partitions[0] : undefined
      if (result?.errorCode === errorCode.NONE) return result.committedOffset
    }
  }
}
