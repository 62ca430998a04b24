// Remembers the client properties that config providers have supplied to this process, so that no error
// message quotes their values.
import type { Property } from '@vivarium/platform'
import { concealInError } from '@vivarium/platform/internal'

const secrets = new Map<string, Property>()

export function rememberSecrets(properties: ReadonlyMap<string, Property>): void {
  for (const [key, property] of properties) if (property.resolved !== undefined) secrets.set(key, property)
}

/** Replaces the remembered values in an error with their references, and returns the same error. */
export function withoutSecrets(error: unknown): unknown {
  return concealInError(error, secrets)
}
