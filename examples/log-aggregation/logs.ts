import { app, json, store, text, topic, tumbling } from 'vivarium/streams'

export interface Line {
  service: string
  level: 'debug' | 'info' | 'warn' | 'error'
  message: string
}

/** All services write their logs to this topic. */
export const lines = topic('service-logs', { value: json<Line>() })
/** Warnings and errors, by service. */
export const problems = topic('service-problems', { value: json<Line>() })
/** One in a hundred of the other lines of each service. */
export const samples = topic('service-samples', { value: json<Line>() })

const sampleEvery = 100
const linesPerWord = 20

/** With the default, at least once, a crash would report problems twice, and count their lines twice. */
export const guarantee = 'exactly-once'

export const logs = app('log-aggregation')
const all = logs.stream(lines).keyBy(line => line.service)
const { serious, rest } = all.branch({
  serious: line => line.level === 'warn' || line.level === 'error',
  rest: () => true,
})
serious.to(problems)

rest
  .process('sample', {
    stores: { seen: store(text, json<number>()) },
    process: (line, service, { stores: { seen } }) => {
      const count = seen.get(service) ?? 0
      seen.put(service, count + 1)
      return count % sampleEvery === 0 ? [[service, line]] : []
    },
  })
  .to(samples)

/** Lines per minute, by service and level, for the last day. A shipper may deliver a line a minute late. */
export const perMinute = all
  .groupBy(line => `${line.service} ${line.level}`)
  .window(tumbling('1m', { grace: '1m', keep: '1d' }))
  .count('lines-per-minute')

/** The newest problems that contain a word. */
export const search = serious
  .flatMap(line => wordsOf(line.message).map(word => [word, line] as const))
  .groupByKey()
  .aggregate('search', {
    start: (): Line[] => [],
    add: (found, line) => [...found, line].slice(-linesPerWord),
  })

function wordsOf(message: string): string[] {
  return [...new Set(message.toLowerCase().match(/[\p{L}\d]{3,}/gu) ?? [])]
}
