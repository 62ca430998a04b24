import type { PartitionView, TopicDetails } from '../../api/topics.ts'
import { api, ask, useAnswer } from '../client.ts'
import { openDialog } from '../components/dialog.tsx'
import { Marked } from '../components/mark.tsx'
import { Problem, Scroll } from '../components/page.tsx'
import { bytes, count, counted, percent } from '../format.ts'
import { may } from '../live.ts'
import { href, param, setParams } from '../location.ts'
import { ElectPreferred, ElectUnclean } from './election-dialogs.tsx'
import { ChangeReplication } from './replication-dialog.tsx'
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
      <Scroll label="Partitions">
        <table>
          <thead>
            <tr>
              <th>Partition</th>
              <th>State</th>
              <th>Leader</th>
              <th class="wide">Replicas</th>
              <th class="number wide">Log start offset</th>
              {hasRemote ? <th class="number">On disk from</th> : null}
              {hasRemote ? <th class="number wide">In remote storage up to</th> : null}
              <th class="number">End offset</th>
              <th class="number">Share</th>
              <th class="number wide">Size</th>
            </tr>
          </thead>
          <tbody>
            {topic.partitions.map(partition => (
              <Partition
                key={partition.partition}
                topic={topic.name}
                total={total}
                hasRemote={hasRemote}
                {...partition}
              />
            ))}
          </tbody>
        </table>
      </Scroll>
      {!may('administer') ? null : (
        <div class="below">
          <button type="button" onClick={() => openDialog(<AddPartitions topic={topic} />)}>
            Add partitions …
          </button>
          <button type="button" onClick={() => openDialog(<ChangeReplication topic={topic} />)}>
            Change replication factor …
          </button>
          {displaced === 0 ? null : (
            <button
              type="button"
              onClick={() => openDialog(<ElectPreferred topic={topic.name} partitions={displaced} />)}
            >
              Elect preferred leaders …
            </button>
          )}
        </div>
      )}
      {total === 0 ? null : <HotKeys topic={topic.name} />}
    </>
  )
}

function Partition(row: PartitionView & { topic: string; total: number; hasRemote: boolean }) {
  const { partition, leader, replicas, isr, start, end, sizeBytes, remote, topic, total, hasRemote } = row
  const missing = replicas.filter(id => !isr.includes(id))
  const state = leader < 0 ? 'bad' : missing.length > 0 ? 'warn' : 'good'
  const words = leader < 0 ? 'offline' : missing.length > 0 ? `${missing.join(', ')} out of sync` : 'in sync'
  return (
    <tr>
      <th scope="row">{partition}</th>
      <td>{state === 'good' ? <span class="soft">{words}</span> : <Marked state={state}>{words}</Marked>}</td>
      <td>
        {leader >= 0 ? (
          <a class="nowrap" href={href(['brokers', `broker-${leader}`])}>
            broker-{leader}
          </a>
        ) : may('administer') ? (
          <button
            type="button"
            onClick={() => openDialog(<ElectUnclean topic={topic} partition={partition} />)}
          >
            Unclean election …
          </button>
        ) : (
          'none'
        )}
        {leader < 0 || leader === replicas[0] ? null : <span class="soft"> not preferred</span>}
      </td>
      <td class="wide">{replicas.join(', ')}</td>
      <td class="number wide">{count(start)}</td>
      {hasRemote ? <td class="number">{count(remote?.localStart)}</td> : null}
      {hasRemote ? <td class="number wide">{lastOffset(remote)}</td> : null}
      <td class="number">{count(end)}</td>
      <td class="number">{total === 0 || end === null ? '–' : percent(recordsIn(row) / total)}</td>
      <td class="number wide">{bytes(sizeBytes)}</td>
    </tr>
  )
}

function lastOffset(remote: PartitionView['remote']): string {
  if (remote === null) return count(null)
  return remote.end === null ? 'nothing yet' : count(remote.end - 1)
}

function recordsIn({ start, end }: PartitionView): number {
  return (end ?? 0) - (start ?? 0)
}

/** Reading a sample costs something, so it waits until the user asks. */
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
        {counted(distinct, 'distinct key')} in a sample of {counted(sampled, 'record')}.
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
