import { dirname, resolve } from 'node:path'

// biome-ignore lint/suspicious/noTemplateCurlyInString: this is the syntax of the setting.
const placeholder = '${configDir}'

/** Resolves a data directory of `zoo.cfg`. It may begin with `${configDir}`, the directory of that file. */
export function resolveDataDirectory(text: string, configFile: string): string {
  return resolve(text.startsWith(placeholder) ? dirname(configFile) + text.slice(placeholder.length) : text)
}
