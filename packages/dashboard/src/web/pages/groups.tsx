import { useState } from 'preact/hooks'
import { api, ask } from '../client.ts'
import { catchUpOf, LagTrend, timeLagOf } from '../components/group-status.tsx'
import { ParamCheckbox } from '../components/inputs.tsx'
import { Empty, PageHead, Problem } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { VirtualRows } from '../components/virtual-rows.tsx'
import { foundOf } from '../format.ts'
import { param } from '../location.ts'
import { GroupRow } from './group-row.tsx'

export function Groups() {
  const [page, setPage] = useState<{ found: number; total: number } | null>(null)
  const [problem, setProblem] = useState<string | null>(null)
  const internal = param('internal') === 'true' ? 'true' : 'false'
  const search = param('search')
  const load = (from: number, rows: number) =>
    ask(api.lag.$get({ query: { search, internal, from: String(from), count: String(rows) } }))
  const about = page === null ? undefined : foundOf(page, 'group', search)
  return (
    <>
      <PageHead title="Consumer groups" about={about} />
      <Problem text={problem} />
      <div class="tools">
        <SearchBox label="Search groups" />
        <ParamCheckbox name="internal" label="Show internal groups" title="The groups of schema registries" />
      </div>
      {page?.total === 0 ? (
        <Empty text="This cluster has no consumer groups yet." />
      ) : (
        <table class="virtual groups">
          <thead>
            <tr>
              <th class="column-name">Group</th>
              <th class="column-status">Status</th>
              <th class="number">Lag</th>
              <th class="number wide">Time lag</th>
              <th class="number wide">Trend</th>
              <th class="number wider">Catches up</th>
              <th class="column-topics wider">Topics</th>
              <th class="number column-members">Members</th>
            </tr>
          </thead>
          <VirtualRows
            question={`${search} ${internal}`}
            everyMs={2_000}
            load={load}
            onPage={setPage}
            onError={setProblem}
            render={({ id, look, topics = [] }) => (
              <GroupRow key={id} id={id} look={look} lag={look?.lag}>
                <td class="number wide">{timeLagOf(look)}</td>
                <td class="number wide">
                  <LagTrend look={look} />
                </td>
                <td class="number wider">{catchUpOf(look)}</td>
                <td class="column-topics wider soft" title={topics.toSorted().join(', ')}>
                  {topics.toSorted().join(', ') || '–'}
                </td>
              </GroupRow>
            )}
          />
        </table>
      )}
      {page === null && problem === null ? <p class="footnote">Waiting for the brokers …</p> : null}
    </>
  )
}
