import { readFile } from 'node:fs/promises'
import { decodeText, splitLines } from '@vivarium/platform'
import type { ShellCommand } from './command.ts'
import { ShellError, UsageError } from './errors.ts'
import { statLines } from './format.ts'

const configPath = '/zookeeper/config'

const config: ShellCommand = {
  name: 'config',
  usage: '[-c] [-w] [-s]',
  about: 'print the members of the ensemble (-c as a connect string, -w watch, -s with stat)',
  switches: ['c', 'w', 's'],
  minWords: 0,
  takesPath: false,
  async run({ switches }, { zk, print, found, watcher }) {
    const { data, stat } = await zk.getData(configPath, { watch: switches.has('w') ? watcher : undefined })
    const text = data?.toString() ?? ''
    found({ config: text, stat })
    print(switches.has('c') ? connectString(text) : text)
    if (switches.has('s')) print(statLines(stat))
  },
}

/**
 * Converts a dynamic configuration, with lines such as `server.1=h:2888:3888:participant;0.0.0.0:2181`, to
 * its version number followed by a client connect string such as `h:2181`.
 */
function connectString(text: string): string {
  const addresses: string[] = []
  for (const line of text.split('\n')) {
    const server = /^server\.\d+=([^;]*);(.*)$/.exec(line)
    if (server === null) continue
    const [, quorumPart, clientPart] = server
    const quorumHost = /^(\[[^\]]+\]|[^:|]+)/.exec(quorumPart!)?.[1] ?? ''
    const client = clientPart!.includes(':') ? clientPart! : `0.0.0.0:${clientPart}`
    addresses.push(client.replace(/^(0\.0\.0\.0|\[::\]):/, `${quorumHost}:`))
  }
  return `${/^version=(.*)$/m.exec(text)?.[1] ?? ''} ${addresses.join(',')}`
}

const reconfig: ShellCommand = {
  name: 'reconfig',
  usage:
    '[-s] [-v version] [[-file path] | [-members serverID=host:port1:port2;port3[,...]*]] | [-add serverId=host:port1:port2;port3[,...]]* [-remove serverId[,...]*]',
  about: 'change the members of the ensemble',
  switches: ['s'],
  values: ['v', 'file', 'members', 'add', 'remove'],
  minWords: 0,
  takesPath: false,
  async run({ switches, values }, { zk, print, found }) {
    const [file, add, remove] = [values.get('file'), values.get('add'), values.get('remove')]
    if (file !== undefined && values.has('members'))
      throw new UsageError('Pass either -file or -members, not both')
    const members = file === undefined ? values.get('members') : await membersOf(file)
    const isIncremental = add !== undefined || remove !== undefined
    if (members !== undefined && isIncremental) {
      throw new UsageError(
        "Can't use -file or -members together with -add or -remove (mixing incremental and non-incremental modes is not allowed)",
      )
    }
    if (members === undefined && !isIncremental)
      throw new UsageError('Missing option: say what to change with -add, -remove, -members or -file')
    const version = values.get('v')
    const { data, stat } = await zk.reconfig({
      joining: add ?? null,
      leaving: remove ?? null,
      members: members ?? null,
      fromConfig: version === undefined ? -1n : configVersion(version),
    })
    found({ config: data?.toString() ?? null, stat })
    print(`Committed new configuration:\n${data?.toString() ?? ''}`)
    if (switches.has('s')) print(statLines(stat))
  },
}

/** Reads the lines of a dynamic configuration file that describe servers. */
async function membersOf(file: string): Promise<string> {
  try {
    const lines = splitLines(decodeText(await readFile(file))).map(line => line.trim())
    return lines.filter(line => /^(server|group|weight)\./.test(line)).join('\n')
  } catch (error) {
    throw new ShellError(`Cannot read ${file}: ${(error as Error).message}`)
  }
}

function configVersion(text: string): bigint {
  if (!/^[0-9a-fA-F]{1,16}$/.test(text)) throw new UsageError(`-v takes a hexadecimal number, not ${text}`)
  return BigInt(`0x${text}`)
}

export const ensembleCommands: readonly ShellCommand[] = [config, reconfig]
