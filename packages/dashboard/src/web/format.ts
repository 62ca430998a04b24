const number = new Intl.NumberFormat('en')
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumFractionDigits: 1 })
const dayName = new Intl.DateTimeFormat('en', { weekday: 'short' })
const day = new Intl.DateTimeFormat('en', { weekday: 'short', day: 'numeric', month: 'short' })
const dayOfYear = new Intl.DateTimeFormat('en', { day: 'numeric', month: 'short', year: 'numeric' })

/** `12,345`; `–` if unknown. */
export function count(value: number | null | undefined): string {
  return value == null ? '–' : number.format(value)
}

/** `12`; `≥ 12` or `unknown` if the true number may be higher. */
export function countAtLeast(value: number | null | undefined, isPartial: boolean | undefined): string {
  if (!isPartial) return count(value)
  return value ? `≥ ${count(value)}` : 'unknown'
}

/** `12.3K` */
export function shortCount(value: number | null | undefined): string {
  return value == null ? '–' : short.format(value)
}

/** `1 topic`, `3 topics` */
export function counted(value: number, noun: string): string {
  return `${number.format(value)} ${noun}${value === 1 ? '' : 's'}`
}

/** `1.2 MB` */
export function bytes(value: number | null | undefined): string {
  if (value == null) return '–'
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  const power = Math.min(units.length - 1, Math.floor(Math.log10(Math.max(1, value)) / 3))
  const scaled = value / 1000 ** power
  return `${power === 0 || scaled >= 10 ? Math.round(scaled) : scaled.toFixed(1)} ${units[power]}`
}

/** `12/s`; `0` for zero. */
export function rate(value: number | null | undefined): string {
  if (value == null) return '–'
  if (value === 0) return '0'
  if (value < 0.095) return `${Number(value.toPrecision(1))}/s`
  return `${value < 10 ? value.toFixed(1) : short.format(Math.round(value))}/s`
}

/** `1.2 MB/s`; `0` for zero. */
export function byteRate(value: number | null | undefined): string {
  if (value == null) return '–'
  return value === 0 ? '0' : `${bytes(value)}/s`
}

/** `92%` for 0.92 */
export function percent(share: number): string {
  return share > 0 && share < 0.005 ? '<1%' : `${Math.round(share * 100)}%`
}

/** Formats 0.9995 as `99.95%`. Rounds down, so that 100% is shown only if no check has failed. */
export function availability(share: number): string {
  return `${Math.floor(share * 10_000 + 1e-9) / 100}%`
}

/** `3.2 ms` */
export function ms(value: number | null | undefined): string {
  if (value == null) return '–'
  if (value === 0) return '0'
  if (value < 0.95) return `${Number(value.toFixed(2))} ms`
  if (value >= 9_950) return span(value)
  if (value >= 1_000) return `${(value / 1000).toFixed(1)} s`
  return `${value < 10 ? value.toFixed(1) : Math.round(value)} ms`
}

/** `09:41:07` */
export function time(ts: number): string {
  return new Date(ts).toTimeString().slice(0, 8)
}

/** `Wed 12:00` */
export function weekday(ts: number): string {
  return `${dayName.format(ts)} ${time(ts).slice(0, 5)}`
}

/** `09:41:07` of today, `Wed, 16 Dec 09:41` of another day. */
export function dateTime(ts: number, nowMs: number): string {
  const isToday = new Date(ts).toDateString() === new Date(nowMs).toDateString()
  return isToday ? time(ts) : `${date(ts, nowMs)} ${time(ts).slice(0, 5)}`
}

/** `Today`, `Wed, Dec 16`, or `Dec 16, 2024` in another year. */
export function date(ts: number, nowMs: number): string {
  const [then, now] = [new Date(ts), new Date(nowMs)]
  if (then.toDateString() === now.toDateString()) return 'Today'
  return (then.getFullYear() === now.getFullYear() ? day : dayOfYear).format(ts)
}

/** `3 s`, `4 min`, `2 h`, `5 d` */
export function span(durationMs: number): string {
  const seconds = Math.max(0, Math.round(durationMs / 1000))
  if (seconds < 90) return `${seconds} s`
  if (seconds < 5_400) return `${Math.round(seconds / 60)} min`
  if (seconds < 129_600) return `${Math.round(seconds / 3_600)} h`
  return `${Math.round(seconds / 86_400)} d`
}

/** Explains values that are hard to read, such as 86400000 ms: `1 d`, `no limit`, `1.0 MB`. */
export function settingInWords(name: string, value: string | null): string {
  if (/^local\.retention\./.test(name) && value === '-2') return `as ${name.slice('local.'.length)}`
  if (value === null || !/^-?\d{4,}$|^-1$/.test(value) || !/(ms|bytes|messages)$/.test(name)) return ''
  if (value === '9223372036854775807' || value === '-1') return 'no limit'
  if (name.endsWith('ms')) return span(Number(value))
  return name.endsWith('bytes') ? bytes(Number(value)) : ''
}

/**
 * Adds line breaks to JSON text, or returns null if it is not a JSON object or list. Numbers keep all their
 * digits: nothing is parsed.
 */
export function prettyJson(text: string): string | null {
  const trimmed = text.trim()
  if (!/^[[{]/.test(trimmed)) return null
  try {
    JSON.parse(trimmed)
  } catch {
    return null
  }
  let depth = 0
  const line = () => `\n${'  '.repeat(depth)}`
  return trimmed.replace(/"(?:[^"\\]|\\.)*"|[{[]\s*[}\]]|[{}[\],:]|\s+/g, part => {
    if (part[0] === '"' || /^[{[]\s*[}\]]$/.test(part)) return part.replace(/^([{[])\s+([}\]])$/, '$1$2')
    if (/^\s/.test(part)) return ''
    if (part === '{' || part === '[') {
      depth++
      return part + line()
    }
    if (part === '}' || part === ']') {
      depth--
      return line() + part
    }
    return part === ',' ? part + line() : `${part} `
  })
}

/** Bytes as `00000000  48 65 …  He…`, sixteen bytes per line. */
export function hexDump(base64: string): string {
  const text = atob(base64)
  const lines: string[] = []
  for (let at = 0; at < text.length; at += 16) {
    const part = [...text.slice(at, at + 16)]
    const hex = part.map(char => char.charCodeAt(0).toString(16).padStart(2, '0')).join(' ')
    const shown = part.map(char => (/[ -~]/.test(char) ? char : '·')).join('')
    lines.push(`${at.toString(16).padStart(8, '0')}  ${hex.padEnd(47)}  ${shown}`)
  }
  return lines.join('\n')
}

export function partitionName({ topic, partition }: { topic: string; partition: number }): string {
  return `${topic}-${partition}`
}

/** `3 of 12 topics` during a search, else `12 topics`. */
export function foundOf({ found, total }: { found: number; total: number }, noun: string, search: string) {
  return search === '' ? counted(total, noun) : `${count(found)} of ${counted(total, noun)}`
}
