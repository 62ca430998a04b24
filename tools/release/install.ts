import { join } from 'node:path'
import { buildPackage } from './package.ts'
import { createProject } from './projects.ts'
import { publishedPackages } from './published.ts'
import { pack, releasedManifest } from './tarball.ts'
import { Types } from './types.ts'

/** Builds the package `vivarium` in a folder, and installs it into a new project there, whose path it returns. */
export async function buildAndInstall(folder: string): Promise<string> {
  const built = join(folder, 'package')
  using types = new Types(publishedPackages())
  await buildPackage(join(built, 'lib'), types)
  const project = join(folder, 'project')
  createProject(project, { vivarium: `file:${pack(built, releasedManifest(), 'README.md', folder)}` })
  return project
}
