// The test site: hosts that share no data files, on a network that a test can break. README.md shows how to
// use it.
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readlinkSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Host } from './host.ts'
import { Router } from './router.ts'
import type { Service } from './service.ts'

const programs = ['unshare', 'nsenter', 'ip', 'iptables', 'tc', 'losetup', 'mkfs.ext4', 'fsfreeze', 'perl']
const marker = 'VIVARIUM_SITE_OUTSIDE'

function isOperator(): boolean {
  const outside = process.env[marker]
  return outside !== undefined && outside !== readlinkSync('/proc/self/ns/net')
}

/**
 * Makes this process the operator's machine, by running its program again, from the start, in new namespaces.
 * So call it before anything else. The process then reaches the hosts by name, and no longer this machine's
 * network. Returns false, or the reason why no site can run here, for the option `skip` of a test.
 */
export function becomeOperator(): string | false {
  if (process.platform !== 'linux' || process.getuid!() !== 0) return 'needs root on Linux'
  if (isOperator()) return false
  const missing = programs.filter(name => spawnSync('sh', ['-c', `command -v ${name}`]).status !== 0)
  if (missing.length > 0) return `needs ${missing.join(', ')}`
  if (spawnSync('unshare', ['--net', '--mount', 'losetup', '--find']).status !== 0)
    return 'needs namespaces and loop devices'
  const command = [
    'unshare',
    '--net',
    '--mount',
    process.execPath,
    ...process.execArgv,
    ...process.argv.slice(1),
  ]
  const env = { ...process.env, [marker]: readlinkSync('/proc/self/ns/net') }
  return process.execve!('/usr/bin/env', ['env', ...command], env)
}

/** A process runs one site at a time. Any number of processes can run theirs at once. */
export class NamespaceSite implements AsyncDisposable {
  /** Named host1, host2, … They reach this process as `operator`. */
  readonly hosts: Host[] = []
  /** A folder on the operator's machine, which is deleted with the site. */
  readonly folder = mkdtempSync(join(tmpdir(), 'vivarium-site-'))
  readonly #router = new Router(this.folder)

  private constructor() {}

  /** The disks are sparse files: they take only the space that is written. */
  static async start({ hosts = 3, diskBytes = 8 * 2 ** 30 } = {}): Promise<NamespaceSite> {
    if (!isOperator()) throw new Error('Call becomeOperator() at the top of the file before you start a site')
    const site = new NamespaceSite()
    try {
      for (let n = 1; n <= hosts; n++)
        site.hosts.push(await Host.start(`host${n}`, site.#router, site.folder, diskBytes))
    } catch (error) {
      await site[Symbol.asyncDispose]()
      throw error
    }
    return site
  }

  hostOf(service: Service): Host {
    return this.hosts.find(host => host.has(service))!
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.hosts.map(host => host[Symbol.asyncDispose]()))
    this.#router[Symbol.dispose]()
    rmSync(this.folder, { recursive: true })
  }
}
