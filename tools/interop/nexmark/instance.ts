// Runs Nexmark queries with exactly-once. Arguments: bootstrap servers, state folder. The input line
// `QUERY APPLICATION-ID` starts a query, and `stop` shuts all queries down gracefully. With the further word
// `untilEnd`, a query runs to the end of its input, and then prints `APPLICATION-ID done`.
import { createInterface } from 'node:readline'
import type { Running } from '@vivarium/streams'
import { applicationOf, type Query } from './queries.ts'

const [bootstrapServers, folder] = process.argv.slice(2) as [string, string]
const started: Promise<Running>[] = []

for await (const line of createInterface(process.stdin)) {
  if (line === 'stop') {
    await Promise.all(started.splice(0).map(async running => (await running).close()))
    console.log('stopped')
    continue
  }
  const [query, id, mode] = line.split(' ') as [string, string, string?]
  started.push(
    applicationOf(Number(query) as Query, id).start({
      bootstrapServers,
      guarantee: 'exactly-once',
      untilEnd: mode === 'untilEnd',
      state: { folder },
      sessionTimeout: '10s',
      onEvent: event => console.log(`${id} ${event.type} ${event.type === 'warning' ? event.message : ''}`),
    }),
  )
  void started.at(-1)!.then(running => running.done.then(() => console.log(`${id} done`)))
}
