import { execFileSync } from 'node:child_process'

/**
 * Separates Node's flags from the paths among them. `--test-name-pattern orders` becomes
 * `--test-name-pattern=orders`.
 */
export function splitArguments(words: readonly string[]): { flags: string[]; paths: string[] } {
  const flags: string[] = []
  const paths: string[] = []
  const help = words.some(word => word.startsWith('-'))
    ? execFileSync(process.execPath, ['--help'], { encoding: 'utf8' })
    : ''
  const rest = [...words]
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (!word.startsWith('-')) paths.push(word)
    else flags.push(help.includes(` ${word}=...`) ? `${word}=${rest.shift() ?? ''}` : word)
  }
  return { flags, paths }
}

/** Whether a flag needs all files in one call of `node --test`, with Node's own report. */
export function needsOwnReport(flag: string): boolean {
  return /^--(watch|inspect|experimental-test-coverage|test-(reporter|isolation|rerun-failures))/.test(flag)
}
