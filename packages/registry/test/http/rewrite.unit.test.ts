import assert from 'node:assert/strict'
import { test } from 'node:test'
import { canonicalPath } from '../../src/http/rewrite.ts'
import { Memory } from '../operations/memory.ts'

test('slashes, contexts and aliases lead to one canonical path', () => {
  const registry = new Memory()
  registry.configure('old', { alias: 'new' })
  registry.configure(':.c:old', { alias: 'newer' })
  const rewritten = {
    '//subjects/a/versions/': '/subjects/a/versions',
    '/contexts/c/subjects/a': '/subjects/:.c:a',
    '/contexts/:.c:/subjects/:.d:a': '/subjects/:.d:a',
    '/contexts/.c/subjects/': '/subjects?subjectPrefix=:.c:',
    '/contexts/.c/schemas/ids/1?subject=a': '/schemas/ids/1?subject=:.c:a',
    '/contexts/.c/config': '/config/:.c:',
    '/contexts/.c': '/contexts/:.c:',
    '/contexts/.c/compatibility/subjects/old/versions': '/compatibility/subjects/:.c:newer/versions',
    '/schemas/ids/1?subject=old': '/schemas/ids/1?subject=new',
    '/config/old': '/config/old',
  }
  for (const [path, expected] of Object.entries(rewritten))
    assert.equal(
      decodeURIComponent(canonicalPath(new URL(`http://localhost${path}`), registry.state)),
      expected,
    )
})
