// Validates request bodies.
import { z } from 'zod'
import { errors, RegistryError } from '../errors.ts'
import type { GivenSchema } from '../operations/candidate.ts'
import type { ConfigChange } from '../operations/settings.ts'
import { schemaTypes } from '../schemas/schema.ts'
import { listIn, rulePhases } from '../store/contracts.ts'
import { levels, type Mode, modes } from '../store/records.ts'

const int32 = z
  .number()
  .int()
  .max(2 ** 31 - 1)
const strings = z.array(z.string())
const scalars = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]))

const metadata = z.looseObject({
  tags: z.record(z.string(), strings).nullish(),
  properties: scalars.nullish(),
  sensitive: strings.nullish(),
})

const rule = z.looseObject({
  name: z.string().nullish(),
  type: z.string().nullish(),
  mode: z.string().nullish(),
  tags: strings.nullish(),
  params: scalars.nullish(),
})

const rules = z.array(rule).nullish()
const ruleSet = z.looseObject({ migrationRules: rules, domainRules: rules, encodingRules: rules })

const noTags = 'is not supported; write the tags into the schema or its metadata'
const schemaBody = z.object({
  schema: z.string().nullish(),
  schemaType: z.string().nullish(),
  references: z.array(z.object({ name: z.string(), subject: z.string(), version: int32.min(-1) })).nullish(),
  metadata: metadata.nullish(),
  ruleSet: ruleSet.nullish(),
  id: int32.nullish(),
  version: int32.nullish(),
  schemaTagsToAdd: z.array(z.unknown()).max(0, noTags).nullish(),
  schemaTagsToRemove: z.array(z.unknown()).max(0, noTags).nullish(),
  propagateSchemaTags: z.literal(false, noTags).nullish(),
})

export function givenSchema(body: unknown): GivenSchema {
  const { schema, schemaType, references, metadata, ruleSet, id, version } = parsed(schemaBody, body)
  const type = schemaTypes.find(candidate => candidate === (schemaType ?? 'AVRO'))
  if (type === undefined)
    throw errors.invalidSchema(`the type ${schemaType} is unknown; use ${schemaTypes.join(', ')}`)
  checkRules(ruleSet)
  return {
    schema: schema ?? '',
    schemaType: type,
    references: references ?? [],
    metadata: metadata ?? undefined,
    ruleSet: ruleSet ?? undefined,
    // Clients send id −1 and version 0 to let the registry choose.
    id: id != null && id >= 0 ? id : undefined,
    version: version === -1 ? 'latest' : version != null && version > 0 ? version : undefined,
  }
}

const configBody = z.strictObject({
  compatibility: z.string().nullish(),
  /** The name of this field in GET responses. */
  compatibilityLevel: z.string().nullish(),
  compatibilityPolicy: z
    .string()
    .toUpperCase()
    .pipe(z.enum(['STRICT', 'LENIENT']))
    .nullish(),
  compatibilityGroup: z.string().nullish(),
  alias: z.string().nullish(),
  normalize: z.boolean().nullish(),
  validateFields: z.boolean().nullish(),
  validateNewSchemas: z.boolean().nullish(),
  validateRules: z.literal(false, 'is not supported; the registry does not run rules').nullish(),
  defaultMetadata: metadata.nullish(),
  overrideMetadata: metadata.nullish(),
  defaultRuleSet: ruleSet.nullish(),
  overrideRuleSet: ruleSet.nullish(),
})

/** Rejects the settings of Confluent's registry that this one lacks, rather than ignoring them. */
export function configChange(body: unknown): ConfigChange {
  const given = Object.entries(body ?? {}).filter(
    ([key, value]) => value !== null || Object.hasOwn(configBody.shape, key),
  )
  const { compatibility, compatibilityLevel, ...others } = parsed(configBody, Object.fromEntries(given))
  checkRules(others.defaultRuleSet)
  checkRules(others.overrideRuleSet)
  const name = compatibility ?? compatibilityLevel ?? compatibility
  if (name == null) return name === null ? { ...others, compatibilityLevel: null } : others
  const level = levels.find(candidate => candidate === name.toUpperCase())
  if (level === undefined) throw errors.invalidLevel()
  return { ...others, compatibilityLevel: level }
}

/** Returns null if the client removes the mode. */
export function modeChange(body: unknown): Mode | null {
  const { mode } = parsed(z.object({ mode: z.string().nullable() }), body)
  const found = mode === null ? null : modes.find(candidate => candidate === mode.toUpperCase())
  if (found === undefined) throw errors.invalidMode()
  return found
}

function checkRules(given: z.output<typeof ruleSet> | null | undefined): void {
  const names = new Set<string>()
  for (const phase of rulePhases)
    for (const { name, type, mode } of listIn(given?.[phase]) as z.output<typeof rule>[]) {
      if (name == null || !/^[\p{L}_][\p{L}\p{N}_-]{0,63}$/u.test(name))
        throw errors.invalidRuleSet(`a rule of ${phase} needs a name of up to 64 letters, digits, _ and -`)
      if (names.size === names.add(name).size) throw errors.invalidRuleSet(`two rules are named ${name}`)
      if (type == null) throw errors.invalidRuleSet(`the rule ${name} has no type`)
      const allowed =
        phase === 'migrationRules' ? ['UPGRADE', 'DOWNGRADE', 'UPDOWN'] : ['WRITE', 'READ', 'WRITEREAD']
      if (!allowed.includes(mode ?? 'WRITEREAD'))
        throw errors.invalidRuleSet(`the mode of ${name} must be ${allowed.join(', ')}`)
    }
}

function parsed<T extends z.ZodType>(schema: T, value: unknown): z.output<T> {
  const result = schema.safeParse(value)
  if (result.success) return result.data
  const [issue] = result.error.issues
  throw new RegistryError(422, `${issue!.path.join('.') || 'The body'}: ${issue!.message}`)
}
