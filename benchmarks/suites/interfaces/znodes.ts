// `vivarium zk` beside ZooKeeper's shell, and the client and its recipes beside Curator.
import { fileURLToPath } from 'node:url'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import {
  acquireLock,
  addToCounter,
  addToQueue,
  TreeCache,
  takeFromQueue,
} from '@vivarium/zookeeper-client/recipes'
import { classpath, fetchPeer, whatIs } from '../../../tools/interop/peers.ts'
import { LineProgram } from '../../load/line-program.ts'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { logging, Servers } from '../../rig/servers.ts'
import { has, ours } from '../../rig/sides.ts'
import { compare, type Sides, shell, timed, vivarium } from './workloads.ts'

const childrenEach = 100
const data = Buffer.alloc(100)

type Task = (zk: ZooKeeper, path: string, count: number) => Promise<unknown>

/** CuratorLoad.java has the same tasks. */
const tasks = {
  read: (zk, path, count) => Promise.all(Array.from({ length: count }, () => zk.getData(path))),
  async cache(zk, path) {
    await using _cache = await TreeCache.open(zk, path)
  },
  async lock(zk, path, count) {
    for (let n = 0; n < count; n++) await (await acquireLock(zk, path)).release()
  },
  async count(zk, path, count) {
    for (let n = 0; n < count; n++) await addToCounter(zk, path, 1n)
  },
  async queue(zk, path, count) {
    for (let n = 0; n < count; n++) await addToQueue(zk, path, data)
    let left = count
    for await (const _ of takeFromQueue(zk, path)) if (--left === 0) break
  },
} satisfies Record<string, Task>

export async function* measure(options: Options): AsyncGenerator<Row> {
  await using servers = new Servers(ours)
  const address = `127.0.0.1:${(await servers.startZooKeeper(1)).ports[0]}`
  await using zk = await ZooKeeper.connect(address)
  await using curator = has(options.sides, 'apache') ? await startCurator(address) : null
  const apacheShell = `java ${logging} -cp '${classpath('apache-3.9')}' org.apache.zookeeper.ZooKeeperMain`
  const inShells = (run: (shell: string) => ReturnType<Sides[string]>): Sides => ({
    ours: () => run(`${vivarium} zk -server ${address}`),
    ...(curator && { apache: () => run(`${apacheShell} -server ${address}`) }),
  })
  const inClients = (task: keyof typeof tasks, count: number, pathOf: (side: string) => string): Sides => ({
    ours: () => timed(() => tasks[task](zk, pathOf('ours'), count)),
    ...(curator && { apache: () => timed(() => curator.ask(`${task} ${pathOf('apache')} ${count}`)) }),
  })
  const recipe = (task: keyof typeof tasks) => (count: number) =>
    inClients(task, count, side => `/${task}-${side}`)

  yield* compare(options, {
    size: [500, 'znodes'],
    prepare: async count => ({ count, path: await plant(zk, `/tree-${count}`, count) }),
    workloads: {
      'zk ls -R': ({ path }) => inShells(program => shell(`${program} ls -R ${path}`)),
      'zk deleteall': ({ count }) =>
        inShells(async program => shell(`${program} deleteall ${await plant(zk, '/doomed', count)}`)),
      'ZooKeeper client: read': ({ path, count }) => inClients('read', count, () => path),
      'recipes: fill a cache': ({ path, count }) => inClients('cache', count, () => path),
    },
  })
  yield* compare(options, {
    size: [20, 'times'],
    prepare: count => count,
    workloads: {
      'recipes: lock and release': recipe('lock'),
      'recipes: add to a counter': recipe('count'),
      'recipes: add to a queue and take': recipe('queue'),
    },
  })
}

/** Creates a tree with `count` leaves, and returns its path. */
async function plant(zk: ZooKeeper, path: string, count: number): Promise<string> {
  await zk.create(path, data)
  for (let branch = 0; branch < count / childrenEach; branch++) {
    const leaves = Array.from({ length: childrenEach }, (_, leaf) => `${path}/${branch}/${leaf}`)
    await zk.multi([`${path}/${branch}`, ...leaves].map(path => ({ op: 'create', path, data })))
  }
  return path
}

async function startCurator(address: string): Promise<LineProgram> {
  const problem = await fetchPeer('curator')
  if (problem !== null) throw new Error(`the download of ${whatIs('curator')} failed: ${problem}`)
  const source = fileURLToPath(new URL('../../load/CuratorLoad.java', import.meta.url))
  return LineProgram.start('java', ['-cp', classpath('curator'), source, address])
}
