// The instance that kills.slow.test.ts kills. Arguments: bootstrap servers, state folder. Sends its events to
// its parent.
import { app, int64, text, topic } from '../src/index.ts'

const [bootstrapServers, folder] = process.argv.slice(2) as [string, string]
const counting = app('killed')
let isFirst = true
counting
  .stream(topic('kill-input', { value: text }))
  .mapValuesAsync(async value => value)
  .groupByKey()
  .count('counts')
  .toStream()
  .peek(() => {
    if (isFirst) process.send!({ type: 'processing', ms: performance.now() })
    isFirst = false
  })
  .to(topic('kill-counts', { value: int64 }))
await counting.start({
  bootstrapServers,
  state: { folder },
  guarantee: 'exactly-once',
  // The group never times out a killed instance, so the test ends only if each takes over from its
  // predecessor.
  sessionTimeout: '20m',
  // Makes every commit read from the disk again.
  maxCacheBytes: 0,
  onEvent: event => process.send!(event),
})
