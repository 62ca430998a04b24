/**
 * A Debian system in user, mount, network, PID, IPC and UTS namespaces of its own, in which real container
 * engines run.
 *
 * Docker and Kubernetes rewrite firewall rules, mounts and kernel settings. The root of a sandbox is an
 * unprivileged user of the machine, so these changes either stay in the namespaces or are refused.
 *
 * Invariants:
 * - A sandbox has no route to the outside, except during `withNetwork`.
 * - A sandbox sees no files of the machine. Files travel through pipes.
 * - All processes of a sandbox end with the test's process, which holds the input of the first process.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { chownSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fetchPeer, type PeerName, program, whatIs } from '../peers.ts'
import { linesOf, type Outcome, pathOf, runProgram } from '../programs.ts'
import { quote } from '../site/shell.ts'

/** The id on the machine of the sandbox's root. */
const firstUserId = 1_000_000
/** This timeout only ends a command that hangs. */
const timeoutMs = 1_800_000

/**
 * Downloads what a scenario needs. Returns the value for its `skip` option: false, or why it cannot run here.
 */
export async function prepareEngines(...peers: PeerName[]): Promise<string | false> {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return 'the real engines need root on Linux'
  const probe = await runProgram('unshare', [
    '--user',
    '--map-root-user',
    '--net',
    '--pid',
    '--fork',
    '--mount-proc',
    'true',
  ])
  if (probe.exitCode !== 0) return `this machine does not allow user namespaces: ${probe.stderr.trim()}`
  for (const peer of ['docker', ...peers] as const) {
    const problem = await fetchPeer(peer)
    if (problem !== null) return `not installed: ${whatIs(peer)} (${problem})`
  }
  return false
}

/**
 * Runs a line of Bash on the machine itself, and returns its output. Fails if any command of the line fails.
 */
export async function onMachine(line: string): Promise<string> {
  return linesOf(await runProgram('bash', ['-eo', 'pipefail', '-c', line], { timeoutMs })).join('\n')
}

export class Sandbox implements AsyncDisposable {
  /** The words that make a command of the machine's shell run in the sandbox. */
  readonly enter: string
  readonly #root: string
  readonly #pid: number
  readonly #init: ChildProcess

  private constructor(root: string, init: ChildProcess, pid: number) {
    this.#root = root
    this.#init = init
    this.#pid = pid
    const variables = 'HOME=/root LANG=C.UTF-8 PATH=/usr/local/bin:/usr/sbin:/usr/bin'
    this.enter = `nsenter --target ${pid} --user --mount --net --pid --ipc --uts /usr/bin/env -i ${variables}`
  }

  static async start(): Promise<Sandbox> {
    const root = mkdtempSync(join(tmpdir(), 'sandbox-'))
    chownSync(root, firstUserId, firstUserId)
    // Only a process outside a user namespace can map a range of ids into that namespace.
    const holder = await spawnUntilOutput('unshare', ['--user', 'sh', '-c', 'echo ready; exec cat'])
    try {
      for (const map of ['uid_map', 'gid_map'])
        writeFileSync(`/proc/${holder.pid}/${map}`, `0 ${firstUserId} 65536`)
      const asItsRoot = ['--target', String(holder.pid), '--user']
      await onMachine(
        `cd /; nsenter ${asItsRoot.join(' ')} tar -x -C ${quote(root)} <${quote(program('docker', 'root.tar'))}`,
      )
      const unshare = ['unshare', '--mount', '--net', '--pid', '--ipc', '--uts', '--fork', '--kill-child']
      const script = readFileSync(pathOf('engines/init.sh'), 'utf8')
      const init = await spawnUntilOutput('nsenter', [
        ...asItsRoot,
        ...unshare,
        'bash',
        '-c',
        script,
        'init',
        root,
      ])
      return new Sandbox(root, init, Number(await onMachine(`pgrep --parent ${init.pid}`)))
    } catch (error) {
      await rm(root, { recursive: true })
      throw error
    } finally {
      holder.kill()
    }
  }

  /** Runs a line of Bash in the sandbox. */
  attempt(line: string, input = ''): Promise<Outcome> {
    const [nsenter, ...args] = this.enter.split(' ')
    return runProgram(nsenter!, [...args, 'bash', '--norc', '-eo', 'pipefail', '-c', line], {
      input,
      timeoutMs,
    })
  }

  /** Runs a line of Bash in the sandbox, and returns its output. Fails if any command of the line fails. */
  async run(line: string, input = ''): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(line, input)
    if (exitCode !== 0)
      throw new Error(`${line}\nexited with ${exitCode}:\n${stdout.slice(-4000)}${stderr.slice(-4000)}`)
    return stdout.trimEnd()
  }

  /** Repeats a line until the line succeeds, and returns its output. */
  async until(line: string): Promise<string> {
    for (const deadlineMs = performance.now() + 600_000; performance.now() < deadlineMs; await delay(2_000)) {
      const { exitCode, stdout } = await this.attempt(line)
      if (exitCode === 0) return stdout.trimEnd()
    }
    return this.run(line)
  }

  /** Starts a program that runs until the sandbox ends. Its output goes to `/var/log/NAME.log`. */
  async startDaemon(name: string, words: readonly string[]): Promise<void> {
    await this.run(`setsid ${words.map(quote).join(' ')} >/var/log/${name}.log 2>&1 </dev/null &`)
  }

  /** Writes text, or an object as JSON, to a file. */
  async write(path: string, content: string | object): Promise<void> {
    const text = typeof content === 'string' ? content : JSON.stringify(content)
    await this.run(`mkdir -p ${quote(dirname(path))}; cat >${quote(path)}`, text)
  }

  /**
   * Copies files from a directory of the machine; by default all files. Links are replaced with their
   * targets.
   */
  async copyIn(from: string, to: string, names: readonly string[] = ['.']): Promise<void> {
    await this.run(`mkdir -p ${quote(to)}`)
    await onMachine(
      `tar -c --dereference -C ${quote(from)} ${names.map(quote).join(' ')} | ${this.enter} tar -x --no-same-owner -C ${quote(to)}`,
    )
  }

  /**
   * Lets the sandbox reach the package registries while `task` runs. The machine's loopback stays
   * unreachable.
   */
  async withNetwork<T>(task: () => Promise<T>): Promise<T> {
    const options = [
      '--configure',
      '--mtu=65520',
      '--disable-host-loopback',
      '--exit-fd=0',
      '--netns-type=path',
    ]
    const slirp = spawn('slirp4netns', [...options, `/proc/${this.#pid}/ns/net`, 'tap0'], {
      stdio: ['pipe', 'ignore', 'ignore'],
    })
    const exited = once(slirp, 'exit')
    try {
      await this.until('ip route | grep "default.*tap0"')
      return await task()
    } finally {
      slirp.kill()
      await exited
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#init.exitCode === null && this.#init.signalCode === null) {
      this.#init.stdin!.end()
      await once(this.#init, 'exit')
    }
    await onMachine(`rm -rf --one-file-system ${quote(this.#root)}`)
  }
}

/** Starts a program, and waits for its first output. Rejects if the program exits before that. */
function spawnUntilOutput(file: string, args: readonly string[]): Promise<ChildProcess> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, { cwd: '/', detached: true })
    let errors = ''
    child.stderr.on('data', chunk => (errors += chunk))
    child.stdout.once('data', () => resolve(child))
    child.once('error', reject)
    child.once('close', () => reject(new Error(`The sandbox could not start: ${errors}`)))
  })
}
