import { Search } from 'lucide-preact'
import { groupIdIn } from '../api/group-path.ts'
import { Account } from './components/account.tsx'
import { ClusterBar } from './components/cluster-bar.tsx'
import { DialogButton, Dialogs, openDialog } from './components/dialog.tsx'
import { lazy } from './components/lazy.tsx'
import { Empty, Loading, PageHead } from './components/page.tsx'
import { RangeSwitch } from './components/range-switch.tsx'
import { Sidebar } from './components/sidebar.tsx'
import { span } from './format.ts'
import { Keys, openPalette } from './keyboard.tsx'
import { bypass, freshness, live, me, usersFileProblem, whyHidden } from './live.ts'
import { path } from './location.ts'
import { Access } from './pages/access.tsx'
import { Alerts } from './pages/alerts.tsx'
import { Broker } from './pages/brokers/broker.tsx'
import { Brokers } from './pages/brokers/brokers.tsx'
import { Connectors } from './pages/connectors.tsx'
import { Flow } from './pages/flow.tsx'
import { Group } from './pages/groups/group.tsx'
import { Groups } from './pages/groups/groups.tsx'
import { Incident } from './pages/incident.tsx'
import { Logs } from './pages/logs.tsx'
import { Overview } from './pages/overview.tsx'
import { Schemas } from './pages/schemas/schemas.tsx'
import { Application, Streams } from './pages/streams.tsx'
import { Topic } from './pages/topics/topic.tsx'
import { Topics } from './pages/topics/topics.tsx'
import { ZooKeeper } from './pages/zookeeper/zookeeper.tsx'

const Subject = lazy(async () => (await import('./pages/schemas/subject.tsx')).Subject)

/** The paths of the pages whose content depends on the time range. */
const usesTimeRange = /^(|zookeeper|logs|alerts|incidents(\/.*)?|groups\/.*|(topics|brokers)\/.*\/metrics)$/
/** The paths of the pages that have no content before the first live snapshot. */
const usesLiveState = /^(|brokers|zookeeper|alerts|incidents|schemas(\/.*)?)$/

export function App() {
  return (
    <>
      <a class="skip" href="#main">
        Skip to the page
      </a>
      <Sidebar onKeys={() => openDialog(<Keys />)} />
      <div class="workspace">
        <TopBar />
        <main id="main">
          <ClusterBar />
          <Bypass />
          <StaleNotice />
          <RejectedUsersFile />
          <Page />
          {live.value === null && usesLiveState.test(path.value.join('/')) ? <Loading /> : null}
        </main>
      </div>
      <Dialogs />
    </>
  )
}

function TopBar() {
  return (
    <section class="top-bar" aria-label="Toolbar">
      <button type="button" class="find" aria-haspopup="dialog" onClick={openPalette}>
        <Search />
        <span>Search the cluster</span>
        <kbd class="wide">Ctrl K</kbd>
      </button>
      {usesTimeRange.test(path.value.join('/')) ? <RangeSwitch /> : null}
      <Freshness />
      {me.value.name === null ? null : (
        <DialogButton text={me.value.name} class="quiet" dialog={<Account />} />
      )}
    </section>
  )
}

function Page() {
  const [page = '', name, view = ''] = path.value
  const reason = whyHidden(`/${page}`)
  if (reason !== null) return <Missing title={reason} />
  switch (page) {
    case '':
      return <Overview />
    case 'brokers':
      return name === undefined || name === 'moves' ? (
        <Brokers view={name ?? ''} />
      ) : (
        <Broker key={name} name={name} view={view} />
      )
    case 'topics':
      return name === undefined ? <Topics /> : <Topic key={name} name={name} view={view} />
    case 'groups':
      return name === undefined ? <Groups /> : <Group key={name} id={groupIdIn(name)} />
    case 'flow':
      return <Flow />
    case 'connectors':
      return <Connectors />
    case 'schemas':
      // Wait for the first live snapshot, which says whether a schema registry is configured.
      if (live.value === null) return <PageHead title="Schemas" />
      return name === undefined ? <Schemas /> : <Subject key={name} name={name} />
    case 'access':
      return <Access view={name ?? ''} />
    case 'streams':
      return name === undefined ? <Streams /> : <Application key={name} id={name} />
    case 'zookeeper':
      return <ZooKeeper view={name ?? ''} />
    case 'logs':
      return <Logs />
    case 'alerts':
      return <Alerts />
    case 'incidents':
      return name === undefined ? <Alerts /> : <Incident key={name} id={name} />
    default:
      return <Missing title="There is no such page" />
  }
}

function Missing({ title }: { title: string }) {
  return (
    <>
      <PageHead title={title} />
      <Empty>
        <a href="/">Go to the overview</a>
      </Empty>
    </>
  )
}

/** Tells the user when the data on the page is out of date. */
function Freshness() {
  const { kind, ageMs, reason } = freshness.value
  const isPartial = kind === 'live' && bypass.value?.problem != null
  const text = isPartial
    ? 'Alerts only'
    : kind === 'live'
      ? 'Live'
      : ageMs === null
        ? 'Waiting for data'
        : `Last data ${span(ageMs)} ago`
  return (
    <output class={`freshness ${isPartial ? 'old' : kind}`} title={reason ?? ''}>
      {text}
    </output>
  )
}

function RejectedUsersFile() {
  if (usersFileProblem.value === undefined) return null
  return (
    <p class="banner bad" role="status">
      The users file was rejected, so the previous users keep their access. {usersFileProblem.value}
    </p>
  )
}

/** The overview, the alerts and the incidents say this in their own words. */
function StaleNotice() {
  const { kind, ageMs, reason } = freshness.value
  if (kind !== 'old' || ['', 'alerts', 'incidents'].includes(path.value[0] ?? '')) return null
  return (
    <p class="banner bad" role="status">
      No data has come from the monitor{ageMs === null ? '' : ` for ${span(ageMs)}`}, so states, lag, logs and
      charts are the last known ones. {reason}
    </p>
  )
}

/**
 * A banner shown while Kafka does not deliver the monitor's records. It says whether logs and charts come
 * directly from the monitor or have stopped updating.
 */
function Bypass() {
  if (bypass.value === undefined || freshness.value.kind !== 'live') return null
  const { problem } = bypass.value
  return (
    <p class={problem === null ? 'banner note' : 'banner bad'} role="status">
      {problem === null
        ? 'Logs and charts come directly from the monitor while Kafka fails, and may lack earlier times. Consumer lag is out of date.'
        : `Logs and charts are frozen, because neither Kafka nor the monitor provides them: ${problem}`}
    </p>
  )
}
