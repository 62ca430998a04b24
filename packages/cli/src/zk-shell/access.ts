import type { ShellCommand } from './command.ts'
import { unlessMissing } from './errors.ts'
import { aclLines, statLines } from './format.ts'
import { versionOf } from './options.ts'
import { Refusals } from './refusals.ts'
import { aclOf, subtree } from './znodes.ts'

const getAcl: ShellCommand = {
  name: 'getAcl',
  usage: '[-s] path',
  about: 'print the ACL (-s with stat)',
  switches: ['s'],
  async run({ switches, words }, { zk, print, found }) {
    const { acl, stat } = await zk.getAcl(words[0]!)
    found({ acl, stat })
    print(aclLines(acl))
    if (switches.has('s')) print(statLines(stat))
  },
}

const setAcl: ShellCommand = {
  name: 'setAcl',
  usage: '[-s] [-v version] [-R] path acl',
  about: 'set the ACL: scheme:id:cdrwa,… (-R also of all znodes below, -v only if the ACL has this version)',
  switches: ['s', 'R'],
  values: ['v'],
  minWords: 2,
  async run(args, { zk, print, found }) {
    const path = args.words[0]!
    const acl = aclOf(args.words[1]!)
    const version = versionOf(args, 2)
    if (args.switches.has('R')) {
      const refusals = new Refusals()
      for (const below of await subtree(zk, path, refusals))
        await refusals.during(unlessMissing(zk.setAcl(below, acl, version)), below)
      return refusals.throwIfAny('These keep their old ACL')
    }
    const stat = await zk.setAcl(path, acl, version)
    found({ stat })
    if (args.switches.has('s')) print(statLines(stat))
  },
}

const addauth: ShellCommand = {
  name: 'addauth',
  usage: 'scheme auth',
  about: 'add an identity, such as: addauth digest user:password',
  takesPath: false,
  run: ({ words }, { zk }) => zk.addAuth(words[0]!, words[1] ?? ''),
}

const whoami: ShellCommand = {
  name: 'whoami',
  usage: '',
  about: 'print the identities of this session',
  minWords: 0,
  takesPath: false,
  async run(_, { zk, print, found }) {
    const identities = await zk.whoAmI()
    found({ identities })
    print('Auth scheme: User')
    for (const { authScheme, user } of identities) print(`${authScheme}: ${user}`)
  },
}

export const accessCommands: readonly ShellCommand[] = [getAcl, setAcl, addauth, whoami]
