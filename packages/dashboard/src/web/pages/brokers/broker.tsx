import type { BrokerDetails, BrokerDirectory, HeldPartition } from '../../../api/brokers.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Badge, Marked } from '../../components/mark.tsx'
import { PageHead, RequestState, Tabs } from '../../components/page.tsx'
import { RowLink, Table } from '../../components/table.tsx'
import { bytes, count, counted, partitionName } from '../../format.ts'
import { answerOf } from '../../health.ts'
import { live, seesLogs } from '../../live.ts'
import { href } from '../../location.ts'
import { BrokerConfigs } from './broker-configs.tsx'
import { BrokerCharts } from './cluster-charts.tsx'

/** One broker: its disks and partitions, metrics or configuration. `name` is `broker-<id>`. */
export function Broker({ name, view }: { name: string; view: string }) {
  const id = name.replace(/^broker-/, '')
  const { value: broker, error } = useAnswer(
    name,
    () => ask(api.brokers[':id'].$get({ param: { id } })),
    5_000,
  )
  const status = live.value?.brokers?.brokers.find(broker => String(broker.id) === id)
  const answer = status === undefined ? null : answerOf(status)
  const facts = [
    ...(status?.address == null ? [] : [status.address]),
    ...(broker?.rack == null ? [] : [`rack ${broker.rack}`]),
  ]
  return (
    <>
      <PageHead
        title={name}
        crumbs={[{ text: 'Brokers', href: '/brokers' }]}
        about={
          broker === null ? undefined : (
            <>
              <Badge state={answer?.state ?? 'unknown'}>{answer?.text ?? 'not sampled yet'}</Badge>{' '}
              {facts.join(', ')}
            </>
          )
        }
      >
        <a class="button" href={href(['brokers', 'moves'], { goal: name })}>
          Drain …
        </a>
      </PageHead>
      <Tabs
        tabs={[
          { text: 'Data', href: href(['brokers', name]), isOpen: view === '' },
          { text: 'Metrics', href: href(['brokers', name, 'metrics']), isOpen: view === 'metrics' },
          { text: 'Configs', href: href(['brokers', name, 'settings']), isOpen: view === 'settings' },
          ...(seesLogs.value ? [{ text: 'Log', href: href(['logs'], { server: name }), isOpen: false }] : []),
        ]}
      />
      <RequestState value={broker} error={error} />
      {view === 'metrics' ? <BrokerCharts id={Number(id)} /> : null}
      {view === 'settings' && broker !== null ? <BrokerConfigs broker={broker} /> : null}
      {view === '' && broker !== null ? <Data broker={broker} /> : null}
    </>
  )
}

function Data({ broker }: { broker: BrokerDetails }) {
  const { directories, partitions, held } = broker
  const { disk, remote } = live.value?.brokers?.brokers.find(({ id }) => id === broker.id) ?? {}
  return (
    <>
      <h2>Disks</h2>
      {directories.length === 0 ? (
        <p class="soft">Not known while the broker does not answer.</p>
      ) : (
        <ul class="plain">
          {directories.map(directory => (
            <Directory key={directory.path} {...directory} />
          ))}
        </ul>
      )}
      {disk == null ? null : (
        <p class="soft">
          {bytes(disk.freeBytes)} of {bytes(disk.totalBytes)} free
          {directories.length > 1 ? ' on the fullest' : ''}
        </p>
      )}
      {remote === undefined ? null : (
        <>
          <h2>Remote storage</h2>
          <p>
            {bytes(remote.storedBytes)} of the partitions that it leads,{' '}
            {remote.waitingBytes === 0 ? 'all that is due' : `${bytes(remote.waitingBytes)} still to copy`}.{' '}
            {counted(remote.requests, 'request')} since its start.
          </p>
        </>
      )}
      <h2>{counted(held, 'partition')}</h2>
      <Table
        label="Partitions"
        rows={partitions}
        keyOf={partitionName}
        columns={[
          [
            'Partition',
            row => <RowLink to={['topics', row.topic, 'partitions']}>{partitionName(row)}</RowLink>,
          ],
          ['Role', roleOf],
          ['Size', row => bytes(row.bytes), 'number'],
        ]}
      />
      {held > partitions.length ? (
        <p class="soft">and {count(held - partitions.length)} smaller ones</p>
      ) : null}
    </>
  )
}

function Directory({ path, problem, replicas, bytes: size }: BrokerDirectory) {
  return (
    <li>
      <Marked state={problem === null ? 'good' : 'bad'}>
        <span class="mono">{path}</span> {problem ?? `${bytes(size)} in ${counted(replicas, 'replica')}`}
      </Marked>
    </li>
  )
}

function roleOf({ isLeader, isInSync }: HeldPartition) {
  if (!isInSync) return <Badge state="warn">out of sync</Badge>
  return <span class="soft">{isLeader ? 'leader' : 'follower'}</span>
}
