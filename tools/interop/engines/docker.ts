// Runs Docker in a sandbox, and builds the project's image with it.
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync } from 'node:fs'
import { dirname } from 'node:path'
import { root } from '../../release/published.ts'
import { program } from '../peers.ts'
import { quote } from '../site/shell.ts'
import { onMachine, Sandbox } from './sandbox.ts'

/** A closed port of the sandbox. With this proxy, an engine cannot ask any image registry. */
export const deadProxy = 'http://127.0.0.1:9'

/** Every build is given this name, because each release's Dockerfile names another version of Node. */
const baseImage = 'node:stand-in'

const git = `git -C ${quote(root)}`

/**
 * Starts a sandbox with Docker and the image `vivarium`. The directories deploy/ and config/ are in its root.
 */
export async function startDocker(): Promise<Sandbox> {
  const archive = await imageArchive()
  const sandbox = await startEngine()
  await onMachine(`${sandbox.enter} docker load <${quote(archive)}`)
  await sandbox.copyIn(root, '/', ['deploy', 'config'])
  return sandbox
}

async function startEngine(): Promise<Sandbox> {
  const sandbox = await Sandbox.start()
  await sandbox.startDaemon('docker', [
    'dockerd',
    '--rootless',
    `--http-proxy=${deadProxy}`,
    `--https-proxy=${deadProxy}`,
    '--bip=10.76.0.1/24',
    '--default-address-pool=base=10.75.0.0/16,size=24',
  ])
  await sandbox.until('docker info || { tail /var/log/docker.log; false; }')
  return sandbox
}

/**
 * Returns the path of a file from `docker save` with the image `vivarium` of the working tree, or with the
 * image `vivarium:COMMIT`. An image is built only if its sources have changed. The variable IMAGE_ARCHIVE
 * names a file to use instead of building the working tree.
 */
export async function imageArchive(commit?: string): Promise<string> {
  if (commit === undefined && process.env.IMAGE_ARCHIVE) return process.env.IMAGE_ARCHIVE
  const archive = program('docker', 'images', `${commit ?? (await hashOfSources())}.tar`)
  if (existsSync(archive)) return archive
  await using sandbox = await startEngine()
  await importBaseImage(sandbox)
  const tag = commit === undefined ? 'vivarium' : `vivarium:${commit}`
  const pack = commit === undefined ? packWorkingTree('.') : `${git} archive ${commit}`
  await onMachine(`${pack} | ${sandbox.enter} tar -x --no-same-owner --one-top-level=/source`)
  await sandbox.withNetwork(() =>
    sandbox.run(
      `cd /source; docker build --file deploy/docker/Dockerfile --build-arg BASE=${baseImage} --tag ${tag} .`,
    ),
  )
  mkdirSync(dirname(archive), { recursive: true })
  const partial = `${archive}.${process.pid}`
  await onMachine(`${sandbox.enter} docker save ${tag} >${quote(partial)}`)
  renameSync(partial, archive)
  return archive
}

/**
 * Returns a command that prints a reproducible tar file. Git also lists deleted files, which tar must skip.
 */
function packWorkingTree(pathspecs: string): string {
  return `${git} ls-files -z --cached --others --exclude-standard ${pathspecs} | sort -z |
    tar -c -C ${quote(root)} --mtime=2020-01-01 --ignore-failed-read --null --files-from=-`
}

async function hashOfSources(): Promise<string> {
  const sources = "packages ':!packages/*/test/*' bin config deploy/docker tools/release 'package*.json'"
  return (await onMachine(`${packWorkingTree(sources)} | sha256sum`)).slice(0, 16)
}

/**
 * Makes a stand-in for Docker's `node:slim`: Debian, Node, npm and the user `node`. It reaches npm's registry
 * as this machine does.
 */
async function importBaseImage(sandbox: Sandbox): Promise<void> {
  await sandbox.run('mkdir /base')
  await onMachine(`${sandbox.enter} tar -x -C /base <${quote(program('docker', 'base.tar'))}`)
  await sandbox.copyIn(dirname(process.execPath), '/base/usr/local/bin', ['node'])
  const npm = dirname(dirname(realpathSync(await onMachine('command -v npm'))))
  await sandbox.copyIn(npm, '/base/usr/local/lib/node_modules/npm')
  const instructions = [
    'CMD ["node"]',
    'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
    `ENV npm_config_registry=${await onMachine('npm config get registry')}`,
  ]
  if (process.env.NODE_EXTRA_CA_CERTS) {
    await sandbox.write('/base/etc/authorities.pem', readFileSync(process.env.NODE_EXTRA_CA_CERTS, 'utf8'))
    instructions.push('ENV NODE_EXTRA_CA_CERTS=/etc/authorities.pem')
  }
  await sandbox.run(`
    ln -s ../lib/node_modules/npm/bin/npm-cli.js /base/usr/local/bin/npm
    chroot /base useradd --create-home --uid 1000 node
    tar -c -C /base . | docker import ${instructions.map(line => `--change ${quote(line)}`).join(' ')} - ${baseImage}`)
}
