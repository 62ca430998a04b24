// The application of on-a-cluster/until-end.thorough.test.ts, in a separate module for worker threads.
import { app, int64, text, topic, tumbling } from '../src/index.ts'

export const hits = topic('hits', { value: text })
export const counts = topic('hourly-counts', { value: int64 })

const hourly = app('hourly')
hourly
  .stream(hits)
  .groupBy(service => service)
  .window(tumbling('1h', { emit: 'close' }))
  .count('counts')
  .toStream()
  .keyBy((_, { start }) => `${start}`)
  .to(counts)
export default hourly
