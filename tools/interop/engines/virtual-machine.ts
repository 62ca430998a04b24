// A Debian machine with its own kernel and systemd as its first process. It runs in QEMU's software
// emulation, so it needs neither KVM nor the machine's cgroups. It has no network, and takes commands over a
// serial line.
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { root } from '../../release/published.ts'
import { program } from '../peers.ts'
import { quote } from '../site/shell.ts'
import { startDocker } from './docker.ts'
import { onMachine } from './sandbox.ts'

/** Reads commands in Base64, one on each line, and ends the output of each command with its exit code. */
const commandServer = `#!/bin/bash
exec <>/dev/ttyS1 >&0 2>&1
stty raw -echo
echo '--exit 0'
while read -r line; do
  bash -eo pipefail -c "$(base64 -d <<<"$line")" </dev/null 2>&1 | cat
  printf '\\n--exit %s\\n' "$PIPESTATUS"
done
`

export class VirtualMachine implements AsyncDisposable {
  readonly #folder: string
  readonly #qemu: ChildProcessByStdio<Writable, Readable, null>
  readonly #exited: Promise<unknown>
  readonly #lines: AsyncIterator<string>

  private constructor(folder: string) {
    const options = {
      accel: 'tcg',
      cpu: 'Nehalem',
      m: '3072',
      nic: 'none',
      display: 'none',
      monitor: 'none',
      // This kernel has NVMe and ext4 built in, so it needs no initrd.
      kernel: globSync(program('qemu', 'boot', 'vmlinuz-*'))[0]!,
      append:
        'root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet mitigations=off no_timer_check systemd.default_timeout_start_sec=1800 systemd.service_watchdogs=0',
      drive: 'file=disk,format=raw,if=none,id=disk,cache=unsafe',
      device: 'nvme,drive=disk,serial=1',
    }
    const args = Object.entries(options).flatMap(([name, value]) => [`-${name}`, value])
    const serialLines = ['-serial', 'file:console.log', '-serial', 'stdio']
    this.#folder = folder
    this.#qemu = spawn('setpriv', ['--pdeathsig=KILL', 'qemu-system-x86_64', ...args, ...serialLines], {
      cwd: folder,
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.#exited = once(this.#qemu, 'exit')
    this.#lines = createInterface(this.#qemu.stdout)[Symbol.asyncIterator]()
  }

  /** Boots a machine with Node, the package in /opt/vivarium, and the units of deploy/systemd. */
  static async start(): Promise<VirtualMachine> {
    const folder = mkdtempSync(join(tmpdir(), 'machine-'))
    await buildDisk(folder)
    const machine = new VirtualMachine(folder)
    await machine.#outputOf('the boot')
    return machine
  }

  /** Runs a line of Bash as root, and returns its output. Fails if any command of the line fails. */
  run(line: string): Promise<string> {
    this.#qemu.stdin.write(`${Buffer.from(line).toString('base64')}\n`)
    return this.#outputOf(line)
  }

  async write(path: string, lines: readonly string[]): Promise<void> {
    await this.run(
      `printf '%s\\n' ${lines.map(quote).join(' ')} | install -D --mode 644 /dev/stdin ${quote(path)}`,
    )
  }

  async #outputOf(command: string): Promise<string> {
    let output = ''
    for (;;) {
      const { done, value } = await this.#lines.next()
      if (done)
        throw new Error(`The machine has stopped:\n${readFileSync(join(this.#folder, 'console.log'))}`)
      if (value === '--exit 0') return output.trim()
      if (value.startsWith('--exit ')) throw new Error(`${command}\nfailed:\n${output}`)
      output += `${value}\n`
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#qemu.kill('SIGKILL')
    await this.#exited
    rmSync(this.#folder, { recursive: true })
  }
}

async function buildDisk(folder: string): Promise<void> {
  writeFileSync(join(folder, 'commands'), commandServer, { mode: 0o755 })
  // The image has the installed package.
  await using sandbox = await startDocker()
  await onMachine(`
    cd ${quote(folder)}
    mkdir root
    tar -xf ${quote(program('docker', 'root.tar'))} -C root
    ${sandbox.enter} docker run --log-driver none --entrypoint tar vivarium -c -C /opt vivarium | tar -x -C root/opt
    cp ${quote(process.execPath)} root/usr/bin/node
    cp commands root/usr/local/bin/
    mkdir -p root/dev
    echo machine >root/etc/hostname
    echo '127.0.0.1 localhost machine' >root/etc/hosts
    : >root/etc/resolv.conf

    units=root/etc/systemd/system
    cp ${quote(root)}/deploy/systemd/*.service $units/
    for unit in docker.service docker.socket containerd.service systemd-logind.service getty.target timers.target; do ln -sf /dev/null $units/$unit; done
    printf '[Service]\\nExecStart=/usr/local/bin/commands\\n' >$units/commands.service
    ln -s ../commands.service $units/multi-user.target.wants/

    mkfs.ext4 -q -d root disk 8G
    rm -rf root`)
}
