import assert from 'node:assert/strict'
import { test } from 'node:test'
import { receiverAt } from '../src/webhook.ts'

test('only a webhook on a host of Slack gets Slack’s format', () => {
  assert.equal(receiverAt('https://hooks.slack.com/services/T/B/x').form, 'slack')
  assert.equal(receiverAt('https://alerts.invalid/hooks.slack.com').form, undefined)
})
