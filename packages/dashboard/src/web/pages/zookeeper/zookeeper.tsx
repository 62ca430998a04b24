import type { ServerView } from '../../../api/live.ts'
import { isRestricted, mayAdministerAll } from '../../../api/users.ts'
import { useAlertChanges } from '../../components/alert-history.tsx'
import { ChartsHeading } from '../../components/charts.tsx'
import { Elections } from '../../components/elections.tsx'
import { lazy } from '../../components/lazy.tsx'
import { SampledBadge } from '../../components/mark.tsx'
import { Empty, PageHead, Tabs } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { count, dateTime, ms, span } from '../../format.ts'
import { isRunning, isServing, type State, splitIn, stallIn } from '../../health.ts'
import { isStale, live, me, nowMs, samples, seesLogs } from '../../live.ts'
import { href } from '../../location.ts'
import { useCharts } from '../../past-charts.ts'
import { range } from '../../range.ts'
import { EnsembleCharts } from './ensemble-charts.tsx'
import { ZooKeeperClients } from './zookeeper-clients.tsx'

const Znodes = lazy(async () => (await import('./znodes.tsx')).Znodes)
const maxLeaderChanges = 20

/** The ensemble and its tree. */
export function ZooKeeper({ view }: { view: string }) {
  const isTree = view === 'tree'
  const isClients = view === 'clients'
  const alerts = live.value?.alerts ?? []
  return (
    <>
      <PageHead
        title="ZooKeeper"
        about={
          isTree
            ? undefined
            : (stallIn(alerts) ??
              splitIn(alerts) ??
              `${isStale.value ? 'Last known: ' : ''}${quorumInWords(live.value?.servers ?? [])}`)
        }
      />
      <Tabs
        tabs={[
          { text: 'Ensemble', href: '/zookeeper', isOpen: !isTree && !isClients },
          { text: 'Clients', href: '/zookeeper/clients', isOpen: isClients },
          { text: 'Znodes', href: '/zookeeper/tree', isOpen: isTree },
        ]}
      />
      {!isTree && !isClients ? (
        <Ensemble />
      ) : mayAdministerAll(me.value) ? (
        isTree ? (
          <Znodes />
        ) : (
          <ZooKeeperClients />
        )
      ) : (
        <Empty>
          Only administrators see znodes, which can hold passwords{isTree ? '' : ', and their clients'}.
          {isRestricted(me.value) ? ' They must not be restricted to some topics or groups.' : null}
        </Empty>
      )}
    </>
  )
}

function quorumInWords(servers: readonly ServerView[]): string {
  const voters = servers.filter(({ metrics }) => metrics?.role !== 'observer')
  const up = voters.filter(({ metrics }) => isServing(metrics?.role)).length
  if (voters.every(({ metrics }) => metrics === null)) return 'The monitor has not sampled the servers yet'
  if (voters.length === 1) return 'Standalone: it tolerates no failure'
  const needed = Math.floor(voters.length / 2) + 1
  if (up < needed) {
    const running = voters.filter(({ metrics }) => isRunning(metrics?.role)).length
    return `${running} of ${voters.length} servers are up, without a quorum of ${needed}: no znode can be written`
  }
  const spare = up - needed
  return `${up} of ${voters.length} servers are up and ${needed} are needed: ${spare === 0 ? 'none' : spare} may fail`
}

function Ensemble() {
  const { value: charts, error } = useCharts()
  const servers = live.value?.servers ?? []
  const changes = useAlertChanges().filter(
    ({ rule, state }) => rule === 'LeaderChanged' && state === 'firing',
  )
  const newest = newestZxid(servers)
  return (
    <>
      <Table
        label="Servers"
        rows={servers}
        keyOf={row => row.name}
        columns={[
          ['Server', logLinkOf],
          ['Role', roleOf],
          ['Address', row => row.address, 'mono wide'],
          ['Behind', row => behind(row.metrics?.values ?? {}, newest), 'number'],
          ['Latency', latencyOf, 'number'],
          ['Connections', row => count(row.metrics?.values.num_alive_connections), 'number wide'],
          ['Znodes', row => count(row.metrics?.values.znode_count), 'number wide'],
          servers.some(row => row.metrics?.values.watch_count !== undefined) && [
            'Watches',
            row => count(row.metrics?.values.watch_count),
            'number wide',
          ],
          ['Version', row => row.metrics?.version ?? '–', 'wide'],
        ]}
      />
      <ChartsHeading />
      <EnsembleCharts charts={charts} error={error} />
      <h2>{range.value === null ? 'Elections' : `Elections, ${range.value.text.toLowerCase()}`}</h2>
      <Elections
        samples={charts?.samples ?? []}
        stepMs={charts?.stepMs ?? 0}
        servers={servers.map(({ name }) => name)}
      />
      {changes.length === 0 ? (
        <Empty>
          <p>The monitor has recorded no change of the leader in the last 30 days.</p>
        </Empty>
      ) : (
        <ol class="plain">
          {changes.slice(0, maxLeaderChanges).map(({ id, ts, annotations }) => (
            <li key={id}>
              <time class="soft">{dateTime(ts, nowMs.value)}</time> {annotations.summary}
            </li>
          ))}
          {changes.length > maxLeaderChanges ? (
            <li class="soft">and {count(changes.length - maxLeaderChanges)} earlier ones</li>
          ) : null}
        </ol>
      )}
    </>
  )
}

const states: Record<string, State> = { down: 'bad', looking: 'warn', 'read-only': 'warn' }

function logLinkOf({ name }: ServerView) {
  if (!seesLogs.value) return name
  return (
    <a href={href(['logs'], { server: name })} data-row title="Its log">
      {name}
    </a>
  )
}

function roleOf({ metrics }: ServerView) {
  if (metrics === null) return 'not sampled yet'
  const { role, values, error } = metrics
  const forMs = role === 'leader' ? values.leader_uptime : values.uptime
  return (
    <>
      <SampledBadge state={states[role] ?? 'good'}>
        {role === 'leader' ? <strong>leader</strong> : role}
      </SampledBadge>
      {forMs === undefined ? null : <span class="soft wide"> for {span(forMs)}</span>}
      {role === 'down' ? <div class="soft">{error}</div> : null}
    </>
  )
}

function latencyOf({ name, metrics }: ServerView): string {
  const latest = samples.value.findLast(sample => sample.server === name && sample.latencyMs !== null)
  // Fall back to the mean latency since the server started if there were no recent requests, or if `mntr` is
  // disabled.
  return metrics?.role === 'down' ? '–' : ms(latest?.latencyMs ?? metrics?.values.avg_latency)
}

/** Epoch and counter of the newest transaction that any server has. */
function newestZxid(servers: readonly ServerView[]): readonly [number, number] {
  let newest: readonly [number, number] = [0, 0]
  for (const { metrics } of servers) {
    const { zxid_epoch: epoch = 0, zxid_counter: counter = 0 } = metrics?.values ?? {}
    if (epoch > newest[0] || (epoch === newest[0] && counter > newest[1])) newest = [epoch, counter]
  }
  return newest
}

function behind(values: Record<string, number>, [epoch, counter]: readonly [number, number]): string {
  if (values.zxid_epoch === undefined) return '–'
  return values.zxid_epoch < epoch ? 'an epoch' : count(counter - (values.zxid_counter ?? 0))
}
