import type { ComponentChildren } from 'preact'
import type { State } from '../health.ts'
import { isStale } from '../live.ts'

/** Shapes differ as well as colours, for colour-blind users. */
const shapes: Record<State, { path: string; name: string }> = {
  good: { path: 'M8 3a5 5 0 1 0 0 10a5 5 0 1 0 0-10z', name: 'good' },
  warn: { path: 'M8 2l6.5 11.5h-13z', name: 'warning' },
  bad: { path: 'M3 3h10v10h-10z', name: 'bad' },
  unknown: { path: 'M8 4a4 4 0 1 0 0 8a4 4 0 1 0 0-8zM8 6a2 2 0 1 1 0 4a2 2 0 1 1 0-4z', name: 'unknown' },
}

/** Shows the state of something, before its description. */
export function Mark({ state }: { state: State }) {
  const { path, name } = shapes[state]
  return (
    <svg class={`mark ${state}`} viewBox="0 0 16 16" role="img" aria-label={name}>
      <path d={path} fill-rule="evenodd" />
    </svg>
  )
}

export function Marked({ state, children }: { state: State; children: ComponentChildren }) {
  return (
    <span class="marked">
      <Mark state={state} />
      <span>{children}</span>
    </span>
  )
}

/** A short state, such as `in sync`, on a tinted background. */
export function Badge({ state, children }: { state: State; children: ComponentChildren }) {
  return (
    <span class={`badge ${state}`}>
      <Mark state={state} />
      <span>{children}</span>
    </span>
  )
}

/** A state from the monitor's samples. An old sample is marked, and never shows that something is well. */
export function SampledBadge(props: {
  state: State
  isOld?: boolean | undefined
  children: ComponentChildren
}) {
  const { state, isOld, children } = props
  if (!isOld && !isStale.value) return <Badge state={state}>{children}</Badge>
  return <Badge state={state === 'good' ? 'unknown' : state}>last known: {children}</Badge>
}
