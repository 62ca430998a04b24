import { root } from '../../release/published.ts'
import { runProgram } from '../programs.ts'
import { quote } from '../site/shell.ts'
import { imageArchive } from './docker.ts'
import { loadImage } from './kubernetes.ts'
import { onMachine, type Sandbox } from './sandbox.ts'

/** The commit of the last release, from which the scenarios upgrade. */
export const lastRelease = '1758b723'

/** Whether this clone has the commit. A shallow clone does not. */
export async function hasRelease(commit: string): Promise<boolean> {
  return (await runProgram('git', ['-C', root, 'cat-file', '-e', commit])).exitCode === 0
}

/** Gives a sandbox the image of an earlier release under the tag `commit`, and its chart in `/earlier`. */
export async function loadRelease(sandbox: Sandbox, commit: string): Promise<void> {
  await loadImage(sandbox, await imageArchive(commit))
  await onMachine(
    `git -C ${quote(root)} archive ${commit}:deploy/helm | ${sandbox.enter} tar -x --one-top-level=/earlier`,
  )
}
