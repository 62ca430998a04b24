import { useState } from 'preact/hooks'
import { api, ask } from '../../client.ts'
import { TryExample } from '../../components/first-steps.tsx'
import { catchUpOf, LagTrend, timeLagOf } from '../../components/group-status.tsx'
import { ParamCheckbox } from '../../components/inputs.tsx'
import { LongName } from '../../components/long-name.tsx'
import { Empty, Loading, PageHead, Problem } from '../../components/page.tsx'
import { SearchBox } from '../../components/search-box.tsx'
import { VirtualRows } from '../../components/virtual-rows.tsx'
import { foundOf } from '../../format.ts'
import { param } from '../../location.ts'
import { GroupRow } from './group-row.tsx'

export function Groups() {
  const [page, setPage] = useState<{ found: number; total: number; problem?: string } | null>(null)
  const [problem, setProblem] = useState<string | null>(null)
  const internal = param('internal') === 'true' ? 'true' : 'false'
  const search = param('search')
  const load = (from: number, rows: number) =>
    ask(api.lag.$get({ query: { search, internal, from: String(from), count: String(rows) } }))
  const about = page === null ? undefined : foundOf(page, 'group', search)
  return (
    <>
      <PageHead title="Consumer groups" about={about} />
      <Problem text={problem ?? page?.problem ?? null} />
      <div class="tools">
        <SearchBox label="Search groups" />
        <ParamCheckbox name="internal" label="Show internal groups" title="The groups of schema registries" />
      </div>
      {page?.total === 0 ? (
        <Empty>
          <p>
            This cluster has no consumer groups yet. <TryExample name="microservices" />
          </p>
        </Empty>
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
              <GroupRow key={id} id={id} look={look} lag={look?.lag} isPartial={look?.unknown !== undefined}>
                <td class="number wide">{timeLagOf(look)}</td>
                <td class="number wide">
                  <LagTrend look={look} />
                </td>
                <td class="number wider">{catchUpOf(look)}</td>
                <td class="column-topics wider soft" title={topics.toSorted().join(', ')}>
                  <LongName name={topicsInBrief(topics)} />
                </td>
              </GroupRow>
            )}
          />
        </table>
      )}
      {page === null && problem === null ? <Loading /> : null}
    </>
  )
}

/** The length up to which a group's topics are listed in full. */
const maxListLength = 50

function topicsInBrief(topics: readonly string[]): string {
  const [first = '–', ...others] = topics.toSorted()
  const list = [first, ...others].join(', ')
  return others.length === 0 || list.length <= maxListLength ? list : `${first} and ${others.length} more`
}
