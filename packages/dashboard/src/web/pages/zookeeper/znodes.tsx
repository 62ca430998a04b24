import { ownerInWords } from '@vivarium/monitor/internal'
import { useEffect, useState } from 'preact/hooks'
import type { ZnodeView } from '../../../api/znodes.ts'
import { api, ask, changed, repeat, useAnswer, useSearch } from '../../client.ts'
import { ContentBlock } from '../../components/content.tsx'
import { DialogButton, Note, openDialog } from '../../components/dialog.tsx'
import { Empty, Fact, Problem, RequestState } from '../../components/page.tsx'
import { bytes, count, counted, dateTime } from '../../format.ts'
import { may, nowMs } from '../../live.ts'
import { href, param, setParams } from '../../location.ts'
import { ZnodeChanges } from './znode-changes.tsx'
import { ChangeAcl, CreateZnode, DeleteZnode, EditZnode, ImportZnodes } from './znode-dialogs.tsx'
import { ZnodeHistory } from './znode-history.tsx'

const checkEveryMs = 1_000

const to = (path: string) => href(['zookeeper', 'tree'], path === '/' ? {} : { path })
const below = (path: string, name: string) => (path === '/' ? `/${name}` : `${path}/${name}`)

/**
 * The znode browser: the selected znode's children on the left, and its data on the right. Changes appear
 * within a second.
 */
export function Znodes() {
  const path = param('path', '/')
  const filter = param('search')
  const {
    value: znode,
    error,
    isMissing,
  } = useSearch(path, filter, () => ask(api.znodes.$get({ query: { path, filter } })))
  useEffect(() => reloadOnChange(path), [path])
  return (
    <>
      <Path path={path} />
      {isMissing ? (
        <>
          <Empty text={`${path} does not exist. If it was deleted, its history can bring it back.`} />
          <ZnodeHistory path={path} />
        </>
      ) : (
        <RequestState value={znode} error={error} />
      )}
      {znode === null ? null : (
        <div class="znodes">
          <Children znode={znode} />
          <Details znode={znode} />
        </div>
      )}
    </>
  )
}

/** Polls, because a stream for each tab would use up the browser's six connections. Returns the function that stops. */
function reloadOnChange(path: string): () => void {
  let known: string | null | undefined
  return repeat(checkEveryMs, async signal => {
    // The request for the znode itself shows errors. It is repeated when they begin and when they end.
    const { revision } = await ask(api.znodes.revision.$get({ query: { path } })).catch(() => ({
      revision: '',
    }))
    if (signal.aborted || revision === known) return
    known = revision
    changed()
  })
}

/** The path, with a link to each ancestor. */
function Path({ path }: { path: string }) {
  const names = path.split('/').filter(name => name !== '')
  return (
    <nav class="path mono" aria-label="Path">
      <a href={to('/')} aria-label="Root">
        /
      </a>
      {names.map((name, index) => {
        const here = `/${names.slice(0, index + 1).join('/')}`
        return (
          <span key={here}>
            <a href={to(here)} aria-current={here === path ? 'page' : undefined}>
              {name}
            </a>
            {index < names.length - 1 ? '/' : ''}
          </span>
        )
      })}
    </nav>
  )
}

function Children({ znode }: { znode: ZnodeView }) {
  const { path, children, found, stat } = znode
  const search = param('search')
  return (
    <section aria-label="Children">
      <div class="tools">
        <input
          type="search"
          class="search"
          placeholder="Filter; Enter searches below"
          aria-label="Filter children; Enter searches everything below"
          value={search}
          onInput={event => setParams({ search: event.currentTarget.value, deep: '' })}
          onKeyDown={event => event.key === 'Enter' && search !== '' && setParams({ deep: 'true' })}
        />
      </div>
      {param('deep') === 'true' ? (
        <Found path={path} text={search} />
      ) : (
        <>
          <ul class="children">
            {children.map(({ name, children: inside, isEphemeral }) => (
              <li key={name}>
                <a href={to(below(path, name))} data-row class="mono">
                  {name}
                </a>
                <span class="soft">
                  {isEphemeral ? 'ephemeral' : inside === null || inside === 0 ? '' : count(inside)}
                </span>
              </li>
            ))}
          </ul>
          {found > 0 ? null : <p class="soft">{stat.children === 0 ? 'No children' : 'No child matches'}</p>}
          {found > children.length ? (
            <p class="soft">
              The first {count(children.length)} of {count(found)}. Filter to find the others.
            </p>
          ) : null}
        </>
      )}
    </section>
  )
}

