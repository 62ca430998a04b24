import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { shortLived } from '../../packages/test-support/src/java.ts'
import { classpath, type PeerName, program } from './peers.ts'

export interface Outcome {
  exitCode: number
  stdout: string
  stderr: string
}

interface ProgramOptions {
  input?: string
  timeoutMs?: number
  cwd?: string
  env?: NodeJS.ProcessEnv
}

/** Runs a program until it exits. If it has to be killed after the timeout, the exit code is −1. */
export function runProgram(
  file: string,
  args: readonly string[],
  { input = '', timeoutMs = 120_000, ...options }: ProgramOptions = {},
): Promise<Outcome> {
  return new Promise(resolve => {
    const child = execFile(
      file,
      args,
      { timeout: timeoutMs, maxBuffer: 64 * 1024 * 1024, ...options },
      (error, stdout, stderr) => {
        const exitCode = error === null ? 0 : typeof error.code === 'number' ? error.code : -1
        resolve({ exitCode, stdout, stderr })
      },
    )
    // A program may exit without reading its input (EPIPE). Its exit code is the result.
    child.stdin?.on('error', () => {}).end(input)
  })
}

/** Runs a class of Apache's with `java`. */
export function java(
  peer: PeerName,
  mainClass: string,
  args: readonly string[],
  options?: Pick<ProgramOptions, 'input' | 'timeoutMs'>,
): Promise<Outcome> {
  return runProgram('java', [...shortLived, '-Xmx256m', '-cp', classpath(peer), mainClass, ...args], options)
}

/** Runs one of the Python programs in `programs/`. */
export function python(script: string, ...args: string[]): Promise<Outcome> {
  return runProgram(program('python', 'bin', 'python'), [pathOf(`programs/${script}`), ...args])
}

/** The lines that a program printed. Fails if its exit code is not 0. */
export function linesOf({ exitCode, stdout, stderr }: Outcome): string[] {
  assert.equal(exitCode, 0, `${stdout}\n${stderr}`)
  return stdout.split('\n').filter(line => line !== '')
}

/** A program that prints one line per completed step, and runs until its standard input ends. */
export class Worker implements AsyncDisposable {
  readonly lines: string[] = []
  readonly #child
  readonly #exit: Promise<number | null>
  #rest = ''
  #errors = ''

  constructor(file: string, args: readonly string[]) {
    this.#child = spawn(file, args)
    this.#child.stdout.on('data', (text: Buffer) => {
      const lines = (this.#rest + text).split('\n')
      this.#rest = lines.pop()!
      this.lines.push(...lines)
    })
    this.#child.stderr.on('data', (text: Buffer) => {
      this.#errors = (this.#errors + text).slice(-4000)
    })
    this.#exit = new Promise(resolve => this.#child.once('exit', resolve))
  }

  get pid(): number {
    return this.#child.pid!
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null
  }

  /** Gives the program a line of input. */
  tell(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  /** Closes the program's input, waits for its exit, and fails if the exit code is not 0. */
  async stop(): Promise<void> {
    this.#child.stdin.end('stop\n')
    assert.equal(await this.#exit, 0, this.#errors)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGKILL')
    await this.#exit
  }
}

/** Resolves a path against `tools/interop`, wherever the caller is. */
export function pathOf(name: string): string {
  return fileURLToPath(new URL(name, import.meta.url))
}
