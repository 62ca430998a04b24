import type { AlertRecord } from '@vivarium/monitor'
import { concernsOthers, diagnose, episodeOf } from '@vivarium/monitor/internal'
import type { Incident } from '../../api/incidents.ts'
import type { History } from '../history/history.ts'
import { RequestError } from '../http.ts'
import type { LiveState } from '../live/live-state.ts'
import { configEvents, rankLogs } from './log-evidence.ts'

const minuteMs = 60_000
/** Transitions this long before and after the start of an alert are searched for its causes and effects. */
const searchedMs = 60 * minuteMs
const maxRangeMs = 30 * 24 * 60 * minuteMs
/** Log entries are read until this long after the start. */
const loggedMs = 10 * minuteMs
/** A condition that held for less and never fired, such as an election, is no impact. */
const blipMs = 5_000
const maxEvents = 60
const maxLogKinds = 25
const partitionRules = ['OfflinePartitions', 'UnderMinIsr', 'UnderReplicated', 'WritesStalled']

interface Episode {
  /** Its record with the highest value. */
  alert: AlertRecord
  isOpen: boolean
  endsAt: number | null
}

/** Puts together what the monitor has recorded around an alert. */
export class Incidents {
  readonly #history: History
  readonly #live: LiveState

  constructor(history: History, live: LiveState) {
    this.#history = history
    this.#live = live
  }

  /** `id` is a fingerprint and the start of its alert, joined by a hyphen. */
  async diagnose(id: string): Promise<Pick<Incident, 'alert' | 'isOpen' | 'endsAt' | 'impact' | 'causes'>> {
    const nowMs = Date.now()
    const startsAt = Number(/-(\d{1,15})$/.exec(id)?.[1])
    const missing = new RequestError(404, `There is no incident ${id}. Alerts are kept for 30 days`)
    if (Number.isNaN(startsAt)) throw missing
    const range = { from: Math.max(0, startsAt - searchedMs), to: startsAt + searchedMs }
    const transitions = await this.#history.transitions(range)
    const { alerts: open, history: latest, brokers } = this.#live.snapshot(nowMs)
    const episodes = episodesOf([...transitions, ...latest], open)
    const own = episodes.get(id)
    if (own === undefined) throw missing
    if (!own.isOpen && own.endsAt === null && range.to < nowMs) {
      const later = await this.#history.transitions({ from: range.to, to: nowMs })
      own.endsAt = episodesOf(later, []).get(id)?.endsAt ?? null
    }
    const [firedMs, endMs] = [own.alert.firedAt ?? startsAt, own.endsAt ?? nowMs]
    const concurrent = [...episodes.values()].filter(({ alert, isOpen, endsAt }) => {
      const untilMs = endsAt ?? (isOpen ? Number.POSITIVE_INFINITY : range.to)
      const counts = alert.firedAt !== null || alert.startsAt <= firedMs || untilMs - alert.startsAt >= blipMs
      return counts && alert.startsAt <= endMs && untilMs >= firedMs && concernsOthers(alert)
    })
    const { impact, causes } = diagnose(
      own.alert,
      concurrent.map(({ alert }) => alert),
      brokers?.partitions ?? 0,
    )
    // A process in a crash loop has several episodes.
    const distinct = Array.from(Map.groupBy(causes, one => one.fingerprint).values(), ([first]) => first!)
    return { ...own, impact, causes: distinct }
  }

  async describe(id: string): Promise<Incident> {
    const found = await this.diagnose(id)
    const { alert, causes, isOpen, endsAt } = found
    const startsAt = Math.min(...causes.map(cause => cause.startsAt))
    // The rules about groups take minutes to be sure.
    const from = startsAt - (alert.labels.group === undefined ? 3 : 12) * minuteMs
    const endMs = isOpen ? Date.now() : (endsAt ?? alert.startsAt + searchedMs) + minuteMs
    const range = { from, to: Math.max(startsAt, Math.min(endMs, Date.now(), from + maxRangeMs)) }
    const [changes, logs] = await Promise.all([
      this.#history.events(range),
      this.#history.logs({ from, to: startsAt + loggedMs }),
    ])
    const entries = logs.between(range)
    const { events: logged, evidence } = rankLogs(entries, causes)
    const distance = ({ ts }: { ts: number }) =>
      Math.min(Math.abs(ts - startsAt), Math.abs(ts - (endsAt ?? 0)))
    const events = [...changes, ...configEvents(entries)].sort((a, b) => distance(a) - distance(b))
    const timeline = [...events.slice(0, maxEvents), ...logged.slice(0, maxLogKinds)]
    timeline.sort((a, b) => a.ts - b.ts)
    const omitted = events.length + logged.length - timeline.length
    return { ...found, evidence, record: stuckRecordOf(alert), range, timeline, omitted }
  }
}

function episodesOf(transitions: readonly AlertRecord[], open: readonly AlertRecord[]): Map<string, Episode> {
  const openIds = new Set(open.map(episodeOf))
  const weight = ({ state, value }: AlertRecord) => (state === 'firing' ? 2 ** 50 : 0) + (value ?? -1)
  return new Map(
    [...Map.groupBy([...open, ...transitions], episodeOf)].map(([id, records]) => {
      const endsAt = records.find(one => one.endsAt !== null)?.endsAt ?? null
      const worst = records.reduce((found, one) => (weight(one) > weight(found) ? one : found))
      // An outage may spread to more partitions while its alert fires, and only its resolution tells how far.
      const peak = partitionRules.includes(worst.rule) && records.find(one => one.peak)?.peak
      const alert = peak ? { ...worst, value: peak } : worst
      return [id, { alert, isOpen: openIds.has(id) && endsAt === null, endsAt }]
    }),
  )
}

/** The summary still names the record when the group has long moved on. */
function stuckRecordOf({ rule, annotations }: AlertRecord): Incident['record'] {
  const found = / at offset (\d+) of ([\w.-]+)-(\d+) with a lag of \d+$/.exec(annotations.summary)
  if (rule !== 'ConsumerStuck' || found === null) return null
  return { topic: found[2]!, partition: Number(found[3]), offset: Number(found[1]) }
}
