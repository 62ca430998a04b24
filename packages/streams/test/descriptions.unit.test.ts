// Which changes of a step can use the state that it has stored.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  app,
  count,
  float64,
  hopping,
  max,
  mean,
  type Stream,
  session,
  sliding,
  sum,
  summary,
  text,
  top,
  topic,
  tumbling,
  within,
} from '../src/index.ts'
import { conflictBetween, descriptionOf } from '../src/state/descriptions.ts'

type Words = Stream<string, string>
type Step = (words: Words, others: Words) => unknown

const one = () => 1
const own = { start: () => 0, add: (total: number) => total + 1 }
const aggregate = (how: object) => (words: Words) => words.groupByKey().aggregate('step', how as typeof own)
const counted = (windows: object) => (words: Words) =>
  words
    .groupByKey()
    .window(windows as never)
    .count('step')
const joined =
  (kind: 'join' | 'leftJoin', ms: number): Step =>
  (words, others) =>
    words[kind as 'join']('step', others, within(ms, { grace: 0 }), one)

function conflicts(before: Step, after: Step): boolean {
  const [stored, wanted] = [before, after].map(step => {
    const shop = app('shop')
    step(shop.stream(topic('words', { value: text })), shop.stream(topic('others', { value: text })))
    return shop.topology.stores.map(descriptionOf)
  })
  return stored!.some((description, i) => conflictBetween(description, wanted![i]!) !== null)
}

const compatible: Record<string, [Step, Step]> = {
  'another grace period': [
    counted(tumbling(10, { grace: 0 })),
    counted(tumbling(10, { grace: 5, keep: 100 })),
  ],
  'the same windows by another name': [
    counted(tumbling(10, { grace: 0 })),
    counted(hopping(10, 10, { grace: 0 })),
  ],
  "a statistic in place of the user's own sum": [aggregate(own), aggregate(sum(one))],
  'a shorter ranking': [aggregate(top(5, one)), aggregate(top(3, one))],
  'a summary with fewer fields': [
    aggregate(summary({ a: count(), b: max(one) })),
    aggregate(summary({ b: max(one) })),
  ],
  'another join window': [joined('join', 10), joined('join', 20)],
  'an inner join in place of a left join': [joined('leftJoin', 10), joined('join', 10)],
}

const incompatible: Record<string, [Step, Step]> = {
  'another advance': [counted(hopping(10, 5, { grace: 0 })), counted(hopping(10, 2, { grace: 0 }))],
  'another kind of window': [counted(session(10, { grace: 0 })), counted(sliding(10, { grace: 0 }))],
  'a window for a total': [words => words.groupByKey().count('step'), counted(tumbling(10, { grace: 0 }))],
  'a maximum in place of a sum': [aggregate(sum(one)), aggregate(max(one))],
  "a mean in place of the user's own sum": [aggregate(own), aggregate(mean(one))],
  'a longer ranking': [aggregate(top(3, one)), aggregate(top(10, one))],
  'a summary with a new field': [
    aggregate(summary({ a: count() })),
    aggregate(summary({ a: count(), b: count() })),
  ],
  'another format': [words => words.groupByKey().count('step'), aggregate({ ...own, value: float64 })],
  'a left join in place of an inner join': [joined('join', 10), joined('leftJoin', 10)],
}

for (const [name, steps] of Object.entries(compatible))
  test(`${name} can use the stored state`, () => assert.equal(conflicts(...steps), false))

for (const [name, steps] of Object.entries(incompatible))
  test(`${name} cannot use the stored state`, () => assert.equal(conflicts(...steps), true))
