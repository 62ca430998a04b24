import type { Cluster } from '../../kafka-tools/cluster.ts'
import { committedOffsets, type GroupDescription } from '../../kafka-tools/groups.ts'
import {
  byTopicAndPartition,
  latest,
  offsetsAt,
  partitionName,
  type TopicPartition,
} from '../../kafka-tools/offsets.ts'
import { columnWidth, row } from '../../kafka-tools/table.ts'
import type { Output } from '../../tool/output.ts'
import { ToolError } from '../../tool/tool.ts'

// Columns and their widths equal those of Apache's kafka-consumer-groups, because scripts parse them.

interface OffsetRow extends TopicPartition {
  offset: number | null
  consumerId: string
  host: string
  clientId: string
}

/** Prints the committed offset, log end offset and lag of each partition that a group reads or has read. */
export async function printOffsets(cluster: Cluster, group: GroupDescription, out: Output): Promise<void> {
  const rows = new Map<string, OffsetRow>()
  for (const entry of await committedOffsets(cluster, group.id))
    rows.set(partitionName(entry), { ...entry, consumerId: '-', host: '-', clientId: '-' })
  for (const { memberId, host, clientId, assignment } of group.members)
    for (const coordinatorText of assignment) {
      const offset = rows.get(partitionName(coordinatorText))?.offset ?? null
      rows.set(partitionName(coordinatorText), {
        ...coordinatorText,
        offset,
        consumerId: memberId,
        host,
        clientId,
      })
    }
  const sorted = [...rows.values()].sort(byTopicAndPartition)
  const ends = await endsOf(cluster, sorted)
  const widths = [
    columnWidth(15, [group.id]),
    columnWidth(
      15,
      sorted.map(({ topic }) => topic),
    ),
    10,
    15,
    15,
    15,
    columnWidth(
      15,
      sorted.map(({ consumerId }) => consumerId),
    ),
    columnWidth(
      15,
      sorted.map(({ host }) => host),
    ),
    0,
  ]
  if (sorted.length === 0) return
  out.text(
    `\n${row(widths, ['GROUP', 'TOPIC', 'PARTITION', 'CURRENT-OFFSET', 'LOG-END-OFFSET', 'LAG', 'CONSUMER-ID', 'HOST', 'CLIENT-ID'])}`,
  )
  for (const { topic, partition, offset, consumerId, host, clientId } of sorted) {
    const end = ends.get(partitionName({ topic, partition }))
    const lag = end === undefined || offset === null ? '-' : end - offset
    out.result(
      {
        group: group.id,
        topic,
        partition,
        offset,
        end: end ?? null,
        lag: lag === '-' ? null : lag,
        consumerId,
        host,
        clientId,
      },
      row(widths, [group.id, topic, partition, offset ?? '-', end ?? '-', lag, consumerId, host, clientId]),
    )
  }
}

/** Returns the log end offset of each partition. Those that have been deleted or have no leader are missing. */
async function endsOf(cluster: Cluster, rows: readonly TopicPartition[]): Promise<Map<string, number>> {
  const ends = new Map<string, number>()
  for (const list of Map.groupBy(rows, ({ topic }) => topic).values()) {
    try {
      for (const [name, end] of await offsetsAt(cluster, list, latest)) ends.set(name, end)
    } catch (error) {
      if (!(error instanceof ToolError)) throw error
    }
  }
  return ends
}

export function printMembers(groups: readonly GroupDescription[], isVerbose: boolean, out: Output): void {
  for (const { id, members } of groups) {
    const hasInstances = members.some(({ instanceId }) => instanceId !== null)
    const widths = [
      columnWidth(15, [id]),
      columnWidth(
        15,
        members.map(({ memberId }) => memberId),
      ),
      ...(hasInstances
        ? [
            columnWidth(
              17,
              members.map(({ instanceId }) => instanceId ?? ''),
            ),
          ]
        : []),
      columnWidth(
        15,
        members.map(({ host }) => host),
      ),
      columnWidth(
        15,
        members.map(({ clientId }) => clientId),
      ),
      15,
      0,
    ]
    const instanceHeading = hasInstances ? ['GROUP-INSTANCE-ID'] : []
    const last = isVerbose ? ['ASSIGNMENT'] : ['']
    const heading = ['GROUP', 'CONSUMER-ID', ...instanceHeading, 'HOST', 'CLIENT-ID', '#PARTITIONS', ...last]
    out.text(`\n${row(widths, heading)}`)
    for (const member of members) {
      const { memberId, instanceId, host, clientId, assignment } = member
      const cells = [id, memberId, ...(hasInstances ? [instanceId ?? ''] : []), host, clientId]
      const assigned = isVerbose ? [assignmentText(assignment)] : ['']
      out.result({ group: id, ...member }, row(widths, [...cells, assignment.length, ...assigned]))
    }
  }
}

/** Formats an assignment as `orders(0,1), payments(2)`, or `-` if it is empty. */
function assignmentText(assignment: readonly TopicPartition[]): string {
  if (assignment.length === 0) return '-'
  return [...Map.groupBy(assignment, ({ topic }) => topic)]
    .map(([topic, list]) => `${topic}(${list.map(({ partition }) => partition).join(',')})`)
    .join(', ')
}

export async function printStates(
  cluster: Cluster,
  groups: readonly GroupDescription[],
  out: Output,
): Promise<void> {
  for (const { id, state, assignor, members } of groups) {
    const coordinator = await cluster.groupCoordinator(id)
    const coordinatorText = `${coordinator.host}:${coordinator.port}  (${coordinator.id})`
    const widths = [columnWidth(25, [id]), columnWidth(25, [coordinatorText]), 20, 15, 0]
    out.text(`\n${row(widths, ['GROUP', 'COORDINATOR (ID)', 'ASSIGNMENT-STRATEGY', 'STATE', '#MEMBERS'])}`)
    out.result(
      { group: id, coordinator, assignor, state, members: members.length },
      row(widths, [id, coordinatorText, assignor, state, members.length]),
    )
  }
}
