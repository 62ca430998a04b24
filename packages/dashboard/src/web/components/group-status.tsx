import { MoveRight, TrendingDown, TrendingUp } from 'lucide-preact'
import { catchUpMs, type GroupStatus, statusOf } from '../../api/group-status.ts'
import type { GroupLook } from '../../api/groups.ts'
import { rate, span } from '../format.ts'
import type { State } from '../health.ts'
import { bypass, isStale, live, nowMs } from '../live.ts'
import { SampledBadge } from './mark.tsx'

const overdueMs = 30_000

export const statusLabels: Record<GroupStatus, { state: State; text: string }> = {
  'lost-records': { state: 'bad', text: 'lost records' },
  'beyond-end': { state: 'warn', text: 'beyond the end' },
  stuck: { state: 'bad', text: 'stuck' },
  stalled: { state: 'warn', text: 'no progress' },
  'falling-behind': { state: 'warn', text: 'falling behind' },
  empty: { state: 'unknown', text: 'no members' },
  'catching-up': { state: 'good', text: 'catching up' },
  new: { state: 'unknown', text: 'new' },
  'unknown-position': { state: 'unknown', text: 'position unknown' },
  unknown: { state: 'unknown', text: 'unknown' },
  'keeping-up': { state: 'good', text: 'keeping up' },
}

export function StatusBadge({ look, isOld }: { look: GroupLook | null; isOld?: boolean }) {
  const status = statusOf(look)
  const { state, text } = statusLabels[status]
  // The monitor keeps a group's last sample while one of its partitions, or its coordinator, is unavailable.
  const { offline, underMinIsr } = live.value?.brokers ?? {}
  const isOutage = bypass.value !== undefined || (offline?.count ?? 0) + (underMinIsr?.count ?? 0) > 0
  const isOverdue = isOutage && look?.ts !== undefined && nowMs.value - look.ts > overdueMs
  return (
    <SampledBadge state={state} isOld={look !== null && (isOld || isOverdue)}>
      {status === 'stalled' ? `${text} for ${span(look!.stalledMs!)}` : text}
    </SampledBadge>
  )
}

/** The change of the lag per second. */
export function LagTrend({ look }: { look: GroupLook | null }) {
  if (look?.trend === undefined) return <>–</>
  const { direction, writtenPerSecond, readPerSecond } = look.trend
  const change = rate(Math.abs(writtenPerSecond - readPerSecond))
  const { Icon, text } = {
    growing: { Icon: TrendingUp, text: `+${change}` },
    shrinking: { Icon: TrendingDown, text: `−${change}` },
    steady: { Icon: MoveRight, text: 'steady' },
  }[direction]
  return (
    <span class={isStale.value ? 'trend' : `trend ${direction}`}>
      <Icon /> {text}
    </span>
  )
}

export function timeLagOf(look: GroupLook | null): string {
  return look?.oldestMs === undefined || (look.lag === 0 && look.unknown) ? '–' : span(look.oldestMs)
}

export function catchUpOf(look: GroupLook | null): string {
  const ms = look === null ? null : catchUpMs(look)
  if (ms !== null) return span(ms)
  return look?.trend?.direction === 'growing' ? 'never' : '–'
}
