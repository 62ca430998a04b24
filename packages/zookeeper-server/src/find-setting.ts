import { keys } from './settings-keys.ts'
import { tlsKeys } from './tls-settings.ts'

const letters = (name: string) => name.toLowerCase().replace(/[^a-z0-9]/g, '')

/**
 * Returns the setting that is spelt like `name`, ignoring case and separators: `tickTime` for `TICK_TIME`.
 */
export function findSetting(name: string): string | null {
  return [...Object.keys(keys), ...tlsKeys].find(key => letters(key) === letters(name)) ?? null
}
