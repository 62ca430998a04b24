import type { AlertRecord } from '../records.ts'
import type { RuleEngine } from './engine.ts'
import type { Moment } from './lifecycle.ts'

/** A running monitor evaluates its rules at least this often, also between samples. */
export const stepMs = 1_000

/** Advances `now` and the rule engine by one step of a replay. Returns the alerts that fire or resolve. */
export function stepForward(engine: RuleEngine, now: Moment): AlertRecord[] {
  now.nowMs += stepMs
  now.wallMs += stepMs
  engine.advance(now)
  return (engine.evaluate() ?? []).filter(({ state }) => state === 'firing' || state === 'resolved')
}
