import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { kindOf } from '../src/znodes/kafka-znodes.ts'

test('no znode that brokers keep below /admin is restored as if it belonged to an application', () => {
  const folder = new URL('../../broker/src/', import.meta.url)
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter(name => name.endsWith('.ts'))
    .flatMap(name => readFileSync(new URL(name, folder), 'utf8').match(/(?<=')\/admin\/\w+/g) ?? [])
  assert.ok(paths.includes('/admin/delete_topics'))
  assert.deepEqual(
    paths.filter(path => kindOf(path, '') !== 'state'),
    [],
  )
})
