import { undeletableAmong } from '@vivarium/backup/internal/znode-rehearsal'
import { errorCode, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { dryRunNotice } from '../tool/conventions.ts'
import type { Context, ShellCommand } from './command.ts'
import { ShellError, UsageError, unlessMissing } from './errors.ts'
import { hexDump, listText, parseAcl, statLines } from './format.ts'
import { numberOf, versionOf } from './options.ts'
import { Refusals } from './refusals.ts'

/** Maximum number of concurrent requests when reading or changing a subtree. */
const batchSize = 1000

const create: ShellCommand = {
  name: 'create',
  usage: '[-s] [-e] [-c] [-t ttl] path [data] [acl]',
  about:
    'create a znode (-s sequential, -e ephemeral, -c container, -t deleted after this many ms without change)',
  switches: ['s', 'e', 'c'],
  values: ['t'],
  async run({ switches, values, words }, { zk, found, say }) {
    const [path, data, acl] = words
    const [isSequential, isEphemeral, isContainer] = [switches.has('s'), switches.has('e'), switches.has('c')]
    const ttl = values.get('t')
    if (isContainer && (isSequential || isEphemeral)) {
      throw new ShellError(
        '-c cannot be combined with -s or -e. Containers cannot be ephemeral or sequential.',
      )
    }
    if (ttl !== undefined && isEphemeral) throw new ShellError('TTLs cannot be used with Ephemeral znodes')
    if (ttl !== undefined && isContainer) throw new ShellError('TTLs cannot be used with Container znodes')
    const lifetime = isEphemeral ? 'ephemeral' : 'persistent'
    const created = await zk.create(path!, data ?? null, {
      mode: isContainer ? 'container' : isSequential ? `${lifetime}-sequential` : lifetime,
      ttlMs: ttl === undefined ? undefined : numberOf(ttl, '-t'),
      acl: acl === undefined ? undefined : aclOf(acl),
    })
    found({ path: created.path, stat: created.stat })
    say(`Created ${created.path}`)
  },
}

export function aclOf(text: string) {
  try {
    return parseAcl(text)
  } catch (error) {
    throw new ShellError((error as Error).message)
  }
}

const get: ShellCommand = {
  name: 'get',
  usage: '[-s] [-w] [-b] [-x] path',
  about: 'print the data (-s with stat, -w watch, -b in base64, -x in hexadecimal)',
  switches: ['s', 'w', 'b', 'x'],
  async run({ switches, words }, { zk, print, found, watcher }) {
    const { data, stat } = await zk.getData(words[0]!, { watch: switches.has('w') ? watcher : undefined })
    found({ data: data?.toString(switches.has('b') ? 'base64' : 'utf8') ?? null, stat })
    if (data === null) print('null')
    else if (switches.has('x')) print(hexDump(data))
    else print(data.toString(switches.has('b') ? 'base64' : 'utf8'))
    if (switches.has('s')) print(statLines(stat))
  },
}

const set: ShellCommand = {
  name: 'set',
  usage: 'path data [-s] [-v version] [-b]',
  about: 'replace the data (-v only if it has this version, -b data is base64, -s print the stat)',
  switches: ['s', 'b'],
  values: ['v'],
  minWords: 2,
  async run(args, { zk, print, found }) {
    const [path, text] = args.words
    const data = Buffer.from(text!, args.switches.has('b') ? 'base64' : 'utf8')
    const stat = await zk.setData(path!, data, versionOf(args, 2))
    found({ stat })
    if (args.switches.has('s')) print(statLines(stat))
  },
}

const ls: ShellCommand = {
  name: 'ls',
  usage: '[-s] [-w] [-R] path',
  about: 'print the names of the children (-R all paths below, -s with stat, -w watch)',
  switches: ['s', 'w', 'R'],
  async run({ switches, words }, { zk, print, found, watcher }) {
    const path = words[0]!
    if (switches.has('R')) {
      const refusals = new Refusals()
      const paths = await subtree(zk, path, refusals)
      found({ paths: [...paths].sort() })
      // Sort the slash before all other characters, so that children come directly after their parent.
      const key = (at: string) => at.replaceAll('/', '\0')
      print(paths.sort((a, b) => (key(a) < key(b) ? -1 : 1)).join('\n'))
      return refusals.throwIfAny('The list is incomplete. It lacks')
    }
    const { children, stat } = await zk.getChildren(path, { watch: switches.has('w') ? watcher : undefined })
    found({ children: children.sort(), stat })
    print(listText(children))
    if (switches.has('s')) print(statLines(stat))
  },
}

const stat: ShellCommand = {
  name: 'stat',
  usage: '[-w] path',
  about: 'print the stat (-w watch)',
  switches: ['w'],
  async run({ switches, words }, { zk, print, found, watcher }) {
    const path = words[0]!
    const stat = await zk.exists(path, { watch: switches.has('w') ? watcher : undefined })
    if (stat === null) throw new ZooKeeperError(errorCode.NONODE, path)
    found({ stat })
    print(statLines(stat))
  },
}

const remove: ShellCommand = {
  name: 'delete',
  usage: '[-v version] path',
  about: 'delete a znode without children (-v only if it has this version)',
  switches: ['dry-run'],
  values: ['v'],
  async run(args, context) {
    const [path, version] = [args.words[0]!, versionOf(args, 1)]
    if (!args.switches.has('dry-run')) return context.zk.delete(path, version)
    const { stat } = await context.zk.getChildren(path)
    if (version !== -1 && version !== stat.version)
      throw new ShellError(`Could not delete ${path}: its version is ${stat.version}`)
    if (stat.numChildren > 0) throw new ShellError(`Could not delete ${path}: it has children`)
    printDryRun([path], context)
  },
}

function printDryRun(paths: readonly string[], { print, found, say }: Context): void {
  found({ paths, isDryRun: true })
  for (const path of paths) print(path)
  say(`${dryRunNotice} Without --dry-run, the znodes above would be deleted.`)
}

const removeAll: ShellCommand = {
  name: 'deleteall',
  usage: 'path [-b batch size]',
  about: 'delete a znode and everything below it (-b number of parallel deletes)',
  switches: ['dry-run'],
  values: ['b'],
  async run({ switches, values, words }, context) {
    const { zk } = context
    const concurrency = numberOf(values.get('b') ?? String(batchSize), '-b')
    if (concurrency < 1) throw new UsageError('-b takes a positive number')
    const paths = await subtree(zk, words[0]!)
    const denied = (await undeletableAmong(zk, paths)).map(
      path => `\n  ${path} (its parent's ACL forbids it)`,
    )
    if (denied.length > 0)
      throw new ShellError(
        `Failed to delete some node(s) in the subtree! Nothing was deleted, because of:${denied.join('')}`,
      )
    if (switches.has('dry-run')) return printDryRun(paths, context)
    // The list has parents before their children, but children must be deleted first.
    paths.reverse()
    const refusals = new Refusals()
    for (let at = 0; at < paths.length; at += concurrency) {
      const batch = paths.slice(at, at + concurrency)
      await Promise.all(batch.map(path => refusals.during(unlessMissing(zk.delete(path)), path)))
    }
    refusals.throwIfAny('Failed to delete some node(s) in the subtree! These remain')
  },
}

/**
 * Lists a path and everything below it, parents first. Rejects if the path does not exist. With `refusals`, a
 * znode whose children may not be listed is noted there, and does not end the search.
 */
export async function subtree(zk: ZooKeeper, root: string, refusals?: Refusals): Promise<string[]> {
  const list = async (path: string) => {
    const request = childrenOf(zk, path, path !== root)
    return (await (refusals?.during(request, `the znodes below ${path}`) ?? request)) ?? []
  }
  const paths = [root]
  for (let at = 0; at < paths.length; ) {
    const batch = paths.slice(at, at + batchSize)
    const answers = await Promise.all(batch.map(list))
    for (const [index, children] of answers.entries()) {
      const prefix = batch[index] === '/' ? '/' : `${batch[index]}/`
      for (const child of children) paths.push(prefix + child)
    }
    at += batch.length
  }
  return paths
}

async function childrenOf(zk: ZooKeeper, path: string, mayBeMissing: boolean): Promise<string[]> {
  const request = zk.getChildren(path)
  return (await (mayBeMissing ? unlessMissing(request) : request))?.children ?? []
}

const sync: ShellCommand = {
  name: 'sync',
  usage: 'path',
  about: 'wait until the server has caught up with the leader',
  async run({ words }, { zk, print }) {
    await zk.sync(words[0]!)
    print('Sync is OK')
  },
}

const getEphemerals: ShellCommand = {
  name: 'getEphemerals',
  usage: 'path',
  about: 'print the ephemeral znodes of this session, or only those below a path',
  minWords: 0,
  async run({ words }, { zk, print, found }) {
    const paths = (await zk.getEphemerals(words[0] ?? '/')).sort()
    found({ paths })
    print(listText(paths))
  },
}

const getAllChildrenNumber: ShellCommand = {
  name: 'getAllChildrenNumber',
  usage: 'path',
  about: 'print the number of znodes below a path',
  async run({ words }, { zk, print, found }) {
    const count = await zk.getAllChildrenNumber(words[0]!)
    found({ count })
    print(String(count))
  },
}

export const znodeCommands: readonly ShellCommand[] = [
  create,
  get,
  set,
  ls,
  stat,
  remove,
  removeAll,
  sync,
  getEphemerals,
  getAllChildrenNumber,
]
