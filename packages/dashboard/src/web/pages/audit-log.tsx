import { maxAuditEntries } from '../../api/limits.ts'
import type { AuditEntry } from '../../api/users.ts'
import { api, ask, useSearch } from '../client.ts'
import { Marked } from '../components/mark.tsx'
import { Empty, Problem, RequestState } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { Table } from '../components/table.tsx'
import { count, dateTime } from '../format.ts'
import { hasAudit, live, nowMs } from '../live.ts'
import { param } from '../location.ts'

const everyMs = 5_000
/** A search may read the whole log. */
const searchEveryMs = 60_000

/** Lists who did what in the dashboard, newest first. */
export function AuditLog() {
  const search = param('search')
  const { value: entries, error } = useSearch(
    'audit',
    search,
    () => ask(api.audit.$get({ query: { search } })),
    search === '' ? everyMs : searchEveryMs,
  )
  const unstored = entries?.filter(({ isUnstored }) => isUnstored).length ?? 0
  if (live.value !== null && !hasAudit.value)
    return (
      <Empty>
        The audit log needs the token or users. Add the first user with{' '}
        <code>vivarium users add NAME --role admin</code>, and restart the dashboard.
      </Empty>
    )
  return (
    <>
      <div class="tools">
        <SearchBox label="Search names and actions" />
      </div>
      <RequestState value={entries} error={error} />
      {unstored === 0 ? null : (
        <Problem
          text={`Kafka has not stored ${count(unstored)} of these entries yet. A restart of the dashboard would take them off this page.`}
        />
      )}
      {entries === null ? null : entries.length === 0 ? (
        <Empty>{search === '' ? 'Nobody has done anything yet.' : 'Nothing matches the search.'}</Empty>
      ) : (
        <Table
          label="Audit log"
          class="audit"
          isPlain
          rows={entries}
          keyOf={({ ts }, index) => `${ts} ${index}`}
          columns={[
            ['Time', row => <time>{dateTime(row.ts, nowMs.value)}</time>, 'soft'],
            ['User', row => row.person ?? <span class="soft">anonymous</span>],
            ['Action', row => row.action],
            ['Result', resultOf],
            ['Address', row => row.address, 'wide soft'],
          ]}
        />
      )}
      {entries?.length === maxAuditEntries ? (
        <p class="footnote">These are the newest {maxAuditEntries} entries. Search to find older ones.</p>
      ) : null}
    </>
  )
}

function resultOf({ result, reason }: AuditEntry) {
  if (result === 'done') return <span class="soft">done</span>
  const outcome = result === 'unknown' ? 'outcome unknown' : result
  return <Marked state={result === 'refused' ? 'bad' : 'warn'}>{`${outcome}: ${reason ?? ''}`}</Marked>
}
