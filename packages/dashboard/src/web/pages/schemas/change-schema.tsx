import { useEffect, useState } from 'preact/hooks'
import type { SchemaConflict, SchemaDraft, SchemaVerdict, SchemaVersion } from '../../../api/schemas.ts'
import { api, ask } from '../../client.ts'
import { Dialog, firstOf, unchanged } from '../../components/dialog.tsx'
import { Differences } from '../../components/differences.tsx'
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
  const [basedOn, setBasedOn] = useState(newest.version)
  const [attempts, setAttempts] = useState(0)
  const json = { type: newest.type as SchemaDraft['type'], text, references: newest.references, basedOn }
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
  }, [text, basedOn, attempts])
  const checked = typeof verdict === 'string' ? null : verdict
  const newer = checked?.newer
  return (
    <Dialog
      title={`Change ${subject}`}
      action="Register"
      obstacle={firstOf(
        text === newest.text && unchanged,
        (checked === null || checked.refusals.length > 0) && 'The schema must pass the check first.',
        newer !== undefined && `Accept the differences from version ${newer.version} first.`,
      )}
      run={async () => {
        const { id, isUnchanged } = await ask(api.schemas[':subject'].$post({ param, json })).catch(error => {
          // Another version may have been registered since the last check.
          setAttempts(attempts + 1)
          throw error
        })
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
        {newer === undefined ? (
          <Consequences verdict={verdict} />
        ) : (
          <Marked state="bad">
            Somebody else has registered version {newer.version} since you opened this. Your schema differs
            from it like this:
          </Marked>
        )}
      </output>
      {newer === undefined ? null : (
        <div>
          <button type="button" onClick={() => setBasedOn(newer.version)}>
            Accept these differences
          </button>
          <Differences before={`${newer.text}\n`} after={`${text}\n`} />
        </div>
      )}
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
    ...byReason(
      conflicts,
      'misreadings',
      versions => `use the new schema get wrong values from records of ${versions}, and the other way round`,
    ),
    ...byReason(conflicts, 'oldReader', versions => `use ${versions} cannot read new records`),
    ...byReason(conflicts, 'newReader', versions => `use the new schema cannot read records of ${versions}`),
  ]
  const state =
    refusals.length > 0 || conflicts.some(({ misreadings }) => misreadings.length > 0) ? 'bad' : 'warn'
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
  reader: 'oldReader' | 'newReader' | 'misreadings',
  predicate: (versions: string) => string,
): string[] {
  const found = Map.groupBy(conflicts, conflict =>
    reader === 'misreadings' ? conflict.misreadings.join('; ') || undefined : conflict[reader][0],
  )
  return [...found].flatMap(([reason, list]) => {
    const numbers = list.map(({ version }) => version).sort((a, b) => a - b)
    const versions = `${numbers.length === 1 ? 'version' : 'versions'} ${numbers.join(', ')}`
    return reason === undefined ? [] : `Consumers that ${predicate(versions)}: ${reason}`
  })
}
