import { type Context, Hono } from 'hono'
import { errors, RegistryError } from '../errors.ts'
import { candidateOf, checkValid, withInherited } from '../operations/candidate.ts'
import { incompatibilitiesOf } from '../operations/compatibility.ts'
import { checkExists, findId, findSchema, findVersion } from '../operations/find.ts'
import type { SchemaEnv } from '../operations/schema-env.ts'
import { schemaTypes } from '../schemas/schema.ts'
import { propertyOf, rulesOf } from '../store/contracts.ts'
import { guidOf } from '../store/guid.ts'
import type { StoredSchema } from '../store/records.ts'
import { globalContext, qualifiedSubjectOf } from '../subjects.ts'
import { flag, idIn, ownerIn, paged, schemaIn, subjectIn, versionIn } from './requests.ts'
import { answer, contentOf, versionOf, viewIn } from './responses.ts'

/** The read routes, which every instance serves locally. */
export function reads(env: SchemaEnv): Hono {
  return new Hono()
    .on(['GET', 'POST'], '/', c => answer(c, {}))
    .route('/subjects', subjectReads(env))
    .route('/schemas', schemaReads(env))
    .route('/compatibility/subjects', checks(env))
    .route('/', settingReads(env))
}

function subjectReads(env: SchemaEnv): Hono {
  const { state } = env
  const version = (c: Context, withDeleted = flag(c, 'deleted')) =>
    findVersion(state, subjectIn(c), versionIn(c), withDeleted)
  return new Hono()
    .get('/', c => {
      const isWanted = subjectFilter(c.req.query('subjectPrefix') ?? ':*:')
      const isVisible = visibleTo(c)
      return page(
        c,
        state.subjects.filter(name => isWanted(name) && isVisible({ deleted: state.latest(name) === null })),
      )
    })
    .post('/:subject', async c => {
      const found = findSchema(env, subjectIn(c), await schemaIn(c), flag(c, 'deleted'))
      return answer(c, versionOf(env, found, viewIn(c)))
    })
    .get('/:subject/versions', c => {
      checkExists(state, subjectIn(c), flag(c, 'deleted') || flag(c, 'deletedOnly'))
      const versions = state.versions(subjectIn(c))
      const numbers = flag(c, 'deletedAsNegative')
        ? versions.map(stored => (stored.deleted ? -stored.version : stored.version))
        : versions.filter(visibleTo(c)).map(stored => stored.version)
      return page(c, numbers)
    })
    .get('/:subject/metadata', c => {
      const [names, values] = [c.req.queries('key') ?? [], c.req.queries('value') ?? []]
      const matches = (stored: StoredSchema) =>
        stored.metadata != null &&
        names.slice(0, values.length).every((name, at) => propertyOf(stored, name) === values[at])
      checkExists(state, subjectIn(c), flag(c, 'deleted'))
      const found = state.versions(subjectIn(c)).filter(visibleTo(c)).findLast(matches)
      if (found === undefined) throw errors.schemaNotFound()
      return answer(c, versionOf(env, found, viewIn(c)))
    })
    .get('/:subject/versions/:version', c => answer(c, versionOf(env, version(c), viewIn(c))))
    .get('/:subject/versions/:version/schema', c => c.text(contentOf(env, version(c), viewIn(c)).schema))
    .get('/:subject/versions/:version/referencedby', c => {
      const used = version(c, true)
      const ids = state
        .referencedBy(used.subject, used.version)
        .filter(visibleTo(c))
        .map(({ id }) => id)
      return page(
        c,
        [...new Set(ids)].sort((a, b) => a - b),
      )
    })
}

