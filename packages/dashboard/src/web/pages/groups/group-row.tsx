import type { ComponentChildren } from 'preact'
import type { GroupLook } from '../../../api/groups.ts'
import { StatusBadge } from '../../components/group-status.tsx'
import { NameLink } from '../../components/table.tsx'
import { count, countAtLeast } from '../../format.ts'

/**
 * A consumer group in a table: its name, status and lag, the cells in `children`, and the number of its
 * members.
 */
export function GroupRow(props: {
  id: string
  look: GroupLook | null
  lag: number | null | undefined
  isPartial: boolean | undefined
  children?: ComponentChildren
}) {
  const { id, look, lag, isPartial, children } = props
  return (
    <tr>
      <th scope="row">
        <NameLink to={['groups', id]} name={id || '(empty id)'} />
      </th>
      <td>
        <StatusBadge look={look} />
      </td>
      <td class="number">{countAtLeast(lag, isPartial)}</td>
      {children}
      <td class="number column-members">{count(look?.members)}</td>
    </tr>
  )
}
