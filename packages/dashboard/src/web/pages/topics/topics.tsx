import { useState } from 'preact/hooks'
import type { TopicPage, TopicRow } from '../../../api/topics.ts'
import { api, ask } from '../../client.ts'
import { DialogButton } from '../../components/dialog.tsx'
import { OnlyOwnTopics } from '../../components/first-steps.tsx'
import { ParamCheckbox } from '../../components/inputs.tsx'
import { Badge } from '../../components/mark.tsx'
import { OffsetsNote } from '../../components/offsets-note.tsx'
import { Empty, Loading, PageHead, Problem, Tabs } from '../../components/page.tsx'
import { SearchBox } from '../../components/search-box.tsx'
import { NameLink } from '../../components/table.tsx'
import { VirtualRows } from '../../components/virtual-rows.tsx'
import { bytes, count, foundOf, rate, span } from '../../format.ts'
import { param, setParams } from '../../location.ts'
import { DeletedTopicList, useDeletedTopics } from './deleted-topics.tsx'
import { CreateTopic } from './topic-dialogs.tsx'
import { AllRemarks, RemarkCounts } from './topic-usage.tsx'

const columns = [
  { sort: 'name', text: 'Topic', isNumber: false },
  { sort: 'trouble', text: 'State', isNumber: false },
  { sort: 'records', text: 'Records', isNumber: true },
  { sort: 'size', text: 'Size', isNumber: true },
  { sort: 'rate', text: 'Records in', isNumber: true },
  { sort: 'partitions', text: 'Partitions', isNumber: true },
] as const
type Sort = (typeof columns)[number]['sort']

export function Topics() {
  return param('view') === 'remarks' ? <AllRemarks /> : <TopicList />
}

function TopicList() {
  const [page, setPage] = useState<Omit<TopicPage, 'rows'> | null>(null)
  const [problem, setProblem] = useState<string | null>(null)
  const search = param('search')
  const sort = param('sort', 'name') as Sort
  const descending = param('descending') === 'true' ? 'true' : 'false'
  const internal = param('internal') === 'true' ? 'true' : 'false'
  const services = internal === 'true' ? 'true' : 'alone'
  const filter = { search, sort, descending, internal, services, configs: 'true' } as const
  const load = (from: number, rows: number) =>
    ask(api.topics.$get({ query: { ...filter, from: String(from), count: String(rows) } }))
  const about = page === null ? undefined : foundOf(page, 'topic', search)
  const deleted = useDeletedTopics()
  const showsDeleted = param('view') === 'deleted'
  const head = (
    <>
      <PageHead title="Topics" about={about}>
        <DialogButton needs="administer" text="Create topic" class="primary" dialog={<CreateTopic />} />
      </PageHead>
      <Tabs
        tabs={[
          { text: 'Active', href: '/topics', isOpen: !showsDeleted },
          {
            text: deleted.value?.total ? `Deleted (${count(deleted.value.total)})` : 'Deleted',
            href: '/topics?view=deleted',
            isOpen: showsDeleted,
          },
        ]}
      />
    </>
  )
  if (showsDeleted)
    return (
      <>
        {head}
        <DeletedTopicList {...deleted} />
      </>
    )
  return (
    <>
      {head}
      <div class="tools">
        <SearchBox label="Search topics" />
        <ParamCheckbox
          name="internal"
          label="Show internal topics"
          title="Those in which Kafka, the monitor and the schema registry keep their data"
        />
        <RemarkCounts />
      </div>
      <Problem text={problem} />
      {page?.hasOnlyServices ? <OnlyOwnTopics /> : null}
      <table class="virtual topics">
        <thead>
          <tr>
            {columns.map(column => (
              <Heading key={column.sort} {...column} isSorted={sort === column.sort} />
            ))}
            <th class="number wider">Replicas</th>
            <th class="number wider">Retention</th>
            <th class="wider">Cleanup</th>
          </tr>
        </thead>
        <VirtualRows
          question={`${search} ${sort} ${descending} ${internal}`}
          everyMs={3_000}
          load={load}
          onPage={setPage}
          onError={setProblem}
          render={row => <Row key={row.name} row={row} />}
        />
      </table>
      {page === null && problem === null ? <Loading /> : null}
      {page?.found ? <OffsetsNote subject="Records are" /> : null}
      {page?.found === 0 ? (
        <Empty>
          {page.total === 0 ? (
            <p>There are no topics yet. Create one here, or let a producer write to one.</p>
          ) : (
            <p>No topic's name contains “{search}”.</p>
          )}
        </Empty>
      ) : null}
    </>
  )
}

function Heading({ sort, text, isNumber, isSorted }: (typeof columns)[number] & { isSorted: boolean }) {
  const isDown = isSorted && param('descending') === 'true'
  // A newly selected column starts in its most useful order: names ascending, numbers descending.
  const next = isSorted ? !isDown : sort !== 'name'
  return (
    <th
      class={`${isNumber ? 'number ' : ''}column-${sort}`}
      aria-sort={isSorted ? (isDown ? 'descending' : 'ascending') : undefined}
    >
      <button type="button" onClick={() => setParams({ sort, descending: next ? 'true' : '' })}>
        {text}
        {isSorted ? <span aria-hidden="true">{isDown ? ' ↓' : ' ↑'}</span> : null}
      </button>
    </th>
  )
}

function Row({ row }: { row: TopicRow }) {
  const { name, partitions, replicas, records, sizeBytes, recordsPerSecond, offline, behind } = row
  const state = offline > 0 ? 'bad' : behind > 0 ? 'warn' : 'good'
  const words = offline > 0 ? `${offline} offline` : behind > 0 ? `${behind} under-replicated` : 'in sync'
  return (
    <tr>
      <th scope="row" class="column-name">
        <NameLink to={['topics', name]} name={name} />
      </th>
      <td class="column-trouble">
        <Badge state={state}>{words}</Badge>
      </td>
      <td class="number column-records">{count(records)}</td>
      <td class="number column-size">{bytes(sizeBytes)}</td>
      <td class="number column-rate">{rate(recordsPerSecond)}</td>
      <td class="number column-partitions">{count(partitions)}</td>
      <td class="number wider">{replicas}</td>
      <td class="number wider">{retentionOf(row)}</td>
      <td class="wider soft">{row.retention?.cleanupPolicy ?? '–'}</td>
    </tr>
  )
}

/** Retention limits do not apply to a topic whose only cleanup policy is `compact`. */
function retentionOf({ retention }: TopicRow): string {
  if (retention === undefined) return '–'
  if (!retention.cleanupPolicy.includes('delete')) return 'no limit'
  const isLimit = (value: number) => value >= 0 && Number.isSafeInteger(value)
  const limits = [
    isLimit(retention.ms) && span(retention.ms),
    isLimit(retention.bytes) && bytes(retention.bytes),
  ]
  return limits.filter(Boolean).join(', ') || 'no limit'
}
