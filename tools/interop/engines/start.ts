// Starts Docker or Kubernetes in a sandbox for experiments by hand, and runs until it is stopped. See
// README.md.
import { once } from 'node:events'
import { startDocker } from './docker.ts'
import { startKubernetes } from './kubernetes.ts'
import { prepareEngines } from './sandbox.ts'

const [engine, ...rest] = process.argv.slice(2)
if ((engine !== 'docker' && engine !== 'kubernetes') || rest.length > 0) {
  console.error('Usage: node tools/interop/engines/start.ts docker | kubernetes')
  process.exit(2)
}
console.error(
  'Starting. The first run downloads the engine and builds the image, which takes several minutes.',
)
const problem = await (engine === 'docker' ? prepareEngines() : prepareEngines('kubernetes', 'helm'))
if (problem) {
  console.error(problem)
  process.exit(1)
}
await using sandbox = await (engine === 'docker' ? startDocker() : startKubernetes())
console.error(
  `Ready. Stop it with Ctrl-C or \`kill ${process.pid}\`. To run a command inside, such as bash, put this before it:`,
)
console.log(sandbox.enter)
await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')])
