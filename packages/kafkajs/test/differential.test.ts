// Compares what programs see on the adapter with what they have seen on kafkajs. `RECORD=1` runs them on
// kafkajs, and stores that.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { startCluster, type TestCluster } from '@vivarium/testing'
import kafkajs from 'kafkajs'
import { longTimeouts } from '../../test-support/src/long-timeouts.ts'
import * as adapter from '../src/index.ts'
import { type Library, programs, run, withAuthorizer } from './programs.ts'

const file = new URL('fixtures/seen-on-kafkajs.json', import.meta.url)
const isRecording = process.env.RECORD === '1'
const recorded: Record<string, unknown> = isRecording ? {} : JSON.parse(readFileSync(file, 'utf8'))
let cluster: TestCluster

before(async () => {
  const brokerSettings = {
    ...longTimeouts,
    'authorizer.class.name': 'kafka.security.authorizer.AclAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  cluster = await startCluster({ brokerSettings })
})
after(async () => {
  await cluster.stop()
  if (isRecording) writeFileSync(file, `${JSON.stringify(recorded, null, 1)}\n`)
})

for (const [i, [title, program]] of Object.entries({ ...programs, ...withAuthorizer }).entries())
  test(`kafkajs and the adapter agree on ${title}`, async () => {
    const runOn = (library: unknown) =>
      run(library as Library, cluster.bootstrapServers[0]!, `run-${i}-topic`, program)
    if (isRecording) recorded[title] = await runOn(kafkajs)
    else assert.deepEqual(await runOn(adapter), recorded[title])
  })
