/** The distance between a new counter and its limit (`platform/src/base/counters.ts`). */
export const headroom = 20

const clock = new URL('../../platform/src/node/clock.ts', import.meta.url)
const hook = `import { nodeClock } from ${JSON.stringify(clock)}; nodeClock.headroom = ${headroom}`

/** Makes a server that runs from its sources start its counters just below their limits. */
export const agedEnvironment = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` }
