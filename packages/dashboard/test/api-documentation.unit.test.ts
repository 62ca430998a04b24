import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { createApi } from '../src/server/api.ts'

test('docs/reference/dashboard-api.md lists every request of the API, and no others', () => {
  const page = readFileSync(
    fileURLToPath(new URL('../../../docs/reference/dashboard-api.md', import.meta.url)),
    'utf8',
  )
  const described = [...page.matchAll(/^\| `([A-Z]+ \/api\/\S+)` \|/gm)].map(([, request]) => request!)
  // Creating the routes does not use the services.
  const routes = createApi({} as never).routes.filter(({ method }) => method !== 'ALL')
  const served = routes.map(({ method, path }) => `${method} /api${path.replace(/\/$/, '')}`)
  assert.deepEqual(described.sort(), [...new Set(served), 'GET /api/live'].sort())
})
