import { backoff } from '../retry.ts'
import type { KerberosOptions } from './options.ts'

export const defaultReloginMs = 60_000
const shortestDelayMs = 1_000

/** The delay until a ticket with this much time left is renewed. `chance` is a random number from 0 to 1. */
export function renewalDelayMs(options: KerberosOptions, lifetimeMs: number, chance: number): number {
  const { renewWindowFactor = 0.8, renewJitter = 0.05, minTimeBeforeReloginMs = defaultReloginMs } = options
  const plannedMs = lifetimeMs * Math.min(1, renewWindowFactor + renewJitter * chance)
  return Math.max(
    shortestDelayMs,
    plannedMs,
    minTimeBeforeReloginMs < lifetimeMs ? minTimeBeforeReloginMs : 0,
  )
}

/** The delay after a failed renewal. `retries` counts the earlier failures. */
export function renewalBackoffMs(options: KerberosOptions, retries: number): number {
  const maxMs = Math.max(shortestDelayMs, options.minTimeBeforeReloginMs ?? defaultReloginMs)
  return backoff({ initialMs: shortestDelayMs, maxMs }, retries)
}
