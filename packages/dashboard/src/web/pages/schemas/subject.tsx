import type { SchemaVersion } from '../../../api/schemas.ts'
import { api, ask, useAnswer } from '../../client.ts'
import { DialogButton } from '../../components/dialog.tsx'
import { Differences } from '../../components/differences.tsx'
import { Select } from '../../components/inputs.tsx'
import { PageHead, RequestState } from '../../components/page.tsx'
import { counted } from '../../format.ts'
import { may } from '../../live.ts'
import { href, param, setParams } from '../../location.ts'
import { ChangeSchema } from './change-schema.tsx'
import { DeleteSubject, SetCompatibility } from './subject-dialogs.tsx'

/** One subject: a version, and how it differs from the one before it. */
export function Subject({ name }: { name: string }) {
  const { value, error } = useAnswer(
    name,
    () => ask(api.schemas[':subject'].$get({ param: { subject: name } })),
    5_000,
  )
  const versions = value?.versions ?? []
  const wanted = Number(param('version'))
  const at = Math.max(
    0,
    versions.findIndex(({ version }) => version === wanted),
  )
  const shown = versions[at]
  return (
    <>
      <PageHead
        title={name}
        crumbs={[{ text: 'Schemas', href: '/schemas' }]}
        about={
          value === null
            ? undefined
            : `${counted(value.total, 'version')}${value.total > versions.length ? `, of which the newest ${versions.length} are shown` : ''}, compatibility ${value.level}`
        }
      >
        {value === null ? null : (
          <>
            <DialogButton
              needs="administer"
              text="Delete subject …"
              class="danger"
              dialog={<DeleteSubject subject={name} />}
            />
            <DialogButton
              needs="administer"
              text="Set compatibility"
              dialog={<SetCompatibility subject={name} current={value.level} />}
            />
          </>
        )}
        {!may('write') || versions[0] === undefined ? null : (
          <DialogButton
            text="Change schema"
            class="primary"
            dialog={<ChangeSchema subject={name} newest={versions[0]!} />}
          />
        )}
      </PageHead>
      <RequestState value={value} error={error} />
      {shown === undefined ? null : (
        <>
          <div class="tools">
            {/* biome-ignore lint/a11y/noLabelWithoutControl: Select is the control. */}
            <label>
              Version{' '}
              <Select
                value={String(shown.version)}
                options={versions.map(({ version, id }) => [String(version), `${version} (id ${id})`])}
                onChange={version => setParams({ version }, { isStep: true })}
              />
            </label>
          </div>
          <Uses schema={shown} />
          <SchemaChanges before={versions[at + 1] ?? null} shown={shown} />
        </>
      )}
    </>
  )
}

function Uses({ schema: { references } }: { schema: SchemaVersion }) {
  if (references.length === 0) return null
  return (
    <p>
      Uses{' '}
      {references.map(({ subject, version }, i) => (
        <span key={subject}>
          {i === 0 ? '' : ', '}
          <a href={href(['schemas', subject], { version: String(version) })}>
            version {version} of {subject}
          </a>
        </span>
      ))}
    </p>
  )
}

function SchemaChanges({ before, shown }: { before: SchemaVersion | null; shown: SchemaVersion }) {
  return (
    <>
      <h2>{before === null ? 'Schema' : `Changes since version ${before.version}`}</h2>
      <Differences before={(before ?? shown).text} after={shown.text} />
    </>
  )
}
