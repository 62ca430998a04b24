import type { GroupPage } from '../../api/groups.ts'
import { Marked } from '../components/mark.tsx'
import { RowLink } from '../components/table.tsx'
import { count, span } from '../format.ts'
import type { State } from '../health.ts'

type Look = GroupPage['rows'][number]['look']
type Verdict = NonNullable<Look>['verdict'] | 'unknown'

const verdicts: Record<Verdict, { state: State; text: string }> = {
  stuck: { state: 'bad', text: 'stuck' },
  'falling-behind': { state: 'warn', text: 'falling behind' },
  empty: { state: 'unknown', text: 'no members' },
  new: { state: 'unknown', text: 'new' },
  unknown: { state: 'unknown', text: 'unknown' },
  'keeping-up': { state: 'good', text: 'keeping up' },
}

export function verdictOf(look: Look | undefined): { state: State; text: string } {
  if (look?.stalledMs && look.verdict !== 'stuck')
    return { state: 'warn', text: `no progress for ${span(look.stalledMs)}` }
  return verdicts[look?.verdict ?? 'unknown']
}

/** A consumer group in a table with the columns name, status, lag and members. */
export function GroupRow({ id, look, lag }: { id: string; look: Look; lag: number | null | undefined }) {
  const { state, text } = verdictOf(look)
  return (
    <tr>
      <th scope="row">
        <RowLink to={['groups', id]}>{id || '(empty id)'}</RowLink>
      </th>
      <td>
        <Marked state={state}>{text}</Marked>
      </td>
      <td class="number">{count(lag)}</td>
      <td class="number">{count(look?.members)}</td>
    </tr>
  )
}
