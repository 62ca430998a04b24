import assert from 'node:assert/strict'
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { writeLicenses } from './licenses.ts'

/** Bundles a package that has these files, and returns the list of licences. */
function licensesWith(name: string, files: Record<string, string> = {}): string {
  using project = mkdtempDisposableSync(join(tmpdir(), 'vivarium-licenses-'))
  const folder = join(project.path, 'node_modules', name)
  mkdirSync(folder, { recursive: true })
  const manifest = JSON.stringify({ name, version: '1.0.0', license: 'MIT' })
  for (const [file, text] of Object.entries({ ...files, 'package.json': manifest }))
    writeFileSync(join(folder, file), text)
  const list = join(project.path, 'list.txt')
  writeLicenses([join(folder, 'index.js')], list)
  return readFileSync(list, 'utf8')
}

test('each bundled package is listed with the text of its licence, or the build fails', () => {
  assert.equal(licensesWith('tea', { 'LICENSE.md': 'Drink it.' }), 'tea 1.0.0: MIT\n\nDrink it.\n')
  assert.match(licensesWith('@cfworker/json-schema'), /Copyright .*Permission is hereby granted/s)
  assert.match(licensesWith('@bufbuild/protobuf'), /Buf Technologies.*Google Inc/s)
  assert.throws(() => licensesWith('tea'), /tea has no licence file/)
})
