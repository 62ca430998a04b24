import assert from 'node:assert/strict'
import { test } from 'node:test'
import { published, sections } from '../../benchmarks/published.ts'
import { asCells, lossesToBaseline, type Row, withoutBaseline } from '../../benchmarks/results.ts'
import { withResults } from '../../benchmarks/results-page.ts'

const ours = [100, 100, 100]
const [slower, similar, faster] = [
  [50, 50, 50],
  [90, 120, 125],
  [200, 200, 200],
]

function row(workload: string, others: Row['samples']): Row {
  return { workload, unit: 'MB/s', isMoreBetter: true, samples: { ours, ...others } }
}

function save(page: string, suite: string, rows: Row[], origin = 'commit 1234'): string {
  return withResults(page, sections, { suite, origin, rows: asCells(rows.map(withoutBaseline)) })
}

test('the summary has a ratio for each peer, shows only losses in bold, and ends with the worst loss', () => {
  const page = save('', 'Kafka', [
    row('cold history: read', { apache: [400, 400, 400] }),
    row('fetch, 64 KB', { baseline: faster, apache: similar, kraft: faster }),
    row('fetch, 1 MB', { apache: slower, kraft: slower }),
  ])
  assert.deepEqual(page.split('\n\n')[1]!.split('\n').toSpliced(1, 1), [
    '| workload | unit | Vivarium | Apache | ratio to Apache | Kafka 4 | ratio to Kafka 4 | rounds | better is |',
    '| Kafka fetches of 64 KB | MB/s | 100 | 111 | 0.90x (0.58–1.41) tie | 200 | **0.50x (0.50–0.50) loss** | 3 | more |',
    '| Kafka fetches of 1 MB | MB/s | 100 | 50.0 | 2.00x (2.00–2.00) | 50.0 | 2.00x (2.00–2.00) | 3 | more |',
    '| cold history: read | MB/s | 100 | 400 | **0.25x (0.25–0.25) loss** |  |  | 3 | more |',
  ])
  assert.doesNotMatch(page, /baseline/)
})

test('a later run keeps the rows of the same commit, and drops those of another', () => {
  const page = save('', 'Recovery', [row('restore 1,000 MB', {})])
  assert.match(
    save(page, 'Idle', [row('idle', {})]),
    /\| restore 1,000 MB \| MB\/s \| 100 \(100–100\) \| 3 \|/,
  )
  assert.doesNotMatch(save(page, 'Idle', [row('idle', {})], 'commit 5678'), /restore 1,000 MB/)
})

test('every published suite has a section', () => {
  for (const suite of Object.keys(published)) assert.match(save('', suite, [row('a row', {})]), /\| a row \|/)
})

test('only rows whose whole interval favours the baseline count as losses to it', () => {
  const rows = [
    row('won', { baseline: slower, apache: faster }),
    row('tied', { baseline: similar }),
    row('lost', { baseline: faster }),
    row('alone', {}),
  ]
  assert.deepEqual(lossesToBaseline(rows), ['lost: 0.50x (0.50–0.50)'])
})
