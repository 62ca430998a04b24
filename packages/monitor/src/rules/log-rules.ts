import { type LogPattern, logPatterns } from './log-patterns.ts'
import { type Rule, rule } from './rule.ts'
import { countRecent, type View } from './view.ts'

/** One rule for each pattern. */
export const logRules: readonly Rule[] = Object.entries(logPatterns).map(([name, pattern]) =>
  logRule(name, pattern),
)

/** Returns a rule that fires when enough entries match, and resolves when they are old enough. */
export function logRule(name: string, pattern: LogPattern): Rule {
  const {
    severity,
    advice,
    forSeconds = 0,
    atLeast,
    withinSeconds,
    isAboutThisRun,
    summarize,
    matches,
  } = pattern
  return rule({
    name,
    when: `a server or broker has logged ${pattern.entry} at least \`atLeast\` times within \`withinSeconds\` seconds`,
    severity,
    advice,
    forSeconds,
    thresholds: { atLeast, withinSeconds },
    counts: matches,
    find: (view, limits) =>
      serversWith(name, view).flatMap(server => {
        const value = countRecent(view, name, server, limits.withinSeconds)
        if (value < limits.atLeast || (isAboutThisRun && hasEnded(view, name, server))) return []
        const last = view.events[`${name} ${server}`]!.last
        return [{ labels: { server }, summary: `${server} ${summarize(value, last)}`, value }]
      }),
  })
}

/** Whether the process that wrote the newest of these entries has exited. */
function hasEnded({ presence: { away, starts }, events }: View, pattern: string, server: string): boolean {
  return server in away || events[`${pattern} ${server}`]!.times.at(-1)! < (starts[server]?.ts ?? 0)
}

/** Servers and brokers that ever logged such an entry. */
function serversWith(pattern: string, { events }: View): string[] {
  const prefix = `${pattern} `
  return Object.keys(events).flatMap(key => (key.startsWith(prefix) ? key.slice(prefix.length) : []))
}
