// Runs a stream application on a cluster of the test kit, and prints its result.
const { app, json, text, topic } = require('vivarium/streams')
const { startCluster } = require('vivarium/testing')

void (async () => {
  const cluster = await startCluster()
  await cluster.createTopic('words')
  await cluster.createTopic('copies')
  await cluster.produce('words', ['a'])
  const copying = app('copying')
  copying.stream(topic('words', { value: text })).to(topic('copies', { value: json() }))
  const running = await copying.start({ bootstrapServers: cluster.bootstrapServers })
  const [{ value }] = await cluster.consume('copies', { count: 1, timeoutMs: 120_000 })
  await running.close()
  await cluster.stop()
  console.log(value)
})()
