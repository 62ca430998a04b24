import type { Cluster, ListedGroup } from '@vivarium/kafka-client'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { type ApplicationInstance, describeApplication, inspectApplication } from '@vivarium/streams'
import type { StreamsDetails, StreamsRow } from '../api/streams.ts'
import { reachableGroups } from './groups/reachable-groups.ts'
import { RequestError } from './http.ts'

/** Shows stream applications: their tasks, each task's progress, and the flow of data between steps. */
export class Streams {
  readonly #cluster: Cluster
  /** The latest list, by application id. While a group rebalances, brokers do not say what kind of program it is. */
  #listed = new Map<string, StreamsRow>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  async list(): Promise<{ rows: StreamsRow[]; problem: string | null }> {
    const { groups, problem } = await reachableGroups(this.#cluster)
    // Each group takes a request.
    const active = groups.filter(({ state }) => state !== 'Empty')
    const found = await Promise.all(active.map(group => this.#rowOf(group)))
    const rows = found.filter(row => row !== null).sort((a, b) => a.id.localeCompare(b.id))
    this.#listed = new Map(rows.map(row => [row.id, row]))
    return { rows, problem }
  }

  async #rowOf({ groupId: id, state }: ListedGroup): Promise<StreamsRow | null> {
    const earlier = this.#listed.get(id)
    if (earlier !== undefined && state.endsWith('Rebalance')) return { ...earlier, state }
    const application = await describeApplication(this.#cluster, id)
    if (application === null) return null
    const { instances, owners } = application
    return { id, state: application.state, instances: instances.length, tasks: Object.keys(owners).length }
  }

  async describe(id: string): Promise<StreamsDetails> {
    const found = await inspectApplication(this.#cluster, id)
    if (found === null)
      throw new RequestError(404, `no stream application '${id}' is running, or it is rebalancing`)
    const { state, instances, parts, tasks, topology, isComplete, unavailableInputs } = found
    return {
      id,
      state,
      instances: instances.map(nameOf),
      ...(unavailableInputs && { unavailableInputs: unavailableInputs.map(partitionName) }),
      parts: parts.map(({ reads, keeps }, number) => {
        const steps = topology?.subTopologies.find(part => part.id === number)?.steps ?? null
        return {
          id: `${number}`,
          reads: [...reads],
          keeps: [...keeps],
          steps: steps as StreamsDetails['parts'][number]['steps'],
          tasks: tasks
            .filter(task => task.id.startsWith(`${number}_`))
            .map(task => ({
              id: task.id,
              instance: instances.filter(({ active }) => active.includes(task.id)).map(nameOf)[0] ?? '',
              lag: task.lag,
              restoring: isComplete ? task.restoring : null,
              dropped: { ...task.dropped },
              watermark: task.watermark ?? undefined,
              copies: instances.filter(({ standby }) => standby.includes(task.id)).map(nameOf),
            })),
        }
      }),
    }
  }
}

function nameOf({ address, host, clientId }: ApplicationInstance): string {
  return address ?? `${clientId} on ${host.replace(/^\//, '')}`
}
