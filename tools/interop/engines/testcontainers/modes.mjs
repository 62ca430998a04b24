// Starts the image in each mode of Testcontainers for Node, and sends the name of the mode through the
// broker.
import { execFileSync } from 'node:child_process'
import { KafkaContainer } from '@testcontainers/kafka'

const modes = {
  zookeeper: new KafkaContainer('vivarium:7.6.0'),
  kraft: new KafkaContainer('vivarium:7.6.0').withKraft(),
  'default-of-8': new KafkaContainer('vivarium:8.0.0'),
}

for (const [mode, container] of Object.entries(modes)) {
  const started = await container.start()
  const address = `${started.getHost()}:${started.getMappedPort(9093)}`
  execFileSync('sh', ['round-trip.sh', address, mode], { stdio: 'inherit' })
  await started.stop()
}
