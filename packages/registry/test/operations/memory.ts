import type { GivenSchema } from '../../src/operations/candidate.ts'
import type { Change } from '../../src/operations/change.ts'
import { ParsedSchemas } from '../../src/operations/parsed-schemas.ts'
import { register } from '../../src/operations/register.ts'
import type { SchemaEnv } from '../../src/operations/schema-env.ts'
import { type ConfigChange, changeConfig } from '../../src/operations/settings.ts'
import { SchemaState } from '../../src/store/state.ts'

/** The state of a registry without its topic: the records of each change are applied at once. */
export class Memory implements SchemaEnv {
  readonly state = new SchemaState()
  readonly parsed = new ParsedSchemas(this.state)
  readonly defaultLevel = 'BACKWARD'
  readonly warnings: string[] = []

  warn(message: string): void {
    this.warnings.push(message)
  }

  apply<T>({ records, answer }: Change<T>): T {
    for (const record of records) this.state.apply(record)
    return answer
  }

  register(subject: string, given: GivenSchema) {
    return this.apply(register(this, subject, given))
  }

  configure(subject: string | null, change: ConfigChange) {
    return this.apply(changeConfig(this.state, subject, change))
  }
}

export const record = (...fields: object[]) => ({
  schema: JSON.stringify({ type: 'record', name: 'R', fields }),
})
export const proto = (text: string) => ({
  schemaType: 'PROTOBUF' as const,
  schema: `syntax = "proto3"; ${text}`,
})
