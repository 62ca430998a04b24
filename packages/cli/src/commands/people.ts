import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { createInterface } from 'node:readline/promises'
import { Writable } from 'node:stream'
import { checkUsersFile } from '@vivarium/dashboard/internal/users'
import { ConfigError, decodeJson } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { hashPassword } from '@vivarium/platform/passwords'
import type { CommandIo } from '../io.ts'
import { UsageError } from '../tool/options.ts'
import { ownTable } from '../tool/tables.ts'
import { ToolError, tool } from '../tool/tool.ts'
import { peopleFile } from './up/plan/watchers.ts'
import { dataDirectoryOf, dataOption } from './up/running-cluster.ts'

const spec = {
  name: 'vivarium users',
  about: 'Manage the users of the dashboard and their roles.',
  words: '[list|add|remove] [<name>]',
  runsBare: true,
  misuseExitCode: 2,
  options: {
    ...dataOption,
    file: { argument: '<file>', about: 'Users file of a dashboard that you started yourself.' },
    role: { argument: '<role>', about: 'read, write or admin.', default: 'read' },
    topics: { argument: '<pattern,…>', about: 'Only these topics, for example shop-*.' },
    groups: { argument: '<pattern,…>', about: 'Only these consumer groups.' },
    'sees-masked': { about: 'Allow the user to see masked fields.' },
    'no-password': { about: 'For a user whom a proxy authenticates.' },
  },
  examples: [
    'vivarium users add anna --role admin',
    'vivarium users add ben --role write --topics "shop-*" --groups "shop-*"',
    'vivarium users remove ben',
  ],
  notes:
    'Prompts for the password, or reads it from standard input. An existing user keeps the role and the limits that you do not give; to lift limits, remove the user first. The dashboard requires a login from the next start of the cluster on; later changes take effect immediately.',
} as const

/**
 * The part of the dashboard's users file that this command changes. docs/guides/dashboard-logins.md describes
 * the rest.
 */
interface People {
  people: Record<string, { role: string; password?: string; topics?: string[]; groups?: string[] }>
}

/** Lists, adds and removes the users of a dashboard. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const [action, name, ...more] = options.words
  const path = resolve(options.filled('file') ?? peopleFile({ dataDirectory: dataDirectoryOf(options) }))
  const content = await read(path)
  // Without a prototype, `__proto__` is a name like any other.
  const people: People['people'] = Object.setPrototypeOf(content.people, null)
  if (action === undefined || (action === 'list' && name === undefined)) {
    const rows = Object.entries(people)
    for (const [own, { password: _, ...person }] of rows) out.result({ name: own, ...person }, '')
    const cells = rows.map(([own, { role, topics, groups }]) => [
      own,
      role,
      topics?.join(', ') ?? 'all',
      groups?.join(', ') ?? 'all',
    ])
    const hint = `The dashboard has no users yet. Example:\n  ${spec.examples[0]}\n`
    out.text(rows.length === 0 ? hint : ownTable(['name', 'role', 'topics', 'groups'], cells, io))
    return
  }
  if ((action !== 'add' && action !== 'remove') || name === undefined || more.length > 0)
    throw new UsageError('Use: vivarium users, or add <name>, or remove <name>')
  if (action === 'remove') {
    if (!Object.hasOwn(people, name)) throw new UsageError(`There is no user ${name} in ${path}`)
    delete people[name]
  } else {
    const given = options.filled('role') ?? people[name]?.role ?? spec.options.role.default
    // The file has the role `admin` under its older name.
    const role = given === 'admin' ? 'administer' : given
    if (!['read', 'write', 'administer'].includes(role))
      throw new UsageError(`--role is read, write or admin, not ${role}`)
    const patterns = (option: 'topics' | 'groups') => {
      const list = options.filled(option)?.split(',')
      return list === undefined ? {} : { [option]: list.map(pattern => pattern.trim()) }
    }
    // A new password must not lift a user's limits.
    const { password: _, ...kept } = people[name] ?? {}
    people[name] = {
      ...kept,
      role,
      ...(!options.has('no-password') && { password: await hashPassword(await askPassword(name, io)) }),
      ...patterns('topics'),
      ...patterns('groups'),
      ...(options.has('sees-masked') && { seesMasked: true }),
    }
  }
  await write(path, content)
  const text =
    action === 'add'
      ? `Saved ${name} in ${path}, with ${accessOf(people[name]!)}`
      : `Removed ${name} in ${path}`
  out.result({ [action]: name }, `${text}.\n`)
})

function accessOf({ role, topics, groups }: People['people'][string]): string {
  const limits = Object.entries({ topics, groups }).map(([kind, names]) =>
    names === undefined ? `all ${kind}` : `the ${kind} ${names.join(', ')}`,
  )
  return `the role ${role === 'administer' ? 'admin' : role} for ${limits.join(' and ')}`
}

async function read(path: string): Promise<People> {
  if (!existsSync(path)) return { people: {} }
  try {
    const content = JSON.parse(decodeJson(await nodeDisk.readFile(path)))
    if (typeof content?.people === 'object' && content.people !== null) return content
  } catch (error) {
    throw new ToolError(`${path} cannot be read: ${(error as Error).message}`)
  }
  throw new ToolError(`${path} has no users; docs/guides/dashboard-logins.md shows what the file looks like`)
}

/** A dashboard that rejects its file keeps the previous users, so a removed user would keep all access. */
async function write(path: string, content: People): Promise<void> {
  const text = `${JSON.stringify(content, null, 2)}\n`
  try {
    checkUsersFile(text, path)
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error
    throw new ToolError(
      `Nothing has changed, because the dashboard would reject the result. ${error.message}`,
    )
  }
  await nodeDisk.makeDirectory(dirname(path))
  await nodeDisk.replaceFile(path, text, { isSecret: true })
}

const minPasswordLength = 8

/** Reads a line without echoing it in a terminal. */
async function askPassword(name: string, { stdin, stderr }: CommandIo): Promise<string> {
  const isTerminal = (stdin as Partial<NodeJS.ReadStream>).isTTY === true
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  const lines = createInterface({ input: stdin, output: nowhere, terminal: isTerminal })
  if (isTerminal) stderr.write(`Password for ${name}: `)
  try {
    for await (const password of lines) {
      if (password.length < minPasswordLength)
        throw new UsageError(`A password needs at least ${minPasswordLength} characters`)
      if (password.includes('\ufffd'))
        throw new UsageError('The password is not valid UTF-8, so no browser could send it')
      return password
    }
    throw new UsageError('The password is missing')
  } finally {
    if (isTerminal) stderr.write('\n')
    lines.close()
  }
}
