import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupRules } from '../../src/rules/groups/group-rules.ts'
import { type OpenAlerts, step } from '../../src/rules/lifecycle.ts'

for (const name of ['ConsumerFallingBehind', 'ConsumerLag'])
  test(`${name} does not resolve when the consumers exit, and does not start for a group without members`, () => {
    const rule = groupRules.find(candidate => candidate.name === name)!
    const open: OpenAlerts = {}
    let nowMs = 0
    const tenMinutesLater = (verdict: string, members: number, lag = 50_000) => {
      nowMs += 600_000
      const view = { rebalances: {}, groups: { billing: { group: 'billing', verdict, members, lag } } }
      const findings = rule.find(view as never, rule.thresholds)
      return step(open, [{ rule, findings }], { nowMs, wallMs: nowMs, cluster: 'c' }).map(
        ({ state }) => state,
      )
    }
    assert.deepEqual(tenMinutesLater('empty', 0), [])
    assert.deepEqual(tenMinutesLater('falling-behind', 1), ['pending'])
    assert.deepEqual(tenMinutesLater('falling-behind', 1), ['firing'])
    assert.deepEqual(tenMinutesLater('empty', 0), [])
    assert.deepEqual(tenMinutesLater('keeping-up', 1, 0), ['resolved'])
  })

for (const name of ['GroupEmpty', 'ConsumerFallingBehind', 'ConsumerLag'])
  test(`${name} ends when a group has been abandoned for a week, although its offsets remain`, () => {
    const rule = groupRules.find(candidate => candidate.name === name)!
    const findingsAfter = (days: number) => {
      const billing = {
        group: 'billing',
        verdict: 'empty',
        members: 0,
        lag: 50_000,
        inactiveMs: days * 86_400_000,
      }
      return rule.find({ rebalances: {}, groups: { billing } } as never, rule.thresholds).length
    }
    assert.deepEqual([findingsAfter(6), findingsAfter(7)], [1, 0])
  })
