import { type Rule, rule } from '../rule.ts'
import { maxTimes, type View } from '../view.ts'
import { largeRequestsRule } from '../zookeeper/large-requests.ts'
import { type LogPattern, logPatterns } from './log-patterns.ts'

/** One rule for each pattern. */
export const logRules: readonly Rule[] = Object.entries(logPatterns).map(([name, pattern]) =>
  name === 'LargeRequests' ? largeRequestsRule(pattern) : logRule(name, pattern),
)

/** Returns a rule that fires when enough entries match, and resolves when they are old enough. */
export function logRule(name: string, pattern: LogPattern): Rule {
  const {
    entry,
    atLeast = 1,
    withinSeconds = 60,
    isAboutThisRun,
    summarize,
    matches,
    adviceFor,
    unless,
    isHarmless,
    blame,
    ...declared
  } = pattern
  return rule({
    name,
    when: `a server or broker has logged ${entry} at least \`atLeast\` times within \`withinSeconds\` seconds${unless ? `, unless ${unless}` : ''}`,
    ...declared,
    thresholds: { atLeast, withinSeconds },
    counts: matches,
    find: (view, limits) =>
      Object.entries(view.events).flatMap(([key, { times, last }]) => {
        if (!key.startsWith(`${name} `)) return []
        const server = key.slice(name.length + 1)
        const recent = times.filter(ts => view.nowMs - ts < limits.withinSeconds * 1000)
        const value = recent.length
        if (value < limits.atLeast || (isAboutThisRun && hasEnded(view, server, times.at(-1)!))) return []
        const finding = {
          labels: { server },
          summary: `${server} ${summarize(value, last)}${value === maxTimes ? ` (the monitor stops counting at ${maxTimes})` : ''}`,
          value,
          isExcused: isHarmless?.(recent, view, limits, last, server) ?? false,
          notes: { advice: adviceFor?.(last) },
        }
        return blame?.(finding, last, view) ?? finding
      }),
  })
}

/** Whether the process that wrote an entry at this time has exited. */
function hasEnded({ presence: { away, starts } }: View, server: string, writtenMs: number): boolean {
  return server in away || writtenMs < (starts[server]?.ts ?? 0)
}
