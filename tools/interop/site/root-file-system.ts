// The files of a host: a private copy-on-write view of this machine, in which the checkout takes the place of
// the installed package.
import { existsSync, mkdirSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { root } from '../../release/published.ts'
import { quote } from './shell.ts'

/** Where a host's disk is mounted. All other files of a host are in memory. */
export const diskPath = '/var/lib/vivarium'

const compileCache = join(root, 'node_modules', '.cache', 'compiled')

/** The variables of every program on a host. The servers run from their sources. */
export const baseEnv: Readonly<Record<string, string>> = {
  PATH: `/opt/vivarium/bin:${dirname(process.execPath)}:${process.env.PATH}`,
  NODE_COMPILE_CACHE: compileCache,
}

/** The script that makes `folder`, which is empty, the root of a new mount namespace. */
export function rootFileSystem(folder: string, hostsFile: string): string {
  mkdirSync(compileCache, { recursive: true })
  const peers = join(root, 'node_modules', '.cache', 'interop')
  const readOnly = [root, ...(existsSync(peers) ? [realpathSync(peers)] : [])]
  const bind = (from: string, options = 'rbind', to = from) =>
    `mkdir -p root${quote(dirname(to))}; [ -e root${quote(to)} ] || mkdir root${quote(to)}; mount -o ${options} ${quote(from)} root${quote(to)}`
  return `mount -t tmpfs tmpfs ${quote(folder)}
    cd ${quote(folder)}
    mkdir upper work root
    mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
    ${['/proc', '/dev', '/sys'].map(path => bind(path)).join('\n')}
    ${readOnly.map(path => bind(path, 'bind,ro')).join('\n')}
    ${bind(compileCache)}
    ${bind(hostsFile, 'bind', '/etc/hosts')}
    cd root
    pivot_root . mnt
    cd /
    umount --lazy /mnt
    rm -rf /opt/vivarium /etc/vivarium
    mkdir -p ${diskPath} /etc/vivarium /opt/vivarium/bin /opt/vivarium/node_modules/.bin
    [ /usr/bin/node -ef ${quote(process.execPath)} ] || ln -sf ${quote(process.execPath)} /usr/bin/node
    ln -s ${quote(join(root, 'packages/cli/src/bin.ts'))} /opt/vivarium/node_modules/.bin/vivarium
    ln -s ${quote(join(root, 'packages/container/src/main.ts'))} /opt/vivarium/start.mjs
    install ${quote(join(root, 'deploy/docker/tool.sh'))} /opt/vivarium/bin/vivarium`
}
