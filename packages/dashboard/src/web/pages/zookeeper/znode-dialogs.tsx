import { useEffect, useState } from 'preact/hooks'
import type { ImportResult, ZnodeCopy, ZnodeView } from '../../../api/znodes.ts'
import { api, ask, Refused, useAnswer } from '../../client.ts'
import { Dialog, Field, firstOf, unchanged } from '../../components/dialog.tsx'
import { Differences } from '../../components/differences.tsx'
import { Checkbox, CodeField, TextField } from '../../components/inputs.tsx'
import { counted } from '../../format.ts'
import { go, href } from '../../location.ts'

/**
 * Saves a change of the znode that the user has opened. If another client was faster, `other` becomes the
 * present znode, or null if it was deleted. The next attempt then replaces that.
 */
function useSaving(opened: ZnodeView) {
  const [other, setOther] = useState<ZnodeView | null | undefined>(undefined)
  const base = other === undefined ? opened : other
  const save = async (write: (znode: ZnodeView | null) => Promise<unknown>) => {
    try {
      await write(base)
    } catch (error) {
      if (!(error instanceof Refused) || ![404, 409].includes(error.status)) throw error
      const present = await ask(api.znodes.$get({ query: { path: opened.path } })).catch(problem => {
        if (problem instanceof Refused && problem.status === 404) return null
        throw problem
      })
      setOther(present)
      const isSame = present?.stat.created === base?.stat.created
      const event = present === null ? 'deleted' : isSame ? 'changed' : 'created again'
      throw new Error(
        `Nothing was saved, because somebody else has ${event} ${opened.path} since you opened it.`,
      )
    }
  }
  return { other, save }
}

function textOf({ data }: ZnodeView): string {
  return data === null ? '' : 'text' in data ? data.text : '(binary data)'
}

function OtherVersion({ theirs, yours }: { theirs: string; yours: string }) {
  return (
    <div>
      <p>Your version differs from the present one like this:</p>
      <Differences before={`${theirs}\n`} after={`${yours}\n`} />
    </div>
  )
}

export function EditZnode({ znode }: { znode: ZnodeView }) {
  const { path, data } = znode
  const [text, setText] = useState(textOf(znode))
  const { other, save } = useSaving(znode)
  const unfit = data !== null && 'base64' in data ? 'binary' : data?.cut === undefined ? null : 'too large'
  return (
    <Dialog
      title={`Edit ${path}`}
      action={other === undefined ? 'Save' : other === null ? 'Create it again' : 'Replace their version'}
      obstacle={firstOf(
        unfit !== null && `The data is ${unfit} and cannot be edited as text.`,
        text === textOf(znode) && unchanged,
      )}
      run={async () => {
        await save(base =>
          base === null
            ? recreate(znode, text)
            : ask(
                api.znodes.$put({
                  json: { path, data: text, version: base.stat.version, created: base.stat.created },
                }),
              ),
        )
        return `${path} is saved`
      }}
    >
      {unfit === null ? <CodeField label="Data" rows={14} value={text} onInput={setText} /> : null}
      {other ? (
        <OtherVersion theirs={textOf(other)} yours={text} />
      ) : (
        <p>
          Clients that watch this znode are told at once. If somebody else has changed it since you opened it,
          nothing is saved.
        </p>
      )}
    </Dialog>
  )
}

/** Creates a deleted znode with its former ACL, as an import does. */
async function recreate({ path, acl, stat }: ZnodeView, text: string): Promise<void> {
  if (acl === null || stat.owner !== null)
    throw new Error(`${path} was ephemeral, or its ACL is unknown, so the dashboard cannot create it again.`)
  const create = (isPreview: boolean) =>
    ask(api.znodes.import.$post({ json: { znodes: [{ path, text, acl }], replaces: false, isPreview } }))
  const [parent] = (await create(true)).parents ?? []
  if (parent !== undefined)
    throw new Error(
      `Nothing was saved, because ${parent} was deleted too. Restore it from its history first.`,
    )
  const { created } = await create(false)
  if (created === 0) throw new Refused(409, `${path} exists`)
}

export function CreateZnode({ parent }: { parent: string }) {
  const [name, setName] = useState('')
  const [data, setData] = useState('')
  const path = `${parent === '/' ? '' : parent}/${name}`
  return (
    <Dialog
      title={`Add a child to ${parent}`}
      action="Create"
      obstacle={firstOf(
        name === '' && 'Enter a name.',
        name.includes('/') && 'A name cannot contain a slash. Create one level at a time.',
      )}
      run={async () => {
        await ask(api.znodes.$post({ json: { path, data } }))
        go(href(['zookeeper', 'tree'], { path }))
        return `${path} is created`
      }}
    >
      <TextField label="Name" value={name} onInput={setName} />
      <CodeField label="Data" rows={6} value={data} onInput={setData} />
    </Dialog>
  )
}

