import crypto from 'node:crypto'
import perfHooks, { performance as nodePerformance } from 'node:perf_hooks'
import { type Actor, currentActor, epochMs } from '../actor.ts'
import { Patches, processes, syncImports } from './patches.ts'

export function interceptClocks(patches: Patches): void {
  const RealDate = Date
  patches.replace(Date, 'now', actor => actor.clock.wallMs())
  patches.replace(
    globalThis,
    'Date',
    actor => new RealDate(actor.clock.wallMs()).toString(),
    (actor, args, original) => (args.length === 0 ? original(actor.clock.wallMs()) : original(...args)),
  )
  // Keep `date.constructor === Date` true now that `Date` is a proxy, because libraries rely on that check.
  patches.define(RealDate.prototype, 'constructor', { value: Date, writable: true })
  interceptCalendars(patches)
  for (const target of new Set([performance, nodePerformance])) {
    const { timeOrigin } = target
    patches.replace(target, 'now', actor => actor.nowMs())
    patches.define(target, 'timeOrigin', { get: () => (currentActor() === undefined ? timeOrigin : epochMs) })
  }
  const nanoseconds = (actor: Actor) => Math.round(actor.nowMs() * 1e6)
  for (const target of processes) {
    patches.replace(target.hrtime, 'bigint', actor => BigInt(nanoseconds(actor)))
    patches.replace(target, 'hrtime', (actor, [[seconds, rest] = [0, 0]]) => {
      const passed = nanoseconds(actor) - seconds * 1e9 - rest
      return [Math.floor(passed / 1e9), passed % 1e9]
    })
    patches.replace(target, 'uptime', actor => (actor.nowMs() - actor.startMs) / 1_000)
  }
}

/**
 * Disables the monitoring of event loop delay and garbage collection in simulated processes. Metrics
 * libraries use both, and the real measurements would differ between a run and its replay.
 */
export function interceptMonitors(patches: Patches): void {
  patches.replace(perfHooks, 'monitorEventLoopDelay', () =>
    Object.assign(perfHooks.createHistogram(), { enable: () => true, disable: () => true }),
  )
  patches.replace(
    perfHooks.PerformanceObserver.prototype,
    'observe',
    (actor, [options], original, observer) => {
      if ((options?.entryTypes ?? [options?.type]).includes('gc')) return
      actor.cleanups.push(() => observer.disconnect())
      original(options)
    },
  )
}

/**
 * Makes `Temporal.Now` use simulated time, and likewise `Intl.DateTimeFormat` when it is called without a
 * date. Both read the clock inside V8, so replacing `Date` does not affect them.
 */
function interceptCalendars(patches: Patches): void {
  const { prototype } = Intl.DateTimeFormat
  patches.replace(prototype, 'formatToParts', (actor, [date = actor.clock.wallMs()], original) =>
    original(date),
  )
  const bound = Object.getOwnPropertyDescriptor(prototype, 'format')!.get!
  patches.define(prototype, 'format', {
    get() {
      const format = bound.call(this)
      return (date: unknown = currentActor()?.clock.wallMs()) => format(date)
    },
  })
  const temporal = Reflect.get(globalThis, 'Temporal')
  if (temporal === undefined) return
  const instant = (actor: Actor) => temporal.Instant.fromEpochMilliseconds(actor.clock.wallMs())
  const zoned = (actor: Actor, [zone = temporal.Now.timeZoneId()]: string[]) =>
    instant(actor).toZonedDateTimeISO(zone)
  patches.replace(temporal.Now, 'instant', instant)
  patches.replace(temporal.Now, 'zonedDateTimeISO', zoned)
  for (const kind of ['DateTime', 'Date', 'Time'] as const)
    patches.replace(temporal.Now, `plain${kind}ISO`, (actor, args) => zoned(actor, args)[`toPlain${kind}`]())
}

export function interceptRandom(patches: Patches): void {
  patches.replace(
    Math,
    'random',
    ({ chance }) => (chance.below(2 ** 26) * 2 ** 27 + chance.below(2 ** 27)) / 2 ** 53,
  )
  patches.replace(crypto.webcrypto, 'randomUUID', actor => actor.crypto.randomUUID())
  patches.replace(crypto.webcrypto, 'getRandomValues', (actor, [array]) =>
    actor.crypto.getRandomValues(array),
  )
}

/**
 * Makes the random functions of node:crypto follow the seed. CommonJS modules keep references to these
 * functions when they load, as in `const { randomUUID } = require('crypto')`. So the functions are replaced
 * as early as possible, and never restored. Repeated calls do nothing, because Jest loads this module again
 * for each test file.
 */
export function interceptCrypto(): void {
  const done = Symbol.for('vivarium.simulationCrypto')
  if (done in crypto) return
  const patches = new Patches()
  patches.define(crypto, done, { value: true })
  const names = [
    'randomUUID',
    'randomUUIDv7',
    'randomBytes',
    'randomInt',
    'randomFill',
    'randomFillSync',
  ] as const
  for (const name of names)
    patches.replace(crypto, name, (actor, args) =>
      (actor.crypto[name] as (...args: unknown[]) => unknown)(...args),
    )
  syncImports()
}
