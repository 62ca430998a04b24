import type { PartitionView, TopicDetails } from '../../../api/topics.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { DialogButton } from '../../components/dialog.tsx'
import { Badge } from '../../components/mark.tsx'
import { Problem } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { bytes, count, counted, percent } from '../../format.ts'
import { may } from '../../live.ts'
import { href, param, setParams } from '../../location.ts'
import { ChangeReplication } from '../brokers/replication-dialog.tsx'
import { ElectPreferred, ElectUnclean } from './election-dialogs.tsx'
import { AddPartitions } from './topic-dialogs.tsx'

/** The partitions of a topic: their replicas, offsets and shares of the records. */
export function Partitions({ topic }: { topic: TopicDetails }) {
  const hasRemote = topic.partitions.some(({ remote }) => remote !== null)
  const total = topic.partitions.reduce((sum, partition) => sum + recordsIn(partition), 0)
  const displaced = topic.partitions.filter(
    ({ leader, replicas }) => leader >= 0 && leader !== replicas[0],
  ).length
  return (
    <>
      <Table
        label="Partitions"
        rows={topic.partitions}
        keyOf={row => row.partition}
        columns={[
          ['Partition', row => row.partition],
          ['State', stateOf],
          ['Leader', row => <Leader topic={topic.name} {...row} />],
          ['Replicas', row => row.replicas.join(', '), 'wide'],
          ['Log start offset', row => count(row.start), 'number wide'],
          hasRemote && ['On disk from', row => count(row.remote?.localStart), 'number'],
          hasRemote && ['In remote storage up to', row => lastOffset(row.remote), 'number wide'],
          ['End offset', row => count(row.end), 'number'],
          [
            'Share of offsets',
            row => (total === 0 || row.end === null ? '–' : percent(recordsIn(row) / total)),
            'number',
          ],
          ['Size', row => bytes(row.sizeBytes), 'number wide'],
        ]}
      />
      {!may('administer') ? null : (
        <div class="below">
          <DialogButton text="Add partitions …" dialog={<AddPartitions topic={topic} />} />
          <DialogButton text="Change replication factor …" dialog={<ChangeReplication topic={topic} />} />
          {displaced === 0 ? null : (
            <DialogButton
              text="Elect preferred leaders …"
              dialog={<ElectPreferred topic={topic.name} partitions={displaced} />}
            />
          )}
        </div>
      )}
      {total === 0 ? null : <HotKeys topic={topic.name} />}
    </>
  )
}

function stateOf({ leader, replicas, isr }: PartitionView) {
  if (leader < 0) return <Badge state="bad">offline</Badge>
  const missing = replicas.filter(id => !isr.includes(id))
  if (missing.length === 0) return <span class="soft">in sync</span>
  return <Badge state="warn">{missing.join(', ')} out of sync</Badge>
}

function Leader({ topic, partition, leader, replicas }: PartitionView & { topic: string }) {
  if (leader < 0 && !may('administer')) return 'none'
  if (leader < 0)
    return (
      <DialogButton text="Unclean election …" dialog={<ElectUnclean topic={topic} partition={partition} />} />
    )
  return (
    <>
      <a class="nowrap" href={href(['brokers', `broker-${leader}`])}>
        broker-{leader}
      </a>
      {leader === replicas[0] ? null : <span class="soft"> not preferred</span>}
    </>
  )
}

function lastOffset(remote: PartitionView['remote']): string {
  if (remote === null) return count(null)
  return remote.end === null ? 'nothing yet' : count(remote.end - 1)
}

function recordsIn({ start, end }: PartitionView): number {
  return (end ?? 0) - (start ?? 0)
}

/** Shows a topic's most frequent keys. Sampling the records is costly, so it starts only on request. */
function HotKeys({ topic }: { topic: string }) {
  return (
    <section>
      <h2>Hot keys</h2>
      {param('keys') === 'true' ? (
        <KeyTable topic={topic} />
      ) : (
        <button type="button" onClick={() => setParams({ keys: 'true' })}>
          Count keys in the newest records
        </button>
      )}
    </section>
  )
}

function KeyTable({ topic }: { topic: string }) {
  const { value, error } = useAnswer(`keys ${topic}`, () =>
    ask(api.topics[':name'].keys.$get({ param: { name: topic } })),
  )
  if (value === null)
    return error === null ? <p class="soft">Reading a sample …</p> : <Problem text={error} />
  const { sampled, distinct, keys, isMasked, skippedPartitions } = value
  return (
    <>
      <p class="soft">
        {counted(distinct, 'distinct key')} in a sample of {counted(sampled, 'record')}. Records of aborted
        and open transactions do not count.
        {skippedPartitions === 0 ? '' : ` It leaves out ${counted(skippedPartitions, 'partition')}.`}
        {isMasked ? ' Keys are hidden, because this topic has masked fields.' : ''}
      </p>
      {keys.length === 0 ? null : (
        <table class="hot-keys" aria-label="Hot keys">
          <thead>
            <tr>
              <th>Key</th>
              <th class="number">Partition</th>
              <th class="number">Share</th>
            </tr>
          </thead>
          <tbody>
            {keys.map(({ key, records, partition }, rank) => (
              <tr key={rank}>
                <th scope="row" class={key === null ? 'soft' : 'mono'}>
                  {key === null ? 'no key' : key === '' ? '""' : key}
                </th>
                <td class="number">{partition}</td>
                <td class="number">{percent(records / sampled)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  )
}