export function DeleteZnode({ path }: { path: string }) {
  const below = useAnswer(path, () => ask(api.znodes.count.$get({ query: { path } }))).value?.count ?? null
  const parent = path.slice(0, path.lastIndexOf('/')) || '/'
  return (
    <Dialog
      title={`Delete ${path}?`}
      action="Delete"
      isDangerous
      word={path}
      run={async () => {
        const { deleted } = await ask(api.znodes.$delete({ query: { path } }))
        go(href(['zookeeper', 'tree'], { path: parent }))
        return `${counted(deleted, 'znode')} deleted`
      }}
    >
      <p>
        {below === null
          ? 'It will be deleted with everything below it.'
          : below === 0
            ? 'It has no children.'
            : `It will be deleted with ${counted(below, 'znode')} below it.`}{' '}
        Programs that rely on them, such as the brokers, may stop working. As long as ZooKeeper keeps its
        transaction logs, the history of {path}, or <code>vivarium zk restore</code>, can bring back the
        znodes that are not ephemeral.
      </p>
    </Dialog>
  )
}

const aclEntry = /^([a-z0-9]+):(.*):([cdrwa]+)$/

function aclTextOf({ acl }: ZnodeView): string {
  return (acl ?? []).map(({ scheme, id, permissions }) => `${scheme}:${id}:${permissions}`).join('\n')
}

export function ChangeAcl({ znode }: { znode: ZnodeView }) {
  const { path } = znode
  const [text, setText] = useState(aclTextOf(znode))
  const { other, save } = useSaving(znode)
  const entries = text.split('\n').filter(line => line.trim() !== '')
  const malformed = entries.find(line => !aclEntry.test(line.trim()))
  const parsed = entries.flatMap(line => {
    const [, scheme, id, permissions] = aclEntry.exec(line.trim()) ?? []
    return scheme === undefined ? [] : { scheme, id: id!, permissions: permissions! }
  })
  return (
    <Dialog
      title={`Who may use ${path}`}
      action={other ? 'Replace their version' : 'Save'}
      obstacle={firstOf(
        other === null && 'The znode no longer exists.',
        entries.length === 0 && 'An ACL needs at least one entry.',
        malformed !== undefined && `“${malformed}” is not written like world:anyone:cdrwa.`,
        text === aclTextOf(znode) && unchanged,
      )}
      run={async () => {
        await save(base => {
          const { aclVersion, created } = base!.stat
          return ask(api.znodes.acl.$put({ json: { path, acl: parsed, aclVersion, created } }))
        })
        return `Permissions of ${path} are saved`
      }}
    >
      <CodeField
        label="One entry a line: scheme:id:permissions"
        hint="Permissions are letters: c create and d delete children, r read, w write, a change this list"
        rows={5}
        value={text}
        onInput={setText}
      />
      {other ? <OtherVersion theirs={aclTextOf(other)} yours={text} /> : null}
      <p>This holds for this znode alone, not for those below it. You can shut yourself out.</p>
    </Dialog>
  )
}

/** Writes the znodes of an export to their original paths. */
export function ImportZnodes() {
  const [znodes, setZnodes] = useState<readonly ZnodeCopy[]>([])
  const [replaces, setReplaces] = useState(false)
  const [preview, setPreview] = useState('')
  const run = (isPreview: boolean) =>
    ask(api.znodes.import.$post({ json: { znodes: [...znodes], replaces, isPreview } }))
  useEffect(() => {
    if (znodes.length === 0) return
    run(true).then(
      result => setPreview(`${inWords(result)}.`),
      error => setPreview(error.message),
    )
  }, [znodes, replaces])
  const read = async (file: File | undefined) => {
    const bytes = await file?.arrayBuffer()
    try {
      const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes)
      const lines = text.split('\n').filter(line => line.trim() !== '')
      setZnodes(lines.map(line => JSON.parse(line)))
    } catch (error) {
      setZnodes([])
      setPreview(
        error instanceof SyntaxError
          ? 'This file is not an export of znodes.'
          : 'This file is not in UTF-8. Save it as UTF-8, and choose it again.',
      )
    }
  }
  return (
    <Dialog
      title="Import znodes"
      action="Import"
      obstacle={znodes.length === 0 ? 'Choose a file with znodes.' : null}
      run={async () => inWords(await run(false))}
    >
      <Field label="File" hint="An export of this page, one znode a line">
        <input type="file" accept=".jsonl" onChange={event => void read(event.currentTarget.files?.[0])} />
      </Field>
      <Checkbox label="Replace the data of znodes that exist" checked={replaces} onChange={setReplaces} />
      <p aria-live="polite">{preview}</p>
    </Dialog>
  )
}

function inWords({ created, replaced, kept, withoutAcl, parents }: ImportResult): string {
  const open =
    withoutAcl === 0
      ? ''
      : `. The file has no ACLs for ${counted(withoutAcl, 'new znode')}, which everybody may read and change`
  const above =
    parents === undefined
      ? ''
      : `. These missing parents are created too, empty and open to everybody: ${parents.join(', ')}`
  return `${counted(created, 'znode')} new, ${replaced} replaced, ${kept} left as they are${open}${above}`
}
