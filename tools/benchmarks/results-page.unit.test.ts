import assert from 'node:assert/strict'
import { test } from 'node:test'
import { published, sections } from '../../benchmarks/published.ts'
import { asCells, lossesToBaseline, type Row, withoutBaseline } from '../../benchmarks/rig/results.ts'
import { withResults } from '../../benchmarks/rig/results-page.ts'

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

test('the summary shows only losses in bold, and ends with the worst losses to Apache and to any peer', () => {
  const page = save('', 'Kafka', [
    row('cold history: read', { apache: faster, kraft: [400, 400, 400] }),
    row('produce, 1 MB batches', { baseline: faster, apache: similar, kraft: faster }),
    row('produce, 1 MB batches, until the disk has them', { apache: slower, kraft: slower }),
  ])
  assert.deepEqual(page.split('\n\n')[1]!.split('\n').slice(2), [
    '| Kafka writes, one broker, a burst that fits into memory | 100 MB/s | 111 MB/s | 0.90x (0.58–1.41) tie |',
    '| Kafka writes, one broker, until the disk has them | 100 MB/s | 50.0 MB/s | 2.00x (2.00–2.00) |',
    '| cold history: read | 100 MB/s | 200 MB/s | **0.50x (0.50–0.50) loss** |',
    '| cold history: read | 100 MB/s | Kafka 4: 400 MB/s | **0.25x (0.25–0.25) loss** |',
  ])
  assert.doesNotMatch(page, /baseline/)
})

test('each section has the rows of one commit', () => {
  const page = save('', 'Recovery', [row('restore 1,000 MB', {})])
  assert.match(
    save(page, 'Recovery', [row('undelete', {})]),
    /\| restore 1,000 MB \| MB\/s \| 100 \(100–100\) \| 3 \|/,
  )
  assert.doesNotMatch(save(page, 'Recovery', [row('undelete', {})], 'commit 5678'), /restore 1,000 MB/)
})

test('the commit of most sections stands once, and any other section names its own', () => {
  const ofOneCommit = save(save('', 'Scale', [row('start', {})]), 'Recovery', [row('restore', {})])
  assert.equal(ofOneCommit.match(/commit 1234/g)!.length, 1)
  const mixed = save(ofOneCommit, 'Idle', [row('idle', {})], 'commit 5678')
  assert.match(mixed, /commit 1234.*\| start .*\| restore .*\| idle .*commit 5678/s)
  const mostlyNew = save(mixed, 'Scale', [row('start', {})], 'commit 5678')
  assert.match(mostlyNew, /commit 5678.*\| start .*\| restore .*commit 1234.*\| idle /s)
  assert.equal(mostlyNew.match(/commit 5678/g)!.length, 1)
})

test('a win is left out if the peer was cold or the interval is wide, but a loss never is', () => {
  const rows = asCells([
    row('won', { apache: [5, 10, 20], kraft: slower }),
    row('lost', { apache: [1000, 2000, 4000], kraft: faster }),
    row('tied', { apache: [40, 80, 160] }),
    row('failed', { apache: [0, 30, 60] }),
  ])
  const page = withResults('', sections, {
    suite: 'Scale',
    origin: 'commit 1234',
    coldSides: ['kraft'],
    rows,
  })
  assert.match(page, /^\| won .* too noisy .* not warm /m)
  assert.match(page, /^\| lost .* loss .* loss /m)
  assert.match(page, /^\| tied .* tie /m)
  assert.match(page, /^\| failed [^x\n]*$/m)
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