function schemaReads(env: SchemaEnv): Hono {
  const { state } = env
  const byId = (c: Context) => findId(state, idIn(c), c.req.query('subject'))
  const usesOfId = (c: Context) =>
    state.withId(qualifiedSubjectOf(byId(c).subject).context, idIn(c)).filter(visibleTo(c))
  const byGuid = (c: Context) => state.withGuid(c.req.param('guid')!.toLowerCase())
  return new Hono()
    .get('/', c => {
      const isWanted = subjectFilter(c.req.query('subjectPrefix') ?? '')
      const aliases = Map.groupBy(flag(c, 'aliases') ? state.aliases.filter(isWanted) : [], name =>
        state.aliasOf(name),
      )
      const ruleType = c.req.query('ruleType') ?? ''
      const versions = state.subjects
        .filter(name => isWanted(name) || aliases.has(name))
        .flatMap(name =>
          state
            .versions(name)
            .filter(visibleTo(c))
            .slice(flag(c, 'latestOnly') ? -1 : 0),
        )
        .filter(stored => ruleType === '' || rulesOf(stored).some(({ type }) => type === ruleType))
      const view = viewIn(c)
      return page(c, versions, stored => ({
        ...versionOf(env, stored, view),
        aliases: aliases.get(stored.subject),
      }))
    })
    .get('/types', c => answer(c, schemaTypes))
    .get('/ids/:id', c => {
      const found = byId(c)
      const maxId = flag(c, 'fetchMaxId')
        ? state.nextId(qualifiedSubjectOf(found.subject).context) - 1
        : undefined
      return answer(c, { ...contentOf(env, found, viewIn(c)), maxId })
    })
    .get('/ids/:id/schema', c => c.text(contentOf(env, byId(c), viewIn(c)).schema))
    .get('/ids/:id/subjects', c => page(c, [...new Set(usesOfId(c).map(({ subject }) => subject))]))
    .get('/ids/:id/versions', c => page(c, usesOfId(c), ({ subject, version }) => ({ subject, version })))
    .get('/guids/:guid', c => {
      const [found] = byGuid(c)
      if (found === undefined) throw errors.schemaNotFound(c.req.param('guid'))
      // A guid belongs to no subject, so the references must name their context.
      const { subject, version, ...content } = contentOf(env, found, {
        ...viewIn(c),
        qualifiesReferences: true,
      })
      return answer(c, { ...content, guid: guidOf(found) })
    })
    .get('/guids/:guid/ids', c =>
      answer(
        c,
        byGuid(c).map(({ subject, id }) => ({ context: qualifiedSubjectOf(subject).context, id })),
      ),
    )
}

/** The compatibility routes, which check whether a schema could be registered. */
function checks(env: SchemaEnv): Hono {
  const { state } = env
  const check = async (c: Context, earlier: readonly StoredSchema[]) => {
    let messages: string[]
    try {
      const candidate = withInherited(env, candidateOf(env, subjectIn(c), await schemaIn(c)))
      checkValid(env, candidate)
      messages = incompatibilitiesOf(env, candidate, earlier)
    } catch (error) {
      const isInvalid = error instanceof RegistryError && error.code === errors.invalidSchema('').code
      if (!isInvalid || !flag(c, 'verbose')) throw error
      messages = [error.message]
    }
    return answer(c, { is_compatible: messages.length === 0, ...(flag(c, 'verbose') && { messages }) })
  }
  return new Hono()
    .post('/:subject/versions', c => check(c, state.activeVersions(subjectIn(c))))
    .post('/:subject/versions/:version', c => {
      const [active, version] = [state.activeVersions(subjectIn(c)), versionIn(c)]
      const found =
        version === 'latest' ? active.slice(-1) : active.filter(stored => stored.version === version)
      if (version !== 'latest' && found.length === 0) throw errors.versionNotFound(version)
      return check(c, found)
    })
}

function settingReads({ state, defaultLevel }: SchemaEnv): Hono {
  /** Whether the request asks for a subject's or context's own setting, rather than the effective one. */
  const needsOwn = (c: Context, owner: string | null): owner is string =>
    owner !== null && qualifiedSubjectOf(owner).context !== globalContext && !flag(c, 'defaultToGlobal')
  return new Hono()
    .get('/config/:subject?', c => {
      const owner = ownerIn(c)
      const effective = state.configFor(owner, defaultLevel)
      if (!needsOwn(c, owner)) return answer(c, effective)
      const own = state.config(owner)
      if (own === null) throw errors.noOwnLevel(owner)
      return answer(c, { ...own, compatibilityLevel: effective.compatibilityLevel })
    })
    .get('/mode/:subject?', c => {
      const owner = ownerIn(c)
      if (needsOwn(c, owner) && state.mode(owner) === null) throw errors.noOwnMode(owner)
      return answer(c, { mode: state.modeFor(owner) })
    })
    .get('/contexts', c =>
      page(
        c,
        ['.', ...state.contexts].filter(name => name.startsWith(c.req.query('contextPrefix') ?? '')),
      ),
    )
}

function page<T>(c: Context, list: readonly T[], shown: (item: T) => unknown = item => item): Response {
  return answer(c, paged(c, list).map(shown))
}

/**
 * Returns a filter for the versions in a response: live versions, deleted versions, or both, as the request
 * asks.
 */
function visibleTo(c: Context): (schema: { readonly deleted: boolean }) => boolean {
  const [withDeleted, onlyDeleted] = [flag(c, 'deleted'), flag(c, 'deletedOnly')]
  return ({ deleted }) => (onlyDeleted ? deleted : withDeleted || !deleted)
}

/** Matches subjects by prefix. `:*:` stands for all contexts. */
function subjectFilter(prefix: string): (name: string) => boolean {
  const wanted = qualifiedSubjectOf(prefix)
  return name => {
    const { context, subject } = qualifiedSubjectOf(name)
    return (wanted.context === '*' || wanted.context === context) && subject.startsWith(wanted.subject)
  }
}
