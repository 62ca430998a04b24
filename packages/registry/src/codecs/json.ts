import { JsonSchema } from '../schemas/json/json-schema.ts'
import type { Codec } from './codec.ts'

/** Stores JSON as it is, if its schema allows it. Reading needs no schema, so only writing parses it. */
export function jsonCodec(schema: string, references: ReadonlyMap<string, string>): Codec {
  let parsed: JsonSchema | undefined
  return {
    kind: 'JSON',
    name: '',
    read: bytes => bytes.toString('utf8'),
    write: json => {
      parsed ??= new JsonSchema(schema, references)
      const problem = parsed.whyInvalid(json)
      if (problem !== null) throw new Error(problem)
      return Buffer.from(json)
    },
  }
}
