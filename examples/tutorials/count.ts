import { app, json, topic, tumbling } from 'vivarium/streams'
import { bootstrapServers, type Visit } from './visits.ts'

const visits = topic('visits', { value: json<Visit>(), timeOf: visit => Date.parse(visit.at) })

const counter = app('visit-counter')
counter
  .stream(visits)
  .groupByKey()
  .window(tumbling('1m', { grace: '5m' }))
  .count('visits-per-minute')
  .toStream()
  .peek((count, window) => {
    const minute = new Date(window.start).toISOString().slice(11, 16)
    console.log(`${minute} ${window.key}: ${count}`)
  })

const running = await counter.start({ bootstrapServers, state: 'memory' })
process.on('SIGINT', () => running.close())
