// Kafka Streams' answers to random records, recorded by `RECORD=1 npm run interop -- streams-answers`.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { comparable, ourAnswers, type RecordedAnswers, randomInput } from './kafka-streams-answers.ts'
import { caseNames } from './topologies.ts'

const file = new URL('fixtures/kafka-streams-answers.json.gz', import.meta.url)
const recorded = JSON.parse(`${gunzipSync(readFileSync(file))}`) as RecordedAnswers

for (const name of caseNames) {
  test(`${name} writes what Kafka Streams wrote`, () => {
    const answers = recorded[name]
    assert.ok(answers !== undefined && answers.length > 0, 'record its answers first')
    for (const [i, expected] of answers.entries()) {
      const input = randomInput(i + 1, name)
      assert.deepEqual(comparable(name, ourAnswers(name, input)), comparable(name, expected), `seed ${i + 1}`)
    }
  })
}
