import { getOrInsert } from '@vivarium/platform/internal/base'
import { globalContext, nameOf, qualifiedSubjectOf, referredFrom } from '../subjects.ts'
import { canonicalContract } from './contracts.ts'
import { Deletions } from './deletions.ts'
import { guidOf } from './guid.ts'
import type { Level, Mode, SchemaRecord, StoredConfig, StoredSchema } from './records.ts'

/** The part of a schema that decides whether it gets its own id. */
export type SchemaContent = Pick<
  StoredSchema,
  'schema' | 'schemaType' | 'references' | 'metadata' | 'ruleSet'
>

/** The schemas of one context. Each context has its own schema ids. */
interface Context {
  /** The versions that have an id, the newest last. */
  readonly byId: Map<number, StoredSchema[]>
  /** Schemas that differ only in their type share a guid, and an import can give one schema several ids. */
  readonly idsByGuid: Map<string, Set<number>>
}

/** The state of the registry: all records of its topic, applied in order. */
export class SchemaState {
  readonly deletions = new Deletions()
  readonly #subjects = new Map<string, Map<number, StoredSchema>>()
  readonly #contexts = new Map<string, Context>()
  readonly #named = new Set<string>()
  /** The schemas that reference a version, as `subject version`. */
  readonly #users = new Map<string, Map<string, StoredSchema>>()
  readonly #configs = new Map<string, StoredConfig>()
  readonly #modes = new Map<string, Mode>()

