import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../release/published.ts'
import { program } from './peers.ts'
import { linesOf, type Outcome, runProgram } from './programs.ts'

const timeoutMs = 1_800_000

/** The real Dockerfile, built by Buildah. That needs no container engine and pulls no image; the containers share this machine's network. */
export class Image {
  readonly #storage: readonly string[]
  #container = ''
  #entrypoint: string[] = []

  private constructor(folder: string) {
    this.#storage = ['--storage-driver=vfs', `--root=${folder}/images`, `--runroot=${folder}/run`]
  }

  static async build(folder: string): Promise<Image> {
    const image = new Image(folder)
    await image.#makeBase()
    const file = join(root, 'deploy', 'docker', 'Dockerfile')
    const options = [`--file=${file}`, `--ignorefile=${file}.dockerignore`, '--build-arg=BASE=localhost/base']
    await image.#buildah('build', '--isolation=chroot', '--pull-never', '--tag=vivarium', ...options, root)
    image.#container = await image.#buildah('from', '--pull-never', 'localhost/vivarium')
    const { config } = JSON.parse(await image.#buildah('inspect', '--type=image', 'localhost/vivarium')).OCIv1
    image.#entrypoint = [...config.Entrypoint, ...(config.Cmd ?? [])]
    return image
  }

  /** A base like Docker's `node:slim`: Debian, Node, npm and the user `node`. It reaches the registry as this machine does. */
  async #makeBase(): Promise<void> {
    const base = await this.#buildah('from', 'scratch')
    const copy = (from: string, to: string) => this.#buildah('copy', base, from, to)
    const ask = async (line: string) => linesOf(await runProgram('sh', ['-c', line]))[0]!
    await copy(program('buildah'), '/')
    await copy(process.execPath, '/usr/local/bin/node')
    await copy(dirname(dirname(realpathSync(await ask('command -v npm')))), '/usr/local/lib/node_modules/npm')
    const env = [
      'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin',
      `npm_config_registry=${await ask('npm config get registry')}`,
    ]
    if (process.env.NODE_EXTRA_CA_CERTS) {
      await copy(realpathSync(process.env.NODE_EXTRA_CA_CERTS), '/etc/authorities.pem')
      env.push('NODE_EXTRA_CA_CERTS=/etc/authorities.pem')
    }
    await this.#buildah('config', '--cmd=node', ...env.map(one => `--env=${one}`), base)
    const finish =
      'ln -s ../lib/node_modules/npm/bin/npm-cli.js /usr/local/bin/npm && useradd --create-home --uid 1000 node'
    await this.#buildah('run', '--isolation=chroot', base, '--', 'sh', '-c', finish)
    await this.#buildah('commit', '--rm', '--disable-compression', base, 'base')
  }

  async #buildah(...args: string[]): Promise<string> {
    return linesOf(await runProgram('buildah', [...this.#storage, ...args], { timeoutMs })).join('\n')
  }

  #runArguments(env: Readonly<Record<string, string>>): string[] {
    const variables = Object.entries(env).map(([name, value]) => `--env=${name}=${value}`)
    return [...this.#storage, 'run', '--isolation=chroot', ...variables, this.#container, '--']
  }

  /** Runs a shell command, as a health check or `docker exec` does. */
  exec(line: string, env: Readonly<Record<string, string>> = {}): Promise<Outcome> {
    return runProgram('buildah', [...this.#runArguments(env), 'sh', '-c', line])
  }

  /** Runs the entry point, as `docker run` does. */
  run(env: Readonly<Record<string, string>>, ...command: string[]) {
    const announce = ['sh', '-c', 'echo "pid $$" && exec "$@"', 'sh']
    const child = spawn('buildah', [...this.#runArguments(env), ...announce, ...this.#entrypoint, ...command])
    let output = ''
    for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (output += chunk))
    const exitCode: Promise<number | null> = once(child, 'close').then(([code]) => code)
    return {
      exitCode,
      output: () => output,
      /** Sends SIGTERM, as `docker stop` does. */
      stop(): Promise<number | null> {
        if (child.exitCode === null) process.kill(Number(/^pid (\d+)/m.exec(output)![1]), 'SIGTERM')
        return exitCode
      },
    }
  }
}
