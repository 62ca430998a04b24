import { type Context, Hono } from 'hono'
import type { WriteResult } from '../node.ts'
import type { Change } from '../operations/change.ts'
import { deleteContext, deleteSubject, deleteVersion } from '../operations/delete.ts'
import { register } from '../operations/register.ts'
import type { SchemaEnv } from '../operations/schema-env.ts'
import { changeConfig, changeMode, removeConfig, removeMode } from '../operations/settings.ts'
import { configChange, modeChange } from './bodies.ts'
import { bodyOf, flag, ownerIn, schemaIn, subjectIn, versionIn } from './requests.ts'
import { answer, registered, viewIn } from './responses.ts'

/** Carries the offset of a change, so that the instance that forwarded the request can wait for it. */
export const offsetHeader = 'x-vivarium-offset'

/** The write routes. Only the leader serves them. */
export function writes(write: <T>(decide: (env: SchemaEnv) => Change<T>) => Promise<WriteResult<T>>): Hono {
  const change = async <T>(c: Context, decide: (env: SchemaEnv) => Change<T>) => {
    const { answer: done, offset } = await write(decide)
    c.header(offsetHeader, String(offset))
    return done === null ? c.body(null, 204) : answer(c, done)
  }
  return new Hono()
    .post('/subjects/:subject/versions', async c => {
      const [given, view] = [await schemaIn(c), viewIn(c)]
      return change(c, env => {
        const { records, answer: stored } = register(env, subjectIn(c), given)
        return { records, answer: registered(env, stored, given, view) }
      })
    })
    .delete('/subjects/:subject', c =>
      change(c, ({ state }) => deleteSubject(state, subjectIn(c), flag(c, 'permanent'))),
    )
    .delete('/subjects/:subject/versions/:version', c =>
      change(c, ({ state }) => deleteVersion(state, subjectIn(c), versionIn(c), flag(c, 'permanent'))),
    )
    .put('/config/:subject?', async c => {
      const config = configChange(await bodyOf(c))
      return change(c, ({ state }) => {
        const { records, answer: stored } = changeConfig(state, ownerIn(c), config)
        const { compatibilityLevel: compatibility, ...others } = stored
        return { records, answer: { compatibility, ...others } }
      })
    })
    .delete('/config/:subject?', c =>
      change(c, ({ state, defaultLevel }) => removeConfig(state, ownerIn(c), defaultLevel)),
    )
    .put('/mode/:subject?', async c => {
      const mode = modeChange(await bodyOf(c))
      return change(c, ({ state }) => changeMode(state, ownerIn(c), mode, flag(c, 'force')))
    })
    .delete('/mode/:subject?', c =>
      change(c, ({ state }) => removeMode(state, ownerIn(c), flag(c, 'recursive'))),
    )
    .delete('/contexts/:subject', c => change(c, ({ state }) => deleteContext(state, subjectIn(c))))
}
