// Installs programs with the clients of their package registries: Maven, pip, conda and apt.
import { execFile } from 'node:child_process'
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { shortLived } from '../../packages/test-support/src/java.ts'

export const run = promisify(execFile)

/**
 * Downloads `artifacts` with their dependencies, and the `bare` artifacts without. Each has the form
 * `group:id:version[:type[:classifier]]`.
 */
export async function fetchJars(
  into: string,
  artifacts: readonly string[],
  bare: readonly string[] = [],
): Promise<void> {
  await need('java')
  await need('mvn')
  const exclusions =
    '<exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>'
  const dependencies = [...artifacts, ...bare].map(artifact => {
    const [group, id, version, type = 'jar', classifier] = artifact.split(':')
    // An empty classifier would override the one that the type `test-jar` implies.
    const variant = `<type>${type}</type>${classifier ? `<classifier>${classifier}</classifier>` : ''}`
    return `<dependency><groupId>${group}</groupId><artifactId>${id}</artifactId><version>${version}</version>${variant}${bare.includes(artifact) ? exclusions : ''}</dependency>`
  })
  mkdirSync(into, { recursive: true })
  const pom = join(into, 'pom.xml')
  writeFileSync(
    pom,
    `<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>vivarium</groupId><artifactId>interop</artifactId><version>1</version>
<dependencies>${dependencies.join('\n')}</dependencies></project>\n`,
  )
  const args = ['-q', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${into}`]
  const MAVEN_OPTS = [...shortLived, process.env.MAVEN_OPTS ?? ''].join(' ')
  await run('mvn', args, { env: { ...process.env, MAVEN_OPTS } })
}

/**
 * Unpacks Debian packages without installing them: that would start their services, and two syslog daemons
 * conflict.
 */
export async function unpackPackages(into: string, packages: readonly string[]): Promise<void> {
  await need('apt-get')
  mkdirSync(into, { recursive: true })
  await run('apt-get', ['download', '-q', ...(await Promise.all(packages.map(nameOnThisSystem)))], {
    cwd: into,
  })
  await run('sh', ['-c', 'for package in ./*.deb; do dpkg -x "$package" . || exit; done'], { cwd: into })
}

/** Ubuntu 24.04 and Debian 13 have added `t64` to the names of the libraries whose time_t has changed. */
async function nameOnThisSystem(name: string): Promise<string> {
  const { stdout } = await run('apt-cache', ['pkgnames', name])
  return stdout.split('\n').includes(`${name}t64`) ? `${name}t64` : name
}

export async function installConda(into: string, packages: readonly string[]): Promise<void> {
  await need('micromamba')
  await run('micromamba', [
    'create',
    '-y',
    '-q',
    '-p',
    into,
    '--override-channels',
    '-c',
    'conda-forge',
    ...packages,
  ])
}

/** Writes the root file system of a minimal Debian 13 with these packages to a tar file. */
export async function bootstrapDebian(tarFile: string, packages: readonly string[]): Promise<void> {
  const unneeded = ['man', 'locale', 'doc'].map(name => `--dpkgopt=path-exclude=/usr/share/${name}/*`)
  const options = ['--quiet', '--variant=minbase', '--keyring=/usr/share/keyrings', '--skip=output/dev']
  await run('mmdebstrap', [
    ...options,
    ...unneeded,
    '--dpkgopt=force-unsafe-io',
    `--include=${packages}`,
    'trixie',
    tarFile,
  ])
}

export async function installPython(into: string, packages: readonly string[]): Promise<void> {
  await need('python3')
  await run('python3', ['-m', 'venv', into])
  await run(join(into, 'bin', 'pip'), ['install', '--quiet', ...packages])
}

export async function need(command: string): Promise<void> {
  try {
    await run('sh', ['-c', `command -v ${command}`])
  } catch {
    throw new Error(`${command} is not installed`)
  }
}

/** Runs `attempt`. If it fails, installs the Debian package `name`, which needs root, and runs it again. */
export async function needPackage(name: string, attempt: () => Promise<void>): Promise<void> {
  try {
    await attempt()
  } catch (error) {
    if (process.getuid?.() !== 0 || !existsSync('/usr/bin/apt-get'))
      throw new Error(`${(error as Error).message.split('\n')[0]}; install the package ${name}`)
    const install = () => run('apt-get', ['install', '-y', '-q', '--no-install-recommends', name])
    await install().catch(async () => {
      await run('apt-get', ['update', '-q'])
      await install()
    })
    await attempt()
  }
}
