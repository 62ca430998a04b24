// `npm run release`: builds everything that users can install, smoke-tests each artefact in an empty folder,
// and puts the files into `release/`. tools/release/README.md says what a maintainer does with them.
// `npm run release -- --untried` skips the smoke tests.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { commitFolder } from './branch.ts'
import { packClients } from './clients.ts'
import { type Architecture, buildExecutable } from './executable/build.ts'
import { packKafkajs } from './kafkajs.ts'
import { buildPackage } from './package.ts'
import { publishedPackages, root } from './published.ts'
import { pack, releasedManifest } from './tarball.ts'
import { runSmokeTests } from './tries.ts'
import { Types } from './types.ts'

const branch = 'package'
const architectures: readonly Architecture[] = ['x64', 'arm64']
const into = join(root, 'release')
const work = join(root, 'node_modules', '.cache', 'release', 'work')
const { version } = releasedManifest()

for (const folder of [into, work]) {
  rmSync(folder, { recursive: true, force: true })
  mkdirSync(folder, { recursive: true })
}
console.error(`Building Vivarium ${version} …`)
const built = join(work, 'vivarium')
using types = new Types(publishedPackages())
await buildPackage(join(built, 'lib'), types)
const tarball = pack(built, releasedManifest(), 'README.md', into)
const clients = await packClients(work, types, into)
await packKafkajs(types, into)
const executables = await Promise.all(
  architectures.map(async architecture => {
    const file = join(into, `vivarium-${version}-linux-${architecture}`)
    await buildExecutable(architecture, file)
    return { architecture, file }
  }),
)
const source = execFileSync('git', ['rev-parse', '--short', 'HEAD'], { cwd: root, encoding: 'utf8' }).trim()
const commit = commitFolder(built, root, branch, `Vivarium ${version}, built from ${source}`)

const notes = releaseNotes()
writeFileSync(join(into, 'NOTES.md'), notes)
const artefacts = readdirSync(into).filter(name => name.startsWith('vivarium-'))
writeFileSync(join(into, 'CONTENTS.md'), contents(artefacts))
const sums = [...artefacts, 'CONTENTS.md', 'NOTES.md'].map(name => {
  const sum = createHash('sha256')
    .update(readFileSync(join(into, name)))
    .digest('hex')
  return `${sum}  ${name}\n`
})
writeFileSync(join(into, 'SHA256SUMS'), sums.join(''))

if (!process.argv.includes('--untried')) {
  console.error('Trying each artefact in an empty folder …')
  await runSmokeTests({
    tarball,
    clients,
    executable:
      process.platform === 'linux'
        ? (executables.find(({ architecture }) => architecture === process.arch)?.file ?? null)
        : null,
    gitAddresses: [`git+file://${root}#${branch}`, `git+file://${root}#${source}`],
  })
}
console.log(`${into} has the release, and the branch ${branch} the built package (${commit.slice(0, 9)}).
tools/release/README.md says how to proceed.`)

/** The part of the changelog about this version. */
function releaseNotes(): string {
  const text = readFileSync(join(root, 'CHANGELOG.md'), 'utf8')
  const parts = text.split(/^## /m).slice(1)
  const own = parts.find(part => part.startsWith(`${version} `) || part.startsWith(`${version}\n`))
  if (own === undefined) throw new Error(`CHANGELOG.md has no section "## ${version}". Fix: write it`)
  return `# Vivarium ${own.trim()}\n`
}

/** Lists the files with their sizes, and the packages within them. */
function contents(names: readonly string[]): string {
  const megabytes = (path: string) => `${(statSync(path).size / 1e6).toFixed(1)} MB`
  const licences = readFileSync(join(built, 'lib', 'THIRD-PARTY-LICENSES.txt'), 'utf8')
  const included = [...licences.matchAll(/^(\S+ \d+\.\d+\.\d+\S*): (.*)$/gm)].map(
    ([, name, licence]) => `- ${name} (${licence})`,
  )
  const { dependencies, optionalDependencies } = releasedManifest()
  const needed = Object.entries({ ...dependencies, ...optionalDependencies })
  return `# Contents of Vivarium ${version}

${names.map(name => `- ${name}: ${megabytes(join(into, name))}`).join('\n')}

Built from the commit ${source}. The executables contain Node ${process.versions.node}.

## Our packages

${publishedPackages()
  .map(({ manifest: { name, description } }) => `- ${name}: ${description}`)
  .join('\n')}

## Third-party packages, bundled

${included.join('\n')}

## Third-party packages that npm installs

${needed.map(([name, wanted]) => `- ${name} ${wanted}`).join('\n')}
`
}
