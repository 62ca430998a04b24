import { api, ask, useAnswer } from '../client.ts'
import { Empty, PageHead, Problem } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { RowLink, Table } from '../components/table.tsx'
import { counted } from '../format.ts'
import { href, param } from '../location.ts'

/** The maximum number of subjects that the page lists. Further subjects can be found by searching. */
const maxShown = 500

/** All subjects of the schema registry. */
export function Schemas() {
  const { value: subjects, error } = useAnswer('schemas', () => ask(api.schemas.$get()), 5_000)
  const wanted = param('search').toLowerCase()
  const found = (subjects ?? []).filter(name => name.toLowerCase().includes(wanted))
  return (
    <>
      <PageHead title="Schemas" about={subjects === null ? undefined : counted(subjects.length, 'subject')} />
      <Problem text={error} />
      {subjects?.length === 0 ? (
        <Empty>
          <p>
            No schema is registered yet. Serialisers register theirs with the first record, as the subject{' '}
            <code>&lt;topic&gt;-value</code>.
          </p>
        </Empty>
      ) : (
        <>
          <div class="tools">
            <SearchBox label="Search subjects" />
          </div>
          <Table
            label="Subjects"
            rows={found.slice(0, maxShown)}
            keyOf={name => name}
            columns={[
              ['Subject', name => <RowLink to={['schemas', name]}>{name}</RowLink>],
              ['Topic', name => <TopicOf subject={name} />],
            ]}
          />
          {found.length > maxShown ? (
            <p class="soft">Search to see the other {found.length - maxShown}.</p>
          ) : null}
        </>
      )}
    </>
  )
}

function TopicOf({ subject }: { subject: string }) {
  const [, topic] = /^([^:].*)-(?:key|value)$/.exec(subject) ?? []
  return topic === undefined ? null : <a href={href(['topics', topic])}>{topic}</a>
}
