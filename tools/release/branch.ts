import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join, resolve } from 'node:path'

/**
 * Commits the files of a folder to a branch of a repository, without touching its working tree. The branch
 * has its own history. Returns the commit.
 */
export function commitFolder(folder: string, repository: string, branch: string, message: string): string {
  const git = (args: readonly string[], env: NodeJS.ProcessEnv = {}) =>
    execFileSync('git', args, {
      cwd: repository,
      encoding: 'utf8',
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    }).trim()
  const index = join(resolve(repository, git(['rev-parse', '--git-dir'])), 'release-index')
  const env = { GIT_INDEX_FILE: index }
  try {
    git([`--work-tree=${folder}`, 'add', '--all', '--force', '.'], env)
    const tree = git(['write-tree'], env)
    const ref = `refs/heads/${branch}`
    const before = git(['for-each-ref', '--format=%(objectname)', ref])
    const commit = git(['commit-tree', tree, ...(before === '' ? [] : ['-p', before]), '-m', message])
    git(['update-ref', ref, commit])
    return commit
  } finally {
    rmSync(index, { force: true })
  }
}
