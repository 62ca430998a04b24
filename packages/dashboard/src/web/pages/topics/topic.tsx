import type { TopicDetails } from '../../../api/topics.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { DialogButton } from '../../components/dialog.tsx'
import { Loading, PageHead, Problem, Tabs } from '../../components/page.tsx'
import { bytes, counted } from '../../format.ts'
import { href } from '../../location.ts'
import { Records } from '../../records/browser.tsx'
import { ProduceRecord } from '../../records/produce-record.tsx'
import { MissingTopic } from './deleted-topics.tsx'
import { Producers } from './producers.tsx'
import { Readers } from './readers.tsx'
import { TopicCharts } from './topic-charts.tsx'
import { TopicConfigs } from './topic-configs.tsx'
import { Partitions } from './topic-partitions.tsx'
import { TopicUsage } from './topic-usage.tsx'

/** One topic: its records, metrics, partitions, producers, groups or configuration. */
export function Topic({ name, view }: { name: string; view: string }) {
  const {
    value: topic,
    error,
    isMissing,
  } = useAnswer(name, () => ask(api.topics[':name'].$get({ param: { name } })), 5_000)
  const tab = (text: string, last: string) => ({
    text,
    href: href(last === '' ? ['topics', name] : ['topics', name, last]),
    isOpen: view === last,
  })
  const crumbs = [{ text: 'Topics', href: '/topics' }]
  if (topic === null && error !== null)
    return (
      <>
        <PageHead title={name} crumbs={crumbs} />
        {isMissing ? <MissingTopic name={name} /> : <Problem text={error} />}
      </>
    )
  return (
    <>
      <PageHead title={name} crumbs={crumbs} about={topic === null ? undefined : summaryOf(topic)}>
        <a class="button" href={href(['flow'], { topic: name })}>
          Show flow
        </a>
        <DialogButton
          needs="write"
          text="Produce record"
          class="primary"
          dialog={<ProduceRecord topic={name} />}
        />
      </PageHead>
      <TopicUsage topic={name} />
      <Tabs
        tabs={[
          tab('Records', ''),
          tab('Metrics', 'metrics'),
          tab('Partitions', 'partitions'),
          tab('Producers', 'producers'),
          tab('Groups', 'groups'),
          tab('Configs', 'settings'),
        ]}
      />
      <Problem text={error} />
      {topic === null && (view === 'partitions' || view === 'settings') ? <Loading /> : null}
      {view === 'partitions' && topic !== null ? <Partitions topic={topic} /> : null}
      {view === 'metrics' ? <TopicCharts topic={name} /> : null}
      {view === 'producers' ? <Producers topic={name} /> : null}
      {view === 'groups' ? <Readers topic={name} /> : null}
      {view === 'settings' && topic !== null ? <TopicConfigs topic={topic} /> : null}
      {view === '' ? <Records topic={name} partitions={topic?.partitions.length ?? 0} /> : null}
    </>
  )
}

function summaryOf({ partitions }: TopicDetails): string {
  const known = partitions.filter(({ start, end }) => start !== null && end !== null)
  const total = known.reduce((sum, { start, end }) => sum + end! - start!, 0)
  const records = counted(total, 'record')
  const unavailable = partitions.length - known.length
  const content =
    unavailable === 0
      ? `${total === 0 ? records : `Up to ${records}`} in ${counted(partitions.length, 'partition')}`
      : `${unavailable} of ${counted(partitions.length, 'partition')} unavailable${known.length === 0 ? '' : `, up to ${records} in the rest`}`
  const replicas = partitions[0]?.replicas.length ?? 0
  const size = partitions.every(({ sizeBytes }) => sizeBytes !== null)
    ? `, ${bytes(partitions.reduce((sum, { sizeBytes }) => sum + (sizeBytes ?? 0), 0))}`
    : ''
  return `${content}${total === 0 ? '' : ' (counted by offsets)'}, replication factor ${replicas}${size}`
}
