import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Change } from '../../src/operations/change.ts'
import { deleteSubject } from '../../src/operations/delete.ts'
import { decodeRecord, encodeRecord, type SchemaRecord } from '../../src/store/records.ts'
import { Memory, record } from '../operations/memory.ts'

/** A registry whose topic is compacted after each record, and loses its tombstones at once. */
class Compacted extends Memory {
  readonly #topic = new Map<string, Buffer>()

  override apply<T>({ records, answer }: Change<T>): T {
    this.write([...this.state.deletions.safeguardsFor(records), ...records])
    return answer
  }

  write(records: readonly SchemaRecord[]): void {
    for (const { key, value } of records.map(encodeRecord)) {
      this.#topic.delete(`${key}`)
      if (value !== null) this.#topic.set(`${key}`, value)
      this.state.apply(decodeRecord(key, value)!)
    }
  }

  restarted(): Compacted {
    const next = new Compacted()
    next.write(Array.from(this.#topic, ([key, value]) => decodeRecord(Buffer.from(key), value)!))
    return next
  }

  deleteForGood(subject: string): void {
    for (const isPermanent of [false, true]) this.apply(deleteSubject(this.state, subject, isPermanent))
  }
}

const payment = record({ name: 'cents', type: 'int' })
const stock = record({ name: 'pieces', type: 'int' })
const foreign = decodeRecord(
  Buffer.from('{"subject":"old","version":1,"magic":1,"keytype":"SCHEMA"}'),
  Buffer.from('{"subject":"old","version":1,"id":1,"schema":"\\"string\\"","deleted":false}'),
)!

for (const context of ['', ':.staging:'])
  test(`the id of a deleted schema is not given out again in the context '${context}'`, () => {
    const registry = new Compacted()
    const { id } = registry.register(`${context}payments`, payment)
    assert.deepEqual(registry.state.deletions.safeguardsFor([]), [])
    registry.deleteForGood(`${context}payments`)
    assert.equal(registry.restarted().restarted().register(`${context}stock`, stock).id, id + 1)
  })

test('a deleted schema stays deleted, although another registry has spelled its key differently', () => {
  const registry = new Compacted()
  registry.write([foreign])
  assert.deepEqual(registry.restarted().state.subjects, ['old'])
  registry.deleteForGood('old')
  assert.deepEqual(registry.restarted().state.subjects, [])
})

test('a deletion by an earlier release is completed, once', () => {
  const registry = new Compacted()
  registry.write([foreign, { key: { keytype: 'SCHEMA', subject: 'old', version: 1 }, value: null }])
  registry.apply({ records: [], answer: null })
  assert.deepEqual(registry.state.deletions.safeguardsFor([]), [])
  const { state } = registry.restarted()
  assert.deepEqual([state.subjects, state.nextId('.')], [[], 2])
})
