import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../release/published.ts'

/** Type-checks files with the options of this project, and returns one text for each error. */
export function compile(files: ReadonlyMap<string, string>, compilerOptions: object = {}): string[] {
  // The folder is inside the clone, so that the compiler finds the installed packages.
  const cache = join(root, 'node_modules', '.cache')
  mkdirSync(cache, { recursive: true })
  const cwd = mkdtempSync(join(cache, 'api-'))
  const project = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions,
    include: [],
    files: [...files.keys()],
  }
  try {
    for (const [path, text] of [
      ...files,
      ['tsconfig.json', JSON.stringify(project)],
      ['package.json', '{ "type": "module" }'],
    ] as const) {
      mkdirSync(dirname(join(cwd, path)), { recursive: true })
      writeFileSync(join(cwd, path), text)
    }
    const compiler = join(root, 'node_modules', 'typescript', 'bin', 'tsc')
    const { stdout, stderr, status } = spawnSync(process.execPath, [compiler, '--pretty', 'false'], {
      cwd,
      encoding: 'utf8',
      maxBuffer: 2 ** 26,
    })
    if (status !== 0 && stdout === '') throw new Error(`the compiler failed: ${stderr}`)
    return stdout
      .split(/^(?=\S)/m)
      .map(error => error.trimEnd())
      .filter(error => error !== '')
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
