import type { ZnodeDifference, ZnodePast, ZnodeVersion } from '../../../api/znodes.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { Dialog, DialogButton, firstOf } from '../../components/dialog.tsx'
import { Differences } from '../../components/differences.tsx'
import { Problem, RequestState } from '../../components/page.tsx'
import { bytes, count, counted, dateTime, hexDump } from '../../format.ts'
import { nowMs } from '../../live.ts'
import { href, param, setParams } from '../../location.ts'

type Change = ZnodePast['changes'][number]

/** The earlier versions of a znode. They are loaded on request, because the server must replay its logs. */
export function ZnodeHistory({ path }: { path: string }) {
  return (
    <section aria-label="History">
      <h2>History</h2>
      {param('history') === 'true' ? (
        <Past path={path} />
      ) : (
        <button type="button" onClick={() => setParams({ history: 'true' })}>
          Show earlier versions
        </button>
      )}
    </section>
  )
}

function Past({ path }: { path: string }) {
  const { value: past, error } = useAnswer(path, () => ask(api.znodes.history.$get({ query: { path } })))
  if (error !== null)
    return (
      <>
        <Problem text={error} />
        <Commands path={path} />
      </>
    )
  if (past === null) return <p class="soft">Reading the transaction logs …</p>
  const { changes, deletedChildren, fromMs, notices } = past
  return (
    <>
      <p class="soft">
        {[`${counted(changes.length, 'change')} since ${dateTime(fromMs, nowMs.peek())}`, ...notices].join(
          '. ',
        )}
        .
      </p>
      <ol class="plain">
        {changes.map(change => (
          <li key={change.zxid}>
            <p title={`Transaction ${change.zxid} of session ${change.session}`}>
              <span class="soft">{dateTime(change.ts, nowMs.peek())}</span> {actionOf(change)}{' '}
              {change.before === null || change.before === 'hidden' || change.isEphemeral ? null : (
                <DialogButton
                  needs="administer"
                  class="quiet"
                  text={change.after === null ? 'Restore …' : 'Restore the version before …'}
                  dialog={<Restore change={change} />}
                />
              )}
            </p>
            <Difference {...change} />
          </li>
        ))}
      </ol>
      {deletedChildren.length === 0 ? null : <h3>Deleted children</h3>}
      <ul class="plain">
        {deletedChildren.map(child => (
          <li key={child.path}>
            <a class="mono" href={href(['zookeeper', 'tree'], { path: child.path, history: 'true' })}>
              {child.path}
            </a>{' '}
            <span class="soft">{dateTime(child.ts, nowMs.peek())}</span>
          </li>
        ))}
      </ul>
    </>
  )
}

function Commands({ path }: { path: string }) {
  const word = /^[\w./-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`
  return (
    <p>
      On the machine of a ZooKeeper server, <code>vivarium zk history {word} --data-dir DIR</code> shows the
      changes, and <code>vivarium zk restore {word} --at TIME --data-dir DIR</code> undoes them.
    </p>
  )
}

/** A deleted znode comes back with its subtree. Any other change is undone for that znode alone. */
function Restore({ change: { path, zxid, ts, after } }: { change: Change }) {
  const restore = (isPreview: boolean) =>
    ask(
      api.znodes.restore.$post({
        json: { path, beforeZxid: zxid, ts, isRecursive: after === null, isPreview },
      }),
    )
  const { value: plan, error } = useAnswer(zxid, () => restore(true))
  return (
    <Dialog
      title={`Restore ${path}?`}
      action="Restore"
      obstacle={firstOf(
        plan === null && 'The preview must succeed first.',
        plan?.total === 0 && 'The znode is in that state already.',
      )}
      run={async () => {
        const { total, notices } = await restore(false)
        return [`${counted(total, 'znode')} restored`, ...notices].join('. ')
      }}
    >
      <RequestState value={plan} error={error} />
      {error === null ? null : <Commands path={path} />}
      {plan === null ? null : (
        <>
          <p>
            {[
              plan.total === 0
                ? 'There is nothing to restore'
                : `${counted(plan.total, 'znode')} will return to the state before ${dateTime(ts, nowMs.peek())}`,
              ...plan.notices,
            ].join('. ')}
            .
          </p>
          {plan.changes.map(change => (
            <details key={change.path} open={plan.total === 1}>
              <summary>
                <span class="mono">{change.path}</span> will be {actionOf(change)}
              </summary>
              <Difference {...change} />
            </details>
          ))}
          {plan.total > plan.changes.length ? (
            <p class="soft">and {count(plan.total - plan.changes.length)} more</p>
          ) : null}
        </>
      )}
    </Dialog>
  )
}

function actionOf({ before, after }: ZnodeDifference): string {
  return before === null ? 'created' : after === null ? 'deleted' : 'changed'
}

function Difference({ before, after }: ZnodeDifference) {
  if (before === 'hidden' || after === 'hidden')
    return <p class="soft">The dashboard may not read this version.</p>
  const showsAcl =
    before !== null && after !== null && JSON.stringify(before.acl) !== JSON.stringify(after.acl)
  const [from, to] = [textOf(before, showsAcl), textOf(after, showsAcl)]
  return from === '' && to === '' ? null : <Differences before={from} after={to} />
}

function textOf(version: Exclude<ZnodeVersion, 'hidden'>, showsAcl: boolean): string {
  if (version === null) return ''
  const { data, acl } = version
  const lines = [
    'text' in data ? data.text : hexDump(data.base64),
    data.cut === undefined ? '' : `… truncated; the whole has ${bytes(data.cut)}`,
    ...(showsAcl ? acl.map(({ scheme, id, permissions }) => `ACL ${scheme}:${id}:${permissions}`) : []),
  ]
  return lines.map(line => (line === '' || line.endsWith('\n') ? line : `${line}\n`)).join('')
}
