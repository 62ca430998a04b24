import { useState } from 'preact/hooks'
import { api, ask } from '../client.ts'
import { Empty, PageHead, Problem } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { VirtualRows } from '../components/virtual-rows.tsx'
import { count, counted } from '../format.ts'
import { param, setParams } from '../location.ts'
import { GroupRow } from './group-row.tsx'

export function Groups() {
  const [page, setPage] = useState<{ found: number; total: number } | null>(null)
  const [problem, setProblem] = useState<string | null>(null)
  const internal = param('internal') === 'true' ? 'true' : 'false'
  const search = param('search')
  const load = (from: number, rows: number) =>
    ask(api.lag.$get({ query: { search, internal, from: String(from), count: String(rows) } }))
  const about =
    page === null
      ? undefined
      : search === ''
        ? counted(page.total, 'group')
        : `${count(page.found)} of ${counted(page.total, 'group')}`
  return (
    <>
      <PageHead title="Consumer groups" about={about} />
      <Problem text={problem} />
      <div class="tools">
        <SearchBox label="Search groups" />
        <label class="check" title="The groups of schema registries">
          <input
            type="checkbox"
            checked={internal === 'true'}
            onChange={event => setParams({ internal: event.currentTarget.checked ? 'true' : '' })}
          />
          Show internal groups
        </label>
      </div>
      {page?.total === 0 ? (
        <Empty>
          <p>This cluster has no consumer groups yet.</p>
        </Empty>
      ) : (
        <table class="virtual groups">
          <thead>
            <tr>
              <th class="column-name">Group</th>
              <th>Status</th>
              <th class="number">Lag</th>
              <th class="number">Members</th>
            </tr>
          </thead>
          <VirtualRows
            question={`${search} ${internal}`}
            columns={4}
            everyMs={2_000}
            load={load}
            onPage={setPage}
            onError={setProblem}
            render={({ id, look }) => <GroupRow key={id} id={id} look={look} lag={look?.lag} />}
          />
        </table>
      )}
    </>
  )
}
