import type { Role } from '../../api/users.ts'
import { me } from '../live.ts'
import { Note } from './dialog.tsx'

const inWords: Record<Role, string> = {
  read: 'You may look at everything that is open to you, but change nothing.',
  write:
    'You may produce records, reset offsets, register schemas and silence alerts. Administrators change the cluster itself.',
  administer: 'You may change everything.',
}

/** Says what the user may do, and ends the session. */
export function Account() {
  const { name, role, canLogOut } = me.value
  return (
    <Note title={name ?? ''}>
      <p>{inWords[role]}</p>
      {canLogOut ? (
        <form method="post" action="/logout">
          <button type="submit">Log out</button>
        </form>
      ) : null}
    </Note>
  )
}
