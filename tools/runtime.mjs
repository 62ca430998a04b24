// The pinned Node that runs this project, and how the setup calls programs. Written in plain JavaScript for
// Node 20.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'

const isWindows = process.platform === 'win32'

export const runtime = join('node_modules', 'node', 'bin', isWindows ? 'node.exe' : 'node')

/** Fetches the pinned Node if `npm install` has not, and exits with advice if it does not run. */
export function demandRuntime() {
  if (!existsSync(runtime)) {
    // The work of the `node` package's install script, which some npm configurations do not run.
    run(process.execPath, ['installArchSpecificPackage.js'], { cwd: join('node_modules', 'node') })
    npm(['rebuild', 'node', '--ignore-scripts'])
  }
  const { status, stderr, error } = spawnSync(runtime, ['--version'], { encoding: 'utf8' })
  if (status === 0) return
  const problem = error?.message ?? stderr.trim()
  const fix = problem.includes('libatomic')
    ? 'install the package libatomic1 (Debian, Ubuntu: apt install libatomic1) or libatomic (Fedora, Red Hat), which Node needs'
    : 'npm install --force'
  console.error(`${runtime} does not run: ${problem}\nFix: ${fix}`)
  process.exit(1)
}

/** Runs npm quietly, on the Node given as `node`. The arguments must need no quotes. */
export function npm(args, { node = process.execPath, ...options } = {}) {
  const all = [...args, '--loglevel=error']
  // On Windows, npm is a batch file, which only a shell can start. Under `npm run`, its program is known.
  const program = process.env.npm_execpath ?? ''
  if (program.endsWith('npm-cli.js')) run(node, [program, ...all], options)
  else run(`npm ${all.join(' ')}`, [], { ...options, shell: true })
}

export function run(command, args, options = {}) {
  const { status, error } = spawnSync(command, args, { stdio: ['ignore', 2, 2], ...options })
  if (status !== 0) {
    console.error(
      `${command} ${args.join(' ')} failed${error ? `: ${error.message}` : ` with exit code ${status}`}`,
    )
    process.exit(1)
  }
}

/** Builds the dashboard's web app. */
export function buildPage() {
  const web = join('packages', 'dashboard', 'src', 'web')
  run(runtime, [join('node_modules', 'vite', 'bin', 'vite.js'), 'build', '--logLevel', 'warn', web])
}
