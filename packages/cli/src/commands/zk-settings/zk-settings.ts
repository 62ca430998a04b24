import { randomUUID } from 'node:crypto'
import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { looksLikeCredential } from '@vivarium/platform/internal/base'
import { type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { readSettings, type StoredSettings } from '@vivarium/zookeeper-client/internal'
import { UnknownOutcomeError } from '@vivarium/zookeeper-client/recipes'
import { ensembleOptions, openEnsemble } from '../../backup/options.ts'
import { quoted, typed } from '../../installation.ts'
import { changeOptions, dryRunNotice, isDryRun } from '../../tool/conventions.ts'
import { UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { profilesFile } from '../../tool/profiles.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'
import { writeWhole } from '../../write-whole.ts'
import { pathIn } from '../zk-history/sources.ts'
import { asFile, asWords, type Request, requestIn } from './request.ts'
import { invalidAmong, objectionsTo, problemOf, uncheckedAmong } from './review.ts'

const unexpectedExitCode = 4

const spec = {
  name: 'vivarium zk settings',
  about: 'Show the settings that programs share in ZooKeeper, or change several in one transaction.',
  misuseExitCode: 2,
  plainWords: { subject: 'path', hasManySubjects: true, pairs: 'set' },
  options: {
    path: { argument: '<path>', about: 'The znode that programs pass to SharedConfig.open.' },
    set: { argument: '<name=value>', isRepeatable: true, about: 'Give a setting this value.' },
    remove: { argument: '<name>', isRepeatable: true, about: 'Return a setting to its default.' },
    expect: {
      argument: '<name=value>',
      isRepeatable: true,
      about: 'Change nothing unless this value is stored.',
    },
    'expect-unset': {
      argument: '<name>',
      isRepeatable: true,
      about: 'Change nothing if this setting has a stored value.',
    },
    file: {
      argument: '<file>',
      about: 'Read the change from JSON: {"set": {"password": "new"}, "expect": {"password": "old"}}.',
    },
    force: { about: 'Write a value of the wrong type, or a setting that no program has described.' },
    'show-secrets': { about: 'Print values that look like credentials.' },
    ...ensembleOptions,
    ...changeOptions,
  },
  exitCodes: { [unexpectedExitCode]: 'a stored value is not the expected one' },
  examples: [
    'vivarium zk settings /config/database',
    'vivarium zk settings /config/database host=db2 port=6432 --dry-run',
    'vivarium zk settings /config/database host=db2 port=6432 --expect-unset host',
  ],
  notes: 'Each change prints the command that undoes it.',
} as const

type Options = Given<typeof spec>

export const run = tool<keyof typeof spec.options>(spec, async (options, _io, out) => {
  // The message leaves out the word, which may be a mistyped secret.
  if (options.values('path').length > 1) throw new UsageError('After the path, each word must be name=value')
  const path = pathIn(options)
  const request = await requestIn(options)
  if (request.changes.size === 0 && request.expected.size > 0)
    throw new UsageError('An expected value needs a change, such as name=value')
  try {
    const ensemble = await openEnsemble(options)
    await using zk = ensemble.zk
    const root = (ensemble.chroot + path).replace(/(?<=.)\/$/, '')
    if (request.changes.size === 0) show(await readSettings(zk, root), path, options, out)
    else await change(zk, root, request, options, out)
  } catch (error) {
    throw error instanceof ZooKeeperError ? new ToolError(error.message) : error
  }
})

function show({ texts, descriptions }: StoredSettings, path: string, options: Options, out: Output): void {
  if (texts.size === 0) throw new ToolError(`${path} has no settings, and no program has described any.`)
  const rows = [...texts.keys()].sort().map(name => {
    const text = texts.get(name) ?? null
    const description = descriptions.get(name)
    const problem = problemOf(description, text)
    const { type = null, default: byDefault = null, hasSchema = false } = description ?? {}
    const isHidden = hides(name, text, options)
    out.result({ name, value: isHidden ? null : text, isHidden, type, default: byDefault, problem }, '')
    if (problem !== null) out.notice(warningOf([name, problem]))
    const value =
      text === null ? `(default${byDefault === null ? '' : `: ${byDefault}`})` : shown(name, text, options)
    return [name, `${type ?? 'not described'}${hasSchema ? ', with a schema' : ''}`, value]
  })
  out.text(out.table(['setting', 'type', 'value'], rows))
}

async function change(zk: ZooKeeper, root: string, request: Request, options: Options, out: Output) {
  const { expected, changes } = request
  const isPlanOnly = isDryRun(options)
  for (;;) {
    const stored = await readSettings(zk, root, [...new Set([...expected.keys(), ...changes.keys()])])
    check(request, stored, options)
    // The other settings are read apart, so that the transaction does not depend on them.
    const others = await readSettings(zk, root, [...stored.descriptions.keys()])
    const invalid = invalidAmong(new Map([...others.texts, ...changes]), stored.descriptions)
    const remaining = invalid.filter(([name]) => !changes.has(name))
    if (remaining.length > 0 && !options.has('force'))
      throw new ToolError(
        [...remaining.map(warningOf), 'Nothing has changed. Fix: correct that in the same command.'].join(
          '\n',
        ),
      )
    const former = new Map([...changes.keys()].map(name => [name, stored.texts.get(name) ?? null]))
    const isNeeded = [...changes].some(([name, text]) => text !== former.get(name))
    // The former values are saved first, so that they survive an interruption.
    const undo =
      isPlanOnly || !isNeeded ? null : undoOf({ expected: changes, changes: former }, stored, options)
    if (undo !== null && !(await commit(stored, request, undo))) continue
    const list = [...changes].map(([name, after]) => {
      const before = former.get(name) ?? null
      const isHidden = hides(name, before, options) || hides(name, after, options)
      out.text(`${name}: ${shown(name, before, options)} -> ${shown(name, after, options)}\n`)
      return { name, isHidden, ...(!isHidden && { before, after }) }
    })
    for (const entry of invalid) out.notice(warningOf(entry))
    for (const name of uncheckedAmong(changes, stored.descriptions))
      out.notice(
        `${name} has a schema, which only its programs can check. They log a value that they reject.`,
      )
    const ending = undo === null ? 'The settings have these values already.' : `To undo: ${undo.command}`
    return out.result(
      { changes: list, undo: undo?.command ?? null },
      `${isPlanOnly ? dryRunNotice : ending}\n`,
    )
  }
}

function check({ expected, changes }: Request, stored: StoredSettings, options: Options): void {
  const [binary] = stored.binary
  if (binary !== undefined)
    throw new ToolError(`The data of ${binary} is not text. Fix: change that znode with vivarium zk set`)
  const surprises = [...expected].flatMap(([name, text]) => {
    const actual = stored.texts.get(name) ?? null
    if (actual === text) return []
    if (hides(name, actual, options) && hides(name, text, options))
      return [`${name} does not have the expected value.`]
    return [`${name} is ${shown(name, actual, options)}, but ${shown(name, text, options)} was expected.`]
  })
  if (surprises.length > 0)
    throw new ToolError([...surprises, 'Nothing has changed.'].join('\n'), unexpectedExitCode)
  const objections = options.has('force') ? [] : objectionsTo(changes, stored.descriptions)
  if (objections.length > 0)
    throw new ToolError([...objections, 'Nothing has changed. To write it anyway, pass --force.'].join('\n'))
}

interface Undo {
  command: string
  /** The file with the values that the command line does not show. */
  file: string | null
}

function undoOf(reverse: Request, { descriptions }: StoredSettings, options: Options): Undo {
  const words = [options.required('path')]
  const plain = asWords(reverse, options.has('show-secrets'))
  const file = plain === null ? join(dirname(profilesFile()), 'undo', `${randomUUID()}.json`) : null
  if (file !== null) writeWhole(file, asFile(reverse), { mode: 0o600 })
  words.push(...(plain ?? ['--file', file!]))
  if (options.has('force') || objectionsTo(reverse.changes, descriptions).length > 0) words.push('--force')
  for (const name of options.among(['cluster', 'zookeeper', 'zk-tls-config-file']))
    words.push(`--${name}`, options.required(name))
  return { command: `${typed.vivarium} zk settings ${words.map(quoted).join(' ')}`, file }
}

async function commit(stored: StoredSettings, { changes }: Request, undo: Undo): Promise<boolean> {
  let keepsFile = false
  try {
    keepsFile = await stored.change(changes)
    return keepsFile
  } catch (error) {
    if (!(error instanceof UnknownOutcomeError)) throw error
    keepsFile = true
    throw new ToolError(`${error.message}\nIf it was applied, this undoes it: ${undo.command}`)
  } finally {
    if (!keepsFile && undo.file !== null) rmSync(undo.file)
  }
}

function warningOf([name, problem]: readonly [string, string]): string {
  return `The value of ${name} ${problem}, so programs that read it cannot start, and running ones ignore all that was written with it.`
}

function hides(name: string, text: string | null, options: Options): boolean {
  return !options.has('show-secrets') && text !== null && looksLikeCredential(name, text)
}

function shown(name: string, text: string | null, options: Options): string {
  if (hides(name, text, options)) return '(hidden)'
  if (text === null) return '(default)'
  // Quotes make spaces visible, and keep control characters from the terminal.
  return /^$|^[\s(]|\s$|\p{Cc}/u.test(text) ? JSON.stringify(text).replace(/\p{Cc}/gu, '\ufffd') : text
}
