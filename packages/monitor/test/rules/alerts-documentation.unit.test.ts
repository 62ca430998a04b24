import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { parseAlertSettings } from '../../src/alerts/alert-settings.ts'
import type { Rule } from '../../src/rules/rule.ts'
import { rules } from '../../src/rules/rules.ts'

const path = fileURLToPath(new URL('../../../../docs/alerts.md', import.meta.url))
const begin =
  '<!-- The rest is made from the rules: UPDATE=1 npm test -- packages/monitor/test/rules/alerts-documentation.unit.test.ts -->'

function describe({ name, when, severity, forSeconds, keepSeconds, thresholds, advice }: Rule): string {
  const times = { forSeconds, ...(keepSeconds !== undefined && { keepSeconds }) }
  const settings = Object.entries({ ...times, ...thresholds }).map(([key, value]) => `\`${key}\` ${value}`)
  return `### ${name}\nFires when ${when}.\n\n${advice}\n\n${severity}; ${settings.join(', ')}\n`
}

test('docs/alerts.md describes every rule as it is', () => {
  const [head] = readFileSync(path, 'utf8').split(begin)
  const page = `${head}${begin}\n\n${rules.map(describe).join('\n')}`
  if (process.env.UPDATE === '1') writeFileSync(path, page)
  assert.equal(readFileSync(path, 'utf8'), page)
})

test('the condition of every rule explains each of its thresholds', () => {
  for (const { name, when, thresholds } of rules)
    for (const key of Object.keys(thresholds)) assert.ok(when.includes(`\`${key}\``), `${name}.${key}`)
})

test('the monitor accepts the custom rules that the guide to notifications shows', () => {
  const guide = readFileSync(new URL('../../../../docs/guides/notifications.md', import.meta.url), 'utf8')
  const [example] = /^"ownRules": \{.*?^\}/ms.exec(guide)!
  const settings = parseAlertSettings(`{${example}}`, 'alerts.json')
  assert.ok(settings.rules.some(({ name }) => name === 'PaymentFailed'))
})
