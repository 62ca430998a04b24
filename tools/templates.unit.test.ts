// Users put webhooks and passwords into a clone's config/, so builds ship packages/cli/templates instead.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'

const folder = 'packages/cli/templates'

test('the templates equal the files of config/ as git has them', { skip: !existsSync('.git') }, () => {
  for (const name of globSync('**/*.*', { cwd: folder }).map(path => path.replaceAll('\\', '/'))) {
    const staged = execFileSync('git', ['show', `:config/${name}`], { encoding: 'utf8' })
    if (process.env.UPDATE) writeFileSync(`${folder}/${name}`, staged)
    const fix = 'Fix: git add config && UPDATE=1 npm test -- tools/templates.unit.test.ts'
    assert.equal(readFileSync(`${folder}/${name}`, 'utf8').replaceAll('\r', ''), staged, `${name}. ${fix}`)
  }
})

test('no build reads the clone’s config/', () => {
  for (const path of globSync('tools/release/**/*.ts'))
    assert.doesNotMatch(readFileSync(path, 'utf8'), /root, 'config'|globSync\('config/, path)
  assert.match(readFileSync('deploy/docker/Dockerfile.dockerignore', 'utf8'), /^config$/m)
})
