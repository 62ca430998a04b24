import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { AlertRecord } from '@vivarium/monitor'
import { entriesOf } from '../src/api/alert-entries.ts'

const about = (rule: string, labels: Record<string, string>) =>
  ({
    rule,
    labels,
    severity: 'warning',
    value: 5,
    startsAt: 0,
    firedAt: 1,
    fingerprint: `${rule} ${labels.group}`,
  }) as AlertRecord

test('the alerts about one consumer group form one entry, under the worst of them', () => {
  const entries = entriesOf([
    ...['ConsumerLag', 'ConsumerFallingBehind', 'GroupEmpty'].map(rule => about(rule, { group: 'billing' })),
    about('ConsumerLag', { group: 'mail' }),
    about('Unpaid', { group: 'billing', origin: 'program' }),
  ])
  assert.deepEqual(
    entries.map(({ alert, follows }) => [alert.fingerprint, follows.length]),
    [
      ['GroupEmpty billing', 2],
      ['ConsumerLag mail', 0],
      ['Unpaid billing', 0],
    ],
  )
})
