import { type ClusterOptions, KafkaError } from '@vivarium/kafka-client'
import { apiVersions, errorCode, errorName } from '@vivarium/kafka-protocol'
import { describeQuorum } from '@vivarium/kafka-protocol/internal'
import type { Clock } from '@vivarium/platform'
import type { QuorumStatus } from '../../records.ts'
import { BrokerClients, failureOfBroker } from './broker-clients.ts'

const request = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] }
/**
 * The number of brokers to ask before the quorum counts as lost. A single broker may merely be cut off from
 * the controllers.
 */
const askedBrokers = 2

/**
 * Samples the controller quorum of a KRaft cluster. Brokers forward DescribeQuorum to the quorum's leader, so
 * the request times out if there is no leader.
 */
export class QuorumProber {
  /** null unless the cluster runs KRaft. */
  status: QuorumStatus | null
  /** An error that prevents the monitor from reading the quorum's state, such as a missing ACL. */
  problem: string | null = null
  readonly #clients: BrokerClients
  readonly #clock: Clock
  /**
   * The monotonic time of each voter's last fetch. The monitor tracks it because a newly elected leader does
   * not know about earlier fetches.
   */
  readonly #heardMs = new Map<number, number>()
  #turn = 0

  constructor(client: ClusterOptions & { clock: Clock }, known: QuorumStatus | null) {
    this.#clients = new BrokerClients(client)
    this.#clock = client.clock
    this.status = known
  }

  /**
   * Requests the quorum's state through the live brokers at `addresses`. Returns whether any broker answered.
   */
  async probe(addresses: readonly string[]): Promise<boolean> {
    await this.#clients.keep(new Set(addresses))
    let failure: string | null = null
    for (let asked = 0; asked < Math.min(askedBrokers, addresses.length); asked++, this.#turn++) {
      failure = await this.#ask(addresses[this.#turn % addresses.length]!).catch((error: Error) => {
        if (error instanceof KafkaError) return failureOfBroker(error)
        throw error
      })
      if (failure === null) return true
    }
    if (failure !== null && this.status !== null)
      this.status = { ...this.status, leaderId: null, error: failure }
    return false
  }

  close(): Promise<void> {
    return this.#clients.close()
  }

  /**
   * Requests the quorum's state through one broker. Returns an error message if the broker could not
   * determine the state, and null otherwise.
   */
  async #ask(address: string): Promise<string | null> {
    const broker = this.#clients.at(address)
    const software = { clientSoftwareName: 'vivarium-monitor', clientSoftwareVersion: '1' }
    const { apiKeys } = await broker.any(apiVersions, software)
    if (!apiKeys.some(({ apiKey }) => apiKey === describeQuorum.key)) {
      this.status = null
      return null
    }
    this.status ??= { leaderId: null, epoch: 0, voters: [] }
    const response = await broker.any(describeQuorum, request)
    const partition = response.topics[0]?.partitions[0]
    const code = response.errorCode || (partition?.errorCode ?? errorCode.UNKNOWN_SERVER_ERROR)
    const isRefused = code === errorCode.CLUSTER_AUTHORIZATION_FAILED
    this.problem = isRefused
      ? 'The controller quorum cannot be read without the ACL Describe on the cluster'
      : null
    if (isRefused) this.status = { leaderId: null, epoch: 0, voters: [] }
    if (code !== errorCode.NONE) return isRefused ? null : `${address} responded with ${errorName(code)}`

    const { leaderId, leaderEpoch: epoch, currentVoters } = partition!
    const leader = currentVoters.find(({ replicaId }) => replicaId === leaderId)
    if (leader === undefined) return `${address} knows no leader`
    const nowMs = this.#clock.monotonicMs()
    const voters = currentVoters.map(({ replicaId: id, logEndOffset, lastFetchTimestamp }) => {
      // Both timestamps are from the leader's clock. DescribeQuorum v0 has no timestamps, so both are −1
      // then.
      const silentMs = Math.max(0, leader.lastFetchTimestamp - lastFetchTimestamp)
      if (logEndOffset >= 0) this.#heardMs.set(id, nowMs - silentMs)
      else if (!this.#heardMs.has(id)) this.#heardMs.set(id, nowMs)
      const lag = logEndOffset < 0 ? null : Math.max(0, leader.logEndOffset - logEndOffset)
      return { id, lag, silentMs: Math.round(nowMs - this.#heardMs.get(id)!) }
    })
    this.status = { leaderId, epoch, voters: voters.sort((a, b) => a.id - b.id) }
    return null
  }
}
