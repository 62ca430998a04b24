import type { AuditEntry } from '../../api/users.ts'
import { api, ask, useSearch } from '../client.ts'
import { Marked } from '../components/mark.tsx'
import { Empty, Problem, Scroll } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { dateTime } from '../format.ts'
import { nowMs } from '../live.ts'
import { param } from '../location.ts'

const everyMs = 5_000

/** Lists who did what in the dashboard, newest first. */
export function AuditLog() {
  const search = param('search')
  const { value: entries, error } = useSearch(
    'audit',
    search,
    () => ask(api.audit.$get({ query: { search } })),
    everyMs,
  )
  return (
    <>
      <div class="tools">
        <SearchBox label="Search names and actions" />
      </div>
      <Problem text={error} />
      {entries === null ? null : entries.length === 0 ? (
        <Empty>{search === '' ? 'Nobody has done anything yet.' : 'Nothing matches the search.'}</Empty>
      ) : (
        <Scroll label="Audit log">
          <table class="audit">
            <thead>
              <tr>
                <th>Time</th>
                <th>User</th>
                <th>Action</th>
                <th>Result</th>
                <th class="wide">Address</th>
              </tr>
            </thead>
            <tbody>
              {entries.map((entry, index) => (
                <Entry key={`${entry.ts} ${index}`} {...entry} />
              ))}
            </tbody>
          </table>
        </Scroll>
      )}
    </>
  )
}

function Entry({ ts, person, address, action, result, reason }: AuditEntry) {
  return (
    <tr>
      <td class="soft">
        <time>{dateTime(ts, nowMs.value)}</time>
      </td>
      <td>{person ?? <span class="soft">anonymous</span>}</td>
      <td>{action}</td>
      <td>
        {result === 'done' ? (
          <span class="soft">done</span>
        ) : (
          <Marked state={result === 'refused' ? 'bad' : 'warn'}>
            {result}: {reason}
          </Marked>
        )}
      </td>
      <td class="wide soft">{address}</td>
    </tr>
  )
}
