// Runs a Node program as if it were in a container with a memory limit, without changing this machine's cgroups.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { promisify } from 'node:util'

const execute = promisify(execFile)

/** V8 sizes its heap by these files, which the program sees in a mount namespace of its own. */
const showLimit = `
  mount -t tmpfs tmpfs /sys/fs/cgroup
  own=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)
  mkdir -p /sys/fs/cgroup/memory "$own"
  for file in memory/memory.limit_in_bytes memory/memory.soft_limit_in_bytes; do echo "$0" > "/sys/fs/cgroup/$file"; done
  for file in memory.max memory.high; do echo "$0" > "$own/$file"; done
  exec "$@"`

/**
 * Returns the program's output, or null if it has run out of memory. It is killed when its resident memory exceeds the
 * limit. That is stricter than a cgroup, which can reclaim the pages of Node's executable.
 */
export async function runWithin(limitMb: number, args: readonly string[]): Promise<string | null> {
  const shell = ['sh', '-ec', showLimit, `${limitMb * 2 ** 20}`]
  const running = execute('unshare', ['--map-root-user', '--mount', ...shell, process.execPath, ...args])
  const { child } = running
  const watch = setInterval(() => {
    const [, peakKb = 0] = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? []
    if (Number(peakKb) / 1024 > limitMb) child.kill('SIGKILL')
  }, 50)
  child.once('exit', () => clearInterval(watch))
  try {
    return (await running).stdout
  } catch (error) {
    const { signal, stderr } = error as { signal?: string; stderr?: string }
    if (signal === 'SIGKILL' || stderr?.includes('heap out of memory')) return null
    throw error
  }
}
