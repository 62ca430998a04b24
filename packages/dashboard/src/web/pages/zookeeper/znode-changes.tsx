import { maxZnodeAuditEvents } from '../../../api/limits.ts'
import type { ZnodeChange, ZnodeView } from '../../../api/znodes.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { dateTime } from '../../format.ts'
import { nowMs } from '../../live.ts'

const everyMs = 5_000

const actions: ReadonlyMap<string, string> = new Map([
  ['create', 'created'],
  ['delete', 'deleted'],
  ['setData', 'data changed'],
  ['setAcl', 'ACL changed'],
  ['reconfig', 'reconfigured'],
  ['ephemeralZNodeDeletionOnSessionCloseOrExpire', 'deleted with its session'],
])

function describe({ operation, result }: Pick<ZnodeChange, 'operation' | 'result'>): string {
  if (result === 'success') return actions.get(operation) ?? operation
  return result === 'failure' ? `${operation} refused` : `${operation} requested, outcome unknown`
}

/** Lists who has changed a znode, newest first. */
export function ZnodeChanges({ znode: { path, stat } }: { znode: ZnodeView }) {
  const query = { path, modifiedMs: stat.modifiedMs }
  const { value, error } = useAnswer(
    `${path} ${stat.modified}`,
    () => ask(api.znodes.changes.$get({ query })),
    everyMs,
  )
  return (
    <>
      <h2>Audit log</h2>
      {value === null ? (
        <p class="soft">{error === null ? 'Searching …' : `It cannot be read: ${error}`}</p>
      ) : !value.isAudited ? (
        <p class="soft">
          To see who changes this znode, set audit.enable=true in zoo.cfg and auditFile in the monitor’s
          settings.
        </p>
      ) : value.changes.length === 0 ? (
        <p class="soft">No recent event concerns this znode.</p>
      ) : (
        <ul class="plain" aria-label="Audit log">
          {value.changes.map((change, index) => (
            <li key={`${change.ts} ${index}`} title={`Session ${change.session} on ${change.server}`}>
              <span class="soft">{dateTime(change.ts, nowMs.peek())}</span> {describe(change)}:{' '}
              <span class="mono">{change.user.replaceAll(',', ', ')}</span>
            </li>
          ))}
          {value.changes.length < maxZnodeAuditEvents ? null : (
            <li class="soft">Only the newest {maxZnodeAuditEvents} events are listed.</li>
          )}
        </ul>
      )}
    </>
  )
}
