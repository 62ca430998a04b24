import { useEffect, useState } from 'preact/hooks'
import type { SchemaConflict, SchemaDraft, SchemaVerdict, SchemaVersion } from '../../../api/schemas.ts'
import { api, ask } from '../../client.ts'
import { Dialog } from '../../components/dialog.tsx'
import { CodeField } from '../../components/inputs.tsx'
import { Marked } from '../../components/mark.tsx'

/** The delay between the last keystroke and the check of a schema. */
const restMs = 400

/**
 * A dialog that registers a new version. As the user types, it shows which consumers the version would break.
 */
export function ChangeSchema({ subject, newest }: { subject: string; newest: SchemaVersion }) {
  const [text, setText] = useState(newest.text)
  const [verdict, setVerdict] = useState<SchemaVerdict | string | null>(null)
  const json = { type: newest.type as SchemaDraft['type'], text, references: newest.references }
  const param = { subject }
  useEffect(() => {
    let isOver = false
    setVerdict(null)
    const timer = setTimeout(async () => {
      const found = await ask(api.schemas[':subject'].check.$post({ param, json })).catch(
        (error: Error) => error.message,
      )
      if (!isOver) setVerdict(found)
    }, restMs)
    return () => {
      isOver = true
      clearTimeout(timer)
    }
  }, [text])
  const isAllowed = verdict !== null && typeof verdict !== 'string' && verdict.refusals.length === 0
  return (
    <Dialog
      title={`Change ${subject}`}
      action="Register"
      isReady={isAllowed && text !== newest.text}
      run={async () => {
        const { id, isUnchanged } = await ask(api.schemas[':subject'].$post({ param, json }))
        if (isUnchanged)
          throw new Error(
            'Nothing was registered, because this schema differs from the latest version only in its layout.',
          )
        return `The schema has the id ${id}`
      }}
    >
      <CodeField
        label={`Schema (${newest.type})`}
        rows={14}
        spellcheck={false}
        value={text}
        onInput={setText}
      />
      <output>
        <Consequences verdict={verdict} />
      </output>
    </Dialog>
  )
}

function Consequences({ verdict }: { verdict: SchemaVerdict | string | null }) {
  if (verdict === null) return <p class="soft">Checking …</p>
  if (typeof verdict === 'string') return <Marked state="bad">{verdict}</Marked>
  const { refusals, conflicts, groups, problems } = verdict
  if (refusals.length + conflicts.length === 0)
    return <Marked state="good">It breaks nobody: old and new consumers can read all records.</Marked>
  const consequences = [
    ...byReason(conflicts, 'oldReader', versions => `use ${versions} cannot read new records`),
    ...byReason(conflicts, 'newReader', versions => `use the new schema cannot read records of ${versions}`),
  ]
  const state = refusals.length > 0 ? 'bad' : 'warn'
  return (
    <ul>
      {refusals.length === 0 ? null : (
        <li>
          <Marked state="bad">The registry refuses it, because of the compatibility of the subject.</Marked>
        </li>
      )}
      {consequences.map(text => (
        <li key={text}>
          <Marked state={state}>{text}</Marked>
        </li>
      ))}
      {groups.length === 0 ? null : <li class="soft">These groups read the topic: {groups.join(', ')}</li>}
      {problems && <li class="soft">{problems.join(' ')}</li>}
    </ul>
  )
}

/** Puts versions together that have the same first reason, such as `versions 1, 2`. */
function byReason(
  conflicts: readonly SchemaConflict[],
  reader: 'oldReader' | 'newReader',
  predicate: (versions: string) => string,
): string[] {
  const found = Map.groupBy(conflicts, conflict => conflict[reader][0])
  return [...found].flatMap(([reason, list]) => {
    const numbers = list.map(({ version }) => version).sort((a, b) => a - b)
    const versions = `${numbers.length === 1 ? 'version' : 'versions'} ${numbers.join(', ')}`
    return reason === undefined ? [] : `Consumers that ${predicate(versions)}: ${reason}`
  })
}
