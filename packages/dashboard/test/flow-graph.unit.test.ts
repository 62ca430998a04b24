import assert from 'node:assert/strict'
import { test } from 'node:test'
import { chooseTopics, graphOf, groupOf, isInsideApplication, type Write } from '../src/server/flow/graph.ts'
import { ReadRates } from '../src/server/flow/read-rates.ts'

const write = (name: string, topic: string, more: Partial<Write> = {}): Write => ({
  name,
  topic,
  group: null,
  host: 'a',
  recordsPerSecond: 1,
  idleMs: 0,
  ...more,
})
const read = (topic: string, group: string, lag = 0) => ({ topic, group, lag, recordsPerSecond: null })
const rates = (...names: string[]) => new Map(names.map(name => [name, 0]))

test('a producer belongs to the application whose id it carries', () => {
  const groups = new Set(['pricing', 'pricing-eu'])
  const uuid = '0b1f6c1e-52a7-4c52-9d1c-3f0e8f7a9b10'
  const names = [
    'pricing',
    `pricing-eu-${uuid}-StreamThread-1-producer`,
    `pricing-${uuid}-1`,
    'pricing-tool',
    `other-${uuid}`,
  ]
  assert.deepEqual(
    names.map(name => groupOf(name, groups)),
    ['pricing', 'pricing-eu', 'pricing', null, null],
  )
  const topics = ['pricing-eu-totals-changelog', 'pricing-totals', 'shop-changelog']
  assert.deepEqual(
    topics.map(topic => isInsideApplication(topic, groups)),
    [true, false, false],
  )
})

test('the flow through a topic reaches upstream and downstream, also around a cycle, but not sideways', () => {
  const writes = [
    write('x', 'b', { group: 'x' }),
    write('y', 'c', { group: 'y' }),
    write('y', 'b', { group: 'y' }),
    write('z', 'aside', { group: 'z' }),
    write('shop', 'a'),
    write('shop', 'other'),
  ]
  const reads = [read('a', 'x'), read('b', 'y'), read('a', 'z'), read('c', 'audit'), read('other', 'audit')]
  const { topics } = chooseTopics(rates('a', 'b', 'c', 'aside', 'other'), writes, reads, {
    topic: 'b',
    search: '',
  })
  assert.deepEqual(topics, ['b', 'a', 'c'])
})

test('a search finds topics by their name, their producers and their groups; without one, unused topics are left out', () => {
  const found = (search: string) =>
    chooseTopics(rates('a', 'b', 'shop-idle'), [write('Shop', 'a')], [read('b', 'audit')], {
      topic: '',
      search,
    }).topics
  assert.deepEqual([found('SHOP'), found('audit'), found('')], [['a', 'shop-idle'], ['b'], ['a', 'b']])
})

test('a large cluster is cut down to its busiest topics and their main neighbours, and the rest is counted', () => {
  const all = new Map(Array.from({ length: 10_000 }, (_, n) => [`t${n}`, n + 1]))
  const { topics, found } = chooseTopics(all, [], [], { topic: '', search: '' })
  assert.deepEqual([topics.length, topics[0], found], [20, 't9999', 10_000])
  const reads = Array.from({ length: 100 }, (_, n) => read('t', `g${n}`, n))
  const { nodes, edges } = graphOf(rates('t'), [write('shop', 't'), write('shop', 't', { host: 'b' })], reads)
  assert.deepEqual([nodes.length, nodes[0]!.omitted, nodes[1]!.hosts], [8, 94, 2])
  assert.deepEqual([edges[0]!.recordsPerSecond, edges[1]!.to], [2, 'group g99'])
})

test('the rate of a group is the advance of its committed offsets, once they were seen some seconds apart', () => {
  const readRates = new ReadRates()
  const rateAt = (seconds: number, offset: number) => {
    const committed = [{ topic: 't', partition: 0, offset }]
    return readRates.add({ groups: [{ id: 'g', committed, topics: ['t'] }], problems: [] }, seconds * 1000)(
      'g',
      committed,
    )
  }
  const seen = [
    rateAt(0, 0),
    rateAt(5, 50),
    rateAt(10, 100),
    rateAt(20, 200),
    rateAt(40, 200),
    rateAt(1_000, 900),
  ]
  assert.deepEqual(seen, [null, null, 10, 10, 0, null])
})
