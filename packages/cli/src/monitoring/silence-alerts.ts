// The actions `silence`, `unsilence` and `silences` of `vivarium alerts`.

import { acknowledgedPrefix } from '@vivarium/monitor/internal'
import { rules } from '@vivarium/monitor/internal/rules'
import { isSilencedBy, leftOutBy, matchKey, pairsIn } from '@vivarium/monitor/silencing'
import { counted } from '@vivarium/platform/internal/base'
import { quoted, typed } from '../installation.ts'
import type { CommandIo } from '../io.ts'
import { type Options, UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { formatTime, formatZonedTime } from '../tool/quantities.ts'
import { suggestion } from '../tool/suggestion.ts'
import { ToolError } from '../tool/tool-error.ts'
import { pairsOf } from './alert-words.ts'
import { findMonitor } from './find-monitor.ts'
import { openAlerts } from './monitor-state.ts'
import { setSilence, silenceFor } from './set-silence.ts'

const defaultLengthMs = 3_600_000
/** The monitor accepts no longer key. */
const maxKeyLength = 200

export async function silence(options: Options, io: CommandIo, out: Output): Promise<void> {
  const key = keyIn(options)
  const wanted = silenceFor('silence', options.number('for') ?? defaultLengthMs, options)
  const { monitor, isAnswering, alerts, active } = await stateOf(options, io, out)
  const matching = alerts.filter(alert => isSilencedBy(key, alert))
  const names = [...rules.map(({ name }) => name), ...alerts.map(({ rule }) => rule)]
  const isUnknown = !options.has('force') && matching.length === 0 && !names.includes(key)
  if (isUnknown && pairsIn(key) !== null)
    throw new ToolError(
      `No open alert matches ${asTyped(key)}. To silence such alerts in advance, add --force.`,
    )
  if (isUnknown)
    throw new ToolError(
      `${key} is neither a built-in rule nor an open alert${suggestion(key, names) || '.'} For a rule of your own, add --force. For a server or broker, use: ${typed.vivarium} maintenance`,
    )
  await setSilence(monitor, isAnswering, key, wanted, out)
  out.result(
    { key, ...wanted },
    `Silenced ${asTyped(key)} until ${formatZonedTime(wanted.until)}. It matches ${counted(matching.length, 'open alert')}.\n`,
  )
  const passing = leftOutBy(
    key,
    alerts.filter(({ state }) => state === 'firing'),
  ).filter(alert => !active.keys().some(other => isSilencedBy(other, alert)))
  if (passing.length > 0)
    out.notice(
      `This silence does not cover ${[...new Set(passing.map(({ rule }) => rule))].join(', ')}, which fire now. They can still notify, also at once, unless the incident is acknowledged.`,
    )
}

export async function unsilence(options: Options, io: CommandIo, out: Output): Promise<void> {
  const key = keyIn(options)
  const { monitor, isAnswering, active } = await stateOf(options, io, out)
  if (!active.has(key))
    throw new ToolError(
      `${asTyped(key)} is not silenced${suggestion(asTyped(key), [...active.keys()].map(asTyped))}`,
    )
  await setSilence(monitor, isAnswering, key, null, out)
  out.result({ key, until: null }, `${asTyped(key)} is no longer silenced.\n`)
}

export async function silences(options: Options, io: CommandIo, out: Output): Promise<void> {
  const { active } = await stateOf(options, io, out)
  const rows = [...active].map(([key, { until, note }]) => {
    out.result({ key, until, note }, '')
    return [asTyped(key), formatTime(until), note ?? '']
  })
  if (rows.length === 0) out.notice('Nothing is silenced.')
  else out.text(out.table(['silence', 'until', 'note'], rows))
}

function keyIn({ words: [action, ...words] }: Options): string {
  const [first] = words
  if (first && words.length === 1 && !/[=*]/.test(first)) return first
  if (words.some(word => /[=*]/.test(word))) {
    const key = matchKey(pairsOf(words))
    if (key.length <= maxKeyLength) return key
    throw new UsageError(`The labels of a silence may have at most ${maxKeyLength} characters`)
  }
  const example = `${typed.vivarium} alerts ${action} BrokerDown${action === 'silence' ? ' --for 2h' : ''}`
  throw new UsageError(
    `Name one rule, or the fingerprint of one alert, or labels such as team=payments, as in: ${example}`,
  )
}

function asTyped(key: string): string {
  return (
    pairsIn(key)
      ?.map(pair => quoted(pair.join('=')))
      .join(' ') ?? key
  )
}

async function stateOf(options: Options, io: CommandIo, out: Output) {
  const monitor = await findMonitor(options, io)
  const { alerts, silences: all, newestMs } = await openAlerts(monitor, out)
  const active = new Map(
    [...all].filter(([key, { until }]) => until > Date.now() && !key.startsWith(acknowledgedPrefix)),
  )
  // Only a state that was read from Kafka has the time of the newest sample.
  return { monitor, isAnswering: newestMs === undefined, alerts, active }
}