  /** Forgets all records. */
  clear(): void {
    for (const part of [this.#subjects, this.#contexts, this.#named, this.#users, this.#configs, this.#modes])
      part.clear()
    this.deletions.clear()
  }

  /** `timestampMs` is that of the record in the topic. */
  apply(record: SchemaRecord, timestampMs?: number): void {
    const { key, value } = record
    this.deletions.note(record)
    switch (key.keytype) {
      case 'SCHEMA':
        if (value === null) this.#remove(key.subject, key.version)
        else this.#set({ ts: timestampMs, ...withoutNulls(value) } as StoredSchema)
        return
      case 'CONFIG':
        return set(this.#configs, key.subject ?? '', value && configIn(value))
      case 'MODE':
        return set(this.#modes, key.subject ?? '', (value as { mode: Mode } | null)?.mode ?? null)
      case 'CONTEXT':
        if (value === null) this.#named.delete(key.context)
        else this.#named.add(key.context)
        return
      case 'DELETE_SUBJECT':
        for (const schema of this.versions(key.subject))
          if (schema.version <= ((value as { version?: number } | null)?.version ?? 0))
            this.#set({ ...schema, deleted: true })
        return
      case 'CLEAR_SUBJECT':
        for (const subject of this.subjectsWithin(key.subject))
          for (const { version, deleted } of this.versions(subject))
            if (deleted) this.#remove(subject, version)
        return
      case 'NOOP':
    }
  }

  #set(schema: StoredSchema): void {
    const { subject, version, id } = schema
    const context = this.#context(qualifiedSubjectOf(subject).context)
    const others = (context.byId.get(id) ?? []).filter(
      stored => stored.subject !== subject || stored.version !== version,
    )
    // An id never changes its meaning. Confluent's registry ignores such records, too.
    if (others.some(stored => stored.schema !== schema.schema)) return
    this.#remove(subject, version)
    context.byId.set(id, [...others, schema])
    const guid = guidOf(schema)
    context.idsByGuid.set(guid, (context.idsByGuid.get(guid) ?? new Set<number>()).add(id))
    getOrInsert(this.#subjects, subject, () => new Map()).set(version, schema)
    for (const { subject: used, version: of } of schema.references ?? []) {
      const key = `${referredFrom(subject, used)} ${of}`
      getOrInsert(this.#users, key, () => new Map()).set(`${subject} ${version}`, schema)
    }
  }

  #remove(subject: string, version: number): void {
    const versions = this.#subjects.get(subject)
    const schema = versions?.get(version)
    if (versions === undefined || schema === undefined) return
    versions.delete(version)
    if (versions.size === 0) this.#subjects.delete(subject)
    const context = this.#context(qualifiedSubjectOf(subject).context)
    const left = (context.byId.get(schema.id) ?? []).filter(stored => stored !== schema)
    if (left.length > 0) context.byId.set(schema.id, left)
    else {
      context.byId.delete(schema.id)
      const guid = guidOf(schema)
      context.idsByGuid.get(guid)?.delete(schema.id)
      if (context.idsByGuid.get(guid)?.size === 0) context.idsByGuid.delete(guid)
    }
    for (const { subject: used, version: of } of schema.references ?? [])
      this.#users.get(`${referredFrom(subject, used)} ${of}`)?.delete(`${subject} ${version}`)
  }

  #context(name: string): Context {
    return getOrInsert(this.#contexts, name, () => ({ byId: new Map(), idsByGuid: new Map() }))
  }

  /** All subjects with versions, deleted ones included, in the order of their names. */
  get subjects(): readonly string[] {
    return [...this.#subjects.keys()].sort()
  }

  /**
   * Returns the named subject, or all subjects of the named context. An empty name means the whole registry.
   */
  subjectsWithin(name: string): readonly string[] {
    const { context, subject } = qualifiedSubjectOf(name)
    if (subject !== '') return this.#subjects.has(name) ? [name] : []
    return this.subjects.filter(
      subject => context === globalContext || qualifiedSubjectOf(subject).context === context,
    )
  }

  /** Names of the contexts that clients have created. */
  get contexts(): readonly string[] {
    return [...this.#named].sort()
  }

  /** All versions of a subject, deleted ones included, the oldest first. */
  versions(subject: string): readonly StoredSchema[] {
    return [...(this.#subjects.get(subject)?.values() ?? [])].sort((a, b) => a.version - b.version)
  }

  activeVersions(subject: string): readonly StoredSchema[] {
    return this.versions(subject).filter(({ deleted }) => !deleted)
  }

  /** The version −1 is the newest. */
  version(subject: string, version: number): StoredSchema | null {
    if (version === -1) return this.latest(subject)
    return this.#subjects.get(subject)?.get(version) ?? null
  }

  /** The newest version that is not deleted. */
  latest(subject: string): StoredSchema | null {
    return this.versions(subject).findLast(({ deleted }) => !deleted) ?? null
  }

  /** The versions with an id, in a context. */
  withId(context: string, id: number): readonly StoredSchema[] {
    return this.#contexts.get(context)?.byId.get(id) ?? []
  }

  idOf(context: string, content: SchemaContent): number | null {
    return (
      this.#withGuid(context, guidOf(content)).findLast(stored => isSameContent(stored, content))?.id ?? null
    )
  }

  /** One version from each context that has a schema with this guid, the default context first. */
  withGuid(guid: string): readonly StoredSchema[] {
    return [...this.#contexts.keys()].sort().flatMap(context => this.#withGuid(context, guid).slice(-1))
  }

  #withGuid(context: string, guid: string): StoredSchema[] {
    return [...(this.#contexts.get(context)?.idsByGuid.get(guid) ?? [])].flatMap(id =>
      this.withId(context, id).slice(0, 1),
    )
  }

  /** The id for the next new schema of a context. */
  nextId(context: string): number {
    return this.deletions.highestId(context) + 1
  }

  /** The schemas that refer to a version. */
  referencedBy(subject: string, version: number): readonly StoredSchema[] {
    return [...(this.#users.get(`${subject} ${version}`)?.values() ?? [])]
  }

  /** The settings of exactly this subject or context; null if it has none. */
  config(name: string | null): StoredConfig | null {
    return this.#configs.get(name ?? '') ?? null
  }

  mode(name: string | null): Mode | null {
    return this.#modes.get(name ?? '') ?? null
  }

  /** The subjects and contexts that have a mode. The name of the default context is empty. */
  get modeOwners(): readonly string[] {
    return [...this.#modes.keys()]
  }

  /** The names that stand for other subjects. */
  get aliases(): readonly string[] {
    return [...this.#configs.keys()].filter(name => this.aliasOf(name) !== null).sort()
  }

  /** The subject that a name stands for; null if it is not an alias. */
  aliasOf(name: string): string | null {
    const qualified = qualifiedSubjectOf(name)
    const alias = qualified.subject === '' ? undefined : this.config(nameOf(qualified))?.alias
    return alias ? referredFrom(name, alias) : null
  }

  /** The effective configuration of a subject: its own, else that of its context, else the global one. */
  configFor(name: string | null, defaultLevel: Level): StoredConfig & { readonly compatibilityLevel: Level } {
    const [own, ...outer] = settingNames(name).map(scope => this.config(scope))
    const { alias, ...inherited } = Object.assign({}, ...outer.reverse())
    return { compatibilityLevel: defaultLevel, ...inherited, ...own }
  }

  modeFor(name: string | null): Mode {
    return (
      settingNames(name)
        .map(scope => this.mode(scope))
        .find(mode => mode !== null) ?? 'READWRITE'
    )
  }
}

/**
 * The names under which a subject's settings may be stored, most specific first. The name of the default
 * context is empty.
 */
function settingNames(name: string | null): string[] {
  const qualified = qualifiedSubjectOf(name ?? '')
  return [...new Set([nameOf(qualified), nameOf({ ...qualified, subject: '' }), `:${globalContext}:`])]
}

function set<T>(map: Map<string, T>, key: string, value: T | null): void {
  if (value === null) map.delete(key)
  else map.set(key, value)
}

/** Confluent's registry writes null for some fields that have no value. */
function withoutNulls(value: object): object {
  return Object.fromEntries(Object.entries(value).filter(([, fieldValue]) => fieldValue !== null))
}

function configIn(value: object): StoredConfig {
  return withoutNulls({ ...value, subject: null, offset: null, ts: null })
}

/** Whether two schemas can share an id. */
export function isSameContent(a: SchemaContent, b: SchemaContent): boolean {
  const restOf = ({ schemaType = 'AVRO', references = [], ...contract }: SchemaContent) =>
    JSON.stringify([
      schemaType,
      references.map(({ name, subject, version }) => [name, subject, version]),
      canonicalContract(contract),
    ])
  return a.schema === b.schema && restOf(a) === restOf(b)
}