/** The descendants of a znode whose path contains the text. */
function Found({ path, text }: { path: string; text: string }) {
  const { value, error } = useSearch(path, text, () => ask(api.znodes.search.$get({ query: { path, text } })))
  if (value === null) return error === null ? <p class="soft">Searching …</p> : <Problem text={error} />
  return (
    <>
      <p class="soft" aria-live="polite">
        {counted(value.paths.length, 'match').replace('matchs', 'matches')} in{' '}
        {counted(value.looked, 'znode')}
        {value.isComplete ? '' : '; there may be more'}
        {value.unreadable
          ? ` below ${counted(value.unreadable, 'znode')} that the dashboard may not read`
          : ''}
      </p>
      <ul class="children">
        {value.paths.map(found => (
          <li key={found}>
            <a href={to(found)} data-row class="mono">
              {found}
            </a>
          </li>
        ))}
      </ul>
    </>
  )
}

function Details({ znode }: { znode: ZnodeView }) {
  const { path, data, stat, acl } = znode
  const [isShown, show] = useState(false)
  return (
    <section aria-label="Content" class="znode">
      <div class="tools">
        {!may('administer') ? null : (
          <>
            <DialogButton text="Edit …" dialog={<EditZnode znode={znode} />} />
            <DialogButton text="Add child …" dialog={<CreateZnode parent={path} />} />
            {path === '/' ? null : (
              <DialogButton text="Delete …" class="danger" dialog={<DeleteZnode path={path} />} />
            )}
          </>
        )}
      </div>
      {stat.sizeBytes === 0 ? <p class="soft">It holds no data.</p> : <ContentBlock content={data} />}
      <dl class="facts">
        <Fact name="Size">{bytes(stat.sizeBytes)}</Fact>
        <Fact name="Changed">
          {stat.modifiedMs === 0 ? 'never' : dateTime(stat.modifiedMs, nowMs.peek())}, version {stat.version}
        </Fact>
        {/* ZooKeeper's built-in znodes, such as the root, have no timestamps. */}
        <Fact name="Created">
          {stat.createdMs === 0 ? 'with the ensemble' : dateTime(stat.createdMs, nowMs.peek())}
        </Fact>
        {stat.owner === null ? null : (
          <Fact name="Ends with session" isCode>
            {stat.owner}
          </Fact>
        )}
        {stat.owner === null && stat.children === 0 ? null : <Owner znode={znode} />}
        {isShown ? (
          <>
            <Fact name="Created by" isCode>
              {stat.created}
            </Fact>
            <Fact name="Changed by" isCode>
              {stat.modified}
            </Fact>
          </>
        ) : null}
      </dl>
      <button type="button" class="quiet flush" onClick={() => show(!isShown)}>
        {isShown ? 'Hide transactions' : 'Show transactions'}
      </button>
      <h2>Who may do what</h2>
      {acl === null ? (
        <p class="soft">The dashboard may not read it.</p>
      ) : (
        <ul class="plain">
          {acl.map(({ scheme, id, permissions }) => (
            <li key={`${scheme}:${id}`}>
              <span class="mono">
                {scheme}:{id}
              </span>{' '}
              <span class="soft">{permissionsInWords(permissions)}</span>
            </li>
          ))}
        </ul>
      )}
      {!may('administer') || acl === null ? null : (
        <div class="actions">
          <DialogButton text="Change …" dialog={<ChangeAcl znode={znode} />} />
        </div>
      )}
      <ZnodeHistory path={path} />
      <ZnodeChanges znode={znode} />
      <h2>This znode and everything below it</h2>
      <div class="actions">
        <button type="button" onClick={() => download(path)}>
          Export
        </button>
        <DialogButton needs="administer" text="Import …" dialog={<ImportZnodes />} />
      </div>
    </section>
  )
}

/** Checks the export first, because the browser does not say why a download has failed. */
async function download(path: string): Promise<void> {
  try {
    await ask(api.znodes.export.$get({ query: { path, isPreview: 'true' } }))
    const url = api.znodes.export.$url({ query: { path } })
    Object.assign(document.createElement('a'), { href: url.href, download: '' }).click()
  } catch (error) {
    openDialog(
      <Note title={`Export ${path}`}>
        <Problem text={(error as Error).message} />
      </Note>,
    )
  }
}

/** Names the client that owns an ephemeral znode, or the first child of a lock or an election. */
function Owner({ znode: { path } }: { znode: ZnodeView }) {
  const { value, error } = useAnswer(`owner ${path}`, () => ask(api.znodes.owner.$get({ query: { path } })))
  if (error) return <Fact name="Owner">unknown: {error}</Fact>
  if (!value?.owner) return null
  return <Fact name={value.owner.path === path ? 'Owner' : 'Held by'}>{ownerInWords(value.owner)}</Fact>
}

const words: Record<string, string> = {
  c: 'create',
  d: 'delete',
  r: 'read',
  w: 'write',
  a: 'change this list',
}

function permissionsInWords(permissions: string): string {
  if (permissions.length === 5) return 'everything'
  return [...permissions].map(letter => words[letter]).join(', ')
}
