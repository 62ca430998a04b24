// The change of settings that an operator asks for, as words of a command line or as a file.
import { decodeJson } from '@vivarium/platform'
import { isWindows } from '@vivarium/platform/internal'
import { isJsonObject, looksLikeCredential, tryParseJson } from '@vivarium/platform/internal/base'
import { isBookkeeping, type SettingTexts } from '@vivarium/zookeeper-client/internal'
import { pathProblem } from '@vivarium/zookeeper-protocol'
import { type Options, UsageError } from '../../tool/options.ts'
import { readNamedFile } from '../../tool/tool-error.ts'

/** In both maps, null stands for a setting without a znode. */
export interface Request {
  /** The values that must be stored, or nothing changes. */
  expected: SettingTexts
  changes: SettingTexts
}

type Entry = readonly [name: string, text: string | null]

export async function requestIn(
  options: Options<'set' | 'remove' | 'expect' | 'expect-unset' | 'file'>,
): Promise<Request> {
  const path = options.filled('file')
  const saved = path === null ? { set: [], expect: [] } : await readRequestFile(path)
  const entries = (pairs: 'set' | 'expect', names: 'remove' | 'expect-unset'): Entry[] => [
    ...saved[pairs],
    ...options.values(pairs).map(word => pairIn(word, pairs)),
    ...options.values(names).map((name): Entry => [name, null]),
  ]
  return { expected: byName(entries('expect', 'expect-unset')), changes: byName(entries('set', 'remove')) }
}

function pairIn(word: string, option: string): Entry {
  const at = word.indexOf('=')
  if (at < 0) throw new UsageError(`--${option} takes name=value, but ${word} has no =`)
  return [word.slice(0, at), word.slice(at + 1)]
}

function byName(entries: readonly Entry[]): SettingTexts {
  const texts = new Map<string, string | null>()
  for (const [name, text] of entries) {
    if (name === '' || name.includes('/') || pathProblem(`/${name}`) !== null || isBookkeeping(name))
      throw new UsageError(`${JSON.stringify(name)} cannot be the name of a setting`)
    if (texts.has(name)) throw new UsageError(`The setting ${name} is given twice`)
    texts.set(name, text)
  }
  return texts
}

async function readRequestFile(path: string): Promise<Record<'set' | 'expect', Entry[]>> {
  const json = tryParseJson(decodeJson(await readNamedFile(path)))
  const misfit = new UsageError(
    `${path} must hold JSON such as {"set": {"host": "db2", "port": null}, "expect": {"host": "db1"}}, with each value as a string, or null for none`,
  )
  if (!isJsonObject(json)) throw misfit
  const { set, expect = {}, ...unknown } = json
  if (Object.keys(unknown).length > 0) throw misfit
  const entriesOf = (texts: unknown) => {
    const entries = isJsonObject(texts) ? Object.entries(texts) : null
    if (entries?.every(([, text]) => text === null || typeof text === 'string')) return entries as Entry[]
    throw misfit
  }
  return { set: entriesOf(set), expect: entriesOf(expect) }
}

export function asFile({ expected, changes }: Request): string {
  const json = { set: Object.fromEntries(changes), expect: Object.fromEntries(expected) }
  return `${JSON.stringify(json, null, 2)}\n`
}

/** The shells of Windows expand or strip some characters even within quotes. */
const typeable = isWindows ? /^[^\p{C}"%$`]{0,200}$/u : /^\P{C}{0,200}$/u

/** Returns null if the request has a secret to hide, or a text that a terminal or a shell could garble. */
export function asWords({ expected, changes }: Request, showsSecrets: boolean): string[] | null {
  const isPlain = ([name, text]: Entry) =>
    /^\w[\w.-]*$/.test(name) &&
    (text === null || (typeable.test(text) && (showsSecrets || !looksLikeCredential(name, text))))
  if (![...expected, ...changes].every(isPlain)) return null
  return [
    ...[...changes].flatMap(([name, text]) => (text === null ? ['--remove', name] : [`${name}=${text}`])),
    ...[...expected].flatMap(([name, text]) =>
      text === null ? ['--expect-unset', name] : ['--expect', `${name}=${text}`],
    ),
  ]
}
