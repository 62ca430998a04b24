import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listOf } from '../../src/alerts/audiences.ts'
import type { AlertRecord } from '../../src/records.ts'

test('a notification lists a critical consequence, however many warnings come before it', () => {
  const alert = (rule: string, severity: string) =>
    ({ rule, severity, annotations: { summary: 's' } }) as AlertRecord
  const lines = listOf([
    ...Array.from({ length: 30 }, (_, n) => alert(`W${n}`, 'warning')),
    alert('C', 'critical'),
  ]).split('\n')
  assert.deepEqual([lines[0], ...lines.slice(-2)], ['W0: s', 'C: s', '… and 11 more'])
})
