import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseJaasFile } from '../src/index.ts'

test('a file with half a million users is read, and a value with as many open braces stays as it is', () => {
  const users = Array.from({ length: 500_000 }, (_, i) => `user_${i}="${i}"`).join('\n')
  const braces = '${'.repeat(500_000)
  const file = parseJaasFile(`KafkaServer { PlainLoginModule required password="${braces}"\n${users}; };`)
  const { options } = file.get('KafkaServer')![0]!
  assert.equal(options.size, 500_001)
  assert.equal(options.get('user_499999'), '499999')
  assert.ok(options.get('password') === braces)
})
