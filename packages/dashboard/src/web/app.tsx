import { useEffect } from 'preact/hooks'
import { groupIdIn } from '../api/group-path.ts'
import { Account } from './components/account.tsx'
import { ClusterBar } from './components/cluster-bar.tsx'
import { DialogButton, Dialogs } from './components/dialog.tsx'
import { Empty, PageHead } from './components/page.tsx'
import { RangeSwitch } from './components/range-switch.tsx'
import { span } from './format.ts'
import { Keys } from './keyboard.tsx'
import { bypass, cluster, freshness, live, loud, me, whyHidden } from './live.ts'
import { path } from './location.ts'
import { Access } from './pages/access.tsx'
import { Alerts } from './pages/alerts.tsx'
import { Broker } from './pages/broker.tsx'
import { Brokers } from './pages/brokers.tsx'
import { Flow } from './pages/flow.tsx'
import { Group } from './pages/group.tsx'
import { Groups } from './pages/groups.tsx'
import { Incident } from './pages/incident.tsx'
import { Logs } from './pages/logs.tsx'
import { Overview } from './pages/overview.tsx'
import { Schemas } from './pages/schemas.tsx'
import { Application, Streams } from './pages/streams.tsx'
import { Subject } from './pages/subject.tsx'
import { Topic } from './pages/topic.tsx'
import { Topics } from './pages/topics.tsx'
import { ZooKeeper } from './pages/zookeeper.tsx'
import { setTheme, theme, themes } from './theme.ts'

const pages = [
  ['', 'Overview'],
  ['brokers', 'Brokers'],
  ['topics', 'Topics'],
  ['groups', 'Groups'],
  ['flow', 'Flow'],
  ['schemas', 'Schemas'],
  ['streams', 'Streams'],
  ['access', 'Access'],
  ['zookeeper', 'ZooKeeper'],
  ['logs', 'Logs'],
  ['alerts', 'Alerts'],
] as const

export function App() {
  const [page = ''] = path.value
  const alerts = loud.value.length
  // In a narrow window, the list of pages scrolls sideways: keeps the current page visible.
  useEffect(() => {
    const here = document.querySelector('.frame [aria-current]')
    here?.scrollIntoView({ block: 'nearest', inline: 'center' })
  }, [page, alerts > 0])
  return (
    <>
      <a class="skip" href="#main">
        Skip to the page
      </a>
      <header class="frame">
        <a class="brand" href="/">
          <img src="/icon.svg" alt="" width="20" height="20" />
          <strong>Vivarium</strong>
          <span class="soft">{cluster.value === 'vivarium' ? '' : cluster.value}</span>
        </a>
        <nav aria-label="Pages">
          {pages
            .filter(([name]) => whyHidden(`/${name}`) === null)
            .map(([name, text]) => (
              <a
                key={name}
                href={`/${name}`}
                aria-current={(page === 'incidents' ? 'alerts' : page) === name ? 'page' : undefined}
              >
                {text}
                {name === 'alerts' && alerts > 0 ? (
                  <span class="count">
                    {alerts}
                    <span class="hidden"> firing</span>
                  </span>
                ) : null}
              </a>
            ))}
        </nav>
        <div class="status">
          <RangeSwitch />
          <Freshness />
          {me.value.name === null ? null : (
            <DialogButton text={me.value.name} class="quiet me" dialog={<Account />} />
          )}
          <div class="switches">
            <ThemeSwitch />
            <DialogButton text="Keys" class="quiet" dialog={<Keys />} />
          </div>
        </div>
      </header>
      <main id="main">
        <ClusterBar />
        <Bypass />
        <Page />
      </main>
      <Dialogs />
    </>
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
    case 'schemas':
      // The first message says whether there is a registry.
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

/** Says where logs and charts come from while Kafka does not deliver them, or that they are frozen. */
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

function ThemeSwitch() {
  const next = themes[(themes.indexOf(theme.value) + 1) % themes.length]!
  return (
    <button type="button" class="quiet" title={`Switch to ${next}`} onClick={() => setTheme(next)}>
      {{ system: 'System colours', light: 'Light', dark: 'Dark' }[theme.value]}
    </button>
  )
}
