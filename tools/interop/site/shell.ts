import { execFileSync } from 'node:child_process'

/**
 * Runs a script that sets something up, and throws if one of its commands fails. With `pid`, it runs in that
 * process's namespaces.
 */
export function shell(script: string, pid: number | null = null): string {
  const command = [...(pid === null ? [] : enter(pid)), 'sh', '-ec', script]
  return execFileSync(command[0]!, command.slice(1), { encoding: 'utf8', stdio: 'pipe' })
}

/** The prefix that runs a command in the namespaces of a process. The command keeps the pid of the prefix. */
export function enter(pid: number): string[] {
  return ['nsenter', `--target=${pid}`, '--net', '--mount', '--uts', '--']
}

export function quote(word: string): string {
  return `'${word.replaceAll("'", `'\\''`)}'`
}
