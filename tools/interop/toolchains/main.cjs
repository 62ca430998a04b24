const { startCluster } = require('vivarium/testing')
const { useClients } = require('./program.cjs')

void (async () => {
  const cluster = await startCluster({ brokers: 2, servers: 3, schemaRegistry: true })
  await useClients(cluster, process.env.COMPRESSIONS?.split(','))
  await cluster.stop()
  console.log('done')
})()
