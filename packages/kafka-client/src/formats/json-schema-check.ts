import { type Schema, Validator } from '@cfworker/json-schema'

/** The validator lacks draft 6, of which draft 7 is a superset. Draft 7 is also the default of registries. */
const drafts = [
  ['draft-04', '4'],
  ['2019-09', '2019-09'],
  ['2020-12', '2020-12'],
] as const

/**
 * Returns a function that throws a TypeError for JSON text that violates a JSON Schema. `format` is only an
 * annotation, as in the newer drafts.
 */
export function jsonSchemaCheck(schemaText: string): (json: string) => void {
  const { $schema: dialect = '', ...schema } = JSON.parse(schemaText)
  const validator = new Validator(schema as Schema, {
    defaultDraft: drafts.find(([name]) => dialect.includes(name))?.[1] ?? '7',
    formatAssertions: false,
    regExp: compilePattern,
  })
  return json => {
    const { errors } = validator.validate(JSON.parse(json))
    // The errors lead from the whole value to its faulty part. A forbidden field is named by its parent's error.
    const found = errors.findLast(({ keyword }) => keyword !== 'false') ?? errors[0]
    if (found === undefined) return
    const field = fieldAt(found.instanceLocation)
    throw new TypeError(`the schema rejects ${field === '' ? 'the value' : `'${field}'`}: ${found.error}`)
  }
}

/** Converts a JSON Pointer in a URI fragment, such as `#/lines/0`, to `lines.0`. */
function fieldAt(pointer: string): string {
  return decodeURI(pointer).split('/').slice(1).join('.').replaceAll('~1', '/').replaceAll('~0', '~')
}

/** Schemas that were written for Java have escapes, such as `\-`, that Unicode mode refuses. */
function compilePattern(pattern: string): RegExp {
  try {
    return new RegExp(pattern, 'u')
  } catch {
    return new RegExp(pattern)
  }
}
