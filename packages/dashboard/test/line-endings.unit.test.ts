import assert from 'node:assert/strict'
import { test } from 'node:test'
import { applyEdit } from '../src/web/line-endings.ts'

test('an edit keeps the line endings that it does not touch', () => {
  assert.equal(applyEdit('a=1\r\nb=2\r\n', 'a=1\nb=3\nc=4\n'), 'a=1\r\nb=3\r\nc=4\r\n')
  assert.equal(applyEdit('a\r\nb\nc\rd', 'a\nB\nc\nd'), 'a\r\nB\nc\rd')
  assert.equal(applyEdit('a\r\n\r\nb', 'a\nb'), 'a\r\nb')
  assert.equal(applyEdit('a\nb', 'a\n\nb'), 'a\n\nb')
})
