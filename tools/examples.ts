import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { stripTypeScriptTypes } from 'node:module'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('..', import.meta.url))

/** The ports of the cluster on which the examples run. */
export interface Ports {
  readonly zookeeper: number
  readonly kafka: number
}

/** The expected output of each program in examples/readme/. */
export const readmeOutputs: Readonly<Record<string, RegExp>> = {
  coordinate: /10\.0\.0\.7.*shop-1 is the leader/s,
  streams: /^tea: 1$/m,
  testing: /^(?=.*'tea')(?=.*'coffee')/s,
}

/**
 * Compiles the examples on pages of this clone and runs them in a project. An example is a whole program
 * between lines that begin with
 * ```` ```ts ````.
 */
export function runExamples(project: string, pages: readonly string[], ports: Ports, runtime: string): void {
  const files = writeExamples(project, pages)
  assert.notEqual(files.length, 0)
  for (const name of ['kafkajs', 'vitest']) link(project, name)
  compileStrictly(project, files)
  const { NODE_TEST_CONTEXT: _, ...env } = process.env
  for (const file of files) {
    const script = file.replace(/\.mts$/, '.mjs')
    const isForVitest = readFileSync(script, 'utf8').includes("from 'vitest'")
    const program = isForVitest ? [join('node_modules', 'vitest', 'vitest.mjs'), 'run', script] : [script]
    execFileSync(runtime, ['--import', redirection(ports), ...program], {
      cwd: project,
      timeout: 60_000,
      stdio: 'pipe',
      // Examples that are tests must print human-readable output, not output for this test runner.
      env,
    })
  }
}

/**
 * The examples connect to the default ports, which may be in use here: this module redirects them to the
 * test's cluster.
 */
export function redirection({ zookeeper, kafka }: Ports): string {
  return `data:text/javascript,${encodeURIComponent(`
    import { Socket } from 'node:net'
    const { connect } = Socket.prototype
    const moved = { 2181: ${zookeeper}, 9092: ${kafka} }
    Socket.prototype.connect = function (...args) {
      const [options] = [args[0]].flat()
      if (options?.port in moved) options.port = moved[options.port]
      return connect.apply(this, args)
    }`)}`
}

/** Links a package that the examples import and their readers have installed. */
export function link(project: string, name: string): void {
  const linkPath = join(project, 'node_modules', name)
  if (!existsSync(linkPath)) symlinkSync(join(root, 'node_modules', name), linkPath)
}

/** Writes each example to a TypeScript file, and without its types to a JavaScript file. */
function writeExamples(project: string, pages: readonly string[]): string[] {
  return pages.flatMap(path =>
    [...readFileSync(path, 'utf8').matchAll(/^```ts\n([\s\S]*?)^```$/gm)].map(([, code], index) => {
      const name = join(project, `${path.replace(/\W+/g, '-')}-${index + 1}.test`)
      writeFileSync(`${name}.mjs`, stripTypeScriptTypes(code!))
      writeFileSync(`${name}.mts`, code!)
      return `${name}.mts`
    }),
  )
}

/** Type-checks the examples together with the packages' declarations, which must not depend on this clone. */
function compileStrictly(project: string, files: readonly string[]): void {
  const compilerOptions = {
    strict: true,
    noEmit: true,
    target: 'es2025',
    lib: ['es2025', 'esnext.disposable', 'dom'],
    module: 'nodenext',
    types: ['node'],
    typeRoots: [join(root, 'node_modules', '@types')],
  }
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }))
  const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
  try {
    execFileSync(process.execPath, [compiler, '-p', project], { encoding: 'utf8', stdio: 'pipe' })
  } catch (error) {
    assert.fail((error as { stdout: string }).stdout)
  }
}
